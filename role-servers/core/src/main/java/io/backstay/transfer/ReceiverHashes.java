package io.backstay.transfer;

import io.backstay.model.Bytes;
import io.backstay.seam.Guard;
import io.backstay.wire.Message;
import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.Payload;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.locks.Condition;

/** The hashes and checksums that the receiver sends for ranges it already has (rules X5, H4). */
final class ReceiverHashes {
  private static final int CHECKSUMS_BYTES =
      ImageChunk.RANGE_BYTES / Payload.CHECKSUM_BLOCK * Integer.BYTES;

  private final Guard lock = new Guard();
  private final Condition heard = lock.newCondition();

  /** Received messages, keyed by first range. The receiver may be far ahead of the sender. */
  private final TreeMap<Long, Told> told = new TreeMap<>();

  /** Hashes below this offset are no longer needed. */
  private long asked;

  /** Offset of the newest message. All hashes below it have arrived. */
  private long reached;

  private boolean over;

  private record Told(ByteBuffer hashes, ByteBuffer checksums) {
    Optional<Has> range(long index) {
      if (index >= hashes.capacity() / ImageChunk.HASH_BYTES) return Optional.empty();
      int i = (int) index;
      byte[] hash = new byte[ImageChunk.HASH_BYTES];
      hashes.get(i * ImageChunk.HASH_BYTES, hash);
      Optional<ByteBuffer> blocks =
          checksums.capacity() == 0
              ? Optional.empty()
              : Optional.of(checksums.slice(i * CHECKSUMS_BYTES, CHECKSUMS_BYTES));
      return Optional.of(new Has(Bytes.of(hash), blocks));
    }
  }

  /**
   * A range that the receiver has.
   *
   * @param checksums CRC32C of each of its blocks; empty if the range must be sent whole when it
   *     differs
   */
  record Has(Bytes hash, Optional<ByteBuffer> checksums) {
    boolean isSame(Range.Chunk data) {
      return hash.equals(data.chunk().sourceHash());
    }

    /** Compares a changed range block by block: bit i is set if block i has the same checksum. */
    int sameBlocks(Range.Chunk data) {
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

  void heard(Message.ImageHashes message) {
    long ranges = message.hashes().toArray().length / ImageChunk.HASH_BYTES;
    try (var _ = lock.hold()) {
      reached = message.offset();
      heard.signalAll();
      if (message.offset() + ranges * ImageChunk.RANGE_BYTES <= asked) return;
      told.put(
          message.offset(),
          new Told(
              ByteBuffer.wrap(message.hashes().toArray()),
              ByteBuffer.wrap(message.checksums().toArray())));
    }
  }

  void skip(long below) {
    try (var _ = lock.hold()) {
      asked = below;
      Long first = told.floorKey(below);
      if (first != null) told.headMap(first).clear();
    }
  }

  void end() {
    try (var _ = lock.hold()) {
      over = true;
      heard.signalAll();
    }
  }

  /**
   * The receiver's hashes for the range at this offset. Call in address order. Empty if the
   * receiver omitted the range or will send no more hashes.
   */
  Optional<Has> take(long offset) throws InterruptedException {
    try (var _ = lock.holdInterruptibly()) {
      while (true) {
        Map.Entry<Long, Told> last = told.floorEntry(offset);
        if (last != null) {
          told.headMap(last.getKey()).clear();
          long index = (offset - last.getKey()) / ImageChunk.RANGE_BYTES;
          Optional<Has> range = last.getValue().range(index);
          if (range.isPresent()) return range;
        }
        if (over || offset < reached) return Optional.empty();
        heard.await();
      }
    }
  }
}
