package io.backstay.diff;

import io.backstay.platform.BlockDevice;
import io.backstay.wdiff.DiffSidecar;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;

/**
 * Reads a wdiff sequentially through a window of fixed size. If the requested bytes are contiguous
 * in the window, they are not copied. Not thread-safe.
 */
public final class BufferedDiffInput implements Closeable {
  private final String name;
  private final Source source;
  private final ByteBuffer window;
  private ByteBuffer spillBuffer = ByteBuffer.allocateDirect(0);
  private long consumed;

  interface Source extends Closeable {
    /**
     * Fills the cleared window with the next bytes and prepares it for reading. The window is
     * filled completely, except at the end of the input.
     */
    void fill(ByteBuffer window) throws IOException;
  }

  BufferedDiffInput(String name, Source source, ByteBuffer window) {
    this.name = name;
    this.source = source;
    this.window = window.limit(0);
  }

  /**
   * @param name for messages
   * @param in a blocking channel; closed when this object is closed
   */
  public static BufferedDiffInput of(String name, ReadableByteChannel in) {
    return new BufferedDiffInput(name, new ChannelSource(in), ByteBuffer.allocateDirect(128 << 10));
  }

  /**
   * Reads a wdiff stored on an archive or proxy. Each block is verified against its stored checksum
   * before it is used.
   *
   * @param name for messages
   * @param device closed when this object is closed, or if this call fails
   */
  public static BufferedDiffInput of(String name, BlockDevice device, DiffSidecar sidecar)
      throws IOException {
    try {
      VerifyingInputSource source = new VerifyingInputSource(name, device, sidecar);
      return new BufferedDiffInput(name, source, source.window());
    } catch (IOException e) {
      device.close();
      throw e;
    }
  }

  /** Name of the input, for messages. */
  public String name() {
    return name;
  }

  /** Number of bytes read so far. */
  public long position() {
    return consumed;
  }

  /**
   * Reads the requested number of bytes, or fewer at the end of the input.
   *
   * @return a direct buffer, valid until the next call
   */
  public ByteBuffer read(int bytes) throws IOException {
    if (!window.hasRemaining()) source.fill(window);
    if (window.remaining() >= bytes) {
      ByteBuffer piece = window.slice(window.position(), bytes);
      window.position(window.position() + bytes);
      consumed += bytes;
      return piece;
    }
    if (spillBuffer.capacity() < bytes) spillBuffer = ByteBuffer.allocateDirect(bytes);
    spillBuffer.clear().limit(bytes);
    while (spillBuffer.hasRemaining()) {
      if (!window.hasRemaining()) source.fill(window);
      if (!window.hasRemaining()) break;
      int now = Math.min(window.remaining(), spillBuffer.remaining());
      spillBuffer.put(window.slice(window.position(), now));
      window.position(window.position() + now);
      consumed += now;
    }
    return spillBuffer.flip().slice();
  }

  /** Skips bytes. Returns false if the input ends first. */
  public boolean skip(long bytes) throws IOException {
    long left = bytes;
    while (left > 0) {
      if (!window.hasRemaining()) source.fill(window);
      if (!window.hasRemaining()) return false;
      int now = (int) Math.min(window.remaining(), left);
      window.position(window.position() + now);
      left -= now;
      consumed += now;
    }
    return true;
  }

  @Override
  public void close() throws IOException {
    source.close();
  }

  private record ChannelSource(ReadableByteChannel in) implements Source {
    @Override
    public void fill(ByteBuffer window) throws IOException {
      window.clear();
      while (window.hasRemaining() && in.read(window) >= 0) {}
      window.flip();
    }

    @Override
    public void close() throws IOException {
      in.close();
    }
  }
}
