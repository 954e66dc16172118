package io.backstay.archive;

import io.backstay.metadata.DamagedMetadataException;
import io.backstay.metadata.MetadataFile;
import io.backstay.model.OperationReport;
import io.backstay.model.PoolWork;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.model.WorkResult;
import io.backstay.pool.Pool;
import io.backstay.seam.Directory;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import io.backstay.server.GrantCheck;
import io.backstay.wire.Command;
import io.backstay.wire.PoolFacts;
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
final class DiskOperations {
  /** The number of runs that are remembered. Only operators can add to them. */
  private static final int RUNS_MAX = 1000;

  /** An archive that has just started, or has just given up a disk, opens its pool within this. */
  private static final Duration OPENS_WITHIN = Duration.ofSeconds(10);

  /** A drained disk leaves the pool within this, unless the pool cannot do without it. */
  private static final Duration LEAVES_WITHIN = Duration.ofSeconds(30);

  /** The original ids of the runs that have changed a disk, oldest first. */
  record Given(List<String> runs) {}

  private record Followed(PoolWork.ChangeDisk work, PoolOperation operation) {}

  private final String archive;
  private final Pool pool;
  private final MetadataFile<Given> file;
  private final GrantCheck grants;
  private final Time time;
  private final Guard changing = new Guard();

  /** By original run id. */
  private final Map<String, Followed> followed = new ConcurrentHashMap<>();

  DiskOperations(String archive, Pool pool, Directory own, GrantCheck grants, Time time) {
    this.archive = archive;
    this.pool = pool;
    this.file = new MetadataFile<>(own, "disk-changes", Given.class);
    this.grants = grants;
    this.time = time;
  }

  OperationReport start(Command.Start start, PoolWork.ChangeDisk work)
      throws RefusedException, IOException, InterruptedException {
    String run = Command.Start.runOf(start.operation());
    try (var _ = changing.holdInterruptibly()) {
      List<String> runs = given();
      if (!runs.contains(run)) {
        grants.check(grant(work), work.command(), archive, work.path(), run);
        change(work);
        runs.add(run);
        if (runs.size() > RUNS_MAX) followed.remove(runs.removeFirst());
        file.publish(new Given(runs));
      }
      Followed one = new Followed(work, new PoolOperation(start, archive, time));
      return look(
          followed.merge(run, one, (old, _) -> old.operation.isFailureBefore(start) ? one : old));
    }
  }

  private List<String> given() throws IOException {
    try {
      return new ArrayList<>(file.load().map(Given::runs).orElse(List.of()));
    } catch (DamagedMetadataException e) {
      return new ArrayList<>(); // Disks must stay replaceable, and grants expire within a day.
    }
  }

  private static Signed grant(PoolWork.ChangeDisk work) throws RefusedException {
    return work.grant()
        .orElseThrow(() ->
            new RefusedException(
                Refusal.of(RefusalCode.GRANT_REQUIRED, "an operator must approve changing a disk")
                    .attempted("%s %s".formatted(work.change().word(), work.path()))
                    .next("use the command: backstay disk " + work.change().word())));
  }

  private void change(PoolWork.ChangeDisk work) throws RefusedException, IOException {
    switch (work.change()) {
      case ADD -> pool.add(work.path());
      case FAIL -> {
        if (!work.healthy()) requireUnhealthy(work.path());
        pool.fail(work.path(), work.acceptLoss() ? Pool.Loss.ACCEPTED : Pool.Loss.REFUSED);
      }
      case DRAIN -> pool.drain(work.path());
    }
  }

  /** Repeating the command after a replacement must not give up the new disk. */
  private void requireUnhealthy(String path) throws RefusedException, IOException {
    pool.probe();
    if (pool.facts().isHealthy(path))
      throw new RefusedException(
          Refusal.of(RefusalCode.WRONG_STATE, "the disk at %s is healthy".formatted(path))
              .attempted("give up %s of %s".formatted(path, archive))
              .found("if another disk was mounted there before, that one has already been given up")
              .next(
                  "to remove a working disk, use 'backstay disk drain'; to give it up anyway, add --healthy"));
  }

  Optional<OperationReport> watch(String operation) {
    return find(operation).map(this::look);
  }

  /** Only stops following: the change stays, and the pool goes on repairing. */
  Optional<OperationReport> cancel(String operation) {
    return find(operation).map(one -> one.operation.cancel());
  }

  private Optional<Followed> find(String operation) {
    return Optional.ofNullable(followed.get(Command.Start.runOf(operation)));
  }

  private OperationReport look(Followed one) {
    PoolOperation operation = one.operation;
    PoolFacts facts = pool.facts();
    PoolFacts.Repair repair = facts.repair();
    if (facts.state() == PoolFacts.State.UNAVAILABLE) {
      // The pool may stay unavailable until the operator has given up further disks.
      boolean isLasting = operation.waitFor(facts.reason()).compareTo(OPENS_WITHIN) > 0;
      if (isLasting && one.work.change() == PoolWork.Change.FAIL)
        operation.finish(result(one.work, facts));
    } else if (isLeaving(one.work, facts)) {
      if (operation.waitFor("the empty disk is leaving the pool").compareTo(LEAVES_WITHIN) > 0)
        operation.finish(result(one.work, facts));
    } else if (repair.queuedFiles() > 0 && !facts.failures().isEmpty()) {
      operation.waitFor(String.join("; ", facts.failures()));
    } else if (repair.counted()) {
      operation.progress(repair.doneBytes(), repair.doneBytes() + repair.queuedBytes());
      if (repair.queuedFiles() == 0) operation.finish(result(one.work, facts));
    }
    return operation.report();
  }

  private static boolean isLeaving(PoolWork.ChangeDisk work, PoolFacts facts) {
    return work.change() == PoolWork.Change.DRAIN
        && facts.disks().stream()
            .filter(disk -> disk.path().equals(work.path()) && disk.shards() == 0)
            .map(PoolFacts.Disk::state)
            .anyMatch(Set.of(PoolFacts.DiskState.DRAINING, PoolFacts.DiskState.FAILED)::contains);
  }

  private static WorkResult result(PoolWork.ChangeDisk work, PoolFacts facts) {
    return new WorkResult.DiskChanged(
        facts.state() == PoolFacts.State.HEALTHY,
        facts.reason(),
        facts.tolerance(),
        facts.disks().stream().anyMatch(disk -> disk.path().equals(work.path())),
        facts.repair().waitingFiles(),
        facts.repair().lostFiles());
  }
}
