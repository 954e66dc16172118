package io.backstay.sim;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.WorkResult;
import io.backstay.server.FixedGroupKeys;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/**
 * One world from one seed: a group, its users, its faults, and the conditions that must always
 * hold.
 *
 * <pre>
 *   volumes are added           servers die, disks fail, networks break, workers hang ...
 *   users start runs            meanwhile; answers are remembered, durable data is compared
 *   everything heals            every run must end, everything must be steady
 *   the last check              each point is restored, verified, and compared byte for byte
 * </pre>
 */
final class Simulation {
  private static final FixedGroupKeys KEYS = new FixedGroupKeys();
  private static final long STEPS_MAX = 3_000_000;
  private static final long POLL_INTERVAL_STEPS = 2_000;
  private static final Duration ENDS_WITHIN = Duration.ofHours(3);

  /** The result of a simulation. */
  record Result(
      long seed,
      long hash,
      long steps,
      long nanos,
      Map<Fault, Integer> faults,
      Map<String, Integer> seen,
      long runs,
      long restoresCompared,
      long bytesCompared,
      Optional<Throwable> failure,
      List<String> lastLines)
      implements WorldResult {
    @Override
    public Map<String, Long> counts() {
      return WorldResult.counts(
          Map.of(
              "steps", steps,
              "simulated seconds", nanos / 1_000_000_000,
              "runs", runs,
              "restores compared", restoresCompared,
              "MiB compared", bytesCompared >> 20),
          faults,
          seen);
    }
  }

  private final long seed;
  private final Trace trace;
  private final SeededScheduler scheduler;
  private final RandomGenerator random;
  private final FaultScheduler faultScheduler;
  private final ReplyChecker replyChecker;
  private final SimulatedGroup group;
  private final FakeWorkflowEngine engine;
  private final DiskStateChecker stateChecker;
  private final PlainFaultInjector faults;
  private final UserWorkload users;
  private Optional<Throwable> failure = Optional.empty();
  private boolean over;

  Simulation(long seed, Optional<Consumer<String>> listener) {
    this.seed = seed;
    this.trace = new Trace(listener);
    this.scheduler = new SeededScheduler(seed, trace);
    this.random = scheduler.splitRandom();
    this.faultScheduler =
        new FaultScheduler(scheduler, Fault.TO_PLAIN_VOLUMES, FaultScheduler.TimeScale.MINUTES);
    this.replyChecker = new ReplyChecker(scheduler::nanos);
    this.group =
        new SimulatedGroup(
            scheduler, KEYS, replyChecker, faultScheduler::beforeDisk, SimulatedGroup.WITHOUT_LOGS);
    group.configureArchives(seed);
    group.wire().beforeEachOperation(faultScheduler::beforeNetwork);
    group.onServerStart(faultScheduler::onProcessStart);
    this.engine = new FakeWorkflowEngine(group);
    replyChecker.cancelledCheck(engine::isCancelled);
    this.stateChecker = new DiskStateChecker(group, replyChecker);
    this.faults = new PlainFaultInjector(group, engine, replyChecker, stateChecker, faultScheduler);
    this.users =
        new UserWorkload(
            group,
            engine,
            replyChecker,
            stateChecker,
            new RunOutcomeChecker(engine, replyChecker, stateChecker, faultScheduler),
            faultScheduler);
  }

  /** Runs the world of a seed. */
  static Result run(long seed, Optional<Consumer<String>> listener) {
    Simulation simulation = new Simulation(seed, listener);
    return simulation.turn(simulation::live);
  }

  /** Runs a world whose only faults are those in the story, to test one thing. */
  static Result runScenario(long seed, WorldScenario worldScenario) {
    Simulation simulation = new Simulation(seed, Optional.empty());
    return simulation.turn(() -> {
      simulation.group.start();
      worldScenario.run(simulation);
    });
  }

  /** The events of a world, run by one of its threads. */
  interface WorldScenario {
    void run(Simulation world) throws Exception;
  }

  private interface Action {
    void run() throws Exception;
  }

  private Thread fork(String name, Action action) {
    return scheduler.fork(
        group.worldProcess(),
        name,
        () -> {
          try {
            action.run();
          } catch (RuntimeException e) {
            throw e;
          } catch (Exception e) {
            throw new IllegalStateException(e);
          }
        });
  }

  private Result turn(Action story) {
    try (TracedLog log = new TracedLog(scheduler)) {
      fork(
          "story",
          () -> {
            story.run();
            over = true;
          });
      while (!over) {
        if (!scheduler.step())
          throw new InvariantViolation("9", "nothing can happen any more\n" + scheduler.stacks());
        if (!replyChecker.violations().isEmpty()) throw replyChecker.violations().getFirst();
        if (!scheduler.uncaughtErrors().isEmpty()) throw scheduler.uncaughtErrors().getFirst();
        if (scheduler.steps() % POLL_INTERVAL_STEPS == 0) stateChecker.checkArchive();
        DirectMemoryReclaimer.reclaimIfNeeded();
        if (scheduler.steps() > STEPS_MAX) throw new InvariantViolation("9", "it has no end");
      }
    } catch (Throwable e) {
      // Any exception counts as a bug found with this seed.
      failure = Optional.of(e);
    } finally {
      scheduler.abandonAll();
    }
    return new Result(
        seed,
        trace.hash(),
        scheduler.steps(),
        scheduler.nanos(),
        faultScheduler.counts(),
        replyChecker.counts(),
        engine.runs().size(),
        stateChecker.restoresCompared(),
        stateChecker.bytesCompared(),
        failure,
        trace.lastLines());
  }

  SeededScheduler scheduler() {
    return scheduler;
  }

  SimulatedGroup group() {
    return group;
  }

  FakeWorkflowEngine engine() {
    return engine;
  }

  UserWorkload users() {
    return users;
  }

  DiskStateChecker stateChecker() {
    return stateChecker;
  }

  ReplyChecker replyChecker() {
    return replyChecker;
  }

  /**
   * Schedules an action before the given operation of a server or worker, after skipping some
   * occurrences.
   */
  void runBefore(String name, String operation, int skipped, Runnable action) {
    faultScheduler.before(name, operation, skipped, action);
  }

  // ---- the events

  private void live() throws IOException, InterruptedException {
    group.start();
    List<VolumeModel> volumes = makeVolumes();
    boolean calmBeginning = random.nextInt(4) > 0;
    if (!calmBeginning) beginChaos();
    for (VolumeModel volume : volumes) users.add(volume);
    if (calmBeginning) beginChaos();
    List<Thread> acting = new ArrayList<>();
    int many = 1 + random.nextInt(4);
    for (int i = 0; i < many; i++) {
      int runs = 2 + random.nextInt(4);
      acting.add(fork("user", () -> users.runRandomOperations(runs)));
    }
    Duration timeout = Duration.ofHours(6);
    await(
        "the users' runs",
        timeout,
        () -> acting.stream().noneMatch(Thread::isAlive),
        faultScheduler::disable);
    faultScheduler.disable();
    faults.repairDisk();
    await(
        "the runs",
        ENDS_WITHIN,
        () -> engine.runs().stream().noneMatch(StoredRun::isOpen),
        () -> {});
    for (Thread user : acting) user.join();
    everythingMustBeSteady();
    lastCheck();
  }

  private void beginChaos() {
    faultScheduler.enable(faults);
    fork("chaos", faultScheduler::run);
  }

  private List<VolumeModel> makeVolumes() throws IOException {
    SimulatedHost host = group.storage().host();
    host.disk().setFreezeSupported(random.nextInt(3) == 0);
    host.disk().setStampsSupported(random.nextInt(4) > 0);
    List<VolumeModel> volumes = new ArrayList<>();
    int many = 1 + random.nextInt(2);
    for (int i = 0; i < many; i++) {
      ModelImage image = ModelImage.random(size(), random);
      volumes.add(
          replyChecker.add(SourceVolume.create("v" + i, host, random.nextInt(4) == 0, image)));
    }
    return volumes;
  }

  /** Usually small, sometimes 24 MiB. In half of the cases, the last range is incomplete. */
  private long size() {
    int ranges =
        switch (random.nextInt(10)) {
          case 0 -> 7 + random.nextInt(18);
          case 1, 2, 3 -> 3 + random.nextInt(5);
          default -> 1 + random.nextInt(3);
        };
    long tail = random.nextBoolean() ? 0 : 512 * random.nextLong(ModelImage.RANGE_BYTES / 512);
    return (long) (ranges - 1) * ModelImage.RANGE_BYTES
        + (tail == 0 ? ModelImage.RANGE_BYTES : tail);
  }

  private interface Condition {
    boolean holds() throws IOException;
  }

  private void await(String what, Duration atMost, Condition condition, Runnable inVain)
      throws IOException, InterruptedException {
    long until = scheduler.nanos() + atMost.toNanos();
    for (boolean late = false; !condition.holds(); ) {
      if (scheduler.nanos() > until) {
        if (late || what.equals("the runs") || !what.startsWith("the users"))
          throw new InvariantViolation(
              "9",
              "%s: not over after %s; open are %s; servers %s\n%s"
                  .formatted(what, atMost, open(), starts(), scheduler.stacks()));
        late = true;
        inVain.run();
        faults.repairDisk();
        until = scheduler.nanos() + ENDS_WITHIN.toNanos();
      }
      scheduler.sleep(Duration.ofSeconds(5).toNanos());
    }
  }

  private List<StoredRun> open() {
    return engine.runs().stream().filter(StoredRun::isOpen).toList();
  }

  private List<String> starts() {
    return group.servers().stream()
        .map(server ->
            server.name()
                + (server.isServing() ? " serves" : " does not: " + server.startFailure()))
        .toList();
  }

  /** Invariant 6, after all repairs and another restart. */
  private void everythingMustBeSteady() throws IOException, InterruptedException {
    // A server may still be waiting for the catalog to admit the operation of a terminated run.
    scheduler.sleep(Duration.ofMinutes(1).toNanos());
    await("operations of runs that are over", ENDS_WITHIN, this::nothingRuns, () -> {});
    for (SimulatedServer server : group.servers()) {
      if (random.nextBoolean()) server.stopGracefully();
      else if (random.nextBoolean()) server.kill();
    }
    scheduler.sleep(Duration.ofSeconds(1).toNanos());
    await(
        "the restart of servers",
        Duration.ofMinutes(10),
        () -> group.servers().stream().allMatch(SimulatedServer::isServing),
        () -> {});
    stateChecker.checkSteadyState();
    for (SimulatedHost host : group.hosts()) stateChecker.checkAllBytes(host);
  }

  private boolean nothingRuns() throws IOException {
    try {
      stateChecker.checkNothingRuns();
      return true;
    } catch (InvariantViolation e) {
      return false;
    }
  }

  /** Restores every restorable point one last time. */
  private void lastCheck() throws IOException, InterruptedException {
    for (VolumeModel volume : replyChecker.volumes().values()) {
      StoredRun backup = users.backUp(volume);
      boolean there = backup.outcome().orElseThrow() instanceof SimulatedRunOutcome.Done;
      if (!there && !isUnknown(backup))
        throw new InvariantViolation("9", "the last backup: " + backup);
      stateChecker.checkArchive();
      for (long gid : stateChecker.gids(volume)) {
        mustBeDone(users.verify(volume, gid), volume, gid);
        if (random.nextInt(2) == 0 || there && gid == volume.points().lastKey())
          mustBeDone(users.restore(volume, gid), volume, gid);
      }
    }
    stateChecker.checkSteadyState();
    for (SimulatedHost host : group.hosts()) stateChecker.checkAllBytes(host);
  }

  private static boolean isUnknown(StoredRun run) {
    return run.outcome().orElseThrow() instanceof SimulatedRunOutcome.Refused(ErrorInfo error)
        && error.code() == ErrorCode.UNKNOWN_VOLUME;
  }

  private static void mustBeDone(StoredRun run, VolumeModel volume, long gid) {
    boolean done =
        run.outcome().orElseThrow() instanceof SimulatedRunOutcome.Done(Object result)
            && result instanceof WorkResult;
    if (done == volume.mustDetectCorruption(gid, run.beganNanos())
        && !volume.corruptedGids().contains(gid))
      throw new InvariantViolation(
          "3", "the last check: %s ended as %s".formatted(run, run.outcome()));
    if (!done && !volume.corruptedGids().contains(gid))
      throw new InvariantViolation(
          "3", "the last check: %s ended as %s".formatted(run, run.outcome()));
  }
}
