package io.backstay.worker;

import io.backstay.activity.ServerCalls;
import io.backstay.model.Names;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.planning.NewCopyPlanner;
import io.backstay.seam.Time;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.NewCopyFacts;
import io.backstay.wire.NewCopyFacts.InFlight;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.placement.NewCopiesWorkflow;
import io.backstay.workflow.placement.NewCopyChoice;
import io.backstay.workflow.placement.NewCopyChoice.Need;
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
 * Watches the archives, and starts {@link NewCopiesWorkflow} when a policy's delay is over (rule
 * Q12). Also reports the progress of all new copies, whoever started them.
 */
final class AutomaticCopies {
  private static final Logger LOG = LoggerFactory.getLogger(AutomaticCopies.class);

  static final Duration LOOK_EVERY = Duration.ofSeconds(10);

  /** A copy whose own source or target is silent for this long gives way to other copies. */
  static final Duration STALLED_AFTER = Duration.ofMinutes(10);

  /** Volumes per run. The next run plans with new facts, so urgent volumes can move ahead. */
  private static final int VOLUMES_MAX = 100;

  /** Limits the reasons in the report, and the volumes named for each reason. */
  private static final int REPORTED_MAX = 20;

  private final Servers servers;
  private final Runs runs;
  private final Time time;
  private final NewCopyPlanner planner;
  private final Silences silences;
  private final CopyPauses pauses;

  /** The start of the period over which the rate is measured. */
  private record Sample(long nanos, long bytesLeft) {}

  private Sample first = new Sample(0, 0);
  private volatile Optional<NewCopyFacts> facts = Optional.empty();

  AutomaticCopies(Servers servers, Runs runs, MeterRegistry metrics, Time time) {
    this.servers = servers;
    this.runs = runs;
    this.time = time;
    this.planner = new NewCopyPlanner(new ServerCalls(servers, time));
    this.silences = new Silences(time);
    this.pauses = new CopyPauses(time);
    gauge(metrics, "queued", NewCopyFacts::queued);
    gauge(metrics, "in-flight", known -> known.inFlight().size());
    gauge(metrics, "completed", NewCopyFacts::completed);
    for (NewCopyFacts.Reason reason : NewCopyFacts.Reason.values())
      gauge(metrics, reason.word(), known -> known.waitingFor(reason));
  }

  private void gauge(MeterRegistry metrics, String state, ToDoubleFunction<NewCopyFacts> count) {
    Gauge.builder(
            "backstay.repair.volumes", () -> facts.map(count::applyAsDouble).orElse(Double.NaN))
        .description(
            "volumes with a copy on an archive that is down, by the state of their new copy")
        .tag("state", state)
        .register(metrics);
  }

  /** As of the last {@link #look}; empty if that failed. */
  Optional<NewCopyFacts> facts() {
    return facts;
  }

  /** Call this regularly, from one thread. */
  void look() throws RefusedException, IOException, InterruptedException {
    try {
      facts = Optional.of(repair());
    } catch (RefusedException | IOException | RuntimeException e) {
      facts = Optional.empty();
      throw e;
    }
  }

  private NewCopyFacts repair() throws RefusedException, IOException, InterruptedException {
    CatalogView view = servers.catalog();
    Map<String, Reply.ServerFacts> up = planner.up(view);
    silences.saw(view, up.keySet());
    List<InFlight> inFlight = inFlight();
    if (inFlight.isEmpty()
        && view.servers(Role.ARCHIVE).stream().allMatch(one -> up.containsKey(one.name()))) {
      pauses.forget();
      first = new Sample(0, 0);
      return NewCopyFacts.idle(silences.down());
    }

    Optional<RunRow> automatic = runs.last(new NewCopiesWorkflow.Input(null, true).workflowId());
    if (automatic.isPresent()) pauses.learn(runs, automatic.get());
    Optional<RunInput<?>> asked =
        runs.open(new NewCopiesWorkflow.Input(null, false).workflowId()).flatMap(Runs.Open::input);

    NewCopyChoice.Facts group = planner.facts(view, up, new Command.ListVolumes());
    NewCopyChoice.Permission unattended =
        NewCopyChoice.byPolicy(new CatalogSchedules(servers).all(), silences.silent())
            .and(NewCopyChoice.unlessMostAreAway(group))
            .and(pauses);
    Set<String> copying = inFlight.stream().map(InFlight::volume).collect(Collectors.toSet());
    List<Need> needs =
        NewCopyChoice.of(
            group,
            _ -> true,
            (volume, lost, replaced) ->
                copying.contains(volume) || covers(asked, volume)
                    ? Optional.empty()
                    : unattended.withheld(volume, lost, replaced));

    List<Need> others = needs.stream().filter(need -> !copying.contains(need.volume())).toList();
    List<String> queue =
        others.stream().filter(NewCopyChoice.Copy.class::isInstance).map(Need::volume).toList();
    boolean isRunning =
        asked.isPresent() || automatic.filter(run -> run.ended().isEmpty()).isPresent();
    if (!isRunning && !queue.isEmpty()) {
      LOG.info("making new copies of {}, because an archive is down", Names.some(queue));
      runs.start(new NewCopiesWorkflow.Input(queue.stream().limit(VOLUMES_MAX).toList(), true));
    }

    long bytesLeft =
        needs.stream()
            .mapToLong(need -> need instanceof NewCopyChoice.Copy copy ? copy.bytes() : 0)
            .sum();
    int completed = (int) others.stream().filter(NewCopyChoice.Done.class::isInstance).count();
    return new NewCopyFacts(
        silences.down(),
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
   * archive. The volume's next run continues the work (rule K2).
   */
  private List<InFlight> inFlight() throws UnreachableException {
    List<InFlight> copies = new ArrayList<>();
    Map<String, Duration> silent = silences.silent();
    for (String id : runs.openIds(NewCopyWorkflow.TYPE)) {
      Optional<Runs.Open> open = runs.open(id);
      if (!(open.flatMap(Runs.Open::input).orElse(null) instanceof NewCopyWorkflow.Input copy))
        continue;
      Optional<String> gone =
          Stream.of(copy.from(), copy.to())
              .filter(archive ->
                  silent.getOrDefault(archive, Duration.ZERO).compareTo(STALLED_AFTER) >= 0)
              .findFirst();
      if (gone.isPresent()) runs.terminate(open.get().run(), gone.get() + " does not answer");
      else copies.add(new InFlight(copy.volume(), copy.from(), copy.to()));
    }
    return copies;
  }

  /** At the average rate since the amount of work last grew beyond its starting value. */
  private Optional<Long> secondsLeft(long bytesLeft) {
    if (bytesLeft == 0 || bytesLeft > first.bytesLeft())
      first = new Sample(time.nanos(), bytesLeft);
    long sent = first.bytesLeft() - bytesLeft;
    if (sent == 0) return Optional.empty();
    return Optional.of(Math.round((time.nanos() - first.nanos()) / 1e9 * bytesLeft / sent));
  }

  /** Groups the volumes by reason. Each kind of reason has at least one entry. */
  private static List<NewCopyFacts.Waiting> waiting(List<Need> needs) {
    Map<NewCopyFacts.Reason, Map<String, List<String>>> groups = new TreeMap<>();
    for (Need need : needs)
      if (need instanceof NewCopyChoice.Wait wait) {
        var byText = groups.computeIfAbsent(wait.reason(), _ -> new LinkedHashMap<>());
        boolean fits = byText.size() < REPORTED_MAX || byText.containsKey(wait.why());
        byText
            .computeIfAbsent(fits ? wait.why() : "for similar reasons", _ -> new ArrayList<>())
            .add(wait.volume());
      }
    List<NewCopyFacts.Waiting> waiting = new ArrayList<>();
    groups.forEach((reason, byText) ->
        byText.forEach((why, volumes) ->
            waiting.add(
                new NewCopyFacts.Waiting(
                    reason, why, volumes.size(), volumes.stream().limit(REPORTED_MAX).toList()))));
    return waiting;
  }
}
