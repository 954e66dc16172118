package io.backstay.sim.flow;

import io.backstay.model.Role;
import io.backstay.sim.FakeWorkflowEngine;
import io.backstay.sim.Fault;
import io.backstay.sim.FaultScheduler;
import io.backstay.sim.GroupFaultInjector;
import io.backstay.sim.SimulatedGroup;
import io.backstay.sim.SimulatedHost;
import io.backstay.sim.SimulatedServer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/** Injects each {@link Fault} into a group with continuous backup, and repairs it. */
final class FlowFaultInjector extends GroupFaultInjector {
  /** All faults except bit flips and changes to plain sources. Those of pools come on top. */
  static final Set<Fault> POSSIBLE =
      EnumSet.complementOf(EnumSet.of(Fault.ROT, Fault.SOURCE_CHANGE, Fault.POOL_DISK));

  /** With more, there would be no data left to check. */
  private static final int DISK_LOSSES_MAX = 2;

  private static final Duration CLOCKS_AHEAD_MAX = Duration.ofDays(20);
  private static final Duration ASTRAY_MAX = Duration.ofMinutes(40);

  private final DiskFaultTracker faultTracker;
  private final List<FlowVolumeModel> volumes;
  private final DurabilityChecker durabilityChecker;
  private final ClockModel clocks;
  private final SimulationLength length;

  FlowFaultInjector(
      SimulatedGroup group,
      FakeWorkflowEngine engine,
      FaultScheduler faultScheduler,
      DiskFaultTracker faultTracker,
      List<FlowVolumeModel> volumes,
      DurabilityChecker durabilityChecker,
      ClockModel clocks,
      SimulationLength length) {
    super(group, engine, faultScheduler, Duration.ofSeconds(40));
    this.faultTracker = faultTracker;
    this.volumes = volumes;
    this.durabilityChecker = durabilityChecker;
    this.clocks = clocks;
    this.length = length;
  }

  @Override
  protected void inject(Fault fault, SimulatedServer server) {
    switch (fault) {
      case ABSENCE -> absence(server);
      case CLOCK_JUMP -> clockJump(server.host());
      case DISK_LOSS -> armOrInject(pickRandom(proxies()).name(), fault);
      default -> throw new IllegalArgumentException("not here: " + fault);
    }
  }

  @Override
  protected void injectOther(String name, Fault fault) {
    if (fault != Fault.DISK_LOSS)
      throw new IllegalArgumentException("no server is struck by " + fault);
    loseDisk(group.server(name));
  }

  @Override
  protected void losePower(SimulatedHost host) {
    host.losePower(random);
    List<String> here = host.servers().stream().map(SimulatedServer::name).toList();
    for (FlowVolumeModel volume : volumes)
      for (StorageCopyModel copyModel : volume.storageCopies())
        if (here.contains(copyModel.storage())) copyModel.onPowerLoss();
  }

  @Override
  protected void failDisk(SimulatedHost host) {
    faultTracker.recordFault(host);
  }

  @Override
  protected void repairDisk(SimulatedHost host) {
    super.repairDisk(host);
    faultTracker.recordRepair(host);
  }

  /** Also restarts offline servers. */
  @Override
  public void repairDisk() {
    super.repairDisk();
    group.hosts().forEach(clocks::removeSkew);
    group.servers().forEach(SimulatedServer::bringOnline);
  }

  private void loseDisk(SimulatedServer proxy) {
    if (faultScheduler.counts().getOrDefault(Fault.DISK_LOSS, 0) >= DISK_LOSSES_MAX) return;
    recordAndRun(
        Fault.DISK_LOSS,
        proxy.name(),
        () -> {
          try {
            durabilityChecker.beforeDiskLoss(proxy);
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
          proxy.host().loseDisk();
        });
  }

  private List<SimulatedServer> proxies() {
    return group.servers().stream().filter(server -> server.self().role() == Role.PROXY).toList();
  }

  /** Usually a proxy or an archive, for minutes or for hours. */
  private void absence(SimulatedServer any) {
    SimulatedServer server = any.self().role() == Role.CATALOG ? pickRandom(group.servers()) : any;
    boolean long_ = random.nextInt(3) == 0 && server.self().role() != Role.STORAGE;
    Duration unreachable =
        faultScheduler.randomDuration(long_ ? length.downtimeMax() : Duration.ofMinutes(10));
    recordAndRun(
        Fault.ABSENCE,
        server.name() + " " + unreachable,
        () -> server.takeOffline(unreachable.toNanos()));
  }

  /** Moves the clock forward permanently, or temporarily in either direction. */
  private void clockJump(SimulatedHost host) {
    Duration jump =
        ClockModel.detectableJump(
            faultScheduler.randomDuration(
                random.nextInt(3) == 0 ? Duration.ofDays(2) : Duration.ofMinutes(40)));
    if (clocks.isSkewed(host)
        || host.clockAheadNanos() + jump.toNanos() > CLOCKS_AHEAD_MAX.toNanos()) return;
    if (random.nextBoolean()) {
      recordAndRun(Fault.CLOCK_JUMP, host.name() + " " + jump, () -> clocks.adjust(host, jump));
      return;
    }
    Duration astray = random.nextBoolean() ? jump : jump.negated();
    recordAndRun(
        Fault.CLOCK_JUMP,
        host.name() + " " + astray + " and back",
        () -> {
          clocks.skew(host, astray);
          scheduleRepair(ASTRAY_MAX, () -> clocks.removeSkew(host));
        });
  }
}
