package io.backstay.sim.flow;

import io.backstay.model.Role;
import io.backstay.model.VolumeRecord;
import io.backstay.server.GroupKeys;
import io.backstay.sim.Chaos;
import io.backstay.sim.DirectMemory;
import io.backstay.sim.Engine;
import io.backstay.sim.Fault;
import io.backstay.sim.SeededScheduler;
import io.backstay.sim.SimulatedGroup;
import io.backstay.sim.SimulatedNode;
import io.backstay.sim.SimulatedServer;
import io.backstay.sim.StoredRun;
import io.backstay.sim.Trace;
import io.backstay.sim.TracedLog;
import io.backstay.sim.Violation;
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
  private static final GroupKeys KEYS = new GroupKeys();
  private static final long STEPS_MAX = 1_500_000;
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
  private final Length length;
  private final Trace trace;
  private final SeededScheduler scheduler;
  private final RandomGenerator random;
  private final Landscape landscape;
  private final Chaos chaos;
  private final Promises promises;
  private final SimulatedGroup group;
  private final Engine engine;
  private final Ills ills = new Ills();
  private final Restores restores = new Restores();
  private final List<FlowVolume> volumes = new ArrayList<>();
  private final List<Customers> customers = new ArrayList<>();
  private final FlowFaults faults;
  private final Custody custody;
  private final Clocks clocks;
  private final Loans loans;
  private final Operators operators;
  private final Settlement settlement;
  private Optional<Throwable> failure = Optional.empty();
  private boolean over;

  private FlowWorld(long seed, Length length, Optional<Consumer<String>> listener) {
    this.seed = seed;
    this.length = length;
    this.trace = new Trace(listener);
    this.scheduler = new SeededScheduler(seed, trace);
    this.random = scheduler.splitRandom();
    this.landscape = Landscape.random(random);
    this.chaos = new Chaos(scheduler, FlowFaults.POSSIBLE, Chaos.Tempo.HOURS);
    this.promises = new Promises(scheduler::nanos, this::seesAll);
    this.group =
        new SimulatedGroup(scheduler, KEYS, promises, chaos::beforeDisk, landscape.seats());
    group.addPools(seed);
    group.wire().beforeEachOperation(chaos::beforeNetwork);
    group.onBegin(this::begins);
    this.engine = new Engine(group);
    for (VolumeRecord record : landscape.volumes()) {
      Optional<String> standby = Optional.ofNullable(landscape.standbys().get(record.volume()));
      volumes.add(new FlowVolume(record, standby, scheduler::nanos));
    }
    volumes.forEach(promises::add);
    this.custody = new Custody(group, volumes);
    this.clocks = new Clocks(scheduler::nanos);
    this.faults = new FlowFaults(group, engine, chaos, ills, volumes, custody, clocks, length);
    FlowScripts scripts = new FlowScripts(group);
    this.loans = new Loans(group, engine, scripts, promises, ills);
    this.operators =
        new Operators(
            group,
            engine,
            chaos,
            scripts,
            promises,
            restores,
            loans,
            volumes,
            new Settings(seed),
            new Movers(group, scripts, seed),
            clocks);
    this.settlement = new Settlement(group, engine, operators, custody, loans, clocks, length);
  }

  /** If its disk was failing when an archive started, the archive skips the unreadable files. */
  private boolean seesAll(String server) {
    return !ills.areFeltBy(group.server(server));
  }

  private void begins(String server) {
    ills.begins(group.server(server));
    chaos.begins(server);
  }

  public static Result run(long seed, Length length, Optional<Consumer<String>> listener) {
    FlowWorld world = new FlowWorld(seed, length, listener);
    return world.turn(world::live);
  }

  /** The events of one volume, in a world without other faults. */
  interface Tale {
    void tell(FlowWorld world, FlowVolume volume) throws Exception;
  }

  /** Runs a short world with only these events, which start once the clients are writing. */
  static Result tell(long seed, Tale tale) {
    FlowWorld world = new FlowWorld(seed, Length.SHORT, Optional.empty());
    return world.turn(() -> {
      world.begin();
      tale.tell(world, world.volumes.getFirst());
    });
  }

  Operators operators() {
    return operators;
  }

  /** The next flush of the volume's data device fails. */
  void failDataFlush(FlowVolume volume) {
    SimulatedNode node = group.server(volume.record().storage()).node();
    ills.befall(node);
    node.disk().failNextFlush(volume.record().device());
  }

  // ---- the simulation

  /** The events of a world, run by one of its threads. */
  interface Story {
    void tell() throws Exception;
  }

  private Thread fork(String name, Story story) {
    return scheduler.fork(
        group.world(),
        name,
        () -> {
          try {
            story.tell();
          } catch (RuntimeException e) {
            throw e;
          } catch (Exception e) {
            throw new IllegalStateException(e);
          }
        });
  }

  private Result turn(Story story) {
    try (TracedLog log = new TracedLog(scheduler)) {
      fork(
          "story",
          () -> {
            story.tell();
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
        chaos.counts(),
        promises.counts(),
        customers.stream().mapToInt(Customers::requests).sum(),
        legs().mapToInt(Leg::compared).sum(),
        legs().mapToInt(leg -> leg.generations().snapshots()).sum(),
        legs().mapToInt(leg -> leg.generations().overflows()).sum(),
        restores.compared(),
        failure,
        trace.lastLines());
  }

  private Stream<Leg> legs() {
    return volumes.stream().flatMap(volume -> volume.legs().stream());
  }

  private void step() throws IOException {
    if (!scheduler.step())
      throw new Violation("9", "nothing can happen any more\n" + scheduler.stacks());
    if (!promises.violations().isEmpty()) throw promises.violations().getFirst();
    if (!scheduler.escaped().isEmpty()) throw new EscapedException(scheduler.escaped().getFirst());
    if (scheduler.steps() % POLL_INTERVAL_STEPS == 0) custody.poll();
    DirectMemory.keepFree();
    if (scheduler.steps() > STEPS_MAX)
      throw new Violation("9", "it has no end\n" + scheduler.stacks());
  }

  /** An error that terminated a thread. */
  private static final class EscapedException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private EscapedException(Throwable cause) {
      super(cause.toString(), cause);
    }
  }

  // ---- the events

  private void begin() throws IOException, InterruptedException {
    group.begin();
    makeDevices();
    for (FlowVolume volume : volumes) {
      operators.add(volume);
      if (volume.standby().isPresent())
        operators.movers().addStandby(volume, volume.standby().get());
    }
    openForCustomers();
  }

  private void live() throws IOException, InterruptedException {
    begin();
    boolean calmBeginning = random.nextInt(4) > 0;
    if (!calmBeginning) beginChaos();
    for (FlowVolume volume : volumes) operators.backUp(volume, volume.record().primary());
    if (calmBeginning) beginChaos();
    List<Thread> acting = new ArrayList<>();
    int many = 1 + random.nextInt(length.operatorsMax());
    for (int i = 0; i < many; i++) {
      int runs = 1 + random.nextInt(length.runsMax());
      long pauseNanosMax = Duration.ofSeconds(1L << random.nextInt(length.pauses())).toNanos();
      acting.add(fork("operator", () -> operators.act(runs, pauseNanosMax)));
    }
    fork("attendant", this::attend);
    awaitActing(acting);
    chaos.end();
    faults.heal();
    startAnewWhoseDiskFailed();
    loans.hurry();
    settlement.await("the exports are closed", ENDS_WITHIN, loans::areReturned);
    settlement.await(
        "the runs", ENDS_WITHIN, () -> engine.runs().stream().noneMatch(StoredRun::isOpen));
    for (Thread one : acting) one.join();
    customers.forEach(Customers::rest);
    loans.takeTime();
    settlement.settle(volumes, length.restoresMax());
    custody.poll();
    settlement.lend(volumes);
    group.nodes().forEach(faults::losePower);
    settlement.settle(volumes, Math.max(1, length.restoresMax() / 2));
    settlement.collect();
    custody.poll();
  }

  private void makeDevices() throws IOException {
    for (FlowVolume volume : volumes) {
      String data = volume.record().device();
      if (data.startsWith("/dev/"))
        group
            .server(volume.record().storage())
            .node()
            .make(data, random.nextBoolean(), volume.record().sizeBytes());
    }
  }

  private void openForCustomers() {
    for (FlowVolume volume : volumes) {
      for (Leg leg : volume.legs()) {
        Customers theirs = new Customers(group, volume, leg, ills, landscape.uniform(), length);
        customers.add(theirs);
        fork("customers", theirs::attend);
      }
    }
  }

  private void beginChaos() {
    chaos.begin(faults);
    fork("chaos", chaos::run);
  }

  /** A storage with healthy disks must serve its volumes soon, without any command. */
  private void attend() throws InterruptedException {
    Map<Leg, Long> wellSince = new HashMap<>();
    while (!over) {
      scheduler.sleep(Duration.ofSeconds(20).toNanos() + random.nextLong(20_000_000_000L));
      for (FlowVolume volume : volumes) {
        for (Leg leg : volume.legs()) {
          SimulatedServer storage = group.server(leg.storage());
          boolean mayBeSo = !storage.servesSince(SERVED_WITHIN) || ills.actOn(storage.node());
          wellSince.putIfAbsent(leg, scheduler.nanos());
          if (mayBeSo || serves(storage, volume)) wellSince.put(leg, scheduler.nanos());
          if (scheduler.nanos() - wellSince.get(leg) > SERVED_WITHIN.toNanos())
            throw new Violation("6", storage.name() + " does not serve " + volume.name());
        }
      }
    }
  }

  private boolean serves(SimulatedServer storage, FlowVolume volume) {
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
      if (server.self().role() == Role.ARCHIVE && ills.areFeltBy(server)) server.die();
    }
  }

  private void awaitActing(List<Thread> acting) throws IOException, InterruptedException {
    long until = scheduler.nanos() + ACTING_MAX.toNanos();
    while (acting.stream().anyMatch(Thread::isAlive) && scheduler.nanos() < until)
      scheduler.sleep(Duration.ofSeconds(5).toNanos());
  }
}
