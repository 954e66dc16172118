package io.backstay.net;

import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import java.time.Duration;
import org.slf4j.Logger;

/** Rate-limits a port's warnings per minute, so that peers cannot flood the log (rule U6). */
public final class LimitedLog {
  /** The limit for warnings that name a single peer. */
  public static final int LINES = 100;

  private static final long WINDOW_NANOS = Duration.ofMinutes(1).toNanos();

  private final Logger log;
  private final int lines;
  private final Time time;
  private final Guard lock = new Guard();
  private long windowStart;
  private int written;
  private long omitted;

  public LimitedLog(Logger log, int lines, Time time) {
    this.log = log;
    this.lines = lines;
    this.time = time;
    this.windowStart = time.nanos();
  }

  public void warn(String line) {
    long before;
    try (var _ = lock.hold()) {
      if (time.nanos() - windowStart >= WINDOW_NANOS) {
        windowStart = time.nanos();
        written = 0;
      }
      if (written == lines) {
        omitted++;
        return;
      }
      written++;
      before = omitted;
      omitted = 0;
    }
    if (before == 0) log.warn("{}", line);
    else log.warn("{} ({} earlier similar lines were omitted)", line, before);
  }
}
