package io.backstay.storage.continuous;

import io.backstay.model.BackstayException;
import io.backstay.model.CaptureStatus;
import io.backstay.model.CaptureStatus.State;
import io.backstay.model.VmDisk;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.RunningOperation;
import io.backstay.platform.BufferPool;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.PeriodicTask;
import io.backstay.platform.WakeSignal;
import io.backstay.server.ServerContext;
import io.backstay.wire.PlainVolumeCutFactory;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The continuous backup of one VM. Each round looks for changes, captures them into the spool, and
 * wakes the senders. Whatever prevents a round only delays the next point, because the hypervisor
 * keeps tracking the changes.
 *
 * <p>The points continue the VM's newest backup. If they cannot, the status says so, and a worker
 * starts another backup.
 */
final class CaptureLoop {
  private static final Logger LOG = LoggerFactory.getLogger(CaptureLoop.class);

  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);
  private static final Duration DELIVERY_POLL_INTERVAL = Duration.ofMillis(50);

  /** The share of the guest's time for which its writes may be held up. */
  private static final double GUEST_SHARE = 0.02;

  // Anything that takes longer has mostly been waiting, for example for a frozen process.
  private static final Duration ROUND_COST_MAX = Duration.ofSeconds(3);
  private static final Duration GUEST_DELAY_MAX = Duration.ofSeconds(1);

  /** A replica that is more points than this behind the primary catches up by replication. */
  private static final int REPLICA_LAG_MAX = 60;

  private record Route(VolumeRecord record, String archive) {}

  private final ServerContext context;
  private final String prefix;
  private final Supplier<Map<String, CapturedVolume>> sources;
  private final ChangeCapture capture;
  private final CaptureSpool spool;
  private final SharedCaptureResources host;
  private final TimeBudget guest;
  private final PeriodicTask task;
  private final WakeSignal backupStarted;
  private final Map<Route, SpoolSender> senders = new ConcurrentHashMap<>();

  /** Held during a round, and while a backup waits for the spool to be delivered. */
  private final CloseableLock lock = new CloseableLock();

  private final Set<String> backingUp = new HashSet<>();
  private volatile Optional<ChangeCapture.Blocked> blocked =
      blockedBy(State.DELAYED, "continuous backup is starting");
  private volatile Optional<Instant> capturedUntil = Optional.empty();
  private volatile boolean isStopped;

  /** What the last successful probe covered, which omits detached and excluded disks. */
  private volatile Set<String> activeTargets = Set.of(VmDisk.DEFINITION);

  private volatile Duration lastCost = Duration.ZERO;
  private volatile long dueNanos;

  /**
   * @param sources the VM's current volumes, by target
   */
  CaptureLoop(
      ServerContext context,
      String prefix,
      Supplier<Map<String, CapturedVolume>> sources,
      ChangeCapture capture,
      CaptureSpool spool,
      SharedCaptureResources host) {
    this.context = context;
    this.prefix = prefix;
    this.sources = sources;
    this.capture = capture;
    this.spool = spool;
    this.host = host;
    this.backupStarted = context.env().newSignal();
    this.guest = new TimeBudget(context.env(), GUEST_SHARE);
    this.dueNanos = context.env().nanoTime();
    this.task =
        new PeriodicTask(
            context.env(),
            "back up %s continuously".formatted(prefix),
            () -> since(dueNanos).negated(),
            this::round);
    task.startNow();
  }

  private void round() throws InterruptedException {
    Duration estimate = lastCost;
    Duration delay =
        Collections.max(List.of(host.cpu().spend(estimate), guest.spend(Duration.ZERO)));
    // The first point after a backup does not wait for the time budgets. On a busy host that takes
    // minutes, and 'vm add' waits for this point to confirm that continuous backup works.
    backupStarted.await(status().state() == State.BACKING_UP ? Duration.ZERO : delay);
    lastCost = Duration.ZERO;
    dueNanos = context.env().nanoTime() + POLL_INTERVAL.toNanos();
    Optional<ChangeCapture.Blocked> before = blocked;
    attempt();
    lastCost = Collections.min(List.of(lastCost, ROUND_COST_MAX));
    host.cpu().spend(lastCost.minus(estimate));
    if (!blocked.equals(before))
      LOG.info(
          "{}: {}",
          prefix,
          blocked
              .map(now -> "no continuous points: " + now.reason())
              .orElse("capturing continuous points"));
  }

  private void attempt() throws InterruptedException {
    try (var _ = lock.acquire()) {
      if (!isStopped) blocked = makePoint(refresh());
    } catch (IOException e) {
      blocked = blockedBy(State.DELAYED, String.valueOf(e.getMessage()));
    } catch (RuntimeException e) {
      blocked = blockedBy(State.DELAYED, "internal error: " + e);
      throw e;
    }
  }

  /** Checks a stopped VM again, because it may have run since its status was last updated. */
  void recheckIfInactive() throws InterruptedException {
    if (status().state() == State.INACTIVE) attempt();
  }

  /** Returns what has prevented the point, if anything. An unchanged VM needs no new point. */
  private Optional<ChangeCapture.Blocked> makePoint(Map<String, CapturedVolume> volumes)
      throws IOException, InterruptedException {
    Optional<Duration> interval =
        Optional.ofNullable(volumes.get(VmDisk.DEFINITION))
            .flatMap(definition -> definition.record().captureInterval());
    if (interval.isEmpty()) {
      capture.close();
      return blockedBy(State.EXCLUDED, "continuous backup was switched off");
    }
    if (!backingUp.isEmpty()) return backupIsRunning();
    long began = context.env().nanoTime();
    dueNanos = began + interval.get().toNanos();
    Instant probed = context.env().now();
    ChangeCapture.Probe probe = capture.probe(baselines(volumes));
    lastCost = since(began);
    switch (probe) {
      case ChangeCapture.Blocked reason -> {
        return Optional.of(reason);
      }
      case ChangeCapture.Unchanged(Set<String> targets) -> {
        activeTargets = targets;
        targets.forEach(target -> spool.markUnchanged(volumes.get(target).name(), probed));
      }
      case ChangeCapture.Changed changed -> {
        activeTargets = changed.targets();
        if (changed.targets().stream().map(volumes::get).anyMatch(this::isOutOfGids))
          return blockedBy(
              State.NEEDS_BACKUP, "the gids that the last backup reserved are used up");
        // If the primary archive is failing, request a backup, which can fail over to another one.
        if (!makeRoom(changed.bytes(), volumes))
          return blockedBy(
              isPrimaryFailing(volumes) ? State.NEEDS_BACKUP : State.DELAYED,
              "the spool in %s is full".formatted(spool.directory().description()));
        runCycle(changed.cycle(), volumes);
      }
    }
    capturedUntil = Optional.of(probed);
    senders.values().forEach(SpoolSender::wake);
    return Optional.empty();
  }

  /** If necessary, drops the diffs that only replicas still need. Returns whether there is room. */
  private boolean makeRoom(long bytes, Map<String, CapturedVolume> volumes) throws IOException {
    if (spool.hasRoomFor(bytes)) return true;
    release(volumes, 0);
    return spool.hasRoomFor(bytes);
  }

  private void runCycle(ChangeCapture.Cycle cycle, Map<String, CapturedVolume> volumes)
      throws IOException, InterruptedException {
    host.cycles().acquire();
    long began = context.env().nanoTime();
    try (BufferPool.Lease memory = host.buffers().acquire()) {
      cycle.run(moment -> {
        guest.spend(Collections.min(List.of(moment.guestDelay(), GUEST_DELAY_MAX)));
        spool.append(moment, volumes, memory.buffer().clear());
      });
    } finally {
      host.cycles().release();
      lastCost = lastCost.plus(since(began));
    }
  }

  /** Adapts the spool and the senders to new backups and records. */
  private Map<String, CapturedVolume> refresh() throws IOException {
    Map<String, CapturedVolume> volumes = sources.get();
    backingUp.retainAll(
        volumes.values().stream()
            .filter(CapturedVolume::isBackupRunning)
            .map(CapturedVolume::name)
            .toList());
    spool.rebase(volumes.values());
    Set<Route> obsolete = new HashSet<>(senders.keySet());
    for (CapturedVolume volume : volumes.values())
      for (String archive : volume.record().allArchives()) {
        Route route = new Route(volume.record(), archive);
        if (!obsolete.remove(route))
          senders.put(
              route,
              new SpoolSender(
                  context,
                  spool,
                  volume,
                  archive,
                  host.archives()
                      .computeIfAbsent(archive, _ -> new ArchiveChannels(context, archive))));
      }
    obsolete.forEach(route -> senders.remove(route).stop());
    release(volumes, REPLICA_LAG_MAX);
    return volumes;
  }

  /** Deletes only diffs that the primary archive has confirmed. */
  private void release(Map<String, CapturedVolume> volumes, int replicaLagMax) throws IOException {
    for (CapturedVolume volume : volumes.values()) {
      long primary = deliveredGid(volume, volume.record().primary());
      long slowest =
          volume.record().allArchives().stream()
              .mapToLong(archive -> deliveredGid(volume, archive))
              .min()
              .orElseThrow();
      spool.release(volume.name(), Math.min(primary, Math.max(slowest, primary - replicaLagMax)));
    }
  }

  private long deliveredGid(CapturedVolume volume, String archive) {
    SpoolSender sender = senders.get(new Route(volume.record(), archive));
    return spool.head(volume.name()).map(head -> sender.progress(head).deliveredGid()).orElse(0L);
  }

  private Optional<CaptureStatus.DeliveryProblem> problemAtPrimary(CapturedVolume volume) {
    return senders.get(new Route(volume.record(), volume.record().primary())).problem();
  }

  private Map<String, ChangeCapture.Baseline> baselines(Map<String, CapturedVolume> volumes) {
    Map<String, ChangeCapture.Baseline> baselines = new TreeMap<>();
    volumes.forEach((target, volume) ->
        spool
            .head(volume.name())
            .filter(_ ->
                problemAtPrimary(volume).filter(CaptureStatus.DeliveryProblem::lacksBase).isEmpty())
            .ifPresent(head ->
                baselines.put(target, new ChangeCapture.Baseline(head.stamp(), head.sizeBytes()))));
    return baselines;
  }

  private boolean isPrimaryFailing(Map<String, CapturedVolume> volumes) {
    return volumes.values().stream().anyMatch(volume -> problemAtPrimary(volume).isPresent());
  }

  private boolean isOutOfGids(CapturedVolume volume) {
    return spool
        .head(volume.name())
        .filter(head -> PlainVolumeCutFactory.startsReservedRange(head.cut().gid() + 1))
        .isPresent();
  }

  /** See {@link ContinuousBackupService#suspendForBackup}. */
  Optional<CapturedVolume.StampedPoint> suspendForBackup(
      String target, String archive, RunningOperation operation)
      throws BackstayException, IOException, InterruptedException {
    try (var _ = lock.acquire()) {
      CapturedVolume volume = isStopped ? null : refresh().get(target);
      if (volume == null) return Optional.empty();
      Optional<CaptureSpool.Head> head =
          spool.head(volume.name()).filter(CaptureSpool.Head::isCaptured);
      if (head.isPresent() && volume.record().allArchives().contains(archive))
        awaitDelivery(volume, archive, head.get().cut().gid(), operation);
      backingUp.add(volume.name());
      blocked = backupIsRunning();
      backupStarted.signal();
      task.wake();
      return head.map(newest ->
          new CapturedVolume.StampedPoint(newest.cut().gid(), newest.cut().time(), newest.stamp()));
    }
  }

  private void awaitDelivery(
      CapturedVolume volume, String archive, long gid, RunningOperation operation)
      throws BackstayException, IOException, InterruptedException {
    while (true) {
      Optional<CaptureStatus.DeliveryProblem> problem =
          senders.get(new Route(volume.record(), archive)).problem();
      if (problem.isPresent() && !problem.get().lacksBase())
        throw new IOException(
            "continuous points are waiting for %s: %s".formatted(archive, problem.get().reason()));
      if (problem.isPresent() || deliveredGid(volume, archive) >= gid) return;
      operation.throwIfStopped();
      context.env().sleep(DELIVERY_POLL_INTERVAL);
    }
  }

  CaptureStatus status() {
    Optional<ChangeCapture.Blocked> now = blocked;
    return new CaptureStatus(
        now.map(ChangeCapture.Blocked::state).orElse(State.CAPTURING),
        now.map(ChangeCapture.Blocked::reason),
        senders.values().stream().flatMap(sender -> sender.problem().stream()).toList());
  }

  boolean expectsPoints(String target) {
    return activeTargets.contains(target) && status().state().expectsPoints();
  }

  /** All writes before this time have reached the spool. */
  Optional<Instant> capturedUntil() {
    return capturedUntil;
  }

  long spoolBytes() {
    return spool.sizeBytes();
  }

  /** Prevents further rounds. */
  void stop() {
    isStopped = true;
    task.stop();
  }

  /** Like {@link #stop}, but also waits for the current round and releases all resources. */
  void close() {
    stop();
    try (var _ = lock.acquire()) {
      senders.values().forEach(SpoolSender::stop);
      capture.close();
    }
  }

  private Duration since(long nanos) {
    return Duration.ofNanos(context.env().nanoTime() - nanos);
  }

  private static Optional<ChangeCapture.Blocked> backupIsRunning() {
    return blockedBy(State.BACKING_UP, "a backup is running");
  }

  private static Optional<ChangeCapture.Blocked> blockedBy(State state, String reason) {
    return Optional.of(new ChangeCapture.Blocked(state, reason));
  }
}
