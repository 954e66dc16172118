package io.backstay.transfer;

import io.backstay.model.Bytes;
import io.backstay.platform.CloseableLock;
import io.backstay.wire.Message;
import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.Payload;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.locks.Condition;

/** The hashes and checksums that the receiver sends for ranges it already has. */
final class ReceiverHashes {
  private static final int CHECKSUMS_BYTES =
      ImageChunk.RANGE_BYTES / Payload.CHECKSUM_BLOCK * Integer.BYTES;

  private final CloseableLock lock = new CloseableLock();
  private final Condition batchArrived = lock.newCondition();

  /** Received messages, keyed by first range. The receiver may be far ahead of the sender. */
  private final TreeMap<Long, HashBatch> batches = new TreeMap<>();

  /** Hashes below this offset are no longer needed. */
  private long requested;

  /** Offset of the newest message. All hashes below it have arrived. */
  private long reached;

  private boolean finished;

  private record HashBatch(ByteBuffer hashes, ByteBuffer checksums) {
    Optional<RangeDigest> range(long index) {
      if (index >= hashes.capacity() / ImageChunk.HASH_BYTES) return Optional.empty();
      int i = (int) index;
      byte[] hash = new byte[ImageChunk.HASH_BYTES];
      hashes.get(i * ImageChunk.HASH_BYTES, hash);
      Optional<ByteBuffer> blocks =
          checksums.capacity() == 0
              ? Optional.empty()
              : Optional.of(checksums.slice(i * CHECKSUMS_BYTES, CHECKSUMS_BYTES));
      return Optional.of(new RangeDigest(Bytes.of(hash), blocks));
    }
  }

  /**
   * A range that the receiver has.
   *
   * @param checksums CRC32C of each of its blocks; empty if the range must be sent whole when it
   *     differs
   */
  record RangeDigest(Bytes hash, Optional<ByteBuffer> checksums) {
    boolean matches(ImageRange.Chunk data) {
      return hash.equals(data.chunk().sourceHash());
    }

    /** Compares a changed range block by block: bit i is set if block i has the same checksum. */
    int matchingBlockMask(ImageRange.Chunk data) {
      if (checksums.isEmpty()) return 0;
      int same = 0;
      int[] mine = data.payload().checksums();
      for (int i = 0, next = 0; next < mine.length; i++) {
        if ((data.chunk().dataBlocks() >>> i & 1) == 0) continue;
        if (checksums.get().getInt(i * Integer.BYTES) == mine[next++]) same |= 1 << i;
      }
      return same;
    }
  }

  void add(Message.ImageHashes message) {
    long ranges = message.hashes().toArray().length / ImageChunk.HASH_BYTES;
    try (var _ = lock.acquire()) {
      reached = message.offset();
      batchArrived.signalAll();
      if (message.offset() + ranges * ImageChunk.RANGE_BYTES <= requested) return;
      batches.put(
          message.offset(),
          new HashBatch(
              ByteBuffer.wrap(message.hashes().toArray()),
              ByteBuffer.wrap(message.checksums().toArray())));
    }
  }

  void skip(long below) {
    try (var _ = lock.acquire()) {
      requested = below;
      Long first = batches.floorKey(below);
      if (first != null) batches.headMap(first).clear();
    }
  }

  void finish() {
    try (var _ = lock.acquire()) {
      finished = true;
      batchArrived.signalAll();
    }
  }

  /**
   * The receiver's hashes for the range at this offset. Call in address order. Empty if the
   * receiver omitted the range or will send no more hashes.
   */
  Optional<RangeDigest> take(long offset) throws InterruptedException {
    try (var _ = lock.acquireInterruptibly()) {
      while (true) {
        Map.Entry<Long, HashBatch> last = batches.floorEntry(offset);
        if (last != null) {
          batches.headMap(last.getKey()).clear();
          long index = (offset - last.getKey()) / ImageChunk.RANGE_BYTES;
          Optional<RangeDigest> range = last.getValue().range(index);
          if (range.isPresent()) return range;
        }
        if (finished || offset < reached) return Optional.empty();
        batchArrived.await();
      }
    }
  }
}
