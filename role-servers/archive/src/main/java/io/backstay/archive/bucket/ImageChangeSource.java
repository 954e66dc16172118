package io.backstay.archive.bucket;

import io.backstay.archive.images.PointImage;
import io.backstay.archive.images.RangeChecksums;
import io.backstay.bucket.ChangeSource;
import io.backstay.bucket.ExtentSink;
import io.backstay.platform.BufferPool;
import io.backstay.platform.DamagedDataException;
import io.backstay.transfer.ImageRange;
import io.backstay.transfer.RangeHash;
import io.backstay.wire.Message;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * The data of a point, or the blocks in which it differs from an earlier point. Two points are
 * compared if no diffs lead from one to the other, as after a full backup. Ranges whose stored
 * hashes are equal are not read.
 */
final class ImageChangeSource implements ChangeSource {
  private static final int RANGE_BYTES = Message.ImageChunk.RANGE_BYTES;

  private static final ByteBuffer ZEROES =
      ByteBuffer.allocateDirect(RANGE_BYTES).asReadOnlyBuffer();

  private final Optional<PointImage> base;
  private final PointImage image;
  private final BufferPool pool;

  /**
   * @param base empty for all data
   */
  ImageChangeSource(Optional<PointImage> base, PointImage image, BufferPool pool) {
    this.base = base;
    this.image = image;
    this.pool = pool;
  }

  @Override
  public Span spanAt(long offset) throws IOException {
    long next = image.nextDataOffset(offset);
    Optional<PointImage> earlier = baseAt(offset);
    if (earlier.isPresent()) next = Math.min(next, earlier.get().nextDataOffset(offset));
    if (next > offset)
      return new Span(
          offset, Math.min(image.sizeBytes(), Math.ceilDiv(next, RANGE_BYTES) * RANGE_BYTES), true);
    return new Span(offset, Math.min(image.sizeBytes(), offset + RANGE_BYTES), false);
  }

  /** Empty where the volume has grown. */
  private Optional<PointImage> baseAt(long offset) {
    return base.filter(image -> offset < image.sizeBytes());
  }

  @Override
  public void read(Span span, ByteBuffer scratch, ExtentSink receiver)
      throws IOException, InterruptedException {
    long offset = span.from();
    int length = (int) (span.to() - offset);
    Optional<PointImage> earlier = baseAt(offset);
    if (earlier.isPresent() && isKnownSame(earlier.get(), offset)) return;
    Optional<ByteBuffer> old =
        earlier.isPresent() ? readOld(earlier.get(), offset, scratch) : Optional.of(ZEROES);
    ImageRange range = image.read(offset, pool.acquire());
    if (!(range instanceof ImageRange.Chunk chunk)) {
      compare(offset, old, ZEROES.slice(0, length), receiver);
      return;
    }
    try (Payload payload = chunk.payload()) {
      compare(
          offset,
          old,
          RangeHash.rebuildRangeData(chunk.chunk(), payload.bytes()).slice(),
          receiver);
    }
  }

  private boolean isKnownSame(PointImage earlier, long offset) throws IOException {
    try {
      Optional<RangeChecksums> now =
          image.storedChecksums(offset).filter(rangeChecksums -> rangeChecksums.dataBlocks() != 0);
      return now.isPresent()
          && now.map(RangeChecksums::sourceHash)
              .equals(earlier.storedChecksums(offset).map(RangeChecksums::sourceHash));
    } catch (DamagedDataException e) {
      return false;
    }
  }

  /** The earlier point's range, filled up with zeroes. Empty if the archive's copy is damaged. */
  private Optional<ByteBuffer> readOld(PointImage earlier, long offset, ByteBuffer scratch)
      throws IOException, InterruptedException {
    try {
      if (!(earlier.read(offset, pool.acquire()) instanceof ImageRange.Chunk chunk))
        return Optional.of(ZEROES);
      try (Payload payload = chunk.payload()) {
        scratch.put(RangeHash.rebuildRangeData(chunk.chunk(), payload.bytes()).slice());
      }
      return Optional.of(scratch.put(ZEROES.slice(0, scratch.remaining())));
    } catch (DamagedDataException e) {
      return Optional.empty();
    }
  }

  /**
   * Passes on each run of blocks that differ. If the old data is unknown, all blocks differ. A full
   * image skips only large blocks of zeroes: small ones compress to nothing, and skipping them
   * would split the writes of a restore.
   */
  private void compare(long offset, Optional<ByteBuffer> old, ByteBuffer now, ExtentSink receiver)
      throws IOException {
    int blockBytes = base.isEmpty() ? Payload.CHECKSUM_BLOCK : RangeHash.PIECE_BYTES;
    int start = 0;
    for (int at = 0; at < now.limit(); at += blockBytes) {
      int length = Math.min(blockBytes, now.limit() - at);
      if (old.isEmpty() || now.slice(at, length).mismatch(old.get().slice(at, length)) >= 0)
        continue;
      if (start < at) emit(offset + start, now.slice(start, at - start), receiver);
      start = at + length;
    }
    if (start < now.limit()) emit(offset + start, now.slice(start, now.limit() - start), receiver);
  }

  private static void emit(long offset, ByteBuffer bytes, ExtentSink receiver) throws IOException {
    if (bytes.mismatch(ZEROES.slice(0, bytes.remaining())) < 0)
      receiver.writeZeroes(offset, bytes.remaining());
    else receiver.writeData(offset, bytes);
  }

  @Override
  public void close() throws IOException {
    try (image) {
      if (base.isPresent()) base.get().close();
    }
  }
}
