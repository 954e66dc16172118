package io.backstay.net;

import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import java.time.Duration;
import org.slf4j.Logger;

/** Rate-limits a port's warnings per minute, so that peers cannot flood the log. */
public final class RateLimitedLogger {
  /** The limit for warnings that name a single peer. */
  public static final int LINES = 100;

  private static final long WINDOW_NANOS = Duration.ofMinutes(1).toNanos();

  private final Logger log;
  private final int lines;
  private final Env env;
  private final CloseableLock lock = new CloseableLock();
  private long windowStart;
  private int written;
  private long omitted;

  public RateLimitedLogger(Logger log, int lines, Env env) {
    this.log = log;
    this.lines = lines;
    this.env = env;
    this.windowStart = env.nanoTime();
  }

  public void warn(String line) {
    long before;
    try (var _ = lock.acquire()) {
      if (env.nanoTime() - windowStart >= WINDOW_NANOS) {
        windowStart = env.nanoTime();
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
