package io.backstay.sim.flow;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationKind;
import io.backstay.model.Point;
import io.backstay.model.Role;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WorkResult;
import io.backstay.sim.FakeWorkflowEngine;
import io.backstay.sim.FaultScheduler;
import io.backstay.sim.InvariantViolation;
import io.backstay.sim.SimulatedGroup;
import io.backstay.sim.SimulatedRunOutcome;
import io.backstay.sim.SimulatedServer;
import io.backstay.sim.StoredRun;
import io.backstay.wire.Command;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;

/** Simulated users who start random runs and check their results. */
final class OperatorWorkload {
  /**
   * No run may end with one of these codes, whatever the faults are: they mean wrong data or a bug.
   */
  private static final Set<ErrorCode> NEVER =
      EnumSet.of(
          ErrorCode.CORRUPT,
          ErrorCode.VERIFICATION_FAILED,
          ErrorCode.VERSION_CONFLICT,
          ErrorCode.BAD_INPUT,
          ErrorCode.GRANT_REQUIRED,
          ErrorCode.TARGET_CHANGED,
          ErrorCode.NOT_EMPTY,
          ErrorCode.TOO_SMALL,
          ErrorCode.UNKNOWN_VOLUME);

  private static final Set<OperationKind> REMOVING_POINTS =
      Set.of(OperationKind.APPLY, OperationKind.MERGE, OperationKind.RETAIN);

  private static final Duration EXPORTED_FOR = Duration.ofMinutes(20);
  private static final int LISTED_WITHIN_TRIES = 5;

  private final SimulatedGroup group;
  private final FakeWorkflowEngine engine;
  private final FaultScheduler faultScheduler;
  private final FlowWorkflowScripts scripts;
  private final FlowReplyChecker replyChecker;
  private final RestoreChecker restores;
  private final ExportWorkload exportWorkload;
  private final List<FlowVolumeModel> volumes;
  private final RandomGenerator random;
  private final SettingsMutator settings;
  private final PlacementWorkload placementWorkload;
  private final ArchiveWorkload archiveWorkload;
  private int ids;

  /**
   * @param settings changes the settings of the volumes in some worlds
   */
  OperatorWorkload(
      SimulatedGroup group,
      FakeWorkflowEngine engine,
      FaultScheduler faultScheduler,
      FlowWorkflowScripts scripts,
      FlowReplyChecker replyChecker,
      RestoreChecker restores,
      ExportWorkload exportWorkload,
      List<FlowVolumeModel> volumes,
      SettingsMutator settings,
      PlacementWorkload placementWorkload,
      ClockModel clocks) {
    this.placementWorkload = placementWorkload;
    this.settings = settings;
    this.group = group;
    this.engine = engine;
    this.faultScheduler = faultScheduler;
    this.scripts = scripts;
    this.replyChecker = replyChecker;
    this.restores = restores;
    this.exportWorkload = exportWorkload;
    this.volumes = volumes;
    this.random = group.scheduler().splitRandom();
    this.archiveWorkload = new ArchiveWorkload(group, this, faultScheduler, scripts, clocks);
    placementWorkload.setOperators(this);
  }

  ArchiveWorkload archiveWorkload() {
    return archiveWorkload;
  }

  PlacementWorkload placementWorkload() {
    return placementWorkload;
  }

  /** Starts this number of runs, one after the other. */
  void act(int runs, long pauseNanosMax) throws InterruptedException, IOException {
    for (int i = 0; i < runs; i++) {
      group.scheduler().sleep(random.nextLong(pauseNanosMax) + 1);
      FlowVolumeModel volume = any(volumes);
      if (settings.isDue()) set(volume);
      if (placementWorkload.isDue()) placementWorkload.runRandomOperation(volume);
      act(volume);
    }
  }

  private void set(FlowVolumeModel volume) throws InterruptedException {
    UnaryOperator<VolumeRecord> next = settings.next(volume.firstRecord());
    volume.allowSettings(next.apply(volume.record()));
    awaitEnd(
        start(
            "set-volume",
            volume,
            OperationKind.SET_VOLUME,
            scripts.setVolume(volume.name(), next, now -> List.of(now.storage()))));
  }

  private void act(FlowVolumeModel volume) throws InterruptedException, IOException {
    if (random.nextInt(5) == 0) {
      archiveWorkload.runRandomOperation(volume);
      return;
    }
    String archive = any(volume.record().allArchives());
    String fed = any(volume.record().archives());
    List<Long> gids = volume.listings().cleanGids(archive);
    int choice = random.nextInt(100);
    if (choice < 34) snapshot(volume);
    else if (choice < 45 || gids.isEmpty() && choice < 70) backUpAndRestore(volume, fed);
    else if (choice < 48) reset(volume, fed);
    else if (choice < 50) listPoints(volume, archive);
    else if (choice < 53) kick(volume);
    else if (gids.isEmpty()) listPoints(volume, archive);
    else if (choice < 67) restore(volume, archive, any(gids));
    else if (choice < 70) verify(volume, archive, any(gids));
    else if (choice < 80) export(volume, archive, any(gids), EXPORTED_FOR);
    else if (choice < 87) apply(volume, archive, gids);
    else if (choice < 94) merge(volume, archive, any(gids), any(gids));
    else if (choice < 96) delete(volume, archive, any(gids));
    else keep(volume, archive, any(gids), random.nextInt(3) == 0);
  }

  StoredRun add(FlowVolumeModel volume) throws InterruptedException {
    return awaitEnd(
        start("add-volume", volume, OperationKind.ADD_VOLUME, scripts.addVolume(volume.record())));
  }

  /** Takes a snapshot. If no archive follows the log, starts the protection first. */
  StoredRun snapshot(FlowVolumeModel volume) throws InterruptedException {
    Optional<String> label = random.nextBoolean() ? Optional.of("label " + ids) : Optional.empty();
    StoredRun run =
        awaitEnd(
            start(
                "snapshot",
                volume,
                OperationKind.SNAPSHOT,
                scripts.snapshot(volume.record(), label)));
    boolean follows =
        !(run.outcome().orElseThrow() instanceof SimulatedRunOutcome.Refused(ErrorInfo error)
            && error.code() == ErrorCode.NOT_PROTECTED);
    if (!follows) protectAgain(volume, any(volume.record().archives()));
    return run;
  }

  /** Makes a hash backup if possible, otherwise a full backup. */
  private void protectAgain(FlowVolumeModel volume, String archive) throws InterruptedException {
    StoredRun run = hashBackup(volume, archive);
    if (!(run.outcome().orElseThrow() instanceof SimulatedRunOutcome.Done)) backUp(volume, archive);
  }

  /** Discards log that no archive has, and continues with a hash backup. */
  void reset(FlowVolumeModel volume, String archive) throws InterruptedException {
    GidHistory history = volume.target().gidHistory();
    int session = history.session();
    history.recordReset(session);
    try {
      group
          .operatorClient()
          .call(volume.record().storage(), new Command.ResetVolumeLog(volume.name(), session));
    } catch (UnreachableException e) {
      return; // or the volume was reset, and the answer was lost
    }
    protectAgain(volume, archive);
  }

  private StoredRun hashBackup(FlowVolumeModel volume, String archive) throws InterruptedException {
    return hashBackup(volume, volume.record().storage(), archive);
  }

  StoredRun hashBackup(FlowVolumeModel volume, String storage, String archive)
      throws InterruptedException {
    faultScheduler.beforeAtomicWork(random.nextBoolean() ? archive : storage);
    return awaitEnd(
        start(
            "hash-backup",
            volume,
            OperationKind.HASH_BACKUP,
            scripts.hashBackup(storage, archive, randomRate(volume))));
  }

  StoredRun backUp(FlowVolumeModel volume, String archive) throws InterruptedException {
    return backUp(volume, volume.record().storage(), archive);
  }

  StoredRun backUp(FlowVolumeModel volume, String storage, String archive)
      throws InterruptedException {
    faultScheduler.beforeAtomicWork(random.nextBoolean() ? archive : storage);
    return awaitEnd(
        start(
            "full-backup",
            volume,
            OperationKind.FULL_BACKUP,
            scripts.fullBackup(storage, archive, randomRate(volume))));
  }

  /** Makes a backup and restores its point immediately. */
  private void backUpAndRestore(FlowVolumeModel volume, String archive)
      throws InterruptedException, IOException {
    StoredRun run = random.nextInt(3) == 0 ? hashBackup(volume, archive) : backUp(volume, archive);
    if (!(run.outcome().orElseThrow()
        instanceof SimulatedRunOutcome.Done(WorkResult.BackedUp done))) return;
    for (int i = 0; i < LISTED_WITHIN_TRIES; i++) {
      boolean listed =
          listPoints(volume, archive).stream().anyMatch(point -> isAt(point, done.gid()));
      if (listed) {
        restore(volume, archive, done.gid());
        return;
      }
      group.scheduler().sleep(Duration.ofSeconds(3).toNanos());
    }
  }

  private static boolean isAt(Point point, long gid) {
    return point.clean() && point.gid() == gid;
  }

  /** A rate slow enough to leave time for clients and faults, or no limit. */
  long randomRate(FlowVolumeModel volume) {
    if (random.nextInt(3) == 0) return 0;
    double seconds = Math.exp(random.nextDouble() * 5 - 1);
    return Math.max(4096, (long) (volume.record().sizeBytes() / seconds));
  }

  /** The archive's restorable points; none if it does not answer. */
  List<Point> listPoints(FlowVolumeModel volume, String archive) throws InterruptedException {
    StoredRun run =
        awaitEnd(
            start("list", volume, OperationKind.VERIFY, scripts.points(volume.name(), archive)));
    if (run.outcome().orElseThrow() instanceof SimulatedRunOutcome.Done(List<?> points))
      return points.stream().map(Point.class::cast).toList();
    return List.of();
  }

  void kick(FlowVolumeModel volume) throws InterruptedException {
    awaitEnd(start("kick", volume, OperationKind.VERIFY, scripts.kick(volume.record())));
  }

  StoredRun restore(FlowVolumeModel volume, String archive, long gid)
      throws InterruptedException, IOException {
    SimulatedServer from = group.server(archive);
    SimulatedServer onto = random.nextInt(3) == 0 ? group.server(volume.record().storage()) : from;
    String path = "/restore/t" + ++ids;
    StoredRun run =
        start(
            "restore",
            volume,
            OperationKind.RESTORE,
            scripts.restore(volume.record(), archive, gid, onto, path));
    run.await();
    if (run.outcome().orElseThrow() instanceof SimulatedRunOutcome.Done(WorkResult.Restored done))
      restores.compare(volume, done.gid(), onto.host(), path, archive);
    else requireThere(run, volume, archive, gid);
    return awaitEnd(run);
  }

  StoredRun verify(FlowVolumeModel volume, String archive, long gid) throws InterruptedException {
    StoredRun run = start("verify", volume, OperationKind.VERIFY, scripts.verify(archive, gid));
    run.await();
    requireThere(run, volume, archive, gid);
    return awaitEnd(run);
  }

  private void requireThere(StoredRun run, FlowVolumeModel volume, String archive, long gid) {
    boolean gone =
        run.outcome().orElseThrow() instanceof SimulatedRunOutcome.Refused(ErrorInfo error)
            && error.code() == ErrorCode.POINT_NOT_FOUND;
    if (gone && !replyChecker.mayBeGone(archive, volume, gid))
      throw new InvariantViolation(
          "3",
          "gid %d of %s was listed at %s, and %s ended as %s"
              .formatted(gid, volume.name(), archive, run, run.outcome().get()));
  }

  /** Exports a point for a while. Returns whether it is served. */
  boolean export(FlowVolumeModel volume, String archive, long gid, Duration atMost)
      throws InterruptedException {
    ExportWorkload.PendingExport pendingExport = exportWorkload.open(volume, archive, gid);
    pendingExport.run().await();
    requireThere(pendingExport.run(), volume, archive, gid);
    boolean open = exportWorkload.onOpenResult(pendingExport, atMost);
    awaitEnd(pendingExport.run());
    return open;
  }

  /** The reason why the archive's copy of the volume is not advancing, if it reports one. */
  Optional<String> stallReason(FlowVolumeModel volume, String archive) throws InterruptedException {
    StoredRun run =
        awaitEnd(
            start(
                "missing", volume, OperationKind.VERIFY, scripts.missing(volume.name(), archive)));
    return run.outcome().orElseThrow() instanceof SimulatedRunOutcome.Done(Optional<?> reported)
        ? reported.map(String.class::cast)
        : Optional.empty();
  }

  /** Sometimes runs with a concurrent reader, or with a fault at the archive. */
  private void apply(FlowVolumeModel volume, String archive, List<Long> gids)
      throws InterruptedException, IOException {
    long gid = any(gids);
    faultScheduler.beforeAtomicWork(archive);
    StoredRun run =
        start("apply", volume, OperationKind.APPLY, scripts.apply(volume.name(), archive, gid));
    if (random.nextInt(3) == 0) restore(volume, archive, any(gids));
    awaitEnd(run);
  }

  private void merge(FlowVolumeModel volume, String archive, long one, long other)
      throws InterruptedException {
    if (one == other) return;
    faultScheduler.beforeAtomicWork(archive);
    awaitEnd(
        start(
            "merge",
            volume,
            OperationKind.MERGE,
            scripts.merge(volume.name(), archive, Math.min(one, other), Math.max(one, other))));
  }

  private void delete(FlowVolumeModel volume, String archive, long gid)
      throws InterruptedException {
    awaitEnd(
        start(
            "delete-point",
            volume,
            OperationKind.DELETE_POINT,
            scripts.deletePoint(volume.name(), archive, gid)));
  }

  private void keep(FlowVolumeModel volume, String archive, long gid, boolean kept)
      throws InterruptedException {
    awaitEnd(
        start(
            "keep", volume, OperationKind.VERIFY, scripts.keep(volume.name(), archive, gid, kept)));
  }

  StoredRun start(
      String what, FlowVolumeModel volume, OperationKind kind, StoredRun.Script script) {
    faultScheduler.onRunStart(engine.worker());
    return engine.start(what + "/" + volume.name() + "/" + ++ids, volume.name(), kind, script);
  }

  StoredRun awaitEnd(StoredRun run) throws InterruptedException {
    run.await();
    String what = run.workflowId().substring(0, run.workflowId().indexOf('/'));
    replyChecker.count(what + " " + outcomeName(run.outcome().orElseThrow()));
    if (run.outcome().get() instanceof SimulatedRunOutcome.Refused(ErrorInfo error)
        && NEVER.contains(error.code())
        && !isRefusedByFullDisk(run, error))
      throw new InvariantViolation("9", "%s ended as %s".formatted(run, error));
    return run;
  }

  /**
   * Whether a run that removes points failed because an archive's disk was full. That is expected,
   * because such a run needs extra space until the old diffs are deleted.
   */
  private boolean isRefusedByFullDisk(StoredRun run, ErrorInfo error) {
    return error.code() == ErrorCode.TOO_SMALL
        && REMOVING_POINTS.contains(run.kind())
        && group.servers().stream()
            .filter(server -> server.self().role() == Role.ARCHIVE)
            .anyMatch(archive -> archive.host().wasFullSince(run.beganNanos()));
  }

  private static String outcomeName(SimulatedRunOutcome outcome) {
    return switch (outcome) {
      case SimulatedRunOutcome.Done done -> "done";
      case SimulatedRunOutcome.Refused(ErrorInfo error) -> error.code().externalName();
      case SimulatedRunOutcome.Cancelled cancelled -> "cancelled";
      case SimulatedRunOutcome.Terminated terminated -> "terminated";
    };
  }

  private <T> T any(List<T> some) {
    return some.get(random.nextInt(some.size()));
  }
}
