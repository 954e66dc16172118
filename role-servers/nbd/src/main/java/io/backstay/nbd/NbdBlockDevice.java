package io.backstay.nbd;

import io.backstay.nbd.NbdClient.Extent;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.CloseableLock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.ConcurrentLinkedQueue;

/**
 * A read-only disk that another program serves over NBD, such as a VM disk served by QEMU. Each
 * concurrently reading thread has its own connection.
 */
public final class NbdBlockDevice implements BlockDevice {
  /** Must fit into the protocol's 32-bit length field. */
  private static final long STATUS_BYTES_MAX = 1 << 30;

  private final NbdConnector server;
  private final String export;
  private final long sizeBytes;
  private final ConcurrentLinkedQueue<NbdClient> idle = new ConcurrentLinkedQueue<>();
  private final CloseableLock lock = new CloseableLock();
  private Extent cachedExtent = new Extent(0, 0, 0);
  private volatile boolean closed;

  private NbdBlockDevice(NbdConnector server, String export, NbdClient first) {
    this.server = server;
    this.export = export;
    this.sizeBytes = first.sizeBytes();
    idle.add(first);
  }

  /**
   * @throws IOException on a connection error, or if there is no such export
   */
  public static NbdBlockDevice connect(NbdConnector server, String export) throws IOException {
    return new NbdBlockDevice(server, export, reader(server, export));
  }

  private static NbdClient reader(NbdConnector server, String export) throws IOException {
    return NbdClient.connect(server, export, NbdProtocol.BASE_ALLOCATION);
  }

  private interface PooledConnectionCall<T> {
    T call(NbdClient reader) throws IOException;
  }

  /** Runs the request on a pooled connection. A connection that fails is discarded. */
  private <T> T withReader(PooledConnectionCall<T> readerCall) throws IOException {
    if (closed) throw new IOException(this + " is closed");
    NbdClient free = idle.poll();
    NbdClient reader = free == null ? reader(server, export) : free;
    T result;
    try {
      result = readerCall.call(reader);
    } catch (IOException e) {
      reader.close();
      throw e;
    }
    idle.add(reader);
    if (closed) close();
    return result;
  }

  @Override
  public long sizeBytes() {
    return sizeBytes;
  }

  @Override
  public int alignmentBytes() {
    return 1;
  }

  @Override
  public void read(long offset, ByteBuffer into) throws IOException {
    requireRange(offset, into);
    withReader(reader -> {
      reader.read(offset, into);
      return into;
    });
  }

  @Override
  public long nextDataOffset(long offset) throws IOException {
    try (var _ = lock.acquire()) {
      for (long at = offset; at < sizeBytes; ) {
        Extent extent = extent(at);
        if ((extent.flags() & NbdProtocol.EXTENT_ZERO) == 0) return at;
        at = extent.end();
      }
      return sizeBytes;
    }
  }

  private Extent extent(long at) throws IOException {
    if (at < cachedExtent.offset() || at >= cachedExtent.end())
      cachedExtent =
          withReader(reader ->
              reader.supportsMetaContext()
                  ? reader.extent(at, Math.min(sizeBytes - at, STATUS_BYTES_MAX))
                  : new Extent(at, sizeBytes - at, 0));
    return cachedExtent;
  }

  @Override
  public void write(long offset, ByteBuffer from) {
    throw new IllegalStateException(this + " is only read");
  }

  @Override
  public void zero(long offset, long lengthBytes) {
    throw new IllegalStateException(this + " is only read");
  }

  @Override
  public void flush() {}

  public boolean isOpen() {
    return !closed;
  }

  @Override
  public void close() throws IOException {
    closed = true;
    for (NbdClient reader; (reader = idle.poll()) != null; ) reader.close();
  }

  @Override
  public String toString() {
    return "export %s at %s".formatted(export, server);
  }
}
