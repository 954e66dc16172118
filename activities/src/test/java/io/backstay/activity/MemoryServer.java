package io.backstay.activity;

import io.backstay.dqlite.DqliteRecoveryHandler;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.*;
import io.backstay.model.BackstayException;
import io.backstay.model.BucketWork;
import io.backstay.model.Bytes;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Hold;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Point;
import io.backstay.model.PoolWork;
import io.backstay.model.RestoreInPlaceRequest;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WaitReason;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.platform.DeviceInfo;
import io.backstay.platform.Env;
import io.backstay.wire.*;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.ComputeRangeHashes;
import io.backstay.wire.DqliteRecoveryCommand;
import io.backstay.wire.MalformedFrameException;
import io.backstay.wire.MultiVolumeSnapshotCommand;
import io.backstay.wire.RangeHashes;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.ScrubInfo;
import io.backstay.wire.VolumeSpaceUsage;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * A storage, a proxy or an archive of {@link MemoryServers} with the ledger of rule K3. A command
 * with a known id and the same work attaches to that operation; with different work it is refused.
 * A lower epoch is fenced, a higher one ends running operations. Completed operations are answered
 * from the ledger.
 */
final class MemoryServer {
  /** Each request for the progress advances an operation by this many bytes. */
  static final long STEP_BYTES = 1 << 20;

  /** Suffix of the names of deleted volumes. */
  static final String DELETED = "~2026-12-23";

  final ServerRecord record;
  final Map<String, MemoryOperation> ledger = new LinkedHashMap<>();
  final Map<String, VolumeRecord> volumes = new TreeMap<>();
  final MemoryPoints points = new MemoryPoints();
  final Map<String, Hold> holds = new TreeMap<>();
  final Map<String, Long> devices = new HashMap<>();
  final Map<String, Reply.LogInfo> logs = new HashMap<>();
  final Map<String, Reply.SpoolInfo> spools = new HashMap<>();
  final Map<String, Reply.DiffChainInfo> chains = new HashMap<>();
  final Map<String, String> damages = new HashMap<>();
  final Map<String, ScrubInfo> scrubs = new HashMap<>();
  final Map<String, Long> storedBytes = new HashMap<>();
  final Map<String, Reply.RetentionInfo> retentions = new HashMap<>();
  final Set<String> written = new TreeSet<>();

  /** Hashes of each range of each volume. */
  byte[] hash = {0};

  private final Env env;
  private final MemoryServers group;
  private final MemoryExports exports;
  private final Map<String, Instant> commonTimes = new HashMap<>();
  private final Map<String, Long> epochs = new HashMap<>();
  private final Map<String, Long> partial = new HashMap<>();

  MemoryServer(ServerRecord record, Env env, MemoryServers group) {
    this.record = record;
    this.env = env;
    this.group = group;
    this.exports = new MemoryExports(env);
  }

  Reply answer(Command command) throws BackstayException {
    return switch (command) {
      case Command.StartOperation start -> poll(start(start));
      case Command.WatchOperation watch -> poll(find(watch.operation()));
      case Command.CancelOperation cancel -> {
        MemoryOperation operation = find(cancel.operation());
        if (operation.isOpen()) operation.state = State.CANCELLED;
        yield poll(operation);
      }
      case Command.ListOperations list ->
          new Reply.Operations(
              ledger.values().stream()
                  .filter(
                      operation -> list.volume().map(operation.start.volume()::equals).orElse(true))
                  .filter(operation ->
                      list.filter() != Command.ListOperations.Filter.RUNNING || operation.isOpen())
                  .map(operation -> operation.report(record.name(), total(operation.start)))
                  .toList());
      case Command.ExamineDevice examine ->
          new Reply.DeviceFound(examine(examine.path()), null, Optional.empty());
      case Command.FindDefaultPaths find ->
          new Reply.DefaultPaths(
              "/own/" + find.volume() + "/data", "/own/" + find.volume() + "/log");
      case Command.ListPoints list -> listPoints(list);
      case Command.FindVolumeRecord find -> {
        requireVolume(find.volume());
        Bytes record = Bytes.of(Cbor.write(volumes.get(find.volume())));
        yield new Reply.SignedVolumeRecord(
            new SignedContent(record, Bytes.of(new byte[0]), Bytes.of(new byte[0])));
      }
      case ComputeRangeHashes hashed -> {
        requireVolume(hashed.volume());
        yield new RangeHashes(List.of(Bytes.of(hash)), 0, 0);
      }
      case Command.SetMergeProtection keep -> {
        points.keep(keep);
        yield new Reply.Done();
      }
      case Command.OpenExport open -> {
        points.find(open.volume(), open.gid());
        yield exports.open(open);
      }
      case Command.CloseExport close -> exports.close(close);
      case Command.ListExports list -> exports.list(list);
      case DqliteRecoveryCommand dqlite -> answer(dqlite);
      case MultiVolumeSnapshotCommand step -> answer(step);
      case Command.Kick _ -> new Reply.Done();
      case Command.DescribeServer _ ->
          new Reply.ServerInfo(
              record.name(),
              record.role(),
              record.host(),
              "g",
              1,
              Instant.EPOCH,
              "test",
              Instant.EPOCH,
              Optional.of(RecordFixtures.diskInfo(1L << 39, 1L << 40, Optional.empty())),
              Optional.empty(),
              List.of(),
              null,
              Optional.empty(),
              Optional.empty());
      case Command.ListVolumes list ->
          new Reply.Volumes(
              info().stream().filter(volume -> list.includesVolume(volume.volume())).toList());
      case Command.TakeHold hold -> {
        points.find(hold.volume(), hold.gid());
        holds.put(
            hold.operation(), new Hold(hold.operation(), hold.gid(), env.now().plus(hold.keep())));
        yield new Reply.Done();
      }
      case Command.ReleaseHold hold -> {
        holds.remove(hold.operation());
        yield new Reply.Done();
      }
      default -> throw ErrorCode.UNSUPPORTED.exception("not for " + record.name());
    };
  }

  private Reply answer(MultiVolumeSnapshotCommand command) throws BackstayException {
    for (String volume : command.part().volumes()) requireVolume(volume);
    return switch (command) {
      case MultiVolumeSnapshotCommand.PrepareSnapshot _,
          MultiVolumeSnapshotCommand.AbortSnapshot _ ->
          new Reply.Done();
      case MultiVolumeSnapshotCommand.AwaitPrepared _ -> new Reply.MultiVolumeSnapshotReady(true);
      case MultiVolumeSnapshotCommand.HoldWrites _ -> new Reply.WritesHeld(env.now());
      case MultiVolumeSnapshotCommand.ReleaseWrites(var part, Instant at) -> {
        commonTimes.put(part.attempt(), at);
        yield commonCuts(part, volume -> cut(volume, at, false, Optional.empty(), Duration.ZERO));
      }
      case MultiVolumeSnapshotCommand.CommitSnapshot(var part, Optional<String> label) ->
          commonCuts(part, volume -> group.send(volume, commonTimes.get(part.attempt()), label));
    };
  }

  private static Reply commonCuts(
      MultiVolumeSnapshotCommand.Participant part, Function<String, Point> make) {
    Map<String, Cut> cuts = new TreeMap<>();
    for (String volume : part.volumes()) {
      Point it = make.apply(volume);
      cuts.put(
          volume,
          new Cut(
              1,
              it.gid(),
              it.gid(),
              it.time(),
              Optional.empty(),
              it.explicit(),
              it.label(),
              Optional.empty(),
              Optional.empty(),
              Optional.empty(),
              Optional.empty()));
    }
    return new Reply.MultiVolumeSnapshotCuts(cuts);
  }

  /** Uses real files, because there is no other implementation. */
  private static Reply answer(DqliteRecoveryCommand command) throws BackstayException {
    if (command instanceof DqliteRecoveryCommand.QuarantineOldDirectory quarantine)
      requireGrant(quarantine.grant());
    try {
      return new DqliteRecoveryHandler(_ -> Optional.empty()).handle(command);
    } catch (IOException e) {
      throw ErrorCode.UNUSABLE_PATH.exception(e.toString());
    }
  }

  private MemoryOperation find(String id) throws BackstayException {
    MemoryOperation operation = ledger.get(id);
    if (operation == null) throw ErrorCode.UNKNOWN_OPERATION.exception("no " + id);
    return operation;
  }

  private MemoryOperation start(Command.StartOperation start) throws BackstayException {
    MemoryOperation known = ledger.get(start.operation());
    boolean isOfEarlierRun =
        known != null
            && (known.state == State.REFUSED || known.state == State.CANCELLED)
            && !known.start.requester().equals(start.requester());
    if (known == null || isOfEarlierRun) return begin(start);
    if (!known.start.work().withoutGrant().equals(start.work().withoutGrant())) {
      throw ErrorCode.INPUT_MISMATCH.exception(start.operation() + " differs");
    }
    if (known.state == State.PARKED) known.state = State.RUNNING;
    return known;
  }

  private MemoryOperation begin(Command.StartOperation start) throws BackstayException {
    long seen = epochs.getOrDefault(start.volume(), 0L);
    if (start.epoch() > 0 && start.epoch() < seen) {
      throw ErrorCode.FENCED.exception("epoch %d is below %d".formatted(start.epoch(), seen));
    }
    if (start.epoch() > seen) supersede(start.volume());
    admit(start);
    epochs.merge(start.volume(), start.epoch(), Math::max);
    MemoryOperation begun =
        new MemoryOperation(start, partial.getOrDefault(start.volume(), 0L), env.now());
    ledger.put(start.operation(), begun);
    return begun;
  }

  private void supersede(String volume) {
    for (MemoryOperation older : ledger.values()) {
      if (!older.start.volume().equals(volume) || older.start.epoch() == 0) continue;
      if (older.isOpen()) older.refuse(ErrorInfo.of(ErrorCode.SUPERSEDED, "a higher epoch came"));
    }
  }

  private void admit(Command.StartOperation start) throws BackstayException {
    boolean known = volumes.containsKey(start.volume());
    switch (start.work()) {
      case Work.AddVolume add -> {
        if (known && !volumes.get(start.volume()).equals(read(add.record())))
          throw ErrorCode.WRONG_STATE.exception("another " + start.volume());
      }
      case Work.DeleteVolume deletion -> {
        if (record.role() != Role.PROXY) requireVolume(start.volume());
        if (!points.of(start.volume()).isEmpty()) requireGrant(deletion.grant());
        for (Hold hold : holds.values())
          throw ErrorCode.HELD.exception("held by " + hold.operation());
      }
      case Work.Backup _, Work.Resize _, Work.SetVolume _, Work.Replicate _, Work.Retain _ ->
          requireVolume(start.volume());
      case Work.Restore restore -> {
        points.find(start.volume(), restore.gid());
        if (!written.add(restore.path())) {
          if (restore.overwrite() == Work.OverwriteMode.ONLY_EMPTY) {
            throw ErrorCode.NOT_EMPTY.exception(restore.path() + " is not empty");
          }
          requireGrant(restore.grant());
        }
      }
      case PoolWork.ChangeDisk change -> requireGrant(change.grant());
      case PoolWork.CheckObjects _ -> {}
      case BucketWork _ -> throw ErrorCode.NOT_FOUND.exception("no bucket here");
      case RestoreInPlaceRequest restore -> requireGrant(restore.grant());
      case Work.Verify verify -> points.find(start.volume(), verify.gid());
      case Work.SetRetention set -> requireGrant(set.grant());
      case Work.DeletePoint delete -> {
        points.find(start.volume(), delete.gid());
        if (points.of(start.volume()).getLast().gid() == delete.gid())
          throw ErrorCode.NEWEST_POINT.exception("the newest point");
        requireGrant(delete.grant());
      }
      case Work.Snapshot _, Work.IntegrityWork _ -> requireVolume(start.volume());
      case Work.Apply apply -> {
        points.find(start.volume(), apply.gid());
        requireGrant(apply.grant());
      }
      case Work.Merge merge -> {
        requireVolume(start.volume());
        requireGrant(merge.grant());
      }
    }
  }

  private static void requireGrant(Optional<SignedContent> grant) throws BackstayException {
    if (grant.isEmpty()) throw ErrorCode.GRANT_REQUIRED.exception("needs a grant");
  }

  private void requireVolume(String volume) throws BackstayException {
    if (!volumes.containsKey(volume))
      throw ErrorCode.UNKNOWN_VOLUME.exception("no %s here".formatted(volume));
  }

  private Reply listPoints(Command.ListPoints list) throws BackstayException {
    requireVolume(list.volume());
    Reply.Points page = points.page(list);
    if (!group.isPaused()) points.deliverNext(list.volume());
    return page;
  }

  /** Advances an operation by one step, unless the test stops it, and returns its progress. */
  private Reply poll(MemoryOperation operation) {
    long total = total(operation.start);
    if (operation.state == State.RUNNING && !waits(operation)) {
      operation.bytesDone = Math.min(total, operation.bytesDone + STEP_BYTES);
      operation.lastProgress = env.now();
      if (operation.start.work() instanceof Work.Backup)
        partial.put(operation.start.volume(), operation.bytesDone);
      if (operation.bytesDone == total) conclude(operation);
    }
    return new Reply.Operation(operation.report(record.name(), total));
  }

  private boolean waits(MemoryOperation operation) {
    operation.waiting =
        operation.start.work() instanceof Work.Backup backup && group.isDown(backup.archive())
            ? Optional.of(
                new WaitReason(
                    Optional.of(backup.archive()), operation.started, "connection refused"))
            : Optional.empty();
    return group.isPaused() || operation.waiting.isPresent();
  }

  private long total(Command.StartOperation start) {
    boolean moves =
        start.work() instanceof Work.Backup
            || start.work() instanceof Work.Restore
            || start.work() instanceof Work.Verify;
    return moves ? 4 * STEP_BYTES : STEP_BYTES;
  }

  private void conclude(MemoryOperation operation) {
    String volume = operation.start.volume();
    long total = operation.bytesDone;
    switch (operation.start.work()) {
      case Work.AddVolume add -> {
        volumes.remove(volume + DELETED);
        volumes.put(volume, read(add.record()));
        operation.end(new WorkResult.VolumeAdded(volumes.get(volume).sizeBytes()));
      }
      case Work.Resize resize -> {
        volumes.put(volume, read(resize.record()));
        operation.end(new WorkResult.VolumeResized(volumes.get(volume).sizeBytes()));
      }
      case Work.SetVolume set -> {
        volumes.put(volume, read(set.record()));
        operation.end(new WorkResult.VolumeSet(volumes.get(volume).version()));
      }
      case Work.DeleteVolume _ -> {
        int destroyed = points.of(volume).size();
        volumes.remove(volume);
        points.forget(volume);
        operation.end(new WorkResult.VolumeDeleted(destroyed, destroyed * total));
      }
      case Work.Snapshot snapshot -> {
        Cut cut = group.receiver(volumes.get(volume)).sendSnapshot(snapshot, operation);
        operation.end(new WorkResult.SnapshotMade(cut));
      }
      case Work.Apply apply -> {
        int gone = forget(volume, point -> point.gid() < apply.gid());
        operation.end(new WorkResult.Applied(apply.gid(), gone, gone, gone * total, 1.5));
      }
      case Work.Merge merge -> {
        int gone =
            forget(
                volume,
                point ->
                    point.gid() > merge.fromGid()
                        && point.gid() < merge.toGid()
                        && !point.explicit());
        operation.end(new WorkResult.Merged(gone + 1, 1, 2 * total, total, gone, 1.5));
      }
      case Work.Backup backup -> operation.end(backedUp(backup, operation));
      case Work.Restore restore ->
          operation.end(
              new WorkResult.Restored(restore.gid(), restore.path(), total, total, 0, 1.5));
      case RestoreInPlaceRequest restore ->
          operation.end(MemoryPoints.inPlaceRestoreResult(restore, total));
      case Work.Verify verify -> operation.end(new WorkResult.Verified(verify.gid(), total, 1.5));
      case Work.IntegrityWork integrityWork ->
          operation.end(points.integrityResult(integrityWork, volume, total));
      case PoolWork.ChangeDisk _ ->
          operation.end(new WorkResult.DiskChanged(true, "", 2, true, 0, 0));
      case PoolWork.CheckObjects _ -> operation.end(WorkResult.ObjectsChecked.EMPTY);
      case BucketWork _ -> throw new IllegalStateException("was refused when it started");
      case Work.SetRetention _ -> operation.end(new WorkResult.RetentionSet());
      case Work.Retain _ -> operation.end(new WorkResult.Retained(1, 1, 1.5));
      case Work.Replicate replicate -> {
        group.server(replicate.archive()).points.copy(volume, points);
        operation.end(
            new WorkResult.Replicated(WorkResult.ReplicationMethod.FULL, 3, 1, total, 1.5));
      }
      case Work.DeletePoint delete -> {
        forget(volume, point -> point.gid() == delete.gid());
        operation.end(new WorkResult.PointDeleted(delete.gid(), total, Optional.empty()));
      }
    }
  }

  private WorkResult backedUp(Work.Backup backup, MemoryOperation operation) {
    String volume = operation.start.volume();
    partial.remove(volume);
    logs.computeIfPresent(volume, (_, value) -> value.discarded().isPresent() ? null : value);
    MemoryServer archive = group.server(backup.archive());
    boolean logged = volumes.get(volume).kind() == VolumeKind.LOGGED;
    Point point = logged ? archive.sendImage(volume) : archive.addPoint(volume);
    return new WorkResult.BackedUp(
        point.gid(),
        point.time(),
        operation.bytesDone,
        operation.bytesDone - operation.startedAt,
        0,
        operation.startedAt,
        1.5,
        point.proof());
  }

  private int forget(String volume, Predicate<Point> gone) {
    int before = points.of(volume).size();
    points.removeIf(volume, gone);
    return before - points.of(volume).size();
  }

  Point addPoint(String volume) {
    Point point =
        new Point(
            points.nextGid(volume),
            env.now(),
            Optional.empty(),
            true,
            4 * STEP_BYTES,
            STEP_BYTES,
            Point.ConsistencyProof.UNCHANGED);
    points.add(volume, point);
    return point;
  }

  /** Creates a point. For a logged volume, {@code quiet} is the time without writes after it. */
  Point cut(String volume, Instant at, boolean explicit, Optional<String> label, Duration quiet) {
    return new Point(
        points.nextGid(volume),
        at,
        label,
        true,
        4 * STEP_BYTES,
        STEP_BYTES,
        Point.ConsistencyProof.FROZEN,
        explicit,
        Optional.of(at.plus(quiet)));
  }

  /** The image of a logged volume becomes a point only when its log has also arrived (rule X4). */
  private Point sendImage(String volume) {
    Point point = cut(volume, env.now(), true, Optional.empty(), Duration.ZERO);
    points.send(volume, point);
    return point;
  }

  private Cut sendSnapshot(Work.Snapshot snapshot, MemoryOperation operation) {
    String volume = operation.start.volume();
    Point point = cut(volume, env.now(), true, snapshot.label(), Duration.ZERO);
    points.send(volume, point);
    return new Cut(
        1,
        point.gid(),
        point.gid(),
        point.time(),
        Optional.empty(),
        true,
        snapshot.label(),
        Optional.of(operation.start.operation()),
        Optional.empty(),
        Optional.empty(),
        Optional.empty());
  }

  private DeviceInfo examine(String path) {
    Long size = devices.get(path);
    return size == null
        ? DeviceInfo.absent(path)
        : new DeviceInfo(path, DeviceInfo.Kind.FILE, size, "1:2", false);
  }

  private List<Reply.VolumeInfo> info() {
    return volumes.values().stream()
        .map(volume ->
            new Reply.VolumeInfo(
                volume.volume(),
                volume.kind(),
                volume.sizeBytes(),
                "READY",
                volume.version(),
                epochs.getOrDefault(volume.volume(), 0L),
                List.of(),
                Optional.ofNullable(scrubs.get(volume.volume()))
                    .map(_ -> new ReportedProblem(ReportedProblem.Kind.DAMAGED, "an image"))
                    .stream()
                    .toList(),
                Optional.ofNullable(logs.get(volume.volume())),
                Optional.ofNullable(spools.get(volume.volume())),
                Optional.of(
                    new Reply.ArchiveVolumeInfo(
                        points.of(volume.volume()).stream().reduce((_, last) -> last),
                        Optional.empty(),
                        Optional.ofNullable(chains.get(volume.volume())),
                        Optional.ofNullable(storedBytes.get(volume.volume())),
                        Optional.ofNullable(storedBytes.get(volume.volume()))
                            .map(bytes -> new VolumeSpaceUsage(bytes, bytes, 0)),
                        Optional.empty(),
                        Optional.ofNullable(damages.get(volume.volume())),
                        deleted(volume.volume()),
                        retentions.getOrDefault(volume.volume(), Reply.RetentionInfo.NONE),
                        Optional.ofNullable(scrubs.get(volume.volume()))))))
        .toList();
  }

  private List<Reply.DeletedItem> deleted(String volume) {
    return volume.endsWith(DELETED)
        ? List.of(
            new Reply.DeletedItem(
                Optional.empty(),
                env.now(),
                env.now().plus(Duration.ofDays(7)),
                Optional.empty(),
                Optional.empty()))
        : List.of();
  }

  private static VolumeRecord read(SignedContent signed) {
    try {
      return Cbor.decodeVolumeRecord(signed);
    } catch (MalformedFrameException e) {
      throw new IllegalStateException(e);
    }
  }
}
