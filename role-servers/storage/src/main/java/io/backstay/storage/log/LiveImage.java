package io.backstay.storage.log;

import io.backstay.nbd.Export;
import io.backstay.platform.BlockDevice;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;

/**
 * Reads a logged volume for a backup while clients write. Each byte has the value that it had at
 * some moment between the begin cut and the end of the read.
 *
 * <p>Data is returned only once its newest write is durable in the log. Otherwise, after a power
 * loss, the image could contain a write that the log does not have. Reads do not wait for unrelated
 * writes.
 */
final class LiveImage implements BlockDevice {
  private final LoggedVolume volume;
  private final LoggedVolumeReader reader;
  private final LogTail tail;
  private final int alignmentBytes;

  /**
   * @param alignmentBytes alignment of the data device
   */
  LiveImage(LoggedVolume volume, LoggedVolumeReader reader, LogTail tail, int alignmentBytes) {
    this.volume = volume;
    this.reader = reader;
    this.tail = tail;
    this.alignmentBytes = alignmentBytes;
  }

  @Override
  public long sizeBytes() {
    return volume.sizeBytes();
  }

  @Override
  public int alignmentBytes() {
    return alignmentBytes;
  }

  @Override
  public void read(long offset, ByteBuffer into) throws IOException {
    long end = reader.readBlocking(offset, into);
    CompletableFuture<Integer> callback = new CompletableFuture<>();
    int error = tail.flush(end, callback::complete);
    if (error == Export.DEFERRED) error = await(callback);
    if (error != Export.DONE)
      throw new IOException(
          "cannot flush the log of %s, so the data that was read will not be sent: error %d"
              .formatted(volume.name(), error));
  }

  private int await(CompletableFuture<Integer> callback) throws IOException {
    try {
      return callback.get();
    } catch (ExecutionException e) {
      throw new IllegalStateException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted while reading " + volume.name(), e);
    }
  }

  @Override
  public long nextDataOffset(long offset) throws IOException {
    long end = sizeBytes();
    long next = offset < end ? reader.nextDataOffset(offset, end) : end;
    return next < end ? next - next % alignmentBytes : end;
  }

  @Override
  public void write(long offset, ByteBuffer from) {
    throw readOnlyError();
  }

  @Override
  public void zero(long offset, long lengthBytes) {
    throw readOnlyError();
  }

  @Override
  public void flush() {
    throw readOnlyError();
  }

  private IllegalStateException readOnlyError() {
    return new IllegalStateException("the image of %s is read-only".formatted(volume.name()));
  }

  /** Does not close the volume. */
  @Override
  public void close() {}

  @Override
  public String toString() {
    return "volume " + volume.name();
  }
}
