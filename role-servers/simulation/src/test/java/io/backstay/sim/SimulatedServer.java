package io.backstay.sim;

import io.backstay.fake.MemoryDisk;
import io.backstay.fake.MemoryNetwork;
import io.backstay.platform.Env;
import io.backstay.server.ConnectionAcceptor;
import io.backstay.server.FixedGroupKeys;
import io.backstay.server.HelloHandshake;
import io.backstay.server.RoleService;
import io.backstay.wire.CrashStatus;
import io.backstay.wire.Network;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** A server of the group. Its disk survives the death of its process. */
public final class SimulatedServer {
  /** Creates the role of a new process. */
  interface ServiceFactory {
    RoleService create(Incarnation incarnation) throws IOException;
  }

  /** The objects of one process, which die with it. */
  public record Incarnation(
      SimulatedProcess process, MemoryDisk.Mount mount, MemoryNetwork network, Env env) {}

  private final SimulatedGroup group;
  private final SimulatedHost host;
  private final Peer self;
  private final ServiceFactory serviceFactory;
  private Optional<Incarnation> incarnation = Optional.empty();
  private Optional<RoleService> service = Optional.empty();
  private Optional<String> startFailure = Optional.empty();
  private boolean stopping;
  private long outageEndNanos;
  private long servesSinceNanos;
  private int lives;

  SimulatedServer(
      SimulatedGroup group, SimulatedHost host, Peer self, ServiceFactory serviceFactory) {
    this.group = group;
    this.host = host;
    this.self = self;
    this.serviceFactory = serviceFactory;
    host.add(this);
  }

  public String name() {
    return self.name();
  }

  public Peer self() {
    return self;
  }

  public SimulatedHost host() {
    return host;
  }

  public String address() {
    return self.name() + ":1";
  }

  public boolean isAlive() {
    return incarnation.isPresent();
  }

  /** Whether it accepts connections. */
  public boolean isServing() {
    return service.isPresent();
  }

  /** Whether it has accepted connections for at least this long. */
  public boolean hasServedFor(Duration duration) {
    if (!isServing()) return false;
    long paused = process().map(SimulatedProcess::pausedUntilNanos).orElse(0L);
    long since = Math.max(servesSinceNanos, paused);
    return group.scheduler().nanos() - since >= duration.toNanos();
  }

  /** The reason why its last start failed, if it did. */
  public Optional<String> startFailure() {
    return startFailure;
  }

  public Optional<Incarnation> incarnation() {
    return incarnation;
  }

  public Optional<SimulatedProcess> process() {
    return incarnation.map(Incarnation::process);
  }

  public void start() {
    if (isAlive() || group.scheduler().nanos() < outageEndNanos) return;
    SimulatedProcess process = new SimulatedProcess(name() + "." + ++lives);
    Incarnation begun =
        new Incarnation(
            process,
            host.disk().mount(process.name()),
            new MemoryNetwork(group.wire(), self),
            new SimulatedEnv(group.scheduler(), process, host::clockAheadNanos));
    incarnation = Optional.of(begun);
    group.notifyStarted(this);
    stopping = false;
    begun.env().startVirtualThread("main", () -> main(begun));
  }

  private void main(Incarnation mine) {
    try {
      RoleService role = serviceFactory.create(mine);
      MeterRegistry metrics = new SimpleMeterRegistry();
      if (group.shouldEnableMetrics()) role.registerMetrics(metrics);
      role.start();
      startFailure = Optional.empty();
      Network network = new TappedNetwork(name(), mine.network(), group.observer());
      Network.Listener listener = network.listen(address());
      service = Optional.of(role);
      servesSinceNanos = group.scheduler().nanos();
      HelloHandshake hello =
          new HelloHandshake(FixedGroupKeys.GROUP, name(), "simulation", mine.env());
      new ConnectionAcceptor(listener, hello, role, () -> info(mine), metrics, mine.env()).start();
    } catch (IOException e) {
      startFailure = Optional.of(e.toString());
      group.trace(name() + " cannot start: " + e.getMessage());
      kill();
      SeededScheduler.parkForever();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private Reply.ServerInfo info(Incarnation mine) {
    return new Reply.ServerInfo(
        name(),
        self.role(),
        host.name(),
        FixedGroupKeys.GROUP,
        lives,
        mine.env().now(),
        "simulation",
        Instant.MAX,
        Optional.empty(),
        Optional.empty(),
        List.of(),
        CrashStatus.UNKNOWN,
        Optional.empty(),
        Optional.empty());
  }

  /** Kills the process as SIGKILL does. The supervisor restarts it. */
  public void kill() {
    if (incarnation.isEmpty()) return;
    Incarnation ended = incarnation.get();
    incarnation = Optional.empty();
    service = Optional.empty();
    group.scheduler().kill(ended.process());
    ended.mount().die();
    ended.network().killProcess(group.random());
    group.notifyDied(this);
  }

  /** Whether it is about to stop cleanly. */
  public boolean isStopping() {
    return stopping;
  }

  /** Kills the server and keeps it offline for at least this long. */
  public void takeOffline(long outageNanos) {
    outageEndNanos = group.scheduler().nanos() + outageNanos;
    kill();
    group.scheduler().scheduleAt(outageEndNanos, this::start);
  }

  /** Restarts the server now if it is offline. */
  public void bringOnline() {
    outageEndNanos = 0;
    start();
  }

  /** Stops the process as SIGTERM does: its operations reach a steady state before it exits. */
  public void stopGracefully() {
    if (service.isEmpty() || stopping) return;
    stopping = true;
    RoleService role = service.get();
    Incarnation ending = incarnation.orElseThrow();
    ending
        .env()
        .startVirtualThread(
            "stop",
            () -> {
              try {
                role.stop();
              } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
              }
              kill();
              SeededScheduler.parkForever();
            });
  }
}
