package io.backstay.storage.log;

import java.io.IOException;

/**
 * The requested part of the log is no longer kept. Nothing is damaged, but the reader must continue
 * without that part or start a new session.
 */
public final class LogDiscardedException extends IOException {
  private static final long serialVersionUID = 1L;
  private final long oldestLsid;

  LogDiscardedException(String log, long wantedLsid, long oldestLsid) {
    super(
        "%s: requested the log from lsid %d, but the oldest stored lsid is %d"
            .formatted(log, wantedLsid, oldestLsid));
    this.oldestLsid = oldestLsid;
  }

  /** The log's oldest lsid when the error was detected. */
  public long oldestLsid() {
    return oldestLsid;
  }
}
