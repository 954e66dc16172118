package io.backstay.sim;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;

/** Injects the faults that are possible in any group, and repairs them. */
public abstract class GroupFaults implements Chaos.Striker {
  private static final long PLENTY = Long.MAX_VALUE;

  protected final SimulatedGroup group;
  protected final Engine engine;
  protected final Chaos chaos;
  protected final RandomGenerator random;
  private final Duration shortly;

  /**
   * @param shortly most faults end within this time
   */
  protected GroupFaults(SimulatedGroup group, Engine engine, Chaos chaos, Duration shortly) {
    this.group = group;
    this.engine = engine;
    this.chaos = chaos;
    this.random = chaos.random();
    this.shortly = shortly;
  }

  @Override
  public final void happen(Fault fault) throws IOException {
    for (SimulatedNode host : group.nodes())
      if (host.pool().isPresent()) host.pool().get().befall(this);
    SimulatedServer server = any(group.servers());
    SimulatedNode node = server.node();
    switch (fault) {
      case DEATH, POWER_LOSS -> armOrStrike(server.name(), fault);
      case WORKER_DEATH, WORKER_SILENCE -> armOrStrike(engine.worker(), fault);
      case BLACKOUT -> did(fault, "", () -> group.nodes().forEach(this::losePower));
      case STOP -> did(fault, server.name(), server::stopInOrder);
      case PAUSE -> pause(server);
      case CUT -> {
        String one = any(names());
        String other = any(names());
        did(fault, one + " " + other, () -> group.wire().cut(one, other, random));
      }
      case PARTITION -> partition(any(names()), any(names()));
      case DELAY -> delay();
      case DAMAGE -> damage(any(names()), any(names()));
      case FLUSH_FAILURE -> {
        String path = anyPath(node);
        ill(fault, node, path, shortly, () -> node.disk().failNextFlush(path));
      }
      case READ_ERROR, WRITE_ERROR -> badRange(fault, node, anyPath(node));
      case DISK_FULL -> {
        long capacity = node.usedBytes() + random.nextLong(4 << 20);
        ill(
            fault,
            node,
            "" + capacity,
            shortly.multipliedBy(6),
            () -> node.disk().capacity(capacity));
      }
      case CANCEL, TERMINATE -> stopRun(fault);
      case POOL_DISK -> throw new IllegalArgumentException(fault + " comes with the others");
      case ROT, SOURCE_CHANGE, CLOCK_JUMP, ABSENCE, DISK_LOSS -> happen(fault, server);
    }
  }

  /** Injects a fault that depends on the kind of group. */
  protected abstract void happen(Fault fault, SimulatedServer server) throws IOException;

  /** Injects the fault into a server or worker now. */
  @Override
  public final void strike(String name, Fault fault) {
    switch (fault) {
      case DEATH -> did(fault, name, () -> group.server(name).die());
      case POWER_LOSS -> {
        SimulatedNode node = group.server(name).node();
        did(fault, node.name(), () -> losePower(node));
      }
      case WORKER_DEATH -> {
        if (name.equals(engine.worker())) did(fault, name, engine::killWorker);
      }
      case WORKER_SILENCE -> {
        if (name.equals(engine.worker())) did(fault, name, this::silence);
      }
      default -> strikeOther(name, fault);
    }
  }

  /** Like {@link #happen(Fault, SimulatedServer)}, for a scheduled fault. */
  protected abstract void strikeOther(String name, Fault fault);

  /** All processes on the host die, and data that was not durable may be lost. */
  protected abstract void losePower(SimulatedNode node);

  /** Makes the host's disk fail from now on. */
  protected void befall(SimulatedNode node) {}

  /** Makes the host's disk work again. */
  protected void heal(SimulatedNode node) {
    node.disk().healFaults();
    node.disk().capacity(PLENTY);
    node.pool().ifPresent(SimulatedPool::heal);
  }

  protected final void armOrStrike(String name, Fault fault) {
    if (random.nextInt(4) > 0) chaos.arm(name, fault);
    else strike(name, fault);
  }

  protected final void did(Fault fault, String what, Runnable action) {
    chaos.count(fault);
    group.say("fault: " + fault + " " + what);
    action.run();
  }

  protected final void later(Duration atMost, Runnable healing) {
    group.scheduler().at(group.scheduler().nanos() + chaos.someTime(atMost).toNanos(), healing);
  }

  final void ill(Fault fault, SimulatedNode node, String what, Duration atMost, Runnable action) {
    did(
        fault,
        node.name() + " " + what,
        () -> {
          befall(node);
          action.run();
          later(atMost, () -> heal(node));
        });
  }

  /**
   * The worker stops responding. Without being notified, it loses its runs to another worker, or
   * they are terminated and restarted.
   */
  private void silence() {
    engine.pauseWorker(chaos.someTime(Duration.ofSeconds(8L << random.nextInt(6))));
    for (StoredRun run : openRuns()) {
      int choice = random.nextInt(6);
      if (choice < 3 && chaos.has(Fault.TERMINATE)) {
        chaos.count(Fault.TERMINATE);
        engine.terminate(run);
      } else if (choice == 3 && chaos.has(Fault.CANCEL)) {
        chaos.count(Fault.CANCEL);
        engine.cancel(run);
      }
    }
  }

  private List<StoredRun> openRuns() {
    return engine.runs().stream().filter(StoredRun::isOpen).toList();
  }

  private void pause(SimulatedServer server) {
    Duration pause = chaos.someTime(random.nextInt(5) == 0 ? Duration.ofMinutes(40) : shortly);
    server
        .process()
        .ifPresent(process ->
            did(
                Fault.PAUSE,
                server.name() + " " + pause,
                () -> group.scheduler().pause(process, pause.toNanos())));
  }

  private void partition(String one, String other) {
    did(
        Fault.PARTITION,
        one + " " + other,
        () -> {
          group.wire().partition(one, other, random);
          later(shortly.multipliedBy(3), () -> group.wire().heal(one, other));
        });
  }

  private void delay() {
    Duration delay = chaos.someTime(Duration.ofMillis(500));
    did(
        Fault.DELAY,
        delay.toString(),
        () -> {
          group.wire().delay(delay);
          later(shortly, () -> group.wire().delay(Duration.ZERO));
        });
  }

  private void damage(String from, String to) {
    int offset = random.nextInt(random.nextBoolean() ? 64 : 1 << 20);
    did(
        Fault.DAMAGE,
        from + " " + to + " " + offset,
        () -> group.wire().damageNextFrame(from, to, offset));
  }

  private void badRange(Fault fault, SimulatedNode node, String path) throws IOException {
    if (node.isDirectory(path)) return;
    long size = Math.max(1, node.sizeBytes(path));
    long from = random.nextLong(size);
    long to = Math.min(size, from + (1L << random.nextInt(9, 22)));
    ill(
        fault,
        node,
        "%s %d..%d".formatted(path, from, to),
        shortly,
        () -> {
          if (fault == Fault.READ_ERROR) node.disk().failReads(path, from, to);
          else node.disk().failWrites(path, from, to);
        });
  }

  private void stopRun(Fault fault) {
    List<StoredRun> open = openRuns();
    if (open.isEmpty()) return;
    StoredRun run = any(open);
    did(
        fault,
        run.toString(),
        () -> {
          if (fault == Fault.CANCEL) engine.cancel(run);
          else engine.terminate(run);
        });
  }

  /** Repairs everything. */
  public void heal() {
    group.say("everything heals");
    group.wire().delay(Duration.ZERO);
    for (String one : names()) for (String other : names()) group.wire().heal(one, other);
    group.nodes().forEach(this::heal);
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
  private String anyPath(SimulatedNode node) throws IOException {
    List<String> paths = new ArrayList<>();
    paths.add(SimulatedNode.STATE);
    below(node, List.of(), paths);
    for (String folder : List.of("/dev", "/restore"))
      node.poll(mount -> mount.directory(folder).list())
          .forEach(name -> paths.add(folder + "/" + name));
    return any(paths);
  }

  private void below(SimulatedNode node, List<String> folder, List<String> paths)
      throws IOException {
    for (String name : node.list(folder.toArray(String[]::new))) {
      List<String> at = new ArrayList<>(folder);
      at.add(name);
      String path = SimulatedNode.STATE + "/" + String.join("/", at);
      paths.add(path);
      if (name.equals("metadata")) paths.add(path + ".tmp");
      if (node.isDirectory(path)) below(node, at, paths);
    }
  }

  protected final <T> T any(List<T> some) {
    return some.get(random.nextInt(some.size()));
  }
}
