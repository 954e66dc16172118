package io.backstay.worker;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.model.BackstayException;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.planning.NewCopyPlanner;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.ReplicaReplacementInfo;
import io.backstay.wire.ReplicaReplacementInfo.ActiveCopy;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.placement.NewCopiesWorkflow;
import io.backstay.workflow.placement.NewCopyPolicy;
import io.backstay.workflow.placement.NewCopyPolicy.Decision;
import io.backstay.workflow.placement.NewCopyWorkflow;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Watches the archives, and starts {@link NewCopiesWorkflow} when a policy's delay is over. Also
 * reports the progress of all new copies, whoever started them.
 */
final class NewCopyScheduler {
  private static final Logger LOG = LoggerFactory.getLogger(NewCopyScheduler.class);

  static final Duration POLL_INTERVAL = Duration.ofSeconds(10);

  /** A copy whose own source or target is silent for this long gives way to other copies. */
  static final Duration STALLED_AFTER = Duration.ofMinutes(10);

  /** Volumes per run. The next run plans with new facts, so urgent volumes can move ahead. */
  private static final int VOLUMES_MAX = 100;

  /** Limits the reasons in the report, and the volumes named for each reason. */
  private static final int REPORTED_MAX = 20;

  private final ServerRpc servers;
  private final TemporalRunClient runs;
  private final Env env;
  private final NewCopyPlanner planner;
  private final DowntimeTracker downtime;
  private final NewCopyBackoff backoff;

  /** The start of the period over which the rate is measured. */
  private record RateBaseline(long nanos, long bytesLeft) {}

  private RateBaseline first = new RateBaseline(0, 0);
  private volatile Optional<ReplicaReplacementInfo> progress = Optional.empty();

  NewCopyScheduler(ServerRpc servers, TemporalRunClient runs, MeterRegistry metrics, Env env) {
    this.servers = servers;
    this.runs = runs;
    this.env = env;
    this.planner = new NewCopyPlanner(new ActivityRpcClient(servers, env));
    this.downtime = new DowntimeTracker(env);
    this.backoff = new NewCopyBackoff(env);
    gauge(metrics, "queued", ReplicaReplacementInfo::queued);
    gauge(metrics, "in-flight", known -> known.inFlight().size());
    gauge(metrics, "completed", ReplicaReplacementInfo::completed);
    for (ReplicaReplacementInfo.DelayReason reason : ReplicaReplacementInfo.DelayReason.values())
      gauge(metrics, reason.externalName(), known -> known.waitingCount(reason));
  }

  private void gauge(
      MeterRegistry metrics, String state, ToDoubleFunction<ReplicaReplacementInfo> count) {
    Gauge.builder(
            "backstay.repair.volumes", () -> progress.map(count::applyAsDouble).orElse(Double.NaN))
        .description(
            "volumes with a copy on an archive that is down, by the state of their new copy")
        .tag("state", state)
        .register(metrics);
  }

  /** As of the last {@link #poll}; empty if that failed. */
  Optional<ReplicaReplacementInfo> progress() {
    return progress;
  }

  /** Call this regularly, from one thread. */
  void poll() throws BackstayException, IOException, InterruptedException {
    try {
      progress = Optional.of(repair());
    } catch (BackstayException | IOException | RuntimeException e) {
      progress = Optional.empty();
      throw e;
    }
  }

  private ReplicaReplacementInfo repair()
      throws BackstayException, IOException, InterruptedException {
    CatalogView view = servers.fetchCatalog();
    Map<String, Reply.ServerInfo> up = planner.probeUsableServers(view);
    downtime.recordReachable(view, up.keySet());
    List<ActiveCopy> inFlight = inFlight();
    if (inFlight.isEmpty()
        && view.servers(Role.ARCHIVE).stream().allMatch(server -> up.containsKey(server.name()))) {
      backoff.reset();
      first = new RateBaseline(0, 0);
      return ReplicaReplacementInfo.idle(downtime.downServers());
    }

    Optional<RunListEntry> automatic =
        runs.findLatestEntry(new NewCopiesWorkflow.Input(null, true).workflowId());
    if (automatic.isPresent()) backoff.recordOutcome(runs, automatic.get());
    Optional<RunInput<?>> asked =
        runs.findOpen(new NewCopiesWorkflow.Input(null, false).workflowId())
            .flatMap(TemporalRunClient.ActiveRun::input);

    NewCopyPolicy.GroupState group = planner.collectState(view, up, new Command.ListVolumes());
    NewCopyPolicy.EligibilityCheck unattended =
        NewCopyPolicy.downtimeDelayCheck(
                new CatalogScheduleStore(servers).all(), downtime.downtimes())
            .and(NewCopyPolicy.majorityUpCheck(group))
            .and(backoff);
    Set<String> copying = inFlight.stream().map(ActiveCopy::volume).collect(Collectors.toSet());
    List<Decision> needs =
        NewCopyPolicy.decideAll(
            group,
            _ -> true,
            (volume, lost, replaced) ->
                copying.contains(volume) || covers(asked, volume)
                    ? Optional.empty()
                    : unattended.findDeferral(volume, lost, replaced));

    List<Decision> others =
        needs.stream().filter(decision -> !copying.contains(decision.volume())).toList();
    List<String> queue =
        others.stream()
            .filter(NewCopyPolicy.MakeCopy.class::isInstance)
            .map(Decision::volume)
            .toList();
    boolean isRunning =
        asked.isPresent() || automatic.filter(run -> run.ended().isEmpty()).isPresent();
    if (!isRunning && !queue.isEmpty()) {
      LOG.info("making new copies of {}, because an archive is down", Names.formatFirstFew(queue));
      runs.start(new NewCopiesWorkflow.Input(queue.stream().limit(VOLUMES_MAX).toList(), true));
    }

    long bytesLeft =
        needs.stream()
            .mapToLong(
                decision -> decision instanceof NewCopyPolicy.MakeCopy copy ? copy.bytes() : 0)
            .sum();
    int completed = (int) others.stream().filter(NewCopyPolicy.Satisfied.class::isInstance).count();
    return new ReplicaReplacementInfo(
        downtime.downServers(),
        queue.size(),
        inFlight,
        completed,
        bytesLeft,
        secondsLeft(bytesLeft),
        waiting(others));
  }

  private static boolean covers(Optional<RunInput<?>> asked, String volume) {
    return asked.orElse(null) instanceof NewCopiesWorkflow.Input input
        && (input.volumes().isEmpty() || input.volumes().contains(volume));
  }

  /**
   * The open copies. Stalled ones are terminated, because a cancellation would wait for the silent
   * archive. The volume's next run continues the work.
   */
  private List<ActiveCopy> inFlight() throws UnreachableException {
    List<ActiveCopy> copies = new ArrayList<>();
    Map<String, Duration> silent = downtime.downtimes();
    for (String id : runs.openWorkflowIds(NewCopyWorkflow.TYPE)) {
      Optional<TemporalRunClient.ActiveRun> open = runs.findOpen(id);
      if (!(open.flatMap(TemporalRunClient.ActiveRun::input).orElse(null)
          instanceof NewCopyWorkflow.Input copy)) continue;
      Optional<String> gone =
          Stream.of(copy.from(), copy.to())
              .filter(archive ->
                  silent.getOrDefault(archive, Duration.ZERO).compareTo(STALLED_AFTER) >= 0)
              .findFirst();
      if (gone.isPresent()) runs.terminate(open.get().run(), gone.get() + " does not answer");
      else copies.add(new ActiveCopy(copy.volume(), copy.from(), copy.to()));
    }
    return copies;
  }

  /** At the average rate since the amount of work last grew beyond its starting value. */
  private Optional<Long> secondsLeft(long bytesLeft) {
    if (bytesLeft == 0 || bytesLeft > first.bytesLeft())
      first = new RateBaseline(env.nanoTime(), bytesLeft);
    long sent = first.bytesLeft() - bytesLeft;
    if (sent == 0) return Optional.empty();
    return Optional.of(Math.round((env.nanoTime() - first.nanos()) / 1e9 * bytesLeft / sent));
  }

  /** Groups the volumes by reason. Each kind of reason has at least one entry. */
  private static List<ReplicaReplacementInfo.WaitingVolumes> waiting(List<Decision> needs) {
    Map<ReplicaReplacementInfo.DelayReason, Map<String, List<String>>> groups = new TreeMap<>();
    for (Decision decision : needs)
      if (decision instanceof NewCopyPolicy.Deferred deferred) {
        var byText = groups.computeIfAbsent(deferred.reason(), _ -> new LinkedHashMap<>());
        boolean fits = byText.size() < REPORTED_MAX || byText.containsKey(deferred.message());
        byText
            .computeIfAbsent(
                fits ? deferred.message() : "for similar reasons", _ -> new ArrayList<>())
            .add(deferred.volume());
      }
    List<ReplicaReplacementInfo.WaitingVolumes> waiting = new ArrayList<>();
    groups.forEach((reason, byText) ->
        byText.forEach((explanation, volumes) ->
            waiting.add(
                new ReplicaReplacementInfo.WaitingVolumes(
                    reason,
                    explanation,
                    volumes.size(),
                    volumes.stream().limit(REPORTED_MAX).toList()))));
    return waiting;
  }
}
