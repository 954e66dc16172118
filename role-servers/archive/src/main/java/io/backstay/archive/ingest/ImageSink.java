package io.backstay.archive.ingest;

import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.PartialImage;
import io.backstay.archive.images.SidecarWriter;
import io.backstay.platform.Directory;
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
  public interface ProgressRecorder {
    void record(long upTo, long storedBytes) throws IOException;
  }

  private sealed interface WrittenRange {
    record Chunk(ImageChunk chunk, int[] checksums) implements WrittenRange {}

    record Zeroes(long ranges) implements WrittenRange {}

    /** Ranges whose checksums in the sidecar are unchanged. */
    record Unchanged(long ranges) implements WrittenRange {}
  }

  private final Directory directory;
  private final ImageFiles files;
  private final DeviceSink image;

  /** Overwrites data of an earlier pass. */
  private final DeviceSink older;

  private final long olderBelow;
  private final ProgressRecorder progress;
  private final ConcurrentSkipListMap<Long, WrittenRange> unrecorded =
      new ConcurrentSkipListMap<>();
  private long storedBytes;

  public ImageSink(
      Directory directory, ImageFiles files, PartialImage partial, ProgressRecorder progress) {
    this.directory = directory;
    this.files = files;
    this.image = new DeviceSink(files.image(), DeviceSink.InitialContent.ZEROES);
    this.older = new DeviceSink(files.image(), DeviceSink.InitialContent.ANYTHING);
    this.olderBelow = partial.olderBelow();
    this.progress = progress;
    this.storedBytes = partial.storedBytes();
  }

  @Override
  public void write(ImageChunk chunk, int[] checksums, ByteBuffer data) throws IOException {
    boolean exists = chunk.offset() < olderBelow;
    if (!exists) directory.requireSpace(chunk.payloadBytes());
    (exists ? older : image).write(chunk, data);
    unrecorded.put(
        chunk.offset() / ImageChunk.RANGE_BYTES, new WrittenRange.Chunk(chunk, checksums));
  }

  @Override
  public void zero(long offset, long lengthBytes) throws IOException {
    long old = Math.clamp(olderBelow - offset, 0, lengthBytes);
    if (old > 0) older.zero(offset, old);
    if (lengthBytes > old) image.zero(offset + old, lengthBytes - old);
    long ranges = (lengthBytes + ImageChunk.RANGE_BYTES - 1) / ImageChunk.RANGE_BYTES;
    unrecorded.put(offset / ImageChunk.RANGE_BYTES, new WrittenRange.Zeroes(ranges));
  }

  @Override
  public void keepUnchanged(long offset, long lengthBytes) {
    long ranges = (lengthBytes + ImageChunk.RANGE_BYTES - 1) / ImageChunk.RANGE_BYTES;
    unrecorded.put(offset / ImageChunk.RANGE_BYTES, new WrittenRange.Unchanged(ranges));
  }

  @Override
  public void makeDurable(long upTo) throws IOException {
    files.image().flush();
    Map<Long, WrittenRange> complete = unrecorded.headMap(ranges(upTo));
    try (SidecarWriter entries = new SidecarWriter(files.sidecar())) {
      for (Map.Entry<Long, WrittenRange> written : complete.entrySet()) {
        switch (written.getValue()) {
          case WrittenRange.Chunk(ImageChunk chunk, int[] checksums) -> {
            entries.putRange(written.getKey(), chunk, checksums);
            storedBytes += chunk.payloadBytes();
          }
          case WrittenRange.Unchanged(long ranges) -> {
            for (long range = written.getKey(); range < written.getKey() + ranges; range++) {
              storedBytes += (long) entries.rewriteRangeEntry(range) * Payload.CHECKSUM_BLOCK;
            }
          }
          case WrittenRange.Zeroes(long ranges) ->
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
