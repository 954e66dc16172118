package io.backstay.sim.flow;

import io.backstay.model.Bytes;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationKind;
import io.backstay.model.Role;
import io.backstay.model.ShippingSettings;
import io.backstay.model.StandbyServer;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WorkResult;
import io.backstay.model.WriteLogConfig;
import io.backstay.sim.InvariantViolation;
import io.backstay.sim.SimulatedGroup;
import io.backstay.sim.SimulatedRunOutcome;
import io.backstay.sim.SimulatedServer;
import io.backstay.sim.StoredRun;
import io.backstay.wire.Command;
import io.backstay.wire.ComputeRangeHashes;
import io.backstay.wire.Message;
import io.backstay.wire.RangeHashes;
import io.backstay.wire.Reply;
import io.backstay.wire.UnreachableException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;

/**
 * Simulated operators who change a volume's servers while it is in use: they switch the target
 * (rule R8) and remove archives and proxies (rule R9). Each step is a separate run, as in the
 * product. After a failure, the remaining steps are skipped.
 */
final class PlacementWorkload {
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(5);
  private static final int POLLS_MAX = 60;
  private static final int STEPS_MAX = 6;

  private final SimulatedGroup group;
  private final FlowWorkflowScripts scripts;
  private final boolean move;
  private final RandomGenerator random;
  private OperatorWorkload operators;

  /** Active in one in three worlds, with a separate random source. */
  PlacementWorkload(SimulatedGroup group, FlowWorkflowScripts scripts, long seed) {
    this.group = group;
    this.scripts = scripts;
    this.move = seed % 3 == 0;
    this.random = new SplittableRandom(seed);
  }

  void setOperators(OperatorWorkload theirs) {
    operators = theirs;
  }

  boolean isDue() {
    return move && random.nextInt(5) == 0;
  }

  void runRandomOperation(FlowVolumeModel volume) throws InterruptedException {
    Optional<String> other =
        volume.storageCopies().stream()
            .map(StorageCopyModel::storage)
            .filter(storage -> !storage.equals(volume.record().storage()))
            .findFirst();
    if (other.isPresent() && random.nextInt(3) > 0) switchTarget(volume, other.get());
    else if (random.nextBoolean()) drainProxy(volume);
    else drainArchive(volume);
  }

  private boolean done(
      String what, FlowVolumeModel volume, OperationKind kind, StoredRun.Script script)
      throws InterruptedException {
    return isDone(operators.awaitEnd(operators.start(what, volume, kind, script)));
  }

  private static boolean isDone(StoredRun run) {
    return run.outcome().orElseThrow() instanceof SimulatedRunOutcome.Done;
  }

  private boolean change(
      String what,
      FlowVolumeModel volume,
      UnaryOperator<VolumeRecord> change,
      Function<VolumeRecord, List<String>> notified)
      throws InterruptedException {
    StoredRun.Script script = scripts.setVolume(volume.name(), change, notified);
    return done(what, volume, OperationKind.SET_VOLUME, script);
  }

  // ---- switching the target

  /** Clients also write to this storage from now on. */
  void addStandby(FlowVolumeModel volume, String storage) throws InterruptedException {
    String place = "/state/volumes/%s/".formatted(volume.name());
    var script =
        scripts.addToServer(
            volume.name(),
            storage,
            now -> now.withStandbys(List.of(standby(now, storage, place))),
            List.of(volume.record().storage()));
    if (!done("add-standby", volume, OperationKind.SET_VOLUME, script))
      throw new IllegalStateException("no standby at " + storage);
  }

  private static StandbyServer standby(VolumeRecord record, String storage, String place) {
    var log = record.log().orElseThrow();
    var own =
        new WriteLogConfig(
            place + "log-device", log.sizeBytes(), log.tailBytes(), log.onFull(), log.cutSeconds());
    return new StandbyServer(storage, place + "data", own, null, false);
  }

  /**
   * The steps of the product's workflow. After a failure, they are rolled back, unless the worker
   * is gone.
   */
  void switchTarget(FlowVolumeModel volume, String to) throws InterruptedException {
    boolean switched =
        change("succeed", volume, now -> succeeding(now, to), now -> List.of(now.primary(), to))
            && backUp(volume, to)
            && othersMeanwhile(volume)
            && change(
                "take-over",
                volume,
                now -> now.storage().equals(to) ? now : now.withTargetStorage(to),
                now -> List.of(now.primary(), to));
    // There is no gap, unless the old target has started a newer log meanwhile.
    if (switched) operators.hashBackup(volume, to, volume.record().primary());
    else if (random.nextInt(4) > 0) abortSwitch(volume);
  }

  /** Another operator, unaware of the change, resets the log of the old target and backs it up. */
  private boolean othersMeanwhile(FlowVolumeModel volume) throws InterruptedException {
    if (random.nextInt(4) == 0) operators.reset(volume, volume.record().primary());
    return true;
  }

  private static VolumeRecord succeeding(VolumeRecord now, String to) {
    List<StandbyServer> next =
        now.standbys().stream()
            .map(standby -> standby.withSuccessorFlag(standby.storage().equals(to)))
            .toList();
    return next.equals(now.standbys()) ? now : now.withStandbys(next);
  }

  private boolean abortSwitch(FlowVolumeModel volume) throws InterruptedException {
    return change("give-up", volume, now -> succeeding(now, ""), _ -> List.of());
  }

  /** Makes a backup of the standby. From then on, the old target is not needed. */
  private boolean backUp(FlowVolumeModel volume, String storage) throws InterruptedException {
    String archive = volume.record().primary();
    StoredRun run = operators.hashBackup(volume, storage, archive);
    if (isRefused(run, ErrorCode.LOG_INTACT)) return true;
    if (isRefused(run, ErrorCode.NEEDS_FULL_BACKUP))
      run = operators.backUp(volume, storage, archive);
    return run.outcome().orElseThrow() instanceof SimulatedRunOutcome.Done(WorkResult.BackedUp done)
        && isListed(volume, archive, done.gid());
  }

  private static boolean isRefused(StoredRun run, ErrorCode code) {
    return run.outcome().orElseThrow() instanceof SimulatedRunOutcome.Refused(ErrorInfo error)
        && error.code() == code;
  }

  private boolean isListed(FlowVolumeModel volume, String archive, long gid)
      throws InterruptedException {
    for (int poll = 0; poll < POLLS_MAX; poll++) {
      if (operators.listPoints(volume, archive).stream()
          .anyMatch(point -> point.clean() && point.gid() == gid)) return true;
      group.scheduler().sleep(POLL_INTERVAL.toNanos());
    }
    return false;
  }

  // ---- removal of servers from a volume

  private void drainArchive(FlowVolumeModel volume) throws InterruptedException {
    List<String> archives =
        group.servers().stream()
            .filter(server -> server.self().role() == Role.ARCHIVE)
            .map(SimulatedServer::name)
            .toList();
    if (archives.size() < 2) return;
    String leaving = volume.record().primary();
    if (random.nextInt(3) == 0) leaving = archives.get(random.nextInt(archives.size()));
    String from = leaving;
    String to =
        archives.stream().filter(archive -> !archive.equals(from)).findFirst().orElseThrow();
    for (int step = 0; step < STEPS_MAX; step++) {
      VolumeRecord record = volume.record();
      if (!record.allArchives().contains(leaving) || !leaveStep(volume, record, leaving, to))
        return;
    }
  }

  private boolean leaveStep(FlowVolumeModel volume, VolumeRecord record, String leaving, String to)
      throws InterruptedException {
    boolean getsLog = record.archives().contains(leaving);
    if (getsLog && !record.archives().contains(to)) return synchronize(volume, to);
    if (record.primary().equals(leaving))
      return change(
          "set-primary",
          volume,
          now -> now.primary().equals(to) ? now : now.withPrimary(to),
          now -> List.of(to, now.storage()));
    return (!getsLog || isProven(volume, List.of(to))) && leave(volume, leaving);
  }

  /**
   * Replicates, starts sending the log to the archive, and replicates the points in between (rule
   * R5).
   */
  private boolean synchronize(FlowVolumeModel volume, String to) throws InterruptedException {
    VolumeRecord record = volume.record();
    String from = record.primary();
    boolean known = record.allArchives().contains(to) || addToArchive(volume, to);
    return known
        && isDone(operators.archiveWorkload().replicate(volume, from, to, 0))
        && change(
            "synchronize",
            volume,
            now -> now.archives().contains(to) ? now : now.withAddedArchive(to),
            now -> List.of(now.primary(), now.storage()))
        && isProven(volume, List.of(from))
        && isDone(operators.archiveWorkload().replicate(volume, from, to, 0));
  }

  /** Adds the volume to this archive, and notifies the primary archive. */
  boolean addToArchive(FlowVolumeModel volume, String archive) throws InterruptedException {
    VolumeRecord record = volume.record();
    return done(
        "introduce",
        volume,
        OperationKind.SET_VOLUME,
        scripts.addToServer(
            volume.name(),
            archive,
            now -> now.allArchives().contains(archive) ? now : now.withReplica(archive),
            List.of(record.primary(), record.storage())));
  }

  /** Whether these archives can restore all writes so far. */
  private boolean isProven(FlowVolumeModel volume, List<String> archives)
      throws InterruptedException {
    StoredRun run = operators.snapshot(volume);
    if (!(run.outcome().orElseThrow()
        instanceof SimulatedRunOutcome.Done(WorkResult.SnapshotMade made))) return false;
    for (String archive : archives) if (!isListed(volume, archive, made.cut().gid())) return false;
    return true;
  }

  private boolean leave(FlowVolumeModel volume, String server) throws InterruptedException {
    return change(
        "leave",
        volume,
        now ->
            now.primary().equals(server) || !now.dependsOnServer(server)
                ? now
                : now.withoutServer(server),
        now -> List.of(now.storage(), now.primary()));
  }

  private void drainProxy(FlowVolumeModel volume) throws InterruptedException {
    ShippingSettings now = volume.record().shipping().orElseThrow();
    if (now.proxies().size() < 2) return;
    String leaving = now.proxies().get(random.nextInt(now.proxies().size()));
    boolean left =
        change(
                "set-proxies",
                volume,
                record -> without(record, leaving),
                record -> List.of(record.storage()))
            && owesNothing(volume, leaving)
            && isProven(volume, volume.record().archives())
            && isUnused(volume, leaving)
            && leave(volume, leaving);
    if (left) group.trace("%s needs %s no more".formatted(volume.name(), leaving));
  }

  /** Another run may have added the proxy again meanwhile. */
  private static boolean isUnused(FlowVolumeModel volume, String proxy) {
    return !volume.record().shipping().orElseThrow().proxies().contains(proxy);
  }

  private static VolumeRecord without(VolumeRecord record, String proxy) {
    ShippingSettings now = record.shipping().orElseThrow();
    List<String> proxies = new ArrayList<>(now.proxies());
    if (!proxies.remove(proxy) || proxies.isEmpty()) return record;
    List<String> former = new ArrayList<>(now.allProxies());
    former.removeAll(proxies);
    return record.withLogSettings(
        record.log().orElseThrow(),
        new ShippingSettings(
            proxies, now.releaseOn(), now.compression(), now.bytesPerSecondMax(), 0L, former));
  }

  private boolean owesNothing(FlowVolumeModel volume, String proxy) throws InterruptedException {
    for (int poll = 0; poll < POLLS_MAX; poll++) {
      if (spool(volume, proxy)
          .filter(spool -> spool.diffs() == 0 && spool.receivingSession().isEmpty())
          .isPresent()) return true;
      group.scheduler().sleep(POLL_INTERVAL.toNanos());
    }
    return false;
  }

  private Optional<Reply.SpoolInfo> spool(FlowVolumeModel volume, String proxy)
      throws InterruptedException {
    try {
      Reply reply = group.operatorClient().call(proxy, new Command.ListVolumes());
      return reply instanceof Reply.Volumes volumes
          ? volumes.volumes().stream()
              .filter(info -> info.volume().equals(volume.name()))
              .flatMap(info -> info.spool().stream())
              .findFirst()
          : Optional.empty();
    } catch (UnreachableException e) {
      return Optional.empty();
    }
  }

  // ---- after the last fault

  /** Whether all its storages report the same data. */
  boolean isMirrored(FlowVolumeModel volume) throws InterruptedException {
    int ranges = (int) (volume.firstRecord().sizeBytes() / Message.ImageChunk.RANGE_BYTES) + 1;
    Set<List<Bytes>> all = new HashSet<>();
    for (StorageCopyModel copyModel : volume.storageCopies()) {
      var ask = new ComputeRangeHashes(volume.name(), 0, ranges, false);
      try {
        if (!(group.operatorClient().call(copyModel.storage(), ask) instanceof RangeHashes answer))
          return false;
        all.add(answer.hashes());
      } catch (UnreachableException e) {
        return false;
      }
    }
    return all.size() == 1;
  }

  /** Completes interrupted changes. */
  void settle(FlowVolumeModel volume) throws InterruptedException {
    while (!isCatalogRead()) group.scheduler().sleep(POLL_INTERVAL.toNanos());
    boolean halfway = volume.record().standbys().stream().anyMatch(StandbyServer::successor);
    if (halfway && !abortSwitch(volume))
      throw new InvariantViolation(
          "9", "the change of the target of %s is not cancelled".formatted(volume.name()));
    backUpTarget(volume);
  }

  /**
   * Follows the advice of 'doctor': the newest points must not come from a standby.
   *
   * @return whether they came from a standby
   */
  boolean backUpTarget(FlowVolumeModel volume) throws InterruptedException {
    boolean were = false;
    for (String archive : volume.record().archives()) {
      if (isOfTarget(volume, archive)) continue;
      operators.hashBackup(volume, volume.record().storage(), archive);
      were = true;
    }
    return were;
  }

  /** Reads the catalog, so that the newest records are known. Returns whether it answered. */
  private boolean isCatalogRead() throws InterruptedException {
    try {
      return group.operatorClient().call("c0", new Command.ReadCatalog())
          instanceof Reply.CatalogRecords;
    } catch (UnreachableException e) {
      return false;
    }
  }

  private boolean isOfTarget(FlowVolumeModel volume, String archive) throws InterruptedException {
    return operators.listPoints(volume, archive).stream()
        .reduce((_, later) -> later)
        .filter(newest -> !volume.issuerOf(newest.gid()).equals(volume.target()))
        .isEmpty();
  }
}
