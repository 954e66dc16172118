package io.backstay.archive.bucket;

import io.backstay.bucket.EncryptedBucket;
import io.backstay.bucket.ObjectRef;
import io.backstay.bucket.ObjectStore;
import io.backstay.transfer.RangeHash;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.stream.LongStream;

/**
 * The objects in a listing, as sorted hashes. These take 8 bytes for each piece of 16 MiB, so the
 * listing of a very large volume still fits in the heap.
 */
final class ListedObjects {
  /** Enough for a series of 64 TiB. */
  private static final int OBJECTS_MAX = 4 << 20;

  private final long[] readable;
  private final long[] cold;

  private ListedObjects(long[] readable, long[] cold) {
    this.readable = readable;
    this.cold = cold;
  }

  static ListedObjects of(ObjectStore store, String prefix) throws IOException {
    LongStream.Builder readable = LongStream.builder();
    LongStream.Builder cold = LongStream.builder();
    EncryptedBucket.visitWellNamedEntries(
        store,
        prefix,
        OBJECTS_MAX,
        entry -> {
          if (entry.kind() == ObjectStore.EntryKind.DATA) readable.add(hash(entry.object()));
          if (entry.kind() == ObjectStore.EntryKind.COLD) cold.add(hash(entry.object()));
        });
    return new ListedObjects(readable.build().sorted().toArray(), cold.build().sorted().toArray());
  }

  /** Whether the listing has this name with this size. Versions change if the bucket is copied. */
  boolean contains(ObjectRef object) {
    return Arrays.binarySearch(readable, hash(object)) >= 0;
  }

  boolean isCold(ObjectRef object) {
    return Arrays.binarySearch(cold, hash(object)) >= 0;
  }

  boolean isEmpty() {
    return readable.length + cold.length == 0;
  }

  private static long hash(ObjectRef object) {
    return RangeHash.of(
            ByteBuffer.wrap(
                (object.name() + " " + object.bytes()).getBytes(StandardCharsets.UTF_8)))
        .view()
        .getLong();
  }
}
