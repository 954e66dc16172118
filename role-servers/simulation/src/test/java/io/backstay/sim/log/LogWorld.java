package io.backstay.sim.log;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.fake.MemoryDisk;
import io.backstay.metadata.MetadataFile;
import io.backstay.platform.Env;
import io.backstay.sim.DirectMemoryReclaimer;
import io.backstay.sim.InvariantViolation;
import io.backstay.sim.SeededScheduler;
import io.backstay.sim.SimulatedEnv;
import io.backstay.sim.SimulatedProcess;
import io.backstay.sim.Trace;
import io.backstay.sim.TracedLog;
import io.backstay.storage.log.LogContext;
import io.backstay.storage.log.LogSettings;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.storage.log.TailDamagedException;
import io.backstay.storage.log.TailMemoryMissingException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/**
 * A host with one logged volume, from one seed.
 *
 * <pre>
 *   life after life:  the volume is opened          the process dies, or the power fails,
 *                     its contents are compared     at any operation of its devices
 *                     clients write, flush, trim    or its memory, or it stops cleanly
 *   the last one:     nothing goes wrong any more
 * </pre>
 */
public final class LogWorld implements SimulatedNbdClients.Context {
  private static final long STEPS_MAX = 2_000_000;
  private static final Duration TIMEOUT = Duration.ofMinutes(10);
  private static final Duration LIFE_MAX = Duration.ofHours(2);

  /** More than the size of a log device without its ring. */
  private static final long SUPER_BYTES = 64 << 10;

  static final String LOG = "/dev/log";
  static final String DATA = "/dev/data";
  private static final String STATE = "/server/vol0";
  static final String CUTS = STATE + "/" + LoggedVolume.CUTS_FILE;

  private final long seed;
  private final Trace trace;
  private final SeededScheduler scheduler;
  private final RandomGenerator random;
  private final MemoryDisk disk = new MemoryDisk();
  private final SimulatedProcess world = new SimulatedProcess("world");
  private final ArrayDeque<ByteBuffer> buffers = new ArrayDeque<>();
  private final LogWorldConfig config;
  private final VolumeHistory history;
  private final CutsModel cuts;
  private final LogFollower logFollower;
  private final DeviceFaultInjector faultInjector;
  private final ExitPlanner exitPlanner;
  private final StallInjector stalls;
  private final ResizeWorkload resizes;

  private Optional<SimulatedProcess> living = Optional.empty();
  private MemoryDisk.Mount mount;
  private final EventCounts eventCounts = new EventCounts();
  private boolean lostPower;
  private boolean tailTaken;
  private Optional<Throwable> failure = Optional.empty();
  private boolean over;

  private LogWorld(long seed, Optional<Consumer<String>> listener) {
    this.seed = seed;
    this.trace = new Trace(listener);
    this.scheduler = new SeededScheduler(seed, trace);
    this.random = scheduler.splitRandom();
    this.config = LogWorldConfig.random(random);
    this.resizes = new ResizeWorkload(seed, this, disk, config.sectors());
    this.history = new VolumeHistory(config.sectors(), resizes.sectorsMax(), scheduler::nanos);
    this.cuts = new CutsModel(history, config);
    this.logFollower = new LogFollower(this, cuts, scheduler.splitRandom());
    this.faultInjector = new DeviceFaultInjector(disk, scheduler.splitRandom(), this::trace);
    this.exitPlanner = new ExitPlanner(scheduler.splitRandom());
    this.stalls = new StallInjector(seed, scheduler);
    disk.beforeEachOperation(this::before);
  }

  public static LogWorldResult run(long seed, Optional<Consumer<String>> listener) {
    return new LogWorld(seed, listener).turn();
  }

  LogWorldConfig config() {
    return config;
  }

  CutsModel cuts() {
    return cuts;
  }

  @Override
  public VolumeHistory history() {
    return history;
  }

  @Override
  public boolean isUniform() {
    return config.clients() == LogWorldConfig.RequestPattern.ALIKE;
  }

  @Override
  public boolean isSingleClient() {
    return config.clients() == LogWorldConfig.RequestPattern.ALONE;
  }

  @Override
  public Duration timeout() {
    return TIMEOUT;
  }

  @Override
  public void trace(String what) {
    trace.addLine(scheduler.nanos(), living.map(SimulatedProcess::name).orElse("world"), what);
  }

  // ---- the simulation

  private LogWorldResult turn() {
    try (TracedLog lines = new TracedLog(scheduler)) {
      scheduler.fork(world, "story", this::runScenarioUnchecked);
      while (!over) {
        if (!scheduler.step())
          throw new InvariantViolation("9", "nothing can happen any more\n" + scheduler.stacks());
        if (!scheduler.uncaughtErrors().isEmpty()) throw scheduler.uncaughtErrors().getFirst();
        if (scheduler.steps() > STEPS_MAX)
          throw new InvariantViolation("9", "it has no end\n" + scheduler.stacks());
        DirectMemoryReclaimer.reclaimIfNeeded();
      }
    } catch (Throwable e) {
      // Any exception counts as a bug found with this seed.
      failure = Optional.of(e);
    } finally {
      scheduler.abandonAll();
    }
    return new LogWorldResult(
        seed,
        trace.hash(),
        scheduler.steps(),
        scheduler.nanos(),
        eventCounts,
        faultInjector,
        resizes.resizeCount(),
        cuts,
        logFollower.comparisons(),
        failure,
        trace.lastLines());
  }

  private void runScenarioUnchecked() {
    try {
      runScenario();
      over = true;
    } catch (IOException e) {
      throw new IllegalStateException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Called before each operation of a disk or shared memory: the process may end here. */
  private void before(String operation) {
    if (!scheduler.isRunning() || resizes.isExternal()) return;
    SimulatedProcess process = scheduler.current().process();
    if (process.isDead()) SeededScheduler.parkForever();
    if (process == world) return;
    trace.addLine(scheduler.nanos(), process.name(), operation);
    if (exitPlanner.exitsBefore(operation) || resizes.exitsBefore()) {
      end(exitPlanner.suddenExitKind());
      SeededScheduler.parkForever();
    }
    if (random.nextDouble() < config.yields()) Thread.yield();
    stalls.maybeStall(operation);
  }

  private void end(ExitPlanner.ExitKind how) {
    SimulatedProcess process = living.orElseThrow();
    living = Optional.empty();
    exitPlanner.disarm();
    trace(process.name() + " ends: " + how);
    scheduler.kill(process);
    if (how == ExitPlanner.ExitKind.POWER_LOSS) {
      eventCounts.powerLosses++;
      lostPower = true;
      disk.powerLoss(random);
    } else {
      eventCounts.deaths++;
      mount.die();
    }
  }

  /** From now on, there are no faults. */
  boolean areFaultsDisabled() {
    return faultInjector.isSuppressed();
  }

  @Override
  public boolean mayFail() {
    return faultInjector.mayFail();
  }

  @Override
  public void onLogRead() {
    eventCounts.logsRead++;
  }

  /** Sometimes causes a fault for a while. */
  @Override
  public void onRequestSent() {
    long lasts = faultInjector.maybeInject();
    if (lasts > 0) scheduler.fork(world, "end of a mishap", () -> endFault(lasts));
  }

  private void endFault(long after) {
    try {
      scheduler.sleep(after);
      faultInjector.repairAll();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  // ---- the events

  private void runScenario() throws IOException, InterruptedException {
    make();
    int many = 2 + random.nextInt(8);
    for (int i = 0; i < many; i++) {
      exitPlanner.plan(config.clients());
      live(1 + random.nextInt(1 << random.nextInt(3, 8)));
      if (random.nextInt(12) == 0) takeTail();
    }
    faultInjector.suppressFaults();
    for (ExitPlanner.ExitKind how :
        List.of(
            ExitPlanner.ExitKind.STOP,
            ExitPlanner.ExitKind.POWER_LOSS,
            ExitPlanner.ExitKind.STOP)) {
      exitPlanner.planVoluntaryExit(how);
      live(random.nextInt(20));
    }
  }

  private void make() throws IOException {
    long data = (long) history.sectors() * VolumeHistory.SECTOR_BYTES;
    resizes.createDevice(data);
    disk.addBlockDevice(LOG, config.ringBytes() + SUPER_BYTES);
    mount = disk.mount("world");
    Env env = new SimulatedEnv(scheduler, world, () -> 0);
    LoggedVolume.formatLog(context(env, config.initialSettings()), data);
  }

  private LogContext context(Env env, LogSettings settings) {
    return new LogContext(
        "vol0",
        1,
        mount.directory(STATE),
        mount.devices(),
        mount.sharedMemoryStore(),
        env,
        DATA,
        LOG,
        settings);
  }

  /** Runs one process from its start to its end. */
  private void live(int requests) throws InterruptedException {
    SimulatedProcess process = new SimulatedProcess("s" + ++eventCounts.lives);
    living = Optional.of(process);
    mount = disk.mount(process.name());
    Env env = new SimulatedEnv(scheduler, process, () -> 0);
    faultInjector.onProcessStart();
    LogSettings settings = config.settings(random);
    scheduler.fork(process, "main", () -> main(env, settings, requests));
    long until = scheduler.nanos() + LIFE_MAX.toNanos();
    while (!process.isDead()) {
      if (scheduler.nanos() > until)
        throw new InvariantViolation("9", "a life without end\n" + scheduler.stacks());
      scheduler.sleep(random.nextLong(200_000_000L) + 1);
    }
    if (random.nextInt(8) == 0 && !lostPower) losePowerOfNobody();
  }

  /** The host loses power while no process is running. */
  private void losePowerOfNobody() {
    trace("the power goes");
    eventCounts.powerLosses++;
    lostPower = true;
    disk.powerLoss(random);
  }

  private void main(Env env, LogSettings settings, int requests) {
    try {
      LoggedVolume volume = open(context(env, settings));
      history.onSizeObserved(volume.sizeBytes());
      SimulatedNbdClients clients = new SimulatedNbdClients(this, volume, env, buffers);
      LogFollower.ReaderTask reading = logFollower.newReader(volume, env);
      ByteBuffer all = clients.readAll();
      if (all != null) {
        compare(all);
        CommandWorkload commands = new CommandWorkload(this, volume, env);
        inspect(volume, commands, reading);
        reading.start();
        ResizeWorkload.ResizerTask resizing = resizes.newTask(volume, env);
        resizing.start();
        commands.start(random.nextInt(isUniform() ? 4 : 16));
        clients.sendRequests(requests);
        if (exitPlanner.exitKind() == ExitPlanner.ExitKind.STOP)
          stop(volume, clients, commands, reading, resizing);
      }
    } catch (IOException e) {
      trace("it cannot serve: " + e);
      if (!mayFail()) throw new InvariantViolation("6", "the volume cannot be opened: " + e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    end(
        exitPlanner.exitKind() == ExitPlanner.ExitKind.POWER_LOSS
            ? ExitPlanner.ExitKind.POWER_LOSS
            : ExitPlanner.ExitKind.DEATH);
    SeededScheduler.parkForever();
  }

  /** Checks the reports about the log, and sometimes its content, while there are no writes. */
  private void inspect(
      LoggedVolume volume, CommandWorkload commands, LogFollower.ReaderTask reading) {
    cuts.check(volume);
    cuts.requireSizeCuts(volume);
    if (faultInjector.isSuppressed() || random.nextInt(4) == 0) {
      if (volume.sessionStatus().isRetainingLog()) commands.requestCut(random.nextBoolean());
      reading.catchUp();
    }
  }

  private LoggedVolume open(LogContext context) throws IOException {
    try {
      LoggedVolume volume = LoggedVolume.open(context, false);
      if (tailTaken && !lostPower)
        throw new InvariantViolation("1", "it is served although its tail is lost");
      return volume;
    } catch (TailMemoryMissingException | TailDamagedException e) {
      if (!tailTaken) throw new InvariantViolation("1", "the tail is gone: " + e);
      trace("the loss is accepted");
      lostPower = true;
      return LoggedVolume.open(context, true);
    }
  }

  private void compare(ByteBuffer all) {
    eventCounts.compared++;
    trace(lostPower ? "compared after a loss of power" : "compared");
    if (lostPower) history.checkAfterPowerLoss(all);
    else history.checkAfterCrash(all);
    lostPower = false;
    tailTaken = false;
  }

  private void stop(
      LoggedVolume volume,
      SimulatedNbdClients clients,
      CommandWorkload commands,
      LogFollower.ReaderTask reading,
      ResizeWorkload.ResizerTask resizing)
      throws InterruptedException {
    if (random.nextBoolean()) clients.awaitAll();
    reading.stop();
    commands.stopping();
    resizing.stopping();
    clients.stopping();
    try {
      volume.stop();
      clients.awaitAll();
      // All acknowledged writes are durable.
      history.onFlushed(history.acknowledgedMoment());
    } catch (IOException e) {
      trace("it is not stopped cleanly: " + e.getMessage());
      if (!mayFail()) throw new InvariantViolation("9", "it cannot be stopped: " + e);
    }
  }

  /** Deletes the shared memory after the death of a process (rule L2). */
  private void takeTail() throws IOException {
    MemoryDisk.Mount somebody = disk.mount("somebody");
    Optional<JsonNode> state =
        new MetadataFile<>(somebody.directory(STATE), LoggedVolume.STATE_FILE, JsonNode.class)
            .load();
    if (state.isEmpty() || state.get().get("closed").asBoolean()) return;
    trace("the tail is deleted");
    somebody.sharedMemoryStore().deleteSegment(state.get().get("tail").asText());
    tailTaken = true;
    eventCounts.tailsTaken++;
  }
}
