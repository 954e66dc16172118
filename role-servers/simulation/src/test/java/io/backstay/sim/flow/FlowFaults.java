package io.backstay.sim.flow;

import io.backstay.model.Role;
import io.backstay.sim.Chaos;
import io.backstay.sim.Engine;
import io.backstay.sim.Fault;
import io.backstay.sim.GroupFaults;
import io.backstay.sim.SimulatedGroup;
import io.backstay.sim.SimulatedNode;
import io.backstay.sim.SimulatedServer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/** Injects each {@link Fault} into a group with continuous backup, and repairs it. */
final class FlowFaults extends GroupFaults {
  /** All faults except bit flips and changes to plain sources. Those of pools come on top. */
  static final Set<Fault> POSSIBLE =
      EnumSet.complementOf(EnumSet.of(Fault.ROT, Fault.SOURCE_CHANGE, Fault.POOL_DISK));

  /** With more, there would be no data left to check. */
  private static final int DISK_LOSSES_MAX = 2;

  private static final Duration CLOCKS_AHEAD_MAX = Duration.ofDays(20);
  private static final Duration ASTRAY_MAX = Duration.ofMinutes(40);

  private final Ills ills;
  private final List<FlowVolume> volumes;
  private final Custody custody;
  private final Clocks clocks;
  private final Length length;

  FlowFaults(
      SimulatedGroup group,
      Engine engine,
      Chaos chaos,
      Ills ills,
      List<FlowVolume> volumes,
      Custody custody,
      Clocks clocks,
      Length length) {
    super(group, engine, chaos, Duration.ofSeconds(40));
    this.ills = ills;
    this.volumes = volumes;
    this.custody = custody;
    this.clocks = clocks;
    this.length = length;
  }

  @Override
  protected void happen(Fault fault, SimulatedServer server) {
    switch (fault) {
      case ABSENCE -> absence(server);
      case CLOCK_JUMP -> clockJump(server.node());
      case DISK_LOSS -> armOrStrike(any(proxies()).name(), fault);
      default -> throw new IllegalArgumentException("not here: " + fault);
    }
  }

  @Override
  protected void strikeOther(String name, Fault fault) {
    if (fault != Fault.DISK_LOSS)
      throw new IllegalArgumentException("no server is struck by " + fault);
    loseDisk(group.server(name));
  }

  @Override
  protected void losePower(SimulatedNode node) {
    node.losePower(random);
    List<String> here = node.servers().stream().map(SimulatedServer::name).toList();
    for (FlowVolume volume : volumes)
      for (Leg leg : volume.legs()) if (here.contains(leg.storage())) leg.losesPower();
  }

  @Override
  protected void befall(SimulatedNode node) {
    ills.befall(node);
  }

  @Override
  protected void heal(SimulatedNode node) {
    super.heal(node);
    ills.heal(node);
  }

  /** Also restarts offline servers. */
  @Override
  public void heal() {
    super.heal();
    group.nodes().forEach(clocks::comeBack);
    group.servers().forEach(SimulatedServer::comeBack);
  }

  private void loseDisk(SimulatedServer proxy) {
    if (chaos.counts().getOrDefault(Fault.DISK_LOSS, 0) >= DISK_LOSSES_MAX) return;
    did(
        Fault.DISK_LOSS,
        proxy.name(),
        () -> {
          try {
            custody.losesDisk(proxy);
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
          proxy.node().loseDisk();
        });
  }

  private List<SimulatedServer> proxies() {
    return group.servers().stream().filter(server -> server.self().role() == Role.PROXY).toList();
  }

  /** Usually a proxy or an archive, for minutes or for hours. */
  private void absence(SimulatedServer any) {
    SimulatedServer server = any.self().role() == Role.CATALOG ? any(group.servers()) : any;
    boolean long_ = random.nextInt(3) == 0 && server.self().role() != Role.STORAGE;
    Duration unreachable = chaos.someTime(long_ ? length.absence() : Duration.ofMinutes(10));
    did(
        Fault.ABSENCE,
        server.name() + " " + unreachable,
        () -> server.leave(unreachable.toNanos()));
  }

  /** Moves the clock forward permanently, or temporarily in either direction. */
  private void clockJump(SimulatedNode node) {
    Duration jump =
        Clocks.atLeastNoticed(
            chaos.someTime(random.nextInt(3) == 0 ? Duration.ofDays(2) : Duration.ofMinutes(40)));
    if (clocks.isAstray(node)
        || node.clockAheadNanos() + jump.toNanos() > CLOCKS_AHEAD_MAX.toNanos()) return;
    if (random.nextBoolean()) {
      did(Fault.CLOCK_JUMP, node.name() + " " + jump, () -> clocks.putRight(node, jump));
      return;
    }
    Duration astray = random.nextBoolean() ? jump : jump.negated();
    did(
        Fault.CLOCK_JUMP,
        node.name() + " " + astray + " and back",
        () -> {
          clocks.goAstray(node, astray);
          later(ASTRAY_MAX, () -> clocks.comeBack(node));
        });
  }
}
