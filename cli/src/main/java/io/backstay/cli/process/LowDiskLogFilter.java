package io.backstay.cli.process;

import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.filter.Filter;
import ch.qos.logback.core.spi.FilterReply;
import io.backstay.wire.DiskSpaceInfo;
import java.io.File;

/** Stops logging to a file while its disk is almost full, to leave space for metadata. */
final class LowDiskLogFilter extends Filter<ILoggingEvent> {
  private static final long FREE_BYTES_MIN = 16L << 20;
  private static final long POLL_INTERVAL_MILLIS = 1000;

  private final File directory;
  private long lastCheckMillis;
  private boolean full;

  LowDiskLogFilter(File file) {
    this.directory = file.getAbsoluteFile().getParentFile();
  }

  @Override
  public synchronized FilterReply decide(ILoggingEvent event) {
    if (Math.abs(event.getTimeStamp() - lastCheckMillis) >= POLL_INTERVAL_MILLIS) {
      lastCheckMillis = event.getTimeStamp();
      long total = directory.getTotalSpace();
      long least = Math.min(FREE_BYTES_MIN, DiskSpaceInfo.headroomBytes(total));
      // Total and usable space are both 0 if the directory does not exist.
      full = total > 0 && directory.getUsableSpace() < least;
    }
    return full ? FilterReply.DENY : FilterReply.NEUTRAL;
  }
}
