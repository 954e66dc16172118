package io.backstay.archive.ingest;

import io.backstay.archive.images.PointImage;
import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.server.PathAuthoriser;
import io.backstay.server.PathClaim;
import io.backstay.server.PathErrors;
import io.backstay.server.ServerContext;
import io.backstay.transfer.ImageRange;
import io.backstay.transfer.LiveRangeSource;
import io.backstay.transfer.RangeSink;
import io.backstay.wire.Message.ImageChunk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.NavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;

/**
 * A file or device on this host that already contains most of an image, such as a point that was
 * restored to a disk and shipped here. Ranges with matching hashes are copied from this file
 * instead of being transferred.
 */
final class SeedFile implements PointImage {
  private final String path;
  private final BlockDevice device;
  private final LiveRangeSource source;

  /** A separate pool, because ranges waiting to be written may occupy the whole shared pool. */
  private final BufferPool pool = new BufferPool(1, ImageChunk.RANGE_BYTES);

  /** The hashes sent so far, kept until the sender confirms that its ranges match. */
  private final NavigableMap<Long, Bytes> sentHashes = new ConcurrentSkipListMap<>();

  private SeedFile(String path, BlockDevice device, long sizeBytes) {
    this.path = path;
    this.device = device;
    this.source = new LiveRangeSource(device, Math.min(device.sizeBytes(), sizeBytes));
  }

  /**
   * @param sizeBytes size of the image
   * @throws BackstayException if the file cannot be read, or no operator has approved it
   */
  static SeedFile open(ServerContext context, String volume, String path, long sizeBytes)
      throws BackstayException, IOException, InterruptedException {
    new PathAuthoriser(context)
        .requirePermitted(new PathClaim(PathClaim.PathUsage.SEED, volume, path));
    try {
      return new SeedFile(path, context.devices().openReadOnly(path), sizeBytes);
    } catch (IOException e) {
      throw PathErrors.throwIfPermanent(e, "read %s as a seed".formatted(path));
    }
  }

  @Override
  public long sizeBytes() {
    return source.sizeBytes();
  }

  @Override
  public long nextDataOffset(long offset, long end) throws IOException {
    return Math.min(end, source.nextDataOffset(offset));
  }

  @Override
  public ImageRange read(long offset, BufferPool.Lease lease) throws IOException {
    ImageRange range = source.read(offset, lease);
    if (range instanceof ImageRange.Chunk data) sentHashes.put(offset, data.chunk().sourceHash());
    return range;
  }

  @Override
  public void readBlocks(long offset, ByteBuffer into) throws IOException {
    device.read(offset, into);
  }

  /** Writes received ranges to the image, and copies all other ranges from this file. */
  RangeSink gapFillingSink(RangeSink image) {
    return new RangeSink() {
      @Override
      public void write(ImageChunk chunk, int[] checksums, ByteBuffer data) throws IOException {
        sentHashes.remove(chunk.offset());
        image.write(chunk, checksums, data);
      }

      @Override
      public void zero(long offset, long lengthBytes) throws IOException {
        sentHashes.headMap(offset + lengthBytes).clear();
        image.zero(offset, lengthBytes);
      }

      @Override
      public void keepUnchanged(long offset, long lengthBytes) throws IOException {
        for (long at = offset; at < offset + lengthBytes; at += ImageChunk.RANGE_BYTES)
          copy(at, image);
      }

      @Override
      public void makeDurable(long upTo) throws IOException {
        image.makeDurable(upTo);
      }
    };
  }

  private void copy(long offset, RangeSink image) throws IOException {
    Bytes agreed = sentHashes.remove(offset);
    try {
      if (source.read(offset, pool.acquire()) instanceof ImageRange.Chunk data) {
        try (var payload = data.payload()) {
          if (data.chunk().sourceHash().equals(agreed)) {
            image.write(data.chunk(), payload.checksums(), payload.bytes());
            return;
          }
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    throw new IOException(
        "%s changed at offset %d while it was being read".formatted(path, offset));
  }

  @Override
  public void close() throws IOException {
    device.close();
  }
}
