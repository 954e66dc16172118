package io.backstay.archive.intake;

import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.PartialImage;
import io.backstay.archive.images.SidecarWriting;
import io.backstay.seam.Directory;
import io.backstay.transfer.DeviceSink;
import io.backstay.transfer.RangeSink;
import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;

/**
 * Stores a received image. The data is made durable first, then the checksums, then the progress in
 * the metadata. Only then does the sender get an acknowledgement.
 */
public final class ImageSink implements RangeSink {
  /** Records in the volume's metadata how much of the image is durable. */
  public interface Progress {
    void record(long upTo, long storedBytes) throws IOException;
  }

  private sealed interface Written {
    record Chunk(ImageChunk chunk, int[] checksums) implements Written {}

    record Zeroes(long ranges) implements Written {}

    /** Ranges whose checksums in the sidecar are unchanged. */
    record Kept(long ranges) implements Written {}
  }

  private final Directory directory;
  private final ImageFiles files;
  private final DeviceSink image;

  /** Overwrites data of an earlier pass (rule X5). */
  private final DeviceSink older;

  private final long olderBelow;
  private final Progress progress;
  private final ConcurrentSkipListMap<Long, Written> unrecorded = new ConcurrentSkipListMap<>();
  private long storedBytes;

  public ImageSink(Directory directory, ImageFiles files, PartialImage partial, Progress progress) {
    this.directory = directory;
    this.files = files;
    this.image = new DeviceSink(files.image(), DeviceSink.Before.ZEROES);
    this.older = new DeviceSink(files.image(), DeviceSink.Before.ANYTHING);
    this.olderBelow = partial.olderBelow();
    this.progress = progress;
    this.storedBytes = partial.storedBytes();
  }

  @Override
  public void write(ImageChunk chunk, int[] checksums, ByteBuffer data) throws IOException {
    boolean isThere = chunk.offset() < olderBelow;
    if (!isThere) directory.requireRoom(chunk.payloadBytes());
    (isThere ? older : image).write(chunk, data);
    unrecorded.put(chunk.offset() / ImageChunk.RANGE_BYTES, new Written.Chunk(chunk, checksums));
  }

  @Override
  public void zero(long offset, long lengthBytes) throws IOException {
    long old = Math.clamp(olderBelow - offset, 0, lengthBytes);
    if (old > 0) older.zero(offset, old);
    if (lengthBytes > old) image.zero(offset + old, lengthBytes - old);
    long ranges = (lengthBytes + ImageChunk.RANGE_BYTES - 1) / ImageChunk.RANGE_BYTES;
    unrecorded.put(offset / ImageChunk.RANGE_BYTES, new Written.Zeroes(ranges));
  }

  @Override
  public void keep(long offset, long lengthBytes) {
    long ranges = (lengthBytes + ImageChunk.RANGE_BYTES - 1) / ImageChunk.RANGE_BYTES;
    unrecorded.put(offset / ImageChunk.RANGE_BYTES, new Written.Kept(ranges));
  }

  @Override
  public void makeDurable(long upTo) throws IOException {
    files.image().flush();
    Map<Long, Written> complete = unrecorded.headMap(ranges(upTo));
    try (SidecarWriting entries = new SidecarWriting(files.sidecar())) {
      for (Map.Entry<Long, Written> written : complete.entrySet()) {
        switch (written.getValue()) {
          case Written.Chunk(ImageChunk chunk, int[] checksums) -> {
            entries.put(written.getKey(), chunk, checksums);
            storedBytes += chunk.payloadBytes();
          }
          case Written.Kept(long ranges) -> {
            for (long range = written.getKey(); range < written.getKey() + ranges; range++) {
              storedBytes += (long) entries.keep(range) * Payload.CHECKSUM_BLOCK;
            }
          }
          case Written.Zeroes(long ranges) ->
              entries.putHoles(written.getKey(), written.getKey() + ranges);
        }
      }
    }
    files.sidecar().flush();
    complete.clear();
    progress.record(upTo, storedBytes);
  }

  public long storedBytes() {
    return storedBytes;
  }

  private static long ranges(long bytes) {
    return (bytes + ImageChunk.RANGE_BYTES - 1) / ImageChunk.RANGE_BYTES;
  }
}
