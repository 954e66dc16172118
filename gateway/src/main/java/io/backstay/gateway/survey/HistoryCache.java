package io.backstay.gateway.survey;

import io.backstay.client.GroupClient;
import io.backstay.client.point.RecentHistory;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import java.io.IOException;
import java.time.Duration;

/** Shares one {@link RecentHistory} among all viewers, so that they add no load to the archives. */
final class HistoryCache {
  private static final Duration AGE_MAX = Duration.ofMinutes(1);

  private final GroupClient client;
  private final Time time;
  private final Guard asking = new Guard();
  private RecentHistory history;
  private long askedNanos;

  HistoryCache(GroupClient client) {
    this.client = client;
    this.time = client.connection().time();
  }

  /** Waits a few seconds at most, even if an archive hangs. */
  RecentHistory get() throws IOException, InterruptedException {
    try (var _ = asking.hold()) {
      if (history == null || time.nanos() - askedNanos >= AGE_MAX.toNanos()) {
        history = client.points().recentHistory();
        askedNanos = time.nanos();
      }
      return history;
    }
  }
}
