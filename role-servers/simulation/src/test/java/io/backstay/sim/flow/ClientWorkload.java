package io.backstay.sim.flow;

import io.backstay.model.LogFullPolicy;
import io.backstay.nbd.Export;
import io.backstay.platform.Env;
import io.backstay.sim.SeededScheduler;
import io.backstay.sim.SimulatedEnv;
import io.backstay.sim.SimulatedGroup;
import io.backstay.sim.SimulatedServer;
import io.backstay.sim.log.SimulatedNbdClients;
import io.backstay.sim.log.SimulatedRaid1;
import io.backstay.sim.log.VolumeHistory;
import io.backstay.storage.log.LoggedVolume;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Optional;
import java.util.random.RandomGenerator;

/**
 * The clients of one volume, across all processes of its storage. Whenever the volume is served
 * again, its data is compared with the acknowledged writes, and then the clients resume.
 */
final class ClientWorkload implements SimulatedNbdClients.Context {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(1500);
  private static final long FOUND_NANOS_MAX = 3_000_000_000L;
  private static final long TIRED_NANOS = Duration.ofMinutes(10).toNanos();

  private final SimulatedGroup group;
  private final SimulatedServer storage;
  private final FlowVolumeModel volume;
  private final StorageCopyModel copyModel;
  private final DiskFaultTracker faultTracker;
  private final boolean isUniform;
  private final RandomGenerator random;
  private final long pauseNanosMax;

  /** After this many requests, the clients send only a few more. */
  private final int manyRequests;

  private Optional<Export> here = Optional.empty();
  private boolean quiet;
  private int requests;

  ClientWorkload(
      SimulatedGroup group,
      FlowVolumeModel volume,
      StorageCopyModel copyModel,
      DiskFaultTracker faultTracker,
      boolean isUniform,
      SimulationLength length) {
    this.group = group;
    this.storage = group.server(copyModel.storage());
    this.copyModel = copyModel;
    this.volume = volume;
    this.faultTracker = faultTracker;
    this.isUniform = isUniform;
    this.random = group.scheduler().splitRandom();
    this.manyRequests = 100 << random.nextInt(length.requests());
    this.pauseNanosMax = 1L << 30 + random.nextInt(7);
  }

  /** Runs on a simulation thread and repeatedly waits for the volume to be served. */
  void run() throws InterruptedException {
    while (true) {
      Optional<Export> served = group.export(storage, volume.name());
      if (served.isPresent() && !served.equals(here)) {
        here = served;
        SimulatedServer.Incarnation incarnation = storage.incarnation().orElseThrow();
        LoggedVolume theirs = (LoggedVolume) served.get();
        incarnation
            .env()
            .startVirtualThread("clients of " + volume.name(), () -> use(theirs, incarnation));
      }
      group.scheduler().sleep(random.nextLong(FOUND_NANOS_MAX) + 1);
    }
  }

  /** Number of requests so far. */
  int requests() {
    return requests;
  }

  /** Stops the writes and waits for the answers. */
  void quiesce() {
    quiet = true;
  }

  /** Uses the volume during one process, on a thread of that process. */
  private void use(LoggedVolume served, SimulatedServer.Incarnation incarnation) {
    Env env = new SimulatedEnv(group.scheduler(), incarnation.process(), () -> 0);
    try {
      SimulatedNbdClients clients = new SimulatedNbdClients(this, served, env, copyModel.buffers());
      ByteBuffer all = clients.readAll();
      while (all == null && isServing(served)) {
        // The volume's devices are failing, so it cannot be used until it is reopened.
        env.sleep(Duration.ofSeconds(1));
        all = clients.readAll();
      }
      if (all == null) return;
      trace("compared");
      copyModel.checkContent(all);
      volume.mirror().ifPresent(SimulatedRaid1::onProcessStart);
      copyModel.gidHistory().check(served);
      env.startVirtualThread("watch " + volume.name(), () -> watch(served, env));
      while ((!quiet || isSecond()) && served.failure().isEmpty()) {
        int burst = 1 + random.nextInt(1 << random.nextInt(7));
        if (isSecond()) volume.mirror().orElseThrow().catchUp(clients);
        else clients.sendRequests(burst);
        long pause = requests < manyRequests ? pauseNanosMax : TIRED_NANOS;
        env.sleep(Duration.ofNanos(random.nextLong(pause) + 1));
      }
      clients.awaitAll();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Whether these clients only mirror the requests sent to the first storage. */
  private boolean isSecond() {
    return !copyModel.equals(volume.storageCopies().getFirst());
  }

  private void watch(LoggedVolume served, Env env) {
    try {
      while (isServing(served)) {
        copyModel.gidHistory().check(served);
        env.sleep(POLL_INTERVAL);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  // ---- methods for the clients

  @Override
  public VolumeHistory history() {
    return copyModel.history();
  }

  @Override
  public boolean isUniform() {
    return isUniform;
  }

  /**
   * After a failure, the same process reopens the volume, and the old object can no longer be used.
   */
  @Override
  public boolean isServing(LoggedVolume one) {
    return group
        .export(storage, volume.name())
        .map(export -> (LoggedVolume) export)
        .filter(one::equals)
        .isPresent();
  }

  @Override
  public boolean mayFail() {
    return storage.isStopping() || faultTracker.isAffected(storage);
  }

  @Override
  public void trace(String what) {
    SeededScheduler scheduler = group.scheduler();
    scheduler.trace().addLine(scheduler.nanos(), volume.name(), what);
  }

  @Override
  public void onRequestSent() {
    requests++;
  }

  @Override
  public void onLogRead() {}

  @Override
  public Duration timeout() {
    boolean forever = volume.record().log().orElseThrow().onFull() == LogFullPolicy.BLOCK;
    return forever ? Duration.ofDays(2) : Duration.ofHours(2);
  }
}
