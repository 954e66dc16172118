package io.backstay.diff;

import io.backstay.platform.AppendFile;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Directory;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * An incomplete wdiff with a temporary name, written with direct IO. Renaming turns the draft into
 * a diff. Closing a draft before the rename deletes it, unless it was created by {@link
 * #openResumable}. Not thread-safe.
 */
public final class DiffDraft implements DiffOutput, Closeable {
  private final Directory directory;
  private final String name;
  private final BlockDevice device;
  private final BufferedDeviceOutput output;
  private boolean isResumable;

  /**
   * @param name temporary name; an older file with this name is replaced
   * @param memory owned by the caller, who must keep it until {@link #finish}; must be aligned, and
   *     its size must be a multiple of 4096 bytes
   */
  public DiffDraft(Directory directory, String name, ByteBuffer memory) throws IOException {
    this.directory = directory;
    this.name = name;
    this.device = directory.createDevice(name, 0);
    this.output = new BufferedDeviceOutput(device, memory);
  }

  private DiffDraft(
      Directory directory, String name, BlockDevice device, BufferedDeviceOutput output) {
    this.directory = directory;
    this.name = name;
    this.device = device;
    this.output = output;
    this.isResumable = true;
  }

  /**
   * A draft that is kept when closed, so that it can be resumed after a restart.
   *
   * @param sizeBytes length of the existing data to keep; the rest is removed
   */
  public static DiffDraft openResumable(
      Directory directory, String name, long sizeBytes, ByteBuffer memory) throws IOException {
    try (AppendFile left = directory.openForAppend(name)) {
      if (left.sizeBytes() < sizeBytes)
        throw new IOException(
            "%s has %d bytes, expected %d".formatted(name, left.sizeBytes(), sizeBytes));
      left.truncate(sizeBytes);
    }
    BlockDevice device = directory.openDevice(name);
    boolean opened = false;
    try {
      DiffDraft draft =
          new DiffDraft(directory, name, device, BufferedDeviceOutput.appendingTo(device, memory));
      opened = true;
      return draft;
    } finally {
      if (!opened) device.close();
    }
  }

  /** Appends the buffer from its position to its limit. */
  @Override
  public void write(ByteBuffer bytes) throws IOException {
    output.write(bytes);
  }

  public long sizeBytes() {
    return output.sizeBytes();
  }

  /** Writes all buffered data; more may follow. The data is durable only after {@link #flush}. */
  public void writeBuffered() throws IOException {
    output.writeBuffered();
  }

  /** Makes the written data durable. Another thread may write concurrently. */
  public void flush() throws IOException {
    device.flush();
  }

  /**
   * Writes the buffered data; no more may follow. It is durable only after {@link #finishAndFlush}.
   */
  public void finish() throws IOException {
    output.finish();
  }

  /** Finishes the draft and makes all of its data durable. */
  public void finishAndFlush() throws IOException {
    finish();
    device.flush();
  }

  /** Opens the finished draft for reading. */
  public BlockDevice openFinishedForReading() throws IOException {
    return directory.openDevice(name);
  }

  /** Renames the file. The new name is durable only after the directory is synced. */
  public void rename(String newName) throws IOException {
    directory.rename(name, newName);
    isResumable = true;
  }

  @Override
  public void close() throws IOException {
    device.close();
    if (!isResumable) directory.delete(name);
  }
}
