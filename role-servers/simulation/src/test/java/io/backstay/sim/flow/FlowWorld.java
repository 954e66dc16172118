package io.backstay.sim.flow;

import io.backstay.model.Role;
import io.backstay.model.VolumeRecord;
import io.backstay.server.FixedGroupKeys;
import io.backstay.sim.DirectMemoryReclaimer;
import io.backstay.sim.FakeWorkflowEngine;
import io.backstay.sim.Fault;
import io.backstay.sim.FaultScheduler;
import io.backstay.sim.InvariantViolation;
import io.backstay.sim.SeededScheduler;
import io.backstay.sim.SimulatedGroup;
import io.backstay.sim.SimulatedHost;
import io.backstay.sim.SimulatedServer;
import io.backstay.sim.StoredRun;
import io.backstay.sim.Trace;
import io.backstay.sim.TracedLog;
import io.backstay.sim.WorldResult;
import io.backstay.storage.log.LoggedVolume;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/**
 * A group with continuous backup, from one seed.
 *
 * <pre>
 *   volumes are added             servers die, disks fail, networks break, proxies are down ...
 *   clients write                 meanwhile; after each start, a volume is compared with the
 *   operators start runs          acknowledged data, and each restore with the history
 *   everything heals              every run must end, everything must be steady and restorable
 *   all hosts lose their power     once more
 * </pre>
 */
public final class FlowWorld {
  private static final FixedGroupKeys KEYS = new FixedGroupKeys();

  /** Catching up after hours without an archive takes millions of steps on a pool. */
  private static final long STEPS_MAX = 6_000_000;

  /** Faults stop after this many steps, so that a long outage cannot use up all steps. */
  private static final long ACTING_STEPS_MAX = 500_000;

  private static final long POLL_INTERVAL_STEPS = 1_000;
  private static final Duration ACTING_MAX = Duration.ofHours(8);
  private static final Duration ENDS_WITHIN = Duration.ofHours(3);
  private static final Duration SERVED_WITHIN = Duration.ofMinutes(2);

  /** The result of a world. */
  public record Result(
      long seed,
      long hash,
      long steps,
      long nanos,
      Map<Fault, Integer> faults,
      Map<String, Integer> seen,
      int requests,
      int volumesCompared,
      int snapshots,
      int overflows,
      long restoresCompared,
      Optional<Throwable> failure,
      List<String> lastLines)
      implements WorldResult {
    @Override
    public Map<String, Long> counts() {
      return WorldResult.counts(
          Map.of(
              "steps", steps,
              "simulated seconds", nanos / 1_000_000_000,
              "requests of clients", (long) requests,
              "snapshots", (long) snapshots,
              "logs given up", (long) overflows,
              "volumes compared", (long) volumesCompared,
              "restores compared", restoresCompared),
          faults,
          seen);
    }
  }

  private final long seed;
  private final SimulationLength length;
  private final Trace trace;
  private final SeededScheduler scheduler;
  private final RandomGenerator random;
  private final GroupTopology groupTopology;
  private final FaultScheduler faultScheduler;
  private final FlowReplyChecker replyChecker;
  private final SimulatedGroup group;
  private final FakeWorkflowEngine engine;
  private final DiskFaultTracker faultTracker = new DiskFaultTracker();
  private final RestoreChecker restores = new RestoreChecker();
  private final List<FlowVolumeModel> volumes = new ArrayList<>();
  private final List<ClientWorkload> customers = new ArrayList<>();
  private final FlowFaultInjector faults;
  private final DurabilityChecker durabilityChecker;
  private final ClockModel clocks;
  private final ExportWorkload exportWorkload;
  private final OperatorWorkload operators;
  private final ConvergenceChecker convergenceChecker;
  private Optional<Throwable> failure = Optional.empty();
  private boolean over;

  private FlowWorld(long seed, SimulationLength length, Optional<Consumer<String>> listener) {
    this.seed = seed;
    this.length = length;
    this.trace = new Trace(listener);
    this.scheduler = new SeededScheduler(seed, trace);
    this.random = scheduler.splitRandom();
    this.groupTopology = GroupTopology.random(random);
    this.faultScheduler =
        new FaultScheduler(scheduler, FlowFaultInjector.POSSIBLE, FaultScheduler.TimeScale.HOURS);
    this.replyChecker = new FlowReplyChecker(scheduler::nanos, this::seesAll);
    this.group =
        new SimulatedGroup(
            scheduler, KEYS, replyChecker, faultScheduler::beforeDisk, groupTopology.seats());
    group.configureArchives(seed);
    group.wire().beforeEachOperation(faultScheduler::beforeNetwork);
    group.onServerStart(this::begins);
    this.engine = new FakeWorkflowEngine(group);
    for (VolumeRecord record : groupTopology.volumes()) {
      Optional<String> standby = Optional.ofNullable(groupTopology.standbys().get(record.volume()));
      volumes.add(new FlowVolumeModel(record, standby, scheduler::nanos));
    }
    volumes.forEach(replyChecker::add);
    this.durabilityChecker = new DurabilityChecker(group, volumes);
    this.clocks = new ClockModel(scheduler::nanos);
    this.faults =
        new FlowFaultInjector(
            group,
            engine,
            faultScheduler,
            faultTracker,
            volumes,
            durabilityChecker,
            clocks,
            length);
    FlowWorkflowScripts scripts = new FlowWorkflowScripts(group);
    this.exportWorkload = new ExportWorkload(group, engine, scripts, replyChecker, faultTracker);
    this.operators =
        new OperatorWorkload(
            group,
            engine,
            faultScheduler,
            scripts,
            replyChecker,
            restores,
            exportWorkload,
            volumes,
            new SettingsMutator(seed),
            new PlacementWorkload(group, scripts, seed),
            clocks);
    this.convergenceChecker =
        new ConvergenceChecker(
            group, engine, operators, durabilityChecker, exportWorkload, clocks, length);
  }

  /** If its disk was failing when an archive started, the archive skips the unreadable files. */
  private boolean seesAll(String server) {
    return !faultTracker.isAffected(group.server(server));
  }

  private void begins(String server) {
    faultTracker.onProcessStart(group.server(server));
    faultScheduler.onProcessStart(server);
  }

  public static Result run(
      long seed, SimulationLength length, Optional<Consumer<String>> listener) {
    FlowWorld world = new FlowWorld(seed, length, listener);
    return world.turn(world::live);
  }

  /** The events of one volume, in a world without other faults. */
  interface VolumeScenario {
    void run(FlowWorld world, FlowVolumeModel volume) throws Exception;
  }

  /** Runs a short world with only these events, which start once the clients are writing. */
  static Result runScenario(long seed, VolumeScenario volumeScenario) {
    FlowWorld world = new FlowWorld(seed, SimulationLength.SHORT, Optional.empty());
    return world.turn(() -> {
      world.begin();
      volumeScenario.run(world, world.volumes.getFirst());
    });
  }

  OperatorWorkload operators() {
    return operators;
  }

  /** The next flush of the volume's data device fails. */
  void failDataFlush(FlowVolumeModel volume) {
    SimulatedHost host = group.server(volume.record().storage()).host();
    faultTracker.recordFault(host);
    host.disk().failNextFlush(volume.record().device());
  }

  // ---- the simulation

  /** The events of a world, run by one of its threads. */
  interface WorldScenario {
    void run() throws Exception;
  }

  private Thread fork(String name, WorldScenario worldScenario) {
    return scheduler.fork(
        group.worldProcess(),
        name,
        () -> {
          try {
            worldScenario.run();
          } catch (RuntimeException e) {
            throw e;
          } catch (Exception e) {
            throw new IllegalStateException(e);
          }
        });
  }

  private Result turn(WorldScenario worldScenario) {
    try (TracedLog log = new TracedLog(scheduler)) {
      fork(
          "story",
          () -> {
            worldScenario.run();
            over = true;
          });
      while (!over) step();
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
        customers.stream().mapToInt(ClientWorkload::requests).sum(),
        storageCopies().mapToInt(StorageCopyModel::comparisons).sum(),
        storageCopies().mapToInt(copyModel -> copyModel.gidHistory().snapshots()).sum(),
        storageCopies().mapToInt(copyModel -> copyModel.gidHistory().overflows()).sum(),
        restores.comparisons(),
        failure,
        trace.lastLines());
  }

  private Stream<StorageCopyModel> storageCopies() {
    return volumes.stream().flatMap(volume -> volume.storageCopies().stream());
  }

  private void step() throws IOException {
    if (!scheduler.step())
      throw new InvariantViolation("9", "nothing can happen any more\n" + scheduler.stacks());
    if (!replyChecker.violations().isEmpty()) throw replyChecker.violations().getFirst();
    if (!scheduler.uncaughtErrors().isEmpty())
      throw new UncaughtException(scheduler.uncaughtErrors().getFirst());
    if (scheduler.steps() % POLL_INTERVAL_STEPS == 0) durabilityChecker.check();
    DirectMemoryReclaimer.reclaimIfNeeded();
    if (scheduler.steps() > STEPS_MAX)
      throw new InvariantViolation("9", "it has no end\n" + scheduler.stacks());
  }

  /** An error that terminated a thread. */
  private static final class UncaughtException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private UncaughtException(Throwable cause) {
      super(cause.toString(), cause);
    }
  }

  // ---- the events

  private void begin() throws IOException, InterruptedException {
    group.start();
    makeDevices();
    for (FlowVolumeModel volume : volumes) {
      operators.add(volume);
      if (volume.standby().isPresent())
        operators.placementWorkload().addStandby(volume, volume.standby().get());
    }
    startClients();
  }

  private void live() throws IOException, InterruptedException {
    begin();
    boolean calmBeginning = random.nextInt(4) > 0;
    if (!calmBeginning) beginChaos();
    for (FlowVolumeModel volume : volumes) operators.backUp(volume, volume.record().primary());
    if (calmBeginning) beginChaos();
    List<Thread> acting = new ArrayList<>();
    int many = 1 + random.nextInt(length.operatorsMax());
    for (int i = 0; i < many; i++) {
      int runs = 1 + random.nextInt(length.runsMax());
      long pauseNanosMax =
          Duration.ofSeconds(1L << random.nextInt(length.pauseExponent())).toNanos();
      acting.add(fork("operator", () -> operators.act(runs, pauseNanosMax)));
    }
    fork("attendant", this::attend);
    awaitActing(acting);
    faultScheduler.disable();
    faults.repairDisk();
    startAnewWhoseDiskFailed();
    exportWorkload.closeEarly();
    convergenceChecker.await("the exports are closed", ENDS_WITHIN, exportWorkload::areClosed);
    convergenceChecker.await(
        "the runs", ENDS_WITHIN, () -> engine.runs().stream().noneMatch(StoredRun::isOpen));
    for (Thread thread : acting) thread.join();
    customers.forEach(ClientWorkload::quiesce);
    exportWorkload.closeOnSchedule();
    convergenceChecker.settle(volumes, length.restoresMax());
    durabilityChecker.check();
    convergenceChecker.openExports(volumes);
    group.hosts().forEach(faults::losePower);
    convergenceChecker.settle(volumes, Math.max(1, length.restoresMax() / 2));
    convergenceChecker.checkAndCloseExports();
    durabilityChecker.check();
  }

  private void makeDevices() throws IOException {
    for (FlowVolumeModel volume : volumes) {
      String data = volume.record().device();
      if (data.startsWith("/dev/"))
        group
            .server(volume.record().storage())
            .host()
            .createZeroed(data, random.nextBoolean(), volume.record().sizeBytes());
    }
  }

  private void startClients() {
    for (FlowVolumeModel volume : volumes) {
      for (StorageCopyModel copyModel : volume.storageCopies()) {
        ClientWorkload theirs =
            new ClientWorkload(
                group, volume, copyModel, faultTracker, groupTopology.uniform(), length);
        customers.add(theirs);
        fork("customers", theirs::run);
      }
    }
  }

  private void beginChaos() {
    faultScheduler.enable(faults);
    fork("chaos", faultScheduler::run);
  }

  /** A storage with healthy disks must serve its volumes soon, without any command. */
  private void attend() throws InterruptedException {
    Map<StorageCopyModel, Long> wellSince = new HashMap<>();
    while (!over) {
      scheduler.sleep(Duration.ofSeconds(20).toNanos() + random.nextLong(20_000_000_000L));
      for (FlowVolumeModel volume : volumes) {
        for (StorageCopyModel copyModel : volume.storageCopies()) {
          SimulatedServer storage = group.server(copyModel.storage());
          boolean mayBeSo =
              !storage.hasServedFor(SERVED_WITHIN) || faultTracker.isFailing(storage.host());
          wellSince.putIfAbsent(copyModel, scheduler.nanos());
          if (mayBeSo || serves(storage, volume)) wellSince.put(copyModel, scheduler.nanos());
          if (scheduler.nanos() - wellSince.get(copyModel) > SERVED_WITHIN.toNanos())
            throw new InvariantViolation("6", storage.name() + " does not serve " + volume.name());
        }
      }
    }
  }

  private boolean serves(SimulatedServer storage, FlowVolumeModel volume) {
    return group
        .export(storage, volume.name())
        .filter(export -> ((LoggedVolume) export).failure().isEmpty())
        .isPresent();
  }

  /**
   * Restarts archives after their disk was repaired, so that the next process finds the files that
   * were unreadable.
   */
  private void startAnewWhoseDiskFailed() {
    for (SimulatedServer server : group.servers()) {
      if (server.self().role() == Role.ARCHIVE && faultTracker.isAffected(server)) server.kill();
    }
  }

  private void awaitActing(List<Thread> acting) throws IOException, InterruptedException {
    long until = scheduler.nanos() + ACTING_MAX.toNanos();
    while (acting.stream().anyMatch(Thread::isAlive)
        && scheduler.nanos() < until
        && scheduler.steps() < ACTING_STEPS_MAX) scheduler.sleep(Duration.ofSeconds(5).toNanos());
  }
}
