package io.backstay.proxy;

import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.platform.BufferPool;
import io.backstay.wlog.LogLayout;
import java.nio.ByteBuffer;

/** The fully received log between two cuts. Used by one thread at a time. */
final class LogInterval implements AutoCloseable {

  private final LogSession session;
  private final int salt;
  private final Cut begin;
  private final Cut end;
  private final BufferPool.Lease lease;
  private boolean closed;

  /**
   * @param salt the salt of the log's checksums
   * @param lease the packs, stored contiguously; the interval takes ownership
   */
  LogInterval(LogSession session, int salt, Cut begin, Cut end, BufferPool.Lease lease) {
    this.session = session;
    this.salt = salt;
    this.begin = begin;
    this.end = end;
    this.lease = lease;
  }

  static long bytes(Cut begin, Cut end) {
    return (end.lsid() - begin.lsid()) * LogLayout.LOG_BLOCK;
  }

  LogSession session() {
    return session;
  }

  int salt() {
    return salt;
  }

  Cut begin() {
    return begin;
  }

  Cut end() {
    return end;
  }

  ByteBuffer log() {
    return lease.buffer();
  }

  /** Releases the memory of the log. The other fields remain valid. */
  @Override
  public void close() {
    if (!closed) lease.close();
    closed = true;
  }
}
