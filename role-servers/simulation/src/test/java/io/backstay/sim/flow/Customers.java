package io.backstay.sim.flow;

import io.backstay.model.LogFullPolicy;
import io.backstay.nbd.Export;
import io.backstay.seam.Env;
import io.backstay.sim.SeededScheduler;
import io.backstay.sim.SimulatedGroup;
import io.backstay.sim.SimulatedServer;
import io.backstay.sim.SimulatedTime;
import io.backstay.sim.log.Clients;
import io.backstay.sim.log.Mirror;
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
final class Customers implements Clients.Ground {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(1500);
  private static final long FOUND_NANOS_MAX = 3_000_000_000L;
  private static final long TIRED_NANOS = Duration.ofMinutes(10).toNanos();

  private final SimulatedGroup group;
  private final SimulatedServer storage;
  private final FlowVolume volume;
  private final Leg leg;
  private final Ills ills;
  private final boolean uniform;
  private final RandomGenerator random;
  private final long pauseNanosMax;

  /** After this many requests, the clients send only a few more. */
  private final int manyRequests;

  private Optional<Export> here = Optional.empty();
  private boolean quiet;
  private int requests;

  Customers(
      SimulatedGroup group, FlowVolume volume, Leg leg, Ills ills, boolean uniform, Length length) {
    this.group = group;
    this.storage = group.server(leg.storage());
    this.leg = leg;
    this.volume = volume;
    this.ills = ills;
    this.uniform = uniform;
    this.random = group.scheduler().splitRandom();
    this.manyRequests = 100 << random.nextInt(length.requests());
    this.pauseNanosMax = 1L << 30 + random.nextInt(7);
  }

  /** Runs on a simulation thread and repeatedly waits for the volume to be served. */
  void attend() throws InterruptedException {
    while (true) {
      Optional<Export> served = group.export(storage, volume.name());
      if (served.isPresent() && !served.equals(here)) {
        here = served;
        SimulatedServer.Life life = storage.life().orElseThrow();
        LoggedVolume theirs = (LoggedVolume) served.get();
        life.env().fork("clients of " + volume.name(), () -> use(theirs, life));
      }
      group.scheduler().sleep(random.nextLong(FOUND_NANOS_MAX) + 1);
    }
  }

  /** Number of requests so far. */
  int requests() {
    return requests;
  }

  /** Stops the writes and waits for the answers. */
  void rest() {
    quiet = true;
  }

  /** Uses the volume during one process, on a thread of that process. */
  private void use(LoggedVolume served, SimulatedServer.Life life) {
    Env env = new SimulatedTime(group.scheduler(), life.process(), () -> 0);
    try {
      Clients clients = new Clients(this, served, env, leg.buffers());
      ByteBuffer all = clients.readAll();
      while (all == null && serves(served)) {
        // The volume's devices are failing, so it cannot be used until it is reopened.
        env.sleep(Duration.ofSeconds(1));
        all = clients.readAll();
      }
      if (all == null) return;
      say("compared");
      leg.found(all);
      volume.mirror().ifPresent(Mirror::begins);
      leg.generations().poll(served);
      env.fork("watch " + volume.name(), () -> watch(served, env));
      while ((!quiet || isSecond()) && served.failure().isEmpty()) {
        int burst = 1 + random.nextInt(1 << random.nextInt(7));
        if (isSecond()) volume.mirror().orElseThrow().bring(clients);
        else clients.ask(burst);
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
    return !leg.equals(volume.legs().getFirst());
  }

  private void watch(LoggedVolume served, Env env) {
    try {
      while (serves(served)) {
        leg.generations().poll(served);
        env.sleep(POLL_INTERVAL);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  // ---- methods for the clients

  @Override
  public VolumeHistory history() {
    return leg.history();
  }

  @Override
  public boolean uniform() {
    return uniform;
  }

  /**
   * After a failure, the same process reopens the volume, and the old object can no longer be used.
   */
  @Override
  public boolean serves(LoggedVolume one) {
    return group
        .export(storage, volume.name())
        .map(export -> (LoggedVolume) export)
        .filter(one::equals)
        .isPresent();
  }

  @Override
  public boolean mayFail() {
    return storage.isStopping() || ills.areFeltBy(storage);
  }

  @Override
  public void say(String what) {
    SeededScheduler scheduler = group.scheduler();
    scheduler.trace().line(scheduler.nanos(), volume.name(), what);
  }

  @Override
  public void asked() {
    requests++;
  }

  @Override
  public void logWasRead() {}

  @Override
  public Duration timeout() {
    boolean forever = volume.record().log().orElseThrow().onFull() == LogFullPolicy.BLOCK;
    return forever ? Duration.ofDays(2) : Duration.ofHours(2);
  }
}
