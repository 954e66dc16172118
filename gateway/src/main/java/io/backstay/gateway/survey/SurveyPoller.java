package io.backstay.gateway.survey;

import io.backstay.client.GroupClient;
import io.backstay.client.point.RecentPointCoverage;
import io.backstay.client.status.Overview;
import io.backstay.client.status.StatusReport;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
import io.backstay.platform.WakeSignal;
import io.backstay.wire.CatalogView;
import io.backstay.wire.ServerRpc;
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
 * Surveys the group periodically, and shares each result among all viewers. The load on the servers
 * is therefore independent of the number of viewers.
 */
public final class SurveyPoller implements AutoCloseable {
  /** The shortest time between the starts of two surveys. */
  public static final Duration INTERVAL = Duration.ofSeconds(5);

  /** Added while nobody is watching. The result must stay fresh enough for a first screen. */
  private static final Duration IDLE_PAUSE = Duration.ofSeconds(15);

  /** An older result is not served, because it could show a lost volume as safe. */
  private static final Duration AGE_MAX = Duration.ofMinutes(1);

  private static final Duration FIRST_WAIT = Duration.ofSeconds(30);
  private static final Logger LOG = LoggerFactory.getLogger(SurveyPoller.class);

  private final GroupClient client;
  private final GroupClient withoutReports;
  private final Supplier<Optional<CatalogView>> catalog;
  private final Env env;
  private final WakeSignal wakeSignal;
  private final PointCoverageCache histories;
  private final Set<Subscription> subscriptions = ConcurrentHashMap.newKeySet();
  private volatile Optional<Result> latest = Optional.empty();
  private Optional<PeriodicTask> task = Optional.empty();

  /**
   * @param nanos monotonic time at which the survey finished
   */
  public record Result(StatusReport report, Overview overview, long nanos) {}

  /**
   * @param withoutReports like {@code client}, but without the reports of the hosts
   */
  public SurveyPoller(
      GroupClient client,
      GroupClient withoutReports,
      Supplier<Optional<CatalogView>> catalog,
      MeterRegistry metrics) {
    this.client = client;
    this.withoutReports = withoutReports;
    this.catalog = catalog;
    this.env = client.connection().env();
    this.wakeSignal = env.newSignal();
    this.histories = new PointCoverageCache(client);
    Gauge.builder("backstay.console.viewers", subscriptions::size)
        .description("open consoles that receive updates")
        .register(metrics);
    Gauge.builder(
            "backstay.console.survey.age",
            () -> latest.map(result -> resultAge(result).toMillis() / 1000.0).orElse(Double.NaN))
        .description("age of the group's state that this gateway shows")
        .baseUnit("seconds")
        .register(metrics);
  }

  public void start() {
    task =
        Optional.of(
            new PeriodicTask(env, "survey the group", Duration.ZERO, this::run)
                .withRetryDelay(INTERVAL)
                .start());
  }

  /** After a failure, the last result expires, so viewers see the state as unknown. */
  private void run() throws IOException, InterruptedException {
    long began = env.nanoTime();
    latest = Optional.of(runSurvey());
    subscriptions.forEach(subscription -> subscription.updated.signal());
    Duration rest = INTERVAL.minusNanos(env.nanoTime() - began);
    if (rest.isPositive()) env.sleep(rest);
    if (subscriptions.isEmpty()) wakeSignal.await(IDLE_PAUSE);
  }

  /** A malformed report of one host must not blind all viewers. */
  private Result runSurvey() throws IOException, InterruptedException {
    try {
      return runSurvey(client);
    } catch (RuntimeException e) {
      LOG.warn("the survey failed; repeating it without the reports of the hosts", e);
      return runSurvey(withoutReports);
    }
  }

  private Result runSurvey(GroupClient with) throws IOException, InterruptedException {
    StatusReport report = with.status().report();
    return new Result(
        report,
        Overview.of(report, catalog.get(), with.probe().remoteHostReports()),
        env.nanoTime());
  }

  /** Requests the next survey as early as possible. */
  public void wake() {
    wakeSignal.signal();
  }

  /**
   * The latest result, without asking any server. Waits only for the very first survey.
   *
   * @throws BackstayException {@code unreachable} if there is no recent result
   */
  public Result latest() throws BackstayException, InterruptedException {
    wake();
    if (latest.isEmpty())
      try (Subscription subscription = subscribe()) {
        if (latest.isEmpty()) subscription.await(FIRST_WAIT);
      }
    return latest
        .filter(result -> resultAge(result).compareTo(AGE_MAX) <= 0)
        .orElseThrow(() ->
            ErrorCode.UNREACHABLE
                .exception("this gateway does not know the current state of the group")
                .next("ask the servers directly: backstay status"));
  }

  /** The last 48 hours of all volumes, as of a minute ago at most. */
  public RecentPointCoverage recentPointCoverage() throws IOException, InterruptedException {
    return histories.get();
  }

  /** The group's servers, of which those that did not answer the latest survey fail at once. */
  public ServerRpc failFastRpc() {
    wake();
    Set<String> unreachable =
        latest.stream()
            .flatMap(result -> result.report().servers().stream())
            .filter(server -> server.state() != StatusReport.ProcessState.UP)
            .map(StatusReport.Server::name)
            .collect(Collectors.toSet());
    Optional<CatalogView> copy =
        catalog
            .get()
            .filter(_ ->
                latest
                    .filter(result ->
                        result
                            .report()
                            .isCatalogUnreachable(client.connection().firstCatalogNodeName()))
                    .isPresent())
            .map(CatalogView::asCachedCopy);
    return new FailFastServerRpc(client.connection().serverRpc(), copy, unreachable);
  }

  public Duration resultAge(Result result) {
    return Duration.ofNanos(env.nanoTime() - result.nanos());
  }

  /** Keeps the surveys running at full rate until the watch is closed. */
  public Subscription subscribe() {
    Subscription subscription = new Subscription();
    subscriptions.add(subscription);
    wake();
    return subscription;
  }

  /** A subscription to new results. */
  public final class Subscription implements AutoCloseable {
    private final WakeSignal updated = env.newSignal();

    /** Returns after the next survey, or after this time. */
    public void await(Duration timeout) throws InterruptedException {
      updated.await(timeout);
    }

    @Override
    public void close() {
      subscriptions.remove(this);
    }
  }

  @Override
  public void close() {
    task.ifPresent(PeriodicTask::cancel);
  }
}
