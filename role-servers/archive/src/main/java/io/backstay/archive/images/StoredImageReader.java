package io.backstay.archive.images;

import io.backstay.platform.BufferPool;
import io.backstay.transfer.ImageRange;
import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * Reads the ranges of a stored image. Only data blocks are read, and each is verified against its
 * stored checksum.
 */
public final class StoredImageReader implements PointImage {
  private static final byte[] ZEROES = new byte[Payload.CHECKSUM_BLOCK];

  private final ImageFiles files;
  private final long sizeBytes;
  private final SidecarReader entries;

  public StoredImageReader(ImageFiles files) {
    this.files = files;
    this.sizeBytes = files.sizeBytes();
    this.entries = new SidecarReader(files.sidecar(), SidecarFormat.rangeCount(sizeBytes));
  }

  @Override
  public long sizeBytes() {
    return sizeBytes;
  }

  @Override
  public long nextDataOffset(long offset, long end) throws IOException {
    if (offset >= end) return end;
    long range = entries.nextData(offset / ImageChunk.RANGE_BYTES, SidecarFormat.rangeCount(end));
    return Math.min(end, range * ImageChunk.RANGE_BYTES);
  }

  @Override
  public ImageRange read(long offset, BufferPool.Lease lease) throws IOException {
    boolean leaseTransferred = false;
    try {
      int length = (int) Math.min(ImageChunk.RANGE_BYTES, sizeBytes() - offset);
      ImageSidecar.RangeChecksums rangeChecksums = entry(offset / ImageChunk.RANGE_BYTES);
      if (rangeChecksums.dataBlocks() == 0) return new ImageRange.Zeroes(offset, length);
      ImageChunk chunk =
          new ImageChunk(offset, length, rangeChecksums.dataBlocks(), rangeChecksums.sourceHash());
      ByteBuffer bytes = lease.buffer().clear().limit(chunk.payloadBytes());
      readBlocks(chunk, bytes);
      Payload payload = Payload.wrap(bytes.flip(), rangeChecksums.checksums(), lease::close);
      int damaged = payload.firstDamagedBlock();
      if (damaged >= 0)
        throw new CorruptImageException(
            position(chunk, damaged), "checksum mismatch in a 64 KiB block of " + files.image());
      leaseTransferred = true;
      return new ImageRange.Chunk(chunk, payload);
    } finally {
      if (!leaseTransferred) lease.close();
    }
  }

  @Override
  public Optional<ImageSidecar.RangeChecksums> storedChecksums(long offset) throws IOException {
    ImageSidecar.RangeChecksums rangeChecksums = entry(offset / ImageChunk.RANGE_BYTES);
    return rangeChecksums.dataBlocks() == 0 ? Optional.empty() : Optional.of(rangeChecksums);
  }

  /**
   * Reads selected blocks of a range (or part of a range) into the matching positions of a buffer.
   * Anything past the end of the image reads as zeroes.
   *
   * @param offset a multiple of 64 KiB
   * @param into receives, between its position and limit, the bytes from {@code offset} up to the
   *     end of the range
   * @param wanted bit i selects the i-th 64 KiB block from {@code offset}; other blocks in the
   *     buffer are not changed
   * @param unsure the selected blocks that may not match their checksums, because an apply has
   *     rewritten them since this image was opened
   */
  public void readInto(long offset, ByteBuffer into, int wanted, int unsure) throws IOException {
    int within = Math.clamp(sizeBytes - offset, 0, into.remaining());
    int blocks = wanted & (1 << Payload.blockCount(within)) - 1;
    if (blocks != 0) {
      ImageSidecar.RangeChecksums rangeChecksums = entry(offset / ImageChunk.RANGE_BYTES);
      int first = (int) (offset % ImageChunk.RANGE_BYTES / Payload.CHECKSUM_BLOCK);
      int data = blocks & rangeChecksums.dataBlocks() >>> first;
      zeroBlocks(into, within, blocks & ~data);
      int wrong = 0;
      // Read adjacent blocks in one call.
      for (int left = data, end; left != 0; left &= -1 << end) {
        int from = Integer.numberOfTrailingZeros(left);
        end = from + Integer.numberOfTrailingZeros(~(left >>> from));
        int at = from * Payload.CHECKSUM_BLOCK;
        ByteBuffer bytes = into.slice(into.position() + at, into.remaining() - at);
        read(offset + at, Math.min(end * Payload.CHECKSUM_BLOCK, within) - at, bytes);
        wrong |= mismatchMask(rangeChecksums, first + from, bytes) << from & ~unsure;
      }
      if (wrong != 0)
        throw new CorruptImageException(
            offset + (long) Integer.numberOfTrailingZeros(wrong) * Payload.CHECKSUM_BLOCK,
            "checksum mismatch in a 64 KiB block of " + files.image());
    }
    zero(into, within, into.remaining());
  }

  private static void zeroBlocks(ByteBuffer into, int within, int blocks) {
    for (int left = blocks; left != 0; left &= left - 1) {
      int from = Integer.numberOfTrailingZeros(left) * Payload.CHECKSUM_BLOCK;
      zero(into, from, Math.min(from + Payload.CHECKSUM_BLOCK, within));
    }
  }

  @Override
  public void readBlock(long offset, ByteBuffer into) throws IOException {
    readInto(offset, into, 1, 0);
    into.position(into.limit());
  }

  /**
   * @param into on return, its position is 0 and its limit is {@code length}
   */
  private void read(long offset, int length, ByteBuffer into) throws IOException {
    // While an apply extends the image, the file may be longer than the image.
    int alignment = files.image().alignmentBytes();
    int whole = (length + alignment - 1) / alignment * alignment;
    files
        .image()
        .read(offset, into.limit((int) Math.min(whole, files.image().sizeBytes() - offset)));
    into.flip().limit(length);
  }

  /**
   * Verifies adjacent data blocks in a range. Bit i of the result is set if the i-th block does not
   * match its checksum.
   */
  private static int mismatchMask(
      ImageSidecar.RangeChecksums rangeChecksums, int firstBlock, ByteBuffer bytes) {
    int before = Integer.bitCount(rangeChecksums.dataBlocks() & (1 << firstBlock) - 1);
    int[] found = Payload.checksumsOf(bytes);
    int differing = 0;
    for (int i = 0; i < found.length; i++)
      if (found[i] != rangeChecksums.checksums()[before + i]) differing |= 1 << i;
    return differing;
  }

  private static void zero(ByteBuffer bytes, int from, int to) {
    for (int at = from; at < to; at += ZEROES.length)
      bytes.put(bytes.position() + at, ZEROES, 0, Math.min(ZEROES.length, to - at));
  }

  private void readBlocks(ImageChunk chunk, ByteBuffer into) throws IOException {
    int blocks = Payload.blockCount(chunk.lengthBytes());
    int limit = into.limit();
    for (int i = 0; i < blocks; i++) {
      if ((chunk.dataBlocks() >>> i & 1) == 0) continue;
      int from = i * Payload.CHECKSUM_BLOCK;
      while (i + 1 < blocks && (chunk.dataBlocks() >>> (i + 1) & 1) == 1) i++;
      int length = Math.min((i + 1) * Payload.CHECKSUM_BLOCK, chunk.lengthBytes()) - from;
      files.image().read(chunk.offset() + from, into.limit(into.position() + length));
    }
    into.limit(limit);
  }

  /** File offset of the n-th data block of a chunk. */
  private static long position(ImageChunk chunk, int dataBlock) {
    int seen = 0;
    for (int i = 0; ; i++) {
      if ((chunk.dataBlocks() >>> i & 1) == 1 && seen++ == dataBlock) {
        return chunk.offset() + (long) i * Payload.CHECKSUM_BLOCK;
      }
    }
  }

  private ImageSidecar.RangeChecksums entry(long range) throws IOException {
    try {
      return entries.get(range);
    } catch (SidecarDamagedException e) {
      throw new CorruptImageException(range * ImageChunk.RANGE_BYTES, e.getMessage());
    }
  }

  @Override
  public void close() throws IOException {
    files.close();
  }
}
