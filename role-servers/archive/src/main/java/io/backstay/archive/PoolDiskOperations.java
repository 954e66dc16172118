package io.backstay.archive;

import io.backstay.metadata.DamagedMetadataException;
import io.backstay.metadata.MetadataFile;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationReport;
import io.backstay.model.PoolWork;
import io.backstay.model.SignedContent;
import io.backstay.model.WorkResult;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.pool.Pool;
import io.backstay.server.GrantVerifier;
import io.backstay.wire.Command;
import io.backstay.wire.PoolInfo;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Adds, gives up and drains disks for runs that an operator has approved. The pool repairs by
 * itself, so such an operation has no thread: each query derives its progress from the pool's
 * facts.
 *
 * <p>A run changes its disk only once. Otherwise a repeated command, or a stolen worker that kept
 * the grant, could give up the new disk that has since been mounted at the same path.
 */
final class PoolDiskOperations {
  /** The number of runs that are remembered. Only operators can add to them. */
  private static final int RUNS_MAX = 1000;

  /** How long to wait for the pool to open after a start or a disk failure. */
  private static final Duration OPEN_TIMEOUT = Duration.ofSeconds(10);

  /** A drained disk leaves the pool within this, unless the pool cannot do without it. */
  private static final Duration LEAVE_TIMEOUT = Duration.ofSeconds(30);

  /** The original ids of the runs that have changed a disk, oldest first. */
  record AppliedDiskChangeRuns(List<String> runs) {}

  private record TrackedOperation(PoolWork.ChangeDisk work, PoolOperationTracker operation) {}

  private final String archive;
  private final Pool pool;
  private final MetadataFile<AppliedDiskChangeRuns> file;
  private final GrantVerifier grants;
  private final Env env;
  private final CloseableLock changeLock = new CloseableLock();

  /** By original run id. */
  private final Map<String, TrackedOperation> tracked = new ConcurrentHashMap<>();

  PoolDiskOperations(String archive, Pool pool, Directory own, GrantVerifier grants, Env env) {
    this.archive = archive;
    this.pool = pool;
    this.file = new MetadataFile<>(own, "disk-changes", AppliedDiskChangeRuns.class);
    this.grants = grants;
    this.env = env;
  }

  OperationReport start(Command.StartOperation start, PoolWork.ChangeDisk work)
      throws BackstayException, IOException, InterruptedException {
    String run = Command.StartOperation.runIdOf(start.operation());
    try (var _ = changeLock.acquireInterruptibly()) {
      List<String> runs = appliedRuns();
      if (!runs.contains(run)) {
        grants.verify(grant(work), work.commandNameForGrant(), archive, work.path(), run);
        change(work);
        runs.add(run);
        if (runs.size() > RUNS_MAX) tracked.remove(runs.removeFirst());
        file.writeDurably(new AppliedDiskChangeRuns(runs));
      }
      TrackedOperation operation =
          new TrackedOperation(work, new PoolOperationTracker(start, archive, env));
      return poll(
          tracked.merge(
              run, operation, (old, _) -> old.operation.isRetriedBy(start) ? operation : old));
    }
  }

  private List<String> appliedRuns() throws IOException {
    try {
      return new ArrayList<>(file.load().map(AppliedDiskChangeRuns::runs).orElse(List.of()));
    } catch (DamagedMetadataException e) {
      return new ArrayList<>(); // Disks must stay replaceable, and grants expire within a day.
    }
  }

  private static SignedContent grant(PoolWork.ChangeDisk work) throws BackstayException {
    return work.grant()
        .orElseThrow(() ->
            ErrorCode.GRANT_REQUIRED
                .exception("an operator must approve changing a disk")
                .attempted("%s %s".formatted(work.change().externalName(), work.path()))
                .next("use the command: backstay disk " + work.change().externalName()));
  }

  private void change(PoolWork.ChangeDisk work) throws BackstayException, IOException {
    switch (work.change()) {
      case ADD -> pool.addDisk(work.path());
      case FAIL -> {
        if (!work.healthy()) requireUnhealthy(work.path());
        pool.failDisk(
            work.path(),
            work.acceptLoss() ? Pool.DataLossPolicy.ACCEPTED : Pool.DataLossPolicy.REFUSED);
      }
      case DRAIN -> pool.drainDisk(work.path());
    }
  }

  /** Repeating the command after a replacement must not give up the new disk. */
  private void requireUnhealthy(String path) throws BackstayException, IOException {
    pool.probeDisks();
    if (pool.info().isDiskHealthy(path))
      throw ErrorCode.WRONG_STATE
          .exception("the disk at %s is healthy".formatted(path))
          .attempted("give up %s of %s".formatted(path, archive))
          .found("if another disk was mounted there before, that one has already been given up")
          .next(
              "to remove a working disk, use 'backstay disk drain'; to give it up anyway, add --healthy");
  }

  Optional<OperationReport> watch(String operation) {
    return find(operation).map(this::poll);
  }

  /** Only stops following: the change stays, and the pool goes on repairing. */
  Optional<OperationReport> cancel(String operation) {
    return find(operation).map(trackedOperation -> trackedOperation.operation.cancel());
  }

  private Optional<TrackedOperation> find(String operation) {
    return Optional.ofNullable(tracked.get(Command.StartOperation.runIdOf(operation)));
  }

  private OperationReport poll(TrackedOperation trackedOperation) {
    PoolOperationTracker operation = trackedOperation.operation;
    PoolInfo info = pool.info();
    PoolInfo.RepairProgress repair = info.repair();
    if (info.state() == PoolInfo.State.UNAVAILABLE) {
      // The pool may stay unavailable until the operator has given up further disks.
      boolean isLasting = operation.markWaiting(info.reason()).compareTo(OPEN_TIMEOUT) > 0;
      if (isLasting && trackedOperation.work.change() == PoolWork.DiskAction.FAIL)
        operation.finish(result(trackedOperation.work, info));
    } else if (isLeaving(trackedOperation.work, info)) {
      if (operation.markWaiting("the empty disk is leaving the pool").compareTo(LEAVE_TIMEOUT) > 0)
        operation.finish(result(trackedOperation.work, info));
    } else if (repair.queuedFiles() > 0 && !info.failures().isEmpty()) {
      operation.markWaiting(String.join("; ", info.failures()));
    } else if (repair.counted()) {
      operation.recordProgress(repair.doneBytes(), repair.doneBytes() + repair.queuedBytes());
      if (repair.queuedFiles() == 0) operation.finish(result(trackedOperation.work, info));
    }
    return operation.report();
  }

  private static boolean isLeaving(PoolWork.ChangeDisk work, PoolInfo info) {
    return work.change() == PoolWork.DiskAction.DRAIN
        && info.disks().stream()
            .filter(disk -> disk.path().equals(work.path()) && disk.shards() == 0)
            .map(PoolInfo.Disk::state)
            .anyMatch(Set.of(PoolInfo.DiskState.DRAINING, PoolInfo.DiskState.FAILED)::contains);
  }

  private static WorkResult result(PoolWork.ChangeDisk work, PoolInfo info) {
    return new WorkResult.DiskChanged(
        info.state() == PoolInfo.State.HEALTHY,
        info.reason(),
        info.tolerance(),
        info.disks().stream().anyMatch(disk -> disk.path().equals(work.path())),
        info.repair().waitingFiles(),
        info.repair().lostFiles());
  }
}
