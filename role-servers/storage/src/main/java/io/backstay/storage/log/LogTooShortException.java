package io.backstay.storage.log;

/**
 * The log ends before a cut that was recorded as durable: the log device lost flushed data, or the
 * log is damaged. Archives may have data that this volume no longer has. The log therefore cannot
 * continue in the same session.
 */
public final class LogTooShortException extends LossNotAcceptedException {
  private static final long serialVersionUID = 1;

  LogTooShortException(String volume, LogDevice log, long endLsid, long durableLsid) {
    super(
        "the log of %s (%s) ends at lsid %d, but was durable up to %d: the log device lost flushed data or is damaged at that position"
            .formatted(volume, log, endLsid, durableLsid));
  }
}
