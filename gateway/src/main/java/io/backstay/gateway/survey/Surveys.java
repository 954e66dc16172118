package io.backstay.gateway.survey;

import io.backstay.client.GroupClient;
import io.backstay.client.point.RecentHistory;
import io.backstay.client.status.Overview;
import io.backstay.client.status.StatusReport;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Gate;
import io.backstay.seam.PeriodicTask;
import io.backstay.seam.Time;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Servers;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Surveys the group periodically, and shares each result among all viewers (rule W4). The load on
 * the servers is therefore independent of the number of viewers.
 */
public final class Surveys implements AutoCloseable {
  /** The shortest time between the starts of two surveys. */
  public static final Duration EVERY = Duration.ofSeconds(5);

  /** Added while nobody is watching. The result must stay fresh enough for a first screen. */
  private static final Duration IDLE_PAUSE = Duration.ofSeconds(15);

  /** An older result is not served, because it could show a lost volume as safe. */
  private static final Duration AGE_MAX = Duration.ofMinutes(1);

  private static final Duration FIRST_WAIT = Duration.ofSeconds(30);
  private static final Logger LOG = LoggerFactory.getLogger(Surveys.class);

  private final GroupClient client;
  private final GroupClient withoutReports;
  private final Supplier<Optional<CatalogView>> catalog;
  private final Time time;
  private final Gate wanted;
  private final HistoryCache histories;
  private final Set<Watch> watches = ConcurrentHashMap.newKeySet();
  private volatile Optional<Result> latest = Optional.empty();
  private Optional<PeriodicTask> task = Optional.empty();

  /**
   * @param nanos monotonic time at which the survey finished
   */
  public record Result(StatusReport report, Overview overview, long nanos) {}

  /**
   * @param withoutReports like {@code client}, but without the reports of the hosts
   */
  public Surveys(
      GroupClient client,
      GroupClient withoutReports,
      Supplier<Optional<CatalogView>> catalog,
      MeterRegistry metrics) {
    this.client = client;
    this.withoutReports = withoutReports;
    this.catalog = catalog;
    this.time = client.connection().time();
    this.wanted = time.gate();
    this.histories = new HistoryCache(client);
    Gauge.builder("backstay.console.viewers", watches::size)
        .description("open consoles that receive updates")
        .register(metrics);
    Gauge.builder(
            "backstay.console.survey.age",
            () -> latest.map(one -> age(one).toMillis() / 1000.0).orElse(Double.NaN))
        .description("age of the group's state that this gateway shows")
        .baseUnit("seconds")
        .register(metrics);
  }

  public void start() {
    task =
        Optional.of(
            new PeriodicTask(time, "survey the group", Duration.ZERO, this::run)
                .retryingAfter(EVERY)
                .start());
  }

  /** After a failure, the last result expires, so viewers see the state as unknown. */
  private void run() throws IOException, InterruptedException {
    long began = time.nanos();
    latest = Optional.of(take());
    watches.forEach(watch -> watch.news.open());
    Duration rest = EVERY.minusNanos(time.nanos() - began);
    if (rest.isPositive()) time.sleep(rest);
    if (watches.isEmpty()) wanted.await(IDLE_PAUSE);
  }

  /** A malformed report of one host must not blind all viewers. */
  private Result take() throws IOException, InterruptedException {
    try {
      return take(client);
    } catch (RuntimeException e) {
      LOG.warn("the survey failed; repeating it without the reports of the hosts", e);
      return take(withoutReports);
    }
  }

  private Result take(GroupClient with) throws IOException, InterruptedException {
    StatusReport report = with.status().report();
    return new Result(
        report, Overview.of(report, catalog.get(), with.probe().reports()), time.nanos());
  }

  /** Requests the next survey as early as possible. */
  public void wake() {
    wanted.open();
  }

  /**
   * The latest result, without asking any server. Waits only for the very first survey.
   *
   * @throws RefusedException {@code unreachable} if there is no recent result
   */
  public Result latest() throws RefusedException, InterruptedException {
    wake();
    if (latest.isEmpty())
      try (Watch watch = watch()) {
        if (latest.isEmpty()) watch.await(FIRST_WAIT);
      }
    return latest
        .filter(one -> age(one).compareTo(AGE_MAX) <= 0)
        .orElseThrow(() ->
            new RefusedException(
                Refusal.of(
                        RefusalCode.UNREACHABLE,
                        "this gateway does not know the current state of the group")
                    .next("ask the servers directly: backstay status")));
  }

  /** The last 48 hours of all volumes, as of a minute ago at most. */
  public RecentHistory history() throws IOException, InterruptedException {
    return histories.get();
  }

  /** The group's servers, of which those that did not answer the latest survey fail at once. */
  public Servers responsiveServers() {
    wake();
    Set<String> silent =
        latest.stream()
            .flatMap(result -> result.report().servers().stream())
            .filter(server -> server.state() != StatusReport.State.UP)
            .map(StatusReport.Server::name)
            .collect(Collectors.toSet());
    Optional<CatalogView> copy =
        catalog
            .get()
            .filter(_ ->
                latest
                    .filter(
                        result -> result.report().isCatalogAway(client.connection().catalogName()))
                    .isPresent())
            .map(CatalogView::asCopy);
    return new ResponsiveServers(client.connection().servers(), copy, silent);
  }

  public Duration age(Result result) {
    return Duration.ofNanos(time.nanos() - result.nanos());
  }

  /** Keeps the surveys running at full rate until the watch is closed. */
  public Watch watch() {
    Watch watch = new Watch();
    watches.add(watch);
    wake();
    return watch;
  }

  /** A subscription to new results. */
  public final class Watch implements AutoCloseable {
    private final Gate news = time.gate();

    /** Returns after the next survey, or after this time. */
    public void await(Duration atMost) throws InterruptedException {
      news.await(atMost);
    }

    @Override
    public void close() {
      watches.remove(this);
    }
  }

  @Override
  public void close() {
    task.ifPresent(PeriodicTask::cancel);
  }
}
