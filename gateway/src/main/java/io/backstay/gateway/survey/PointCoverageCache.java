package io.backstay.gateway.survey;

import io.backstay.client.GroupClient;
import io.backstay.client.point.RecentPointCoverage;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import java.io.IOException;
import java.time.Duration;

/**
 * Shares one {@link RecentPointCoverage} among all viewers, so that they add no load to the
 * archives.
 */
final class PointCoverageCache {
  private static final Duration AGE_MAX = Duration.ofMinutes(1);

  private final GroupClient client;
  private final Env env;
  private final CloseableLock refreshLock = new CloseableLock();
  private RecentPointCoverage history;
  private long refreshedNanos;

  PointCoverageCache(GroupClient client) {
    this.client = client;
    this.env = client.connection().env();
  }

  /** Waits a few seconds at most, even if an archive hangs. */
  RecentPointCoverage get() throws IOException, InterruptedException {
    try (var _ = refreshLock.acquire()) {
      if (history == null || env.nanoTime() - refreshedNanos >= AGE_MAX.toNanos()) {
        history = client.points().recentCoverage();
        refreshedNanos = env.nanoTime();
      }
      return history;
    }
  }
}
