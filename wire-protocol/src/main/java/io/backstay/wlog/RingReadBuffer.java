package io.backstay.wlog;

import io.backstay.platform.BufferPool;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Reads blocks of the log's ring by lsid. Uses a read-ahead buffer, because the ring alternates
 * between headers and small pieces of data. The buffer is direct and aligned to 4096 bytes.
 */
final class RingReadBuffer {
  /** Read-ahead size for small requests. A walb record may need up to 32 MiB. */
  private static final int WINDOW_BYTES = 1024 * 1024;

  private final LogLayout layout;
  private final RedoScanner.RingReader ring;
  private ByteBuffer window = BufferPool.allocateAligned(WINDOW_BYTES);
  private long fromLsid;
  private int blocks;

  RingReadBuffer(LogLayout layout, RedoScanner.RingReader ring) {
    this.layout = layout;
    this.ring = ring;
  }

  /** The blocks must not cross the end of the ring. The result is valid until the next call. */
  ByteBuffer read(long lsid, int count) throws IOException {
    if (lsid < fromLsid || lsid + count > fromLsid + blocks) load(lsid, count);
    int blockBytes = layout.blockBytes();
    return window.slice((int) (lsid - fromLsid) * blockBytes, count * blockBytes);
  }

  /** Discards the buffer, because the ring may have changed. */
  void invalidate() {
    blocks = 0;
  }

  private void load(long lsid, int count) throws IOException {
    int blockBytes = layout.blockBytes();
    if ((long) count * blockBytes > window.capacity())
      window = BufferPool.allocateAligned(count * blockBytes);
    invalidate(); // If the read fails, nothing in the buffer is valid.
    int wanted = (int) Math.min(window.capacity() / blockBytes, layout.blocksToRingEnd(lsid));
    ring.read(layout.physicalOffsetBytes(lsid), window.clear().limit(wanted * blockBytes));
    fromLsid = lsid;
    blocks = wanted;
    window.clear();
  }
}
