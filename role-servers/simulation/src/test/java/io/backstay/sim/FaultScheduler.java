package io.backstay.sim;

import java.io.IOException;
import java.time.Duration;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.random.RandomGenerator;

/**
 * Injects faults according to the seed, which decides their kinds, frequency and timing. Every disk
 * or network operation calls this class first.
 */
public final class FaultScheduler {
  private static final double YIELDS = 0.3;
  private static final int BUNDLE_COMMIT_OPERATIONS = 25;

  /** Operations before or after which a crash is most likely to expose bugs. */
  private static final List<String> MOMENTS =
      List.of("rename", "sync", "flush", "send", "receive", "write", "zero", "delete", "create");

  /** A fault that hits a process after this number of operations with this prefix. */
  private record ArmedFault(String beginning, int operations, Fault fault) {}

  /** An action that runs before one specific operation. */
  private record Breakpoint(String name, String operation, int skipped, Runnable action) {}

  private final SeededScheduler scheduler;
  private final RandomGenerator random;
  private final EnumSet<Fault> enabled = EnumSet.noneOf(Fault.class);
  private final EnumMap<Fault, Integer> counts = new EnumMap<>(Fault.class);
  private final Map<String, ArmedFault> armed = new HashMap<>();
  private final double waits;
  private final long waitNanosMax;
  private final long everyNanos;
  private Optional<Breakpoint> trap = Optional.empty();
  private Optional<Injector> striker = Optional.empty();
  private int budget;
  private boolean active;

  /** Executes the faults. */
  public interface Injector {
    /** The fault may hit any server. */
    void inject(Fault fault) throws IOException;

    /** The fault hits this server or worker now. */
    void injectInto(String name, Fault fault);
  }

  /** The length of a world, relative to one that lasts a minute. */
  public enum TimeScale {
    MINUTES(1),
    HOURS(20);

    private final int factor;

    TimeScale(int factor) {
      this.factor = factor;
    }
  }

  /**
   * @param possible the possible kinds of faults
   */
  public FaultScheduler(SeededScheduler scheduler, Set<Fault> possible, TimeScale timeScale) {
    this.scheduler = scheduler;
    this.random = scheduler.splitRandom();
    double density = List.of(0.15, 0.35, 0.6).get(random.nextInt(3));
    for (Fault fault : possible) {
      if (random.nextDouble() < density) enabled.add(fault);
    }
    if (random.nextInt(20) == 0) enabled.clear();
    this.waits = List.of(0.02, 0.1, 0.3).get(random.nextInt(3));
    this.waitNanosMax = List.of(100_000L, 2_000_000L, 20_000_000L).get(random.nextInt(3));
    this.budget = random.nextInt(10, 200);
    this.everyNanos =
        timeScale.factor
            * List.of(30_000_000L, 200_000_000L, 1_000_000_000L).get(random.nextInt(3));
  }

  public boolean isEnabled(Fault fault) {
    return enabled.contains(fault);
  }

  public Map<Fault, Integer> counts() {
    return counts;
  }

  public void count(Fault fault) {
    counts.merge(fault, 1, Integer::sum);
  }

  public RandomGenerator random() {
    return random;
  }

  /** Enables faults. */
  public void enable(Injector theirs) {
    striker = Optional.of(theirs);
    active = true;
  }

  /** Stops injecting new faults. */
  public void disable() {
    active = false;
    armed.clear();
  }

  /** Injects faults one after another, on a simulation thread, until there have been enough. */
  public void run() throws InterruptedException, IOException {
    List<Fault> kinds = List.copyOf(enabled);
    while (active && !kinds.isEmpty() && budget-- > 0) {
      scheduler.sleep((long) (-Math.log(1 - random.nextDouble()) * everyNanos) + 1);
      if (active) striker.orElseThrow().inject(kinds.get(random.nextInt(kinds.size())));
    }
  }

  /**
   * Schedules a fault for a server or worker after a few more of its own operations.
   *
   * @param name the name of the server or worker
   */
  public void arm(String name, Fault fault) {
    // Changes to a source matter only while it is being read.
    boolean source = fault == Fault.SOURCE_CHANGE;
    boolean anywhere = !source && random.nextBoolean();
    boolean worker = fault == Fault.WORKER_DEATH || fault == Fault.WORKER_SILENCE;
    String beginning =
        anywhere
            ? ""
            : worker
                ? "send Request"
                : source ? "read " : MOMENTS.get(random.nextInt(MOMENTS.size()));
    double mean = 1 << (anywhere ? random.nextInt(2, 9) : random.nextInt(source ? 3 : 6));
    String key = source ? sourceOf(name) : name;
    armed.put(
        key, new ArmedFault(beginning, (int) (-Math.log(1 - random.nextDouble()) * mean), fault));
  }

  /**
   * Called for a new process of a server: sometimes schedules another fault soon after its start.
   */
  public void onProcessStart(String server) {
    if (!active || random.nextInt(3) > 0) return;
    if (isEnabled(Fault.DEATH)) arm(server, Fault.DEATH);
    else if (isEnabled(Fault.POWER_LOSS)) arm(server, Fault.POWER_LOSS);
  }

  /** Called before work that must be atomic: sometimes schedules a fault during it. */
  public void beforeAtomicWork(String server) {
    if (!active || random.nextInt(3) > 0) return;
    Fault fault = random.nextBoolean() ? Fault.DEATH : Fault.POWER_LOSS;
    if (isEnabled(fault)) arm(server, fault);
  }

  /**
   * Schedules an action before the given operation, after skipping some occurrences. This also
   * works while faults are disabled.
   *
   * @param name the name of a server or worker
   */
  public void before(String name, String operation, int skipped, Runnable action) {
    trap = Optional.of(new Breakpoint(name, operation, skipped, action));
  }

  /** Called for a new run: sometimes schedules a fault for its worker before the first request. */
  public void onRunStart(String worker) {
    if (!active || random.nextInt(3) > 0 || armed.containsKey(worker)) return;
    String beginning = "send Request " + (random.nextInt(3) > 0 ? "s0" : "a0");
    if (isEnabled(Fault.WORKER_SILENCE))
      armed.put(worker, new ArmedFault(beginning, random.nextInt(2), Fault.WORKER_SILENCE));
    else if (isEnabled(Fault.WORKER_DEATH))
      armed.put(worker, new ArmedFault(beginning, random.nextInt(2), Fault.WORKER_DEATH));
  }

  public void beforeDisk(String host, String operation) {
    before(operation);
  }

  public void beforeNetwork(String server, String operation) {
    before(operation);
  }

  private void before(String operation) {
    if (!scheduler.isRunning()) return;
    SimulatedProcess process = scheduler.current().process();
    if (process.isDead()) SeededScheduler.parkForever();
    if (process.name().equals("world")) return;
    scheduler.trace().addLine(scheduler.nanos(), process.name(), operation);
    if (active && operation.startsWith("flush") && operation.contains("/bundle-"))
      beforeBundleCommit(nameOf(process));
    if (active) strike(process, operation);
    if (trap.filter(set -> isMeant(set, process, operation)).isPresent()) spring(trap.get());
    if (process.isDead()) SeededScheduler.parkForever();
    double chance = random.nextDouble();
    if (chance < waits) sleep(random.nextLong(waitNanosMax) + 1);
    else if (chance < waits + YIELDS) Thread.yield();
  }

  /** A bundle is committed in a few operations, which randomly timed faults would rarely hit. */
  private void beforeBundleCommit(String archive) {
    Fault fault = isEnabled(Fault.POWER_LOSS) ? Fault.POWER_LOSS : Fault.DEATH;
    if (isEnabled(fault) && random.nextInt(4) == 0)
      armed.putIfAbsent(
          archive, new ArmedFault("", random.nextInt(BUNDLE_COMMIT_OPERATIONS), fault));
  }

  private void spring(Breakpoint sprung) {
    trap = Optional.empty();
    if (sprung.skipped() > 0) {
      before(sprung.name(), sprung.operation(), sprung.skipped() - 1, sprung.action());
      return;
    }
    sprung.action().run();
    // A paused process stops here.
    if (!scheduler.current().process().isDead()) Thread.yield();
  }

  private static boolean isMeant(
      Breakpoint breakpoint, SimulatedProcess process, String operation) {
    return breakpoint.operation().equals(operation) && breakpoint.name().equals(nameOf(process));
  }

  /** Name of the server or worker to which the process belongs. */
  private static String nameOf(SimulatedProcess process) {
    int life = process.name().indexOf('.');
    return life < 0 ? process.name() : process.name().substring(0, life);
  }

  /** There may be separate faults for a storage and its source. */
  private static String sourceOf(String storage) {
    return storage + " source";
  }

  private void strike(SimulatedProcess process, String operation) {
    String name = nameOf(process);
    if (operation.contains(" /dev/")) strike(process, sourceOf(name), operation);
    strike(process, name, operation);
  }

  private void strike(SimulatedProcess process, String name, String operation) {
    ArmedFault now = armed.get(name);
    if (now == null || !operation.startsWith(now.beginning())) return;
    if (now.operations() > 0) {
      armed.put(name, new ArmedFault(now.beginning(), now.operations() - 1, now.fault()));
      return;
    }
    armed.remove(name);
    striker.orElseThrow().injectInto(name, now.fault());
    if (process.isDead()) SeededScheduler.parkForever();
    // A paused process stops here.
    Thread.yield();
  }

  private void sleep(long nanos) {
    try {
      scheduler.sleep(nanos);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  public Duration randomDuration(Duration atMost) {
    return Duration.ofNanos(random.nextLong(1_000_000, atMost.toNanos()));
  }
}
