package io.backstay.archive.points;

import io.backstay.archive.diffs.DamagedDiffException;
import io.backstay.archive.diffs.DiffLayer;
import io.backstay.archive.images.CorruptImageException;
import io.backstay.archive.images.ImageReadTracker;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.images.RangeChecksums;
import io.backstay.archive.images.StoredImageReader;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Env;
import io.backstay.transfer.ImageRange;
import io.backstay.wire.Message.ImageChunk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * Reads an image and its diffs as one image. Blocks that the diffs fully cover are not read from
 * the image. Hashes are computed from the combined data.
 *
 * <p>While an apply is writing some of these diffs into the image, each section may be old or new.
 * Both give the same result, because all changed bytes are taken from the diffs.
 */
final class VirtualImage implements PointImage {
  private final StoredImageReader image;
  private final DiffLayer diffs;
  private final ImageReadTracker.ReadLease readLease;
  private final long sizeBytes;
  private final Env env;

  /**
   * @param image closed together with this object, as are {@code diffs} and {@code readLease}
   */
  VirtualImage(
      StoredImageReader image,
      DiffLayer diffs,
      ImageReadTracker.ReadLease readLease,
      long sizeBytes,
      Env env) {
    this.env = env;
    this.image = image;
    this.diffs = diffs;
    this.readLease = readLease;
    this.sizeBytes = sizeBytes;
  }

  @Override
  public long sizeBytes() {
    return sizeBytes;
  }

  @Override
  public long nextDataOffset(long offset, long end) throws IOException {
    try {
      for (long at = offset; ; ) {
        at = nextTouched(at, end);
        if (at == end) return end;
        // Skip zeroes in one step: a diff may discard a whole file system in one extent.
        long zeroes = diffs.endOfZeroes(at);
        if (zeroes >= end) return end;
        if (zeroes < at + ImageChunk.RANGE_BYTES) return at;
        at = zeroes - zeroes % ImageChunk.RANGE_BYTES;
      }
    } catch (DamagedDiffException e) {
      throw new CorruptImageException(offset, e.getMessage());
    }
  }

  /** The first range that has data in the image or is changed by a diff. */
  private long nextTouched(long offset, long end) throws IOException {
    long held = Math.min(end, diffs.nextCoveredOffset(offset).orElse(end));
    long endOfImage = Math.min(held, image.sizeBytes());
    long stored = image.nextDataOffset(offset, endOfImage);
    long data = stored < endOfImage ? stored : held;
    return data == end ? end : Math.max(offset, data - data % ImageChunk.RANGE_BYTES);
  }

  @Override
  public ImageRange read(long offset, BufferPool.Lease lease) throws IOException {
    boolean leaseTransferred = false;
    try {
      int length = (int) Math.min(ImageChunk.RANGE_BYTES, sizeBytes - offset);
      DiffLayer.Overlay overlay = diffs.overlayForRange(offset, length);
      if (overlay.isEmpty() && offset + length <= image.sizeBytes()) {
        leaseTransferred = true;
        return image.read(offset, lease);
      }
      ByteBuffer bytes = lease.buffer().clear().limit(length);
      try (DiffLayer.Prefetch _ = overlay.prefetch(env)) {
        readStored(offset, bytes, overlay);
      }
      overlay.copyInto(bytes);
      ImageRange range = ImageRange.of(offset, bytes, lease);
      leaseTransferred = range instanceof ImageRange.Chunk;
      return range;
    } catch (DamagedDiffException e) {
      throw new CorruptImageException(offset, e.getMessage());
    } finally {
      if (!leaseTransferred) lease.close();
    }
  }

  @Override
  public Optional<RangeChecksums> storedChecksums(long offset) throws IOException {
    int length = (int) Math.min(ImageChunk.RANGE_BYTES, sizeBytes - offset);
    boolean isImage =
        offset + length <= image.sizeBytes() && diffs.overlayForRange(offset, length).isEmpty();

    return isImage ? image.storedChecksums(offset) : Optional.empty();
  }

  @Override
  public void readBlocks(long offset, ByteBuffer into) throws IOException {
    try {
      DiffLayer.Overlay overlay = diffs.overlayForRange(offset, into.remaining());
      readStored(offset, into, overlay);
      overlay.copyInto(into);
      into.position(into.limit());
    } catch (DamagedDiffException e) {
      throw new CorruptImageException(offset, e.getMessage());
    }
  }

  /** Reads the blocks that the diffs do not fully cover. */
  private void readStored(long offset, ByteBuffer into, DiffLayer.Overlay overlay)
      throws IOException {
    image.readInto(offset, into, ~overlay.fullyCoveredBlockMask());
  }

  @Override
  public void close() throws IOException {
    try (readLease;
        diffs) {
      image.close();
    }
  }
}
