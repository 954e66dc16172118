package io.backstay.device;

import io.backstay.platform.NoSpaceException;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;

/**
 * A FileChannel that survives interrupts. When a thread is interrupted while using a FileChannel,
 * the JDK closes the channel for all threads, so one cancelled transfer would make the volume
 * unusable. This class instead retries the operation on a new channel to the same file (positional
 * reads and writes are idempotent), and preserves the caller's interrupt status.
 */
final class InterruptSafeChannel implements Closeable {
  /** Maximum number of interrupts during one operation; more indicates an error. */
  private static final int RETRIES_MAX = 10_000;

  interface Opener {
    FileChannel open() throws IOException;
  }

  private interface ChannelAction {
    int apply(FileChannel channel) throws IOException;
  }

  private final String path;
  private final Opener opener;
  private volatile FileChannel channel;
  private volatile boolean closed;

  InterruptSafeChannel(String path, Opener opener) throws IOException {
    this.path = path;
    this.opener = opener;
    this.channel = opener.open();
  }

  /** Like {@link FileChannel#read(ByteBuffer, long)}, but the buffer's position does not change. */
  int read(ByteBuffer into, long offset) throws IOException {
    try {
      return runWithReopen(current -> current.read(into.duplicate(), offset));
    } catch (IOException e) {
      throw failure("read", into.remaining(), offset, e);
    }
  }

  /** Like {@link FileChannel#write(ByteBuffer, long)}, but does not move the buffer's position. */
  int write(ByteBuffer from, long offset) throws IOException {
    try {
      return runWithReopen(current -> current.write(from.duplicate(), offset));
    } catch (IOException e) {
      throw failure("write", from.remaining(), offset, e);
    }
  }

  @Override
  public synchronized void close() throws IOException {
    closed = true;
    channel.close();
  }

  private int runWithReopen(ChannelAction channelAction) throws IOException {
    boolean interrupted = Thread.interrupted();
    try {
      for (int i = 0; i < RETRIES_MAX; i++) {
        FileChannel current = channel;
        try {
          return channelAction.apply(current);
        } catch (ClosedByInterruptException e) {
          interrupted = true;
          Thread.interrupted();
          reopen(current);
        } catch (ClosedChannelException e) {
          reopen(current);
        }
      }
      throw new IOException("interrupted " + RETRIES_MAX + " times");
    } finally {
      if (interrupted) Thread.currentThread().interrupt();
    }
  }

  private synchronized void reopen(FileChannel broken) throws IOException {
    if (closed) throw new IOException("it is closed");
    if (channel.equals(broken)) channel = opener.open();
  }

  private IOException failure(String attempted, int bytes, long offset, IOException cause) {
    String message =
        "cannot %s %d bytes at offset %d of %s: %s"
            .formatted(attempted, bytes, offset, path, cause.getMessage());
    return LinuxFile.isNoSpaceError(cause)
        ? new NoSpaceException(message, cause)
        : new IOException(message, cause);
  }
}
