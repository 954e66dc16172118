package io.backstay.archive.ingest;

import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.ImageStore;
import io.backstay.archive.images.ImageWriter;
import io.backstay.platform.Directory;
import io.backstay.transfer.RangeSink;
import io.backstay.wire.Message.ImageChunk;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;

/**
 * Stores a received image. The sections are made durable first, then their map, then the progress
 * in the metadata. Only then does the sender get an acknowledgement.
 */
public final class ImageSink implements RangeSink, Closeable {
  /** Records in the volume's metadata how much of the image is durable. */
  public interface ProgressRecorder {
    void record(long upTo, long storedBytes) throws IOException;
  }

  private final Directory directory;
  private final ImageWriter writer;
  private final ProgressRecorder progress;

  /** The size of the data that the recorded progress does not include yet, by offset. */
  private final ConcurrentSkipListMap<Long, Long> unrecorded = new ConcurrentSkipListMap<>();

  private long storedBytes;

  /**
   * @param storedBytes uncompressed size of the data before the offset at which the transfer
   *     resumes
   */
  public ImageSink(ImageStore images, ImageFiles files, long storedBytes, ProgressRecorder progress)
      throws IOException {
    this.directory = files.directory();
    this.writer = images.openWriter(files);
    this.progress = progress;
    this.storedBytes = storedBytes;
  }

  @Override
  public void write(ImageChunk chunk, int[] checksums, ByteBuffer data) throws IOException {
    directory.requireSpace(chunk.payloadBytes());
    writer.write(chunk, checksums, data);
    unrecorded.put(chunk.offset(), (long) chunk.payloadBytes());
  }

  @Override
  public void zero(long offset, long lengthBytes) throws IOException {
    writer.zero(offset, offset + lengthBytes);
  }

  @Override
  public void keepUnchanged(long offset, long lengthBytes) throws IOException {
    unrecorded.put(offset, writer.dataBytes(offset, offset + lengthBytes));
  }

  @Override
  public void makeDurable(long upTo) throws IOException {
    writer.sync();
    Map<Long, Long> complete = unrecorded.headMap(upTo);
    for (long bytes : complete.values()) storedBytes += bytes;
    complete.clear();
    progress.record(upTo, storedBytes);
  }

  /** The uncompressed size of the durable data, without zeroes. */
  public long storedBytes() {
    return storedBytes;
  }

  @Override
  public void close() throws IOException {
    writer.close();
  }
}
