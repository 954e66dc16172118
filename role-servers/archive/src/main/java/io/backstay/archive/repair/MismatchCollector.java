package io.backstay.archive.repair;

import io.backstay.model.Bytes;
import io.backstay.transfer.RangeHash;
import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.SourceHashes;
import java.nio.ByteBuffer;
import java.util.TreeSet;
import java.util.stream.Collectors;

final class MismatchCollector {
  private static final int NAMED_MAX = 5;
  private static final Bytes HASH_OF_ZEROES =
      RangeHash.of(ByteBuffer.allocate(ImageChunk.RANGE_BYTES));

  private final TreeSet<Long> first = new TreeSet<>();
  private long pieces;

  /**
   * @param local the point's data for the whole range
   */
  void compare(long offset, ByteBuffer local, SourceHashes.HashedRange source) {
    if (RangeHash.of(local).equals(source.hash())) return;
    ByteBuffer buffer = ByteBuffer.wrap(RangeHash.pieceChecksums(local).toArray());
    ByteBuffer other = ByteBuffer.wrap(source.checksums().toArray());
    boolean found = false;
    for (int at = 0; buffer.hasRemaining(); at += RangeHash.PIECE_BYTES) {
      if (buffer.getInt() == other.getInt()) continue;
      add(offset + at);
      found = true;
    }
    // Two different blocks may have the same checksum. In that case we know only that the range
    // differs, not which block.
    if (!found) add(offset);
  }

  void compareZeroes(long offset, int lengthBytes, SourceHashes.HashedRange source) {
    if (lengthBytes == ImageChunk.RANGE_BYTES && source.hash().equals(HASH_OF_ZEROES)) return;
    compare(offset, ByteBuffer.allocate(lengthBytes), source);
  }

  private synchronized void add(long offset) {
    pieces++;
    first.add(offset);
    if (first.size() > NAMED_MAX) first.pollLast();
  }

  synchronized boolean isEmpty() {
    return pieces == 0;
  }

  synchronized long bytes() {
    return pieces * RangeHash.PIECE_BYTES;
  }

  @Override
  public synchronized String toString() {
    return "%d bytes differ (counted in 4096-byte blocks), starting at byte %s"
        .formatted(bytes(), first.stream().map(String::valueOf).collect(Collectors.joining(", ")));
  }
}
