package io.backstay.bucket;

import java.time.Instant;

class MemoryStoreTest extends ObjectStoreContract {
  @Override
  ObjectStore open() {
    return new MemoryStore(Instant::now);
  }
}
