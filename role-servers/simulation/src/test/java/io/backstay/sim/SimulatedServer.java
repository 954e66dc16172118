package io.backstay.sim;

import io.backstay.seam.Env;
import io.backstay.server.ConnectionAcceptor;
import io.backstay.server.GroupKeys;
import io.backstay.server.HelloHandshake;
import io.backstay.server.RoleService;
import io.backstay.twin.MemoryDisk;
import io.backstay.twin.MemoryNetwork;
import io.backstay.wire.Network;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.StabilityInfo;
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
  interface Make {
    RoleService service(Life life) throws IOException;
  }

  /** The objects of one process, which die with it. */
  public record Life(
      SimulatedProcess process, MemoryDisk.Mount mount, MemoryNetwork network, Env env) {}

  private final SimulatedGroup group;
  private final SimulatedNode node;
  private final Peer self;
  private final Make make;
  private Optional<Life> life = Optional.empty();
  private Optional<RoleService> service = Optional.empty();
  private Optional<String> failedStart = Optional.empty();
  private boolean stopping;
  private long outageEndNanos;
  private long servesSinceNanos;
  private int lives;

  SimulatedServer(SimulatedGroup group, SimulatedNode node, Peer self, Make make) {
    this.group = group;
    this.node = node;
    this.self = self;
    this.make = make;
    node.add(this);
  }

  public String name() {
    return self.name();
  }

  public Peer self() {
    return self;
  }

  public SimulatedNode node() {
    return node;
  }

  public String address() {
    return self.name() + ":1";
  }

  public boolean isAlive() {
    return life.isPresent();
  }

  /** Whether it accepts connections. */
  public boolean isServing() {
    return service.isPresent();
  }

  /** Whether it has accepted connections for at least this long. */
  public boolean servesSince(Duration duration) {
    if (!isServing()) return false;
    long paused = process().map(SimulatedProcess::pausedUntilNanos).orElse(0L);
    long since = Math.max(servesSinceNanos, paused);
    return group.scheduler().nanos() - since >= duration.toNanos();
  }

  /** The reason why its last start failed, if it did. */
  public Optional<String> failedStart() {
    return failedStart;
  }

  public Optional<Life> life() {
    return life;
  }

  public Optional<SimulatedProcess> process() {
    return life.map(Life::process);
  }

  public void start() {
    if (isAlive() || group.scheduler().nanos() < outageEndNanos) return;
    SimulatedProcess process = new SimulatedProcess(name() + "." + ++lives);
    Life begun =
        new Life(
            process,
            node.disk().mount(process.name()),
            new MemoryNetwork(group.wire(), self),
            new SimulatedTime(group.scheduler(), process, node::clockAheadNanos));
    life = Optional.of(begun);
    group.begins(this);
    stopping = false;
    begun.env().fork("main", () -> main(begun));
  }

  private void main(Life mine) {
    try {
      RoleService role = make.service(mine);
      MeterRegistry metrics = new SimpleMeterRegistry();
      if (group.measures()) role.registerMetrics(metrics);
      role.start();
      failedStart = Optional.empty();
      Network network = new TappedNetwork(name(), mine.network(), group.witness());
      Network.Listener listener = network.listen(address());
      service = Optional.of(role);
      servesSinceNanos = group.scheduler().nanos();
      HelloHandshake hello = new HelloHandshake(GroupKeys.GROUP, name(), "simulation", mine.env());
      new ConnectionAcceptor(listener, hello, role, () -> info(mine), metrics, mine.env()).start();
    } catch (IOException e) {
      failedStart = Optional.of(e.toString());
      group.say(name() + " cannot start: " + e.getMessage());
      die();
      SeededScheduler.parkForever();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private Reply.ServerInfo info(Life mine) {
    return new Reply.ServerInfo(
        name(),
        self.role(),
        node.name(),
        GroupKeys.GROUP,
        lives,
        mine.env().now(),
        "simulation",
        Instant.MAX,
        Optional.empty(),
        Optional.empty(),
        List.of(),
        StabilityInfo.UNKNOWN,
        Optional.empty());
  }

  /** Kills the process as SIGKILL does. The supervisor restarts it. */
  public void die() {
    if (life.isEmpty()) return;
    Life ended = life.get();
    life = Optional.empty();
    service = Optional.empty();
    group.scheduler().kill(ended.process());
    ended.mount().die();
    ended.network().processDeath(group.random());
    group.died(this);
  }

  /** Whether it is about to stop cleanly. */
  public boolean isStopping() {
    return stopping;
  }

  /** Kills the server and keeps it offline for at least this long. */
  public void leave(long outageNanos) {
    outageEndNanos = group.scheduler().nanos() + outageNanos;
    die();
    group.scheduler().at(outageEndNanos, this::start);
  }

  /** Restarts the server now if it is offline. */
  public void comeBack() {
    outageEndNanos = 0;
    start();
  }

  /** Stops the process as SIGTERM does: its operations reach a steady state before it exits. */
  public void stopInOrder() {
    if (service.isEmpty() || stopping) return;
    stopping = true;
    RoleService role = service.get();
    Life ending = life.orElseThrow();
    ending
        .env()
        .fork(
            "stop",
            () -> {
              try {
                role.stop();
              } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
              }
              die();
              SeededScheduler.parkForever();
            });
  }
}
