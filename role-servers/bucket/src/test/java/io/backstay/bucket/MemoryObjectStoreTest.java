package io.backstay.bucket;

import java.time.Instant;

class MemoryObjectStoreTest extends ObjectStoreContract {
  @Override
  ObjectStore open() {
    return new MemoryObjectStore(Instant::now);
  }
}
