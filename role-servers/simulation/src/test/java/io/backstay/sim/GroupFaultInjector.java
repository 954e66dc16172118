package io.backstay.sim;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;

/** Injects the faults that are possible in any group, and repairs them. */
public abstract class GroupFaultInjector implements FaultScheduler.Injector {
  private static final long PLENTY = Long.MAX_VALUE;

  protected final SimulatedGroup group;
  protected final FakeWorkflowEngine engine;
  protected final FaultScheduler faultScheduler;
  protected final RandomGenerator random;
  private final Duration shortly;

  /**
   * @param shortly most faults end within this time
   */
  protected GroupFaultInjector(
      SimulatedGroup group,
      FakeWorkflowEngine engine,
      FaultScheduler faultScheduler,
      Duration shortly) {
    this.group = group;
    this.engine = engine;
    this.faultScheduler = faultScheduler;
    this.random = faultScheduler.random();
    this.shortly = shortly;
  }

  @Override
  public final void inject(Fault fault) throws IOException {
    for (SimulatedHost host : group.hosts())
      if (host.pool().isPresent()) host.pool().get().injectFault(this);
    SimulatedServer server = pickRandom(group.servers());
    SimulatedHost host = server.host();
    switch (fault) {
      case DEATH, POWER_LOSS -> armOrInject(server.name(), fault);
      case WORKER_DEATH, WORKER_SILENCE -> armOrInject(engine.worker(), fault);
      case BLACKOUT -> recordAndRun(fault, "", () -> group.hosts().forEach(this::losePower));
      case STOP -> recordAndRun(fault, server.name(), server::stopGracefully);
      case PAUSE -> pause(server);
      case CUT -> {
        String one = pickRandom(names());
        String other = pickRandom(names());
        recordAndRun(fault, one + " " + other, () -> group.wire().cut(one, other, random));
      }
      case PARTITION -> partition(pickRandom(names()), pickRandom(names()));
      case DELAY -> delay();
      case DAMAGE -> damage(pickRandom(names()), pickRandom(names()));
      case FLUSH_FAILURE -> {
        String path = anyPath(host);
        injectDiskFault(fault, host, path, shortly, () -> host.disk().failNextFlush(path));
      }
      case READ_ERROR, WRITE_ERROR -> badRange(fault, host, anyPath(host));
      case DISK_FULL -> {
        long capacity = host.usedBytes() + random.nextLong(4 << 20);
        host.onDiskFilled();
        injectDiskFault(
            fault,
            host,
            "" + capacity,
            shortly.multipliedBy(6),
            () -> host.disk().capacity(capacity));
      }
      case CANCEL, TERMINATE -> stopRun(fault);
      case POOL_DISK -> throw new IllegalArgumentException(fault + " comes with the others");
      case ROT, SOURCE_CHANGE, CLOCK_JUMP, ABSENCE, DISK_LOSS -> inject(fault, server);
    }
  }

  /** Injects a fault that depends on the kind of group. */
  protected abstract void inject(Fault fault, SimulatedServer server) throws IOException;

  /** Injects the fault into a server or worker now. */
  @Override
  public final void injectInto(String name, Fault fault) {
    switch (fault) {
      case DEATH -> recordAndRun(fault, name, () -> group.server(name).kill());
      case POWER_LOSS -> {
        SimulatedHost host = group.server(name).host();
        recordAndRun(fault, host.name(), () -> losePower(host));
      }
      case WORKER_DEATH -> {
        if (name.equals(engine.worker())) recordAndRun(fault, name, engine::killWorker);
      }
      case WORKER_SILENCE -> {
        if (name.equals(engine.worker())) recordAndRun(fault, name, this::silence);
      }
      default -> injectOther(name, fault);
    }
  }

  /** Like {@link #inject(Fault, SimulatedServer)}, for a scheduled fault. */
  protected abstract void injectOther(String name, Fault fault);

  /** All processes on the host die, and data that was not durable may be lost. */
  protected abstract void losePower(SimulatedHost host);

  /** Makes the host's disk fail from now on. */
  protected void failDisk(SimulatedHost host) {}

  /** Makes the host's disk work again. */
  protected void repairDisk(SimulatedHost host) {
    host.disk().clearFaults();
    host.disk().capacity(PLENTY);
    host.onDiskRepaired(group.scheduler().nanos());
    host.pool().ifPresent(SimulatedPool::repairDisks);
  }

  protected final void armOrInject(String name, Fault fault) {
    if (random.nextInt(4) > 0) faultScheduler.arm(name, fault);
    else injectInto(name, fault);
  }

  protected final void recordAndRun(Fault fault, String what, Runnable action) {
    faultScheduler.count(fault);
    group.trace("fault: " + fault + " " + what);
    action.run();
  }

  protected final void scheduleRepair(Duration atMost, Runnable healing) {
    group
        .scheduler()
        .scheduleAt(
            group.scheduler().nanos() + faultScheduler.randomDuration(atMost).toNanos(), healing);
  }

  final void injectDiskFault(
      Fault fault, SimulatedHost host, String what, Duration atMost, Runnable action) {
    recordAndRun(
        fault,
        host.name() + " " + what,
        () -> {
          failDisk(host);
          action.run();
          scheduleRepair(atMost, () -> repairDisk(host));
        });
  }

  /**
   * The worker stops responding. Without being notified, it loses its runs to another worker, or
   * they are terminated and restarted.
   */
  private void silence() {
    engine.pauseWorker(faultScheduler.randomDuration(Duration.ofSeconds(8L << random.nextInt(6))));
    for (StoredRun run : openRuns()) {
      int choice = random.nextInt(6);
      if (choice < 3 && faultScheduler.isEnabled(Fault.TERMINATE)) {
        faultScheduler.count(Fault.TERMINATE);
        engine.terminate(run);
      } else if (choice == 3 && faultScheduler.isEnabled(Fault.CANCEL)) {
        faultScheduler.count(Fault.CANCEL);
        engine.cancel(run);
      }
    }
  }

  private List<StoredRun> openRuns() {
    return engine.runs().stream().filter(StoredRun::isOpen).toList();
  }

  private void pause(SimulatedServer server) {
    Duration pause =
        faultScheduler.randomDuration(random.nextInt(5) == 0 ? Duration.ofMinutes(40) : shortly);
    server
        .process()
        .ifPresent(process ->
            recordAndRun(
                Fault.PAUSE,
                server.name() + " " + pause,
                () -> group.scheduler().pause(process, pause.toNanos())));
  }

  private void partition(String one, String other) {
    recordAndRun(
        Fault.PARTITION,
        one + " " + other,
        () -> {
          group.wire().partition(one, other, random);
          scheduleRepair(shortly.multipliedBy(3), () -> group.wire().heal(one, other));
        });
  }

  private void delay() {
    Duration delay = faultScheduler.randomDuration(Duration.ofMillis(500));
    recordAndRun(
        Fault.DELAY,
        delay.toString(),
        () -> {
          group.wire().delay(delay);
          scheduleRepair(shortly, () -> group.wire().delay(Duration.ZERO));
        });
  }

  private void damage(String from, String to) {
    int offset = random.nextInt(random.nextBoolean() ? 64 : 1 << 20);
    recordAndRun(
        Fault.DAMAGE,
        from + " " + to + " " + offset,
        () -> group.wire().damageNextFrame(from, to, offset));
  }

  private void badRange(Fault fault, SimulatedHost host, String path) throws IOException {
    if (host.isDirectory(path)) return;
    long size = Math.max(1, host.sizeBytes(path));
    long from = random.nextLong(size);
    long to = Math.min(size, from + (1L << random.nextInt(9, 22)));
    injectDiskFault(
        fault,
        host,
        "%s %d..%d".formatted(path, from, to),
        shortly,
        () -> {
          if (fault == Fault.READ_ERROR) host.disk().failReads(path, from, to);
          else host.disk().failWrites(path, from, to);
        });
  }

  private void stopRun(Fault fault) {
    List<StoredRun> open = openRuns();
    if (open.isEmpty()) return;
    StoredRun run = pickRandom(open);
    recordAndRun(
        fault,
        run.toString(),
        () -> {
          if (fault == Fault.CANCEL) engine.cancel(run);
          else engine.terminate(run);
        });
  }

  /** Repairs everything. */
  public void repairDisk() {
    group.trace("everything heals");
    group.wire().delay(Duration.ZERO);
    for (String server : names()) for (String other : names()) group.wire().heal(server, other);
    group.hosts().forEach(this::repairDisk);
    for (SimulatedServer server : group.servers())
      server.process().ifPresent(group.scheduler()::resume);
  }

  private List<String> names() {
    List<String> names =
        new ArrayList<>(group.servers().stream().map(SimulatedServer::name).toList());
    names.add(engine.worker());
    return names;
  }

  /** Any file of a server on the host, or at a user's path. */
  private String anyPath(SimulatedHost host) throws IOException {
    List<String> paths = new ArrayList<>();
    paths.add(SimulatedHost.STATE);
    below(host, List.of(), paths);
    for (String folder : List.of("/dev", "/restore"))
      host.inspect(mount -> mount.directory(folder).list())
          .forEach(name -> paths.add(folder + "/" + name));
    return pickRandom(paths);
  }

  private void below(SimulatedHost host, List<String> folder, List<String> paths)
      throws IOException {
    for (String name : host.list(folder.toArray(String[]::new))) {
      List<String> at = new ArrayList<>(folder);
      at.add(name);
      String path = SimulatedHost.STATE + "/" + String.join("/", at);
      paths.add(path);
      if (name.equals("metadata")) paths.add(path + ".tmp");
      if (host.isDirectory(path)) below(host, at, paths);
    }
  }

  protected final <T> T pickRandom(List<T> some) {
    return some.get(random.nextInt(some.size()));
  }
}
