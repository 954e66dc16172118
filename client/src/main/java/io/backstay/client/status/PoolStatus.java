package io.backstay.client.status;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Problem.Kind;
import io.backstay.diagnosis.Problem.Subject;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.RemedyKind;
import io.backstay.diagnosis.RemedyStep;
import io.backstay.diagnosis.RemedyStep.ChangePoolDisk.Action;
import io.backstay.policy.DurationFormatter;
import io.backstay.policy.Plan;
import io.backstay.wire.PoolInfo;
import io.backstay.wire.PoolInfo.Disk;
import io.backstay.wire.PoolInfo.DiskState;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * One archive's pool of disks, and the problems of its disks. Only an operator gives up a disk, so
 * every remedy that does so begins with a manual step.
 */
public record PoolStatus(String archive, @JsonProperty("pool") PoolInfo info) {
  /** The pools of those servers that have one. */
  static List<PoolStatus> of(List<StatusReport.Server> servers) {
    return servers.stream()
        .flatMap(server -> server.pool().map(pool -> new PoolStatus(server.name(), pool)).stream())
        .toList();
  }

  /** For example, "pool of a0: 4+2, degraded, 5 of 6 disks in use, 1 more may fail". */
  public String summary() {
    int used = inUse().size();
    return "pool of %s: %s, %s, %d of %d disks in use%s"
        .formatted(
            archive,
            info.scheme(),
            info.state().name().toLowerCase(Locale.ROOT).replace('_', ' '),
            used,
            Math.max(info.scheme().shardCount(), used + disks(DiskState.MISSING).size()),
            isUnavailable() || info.tolerance() < 0 ? "" : ", " + margin());
  }

  private String margin() {
    return info.tolerance() <= 0 ? "no more may fail" : info.tolerance() + " more may fail";
  }

  boolean isUnavailable() {
    return info.state() == PoolInfo.State.UNAVAILABLE;
  }

  /** The problem that keeps the archive from storing backups, if any. */
  Optional<Problem> outageProblem() {
    return switch (info.state()) {
      case UNAVAILABLE -> Optional.of(unavailable());
      case RESTORE_ONLY -> Optional.of(restoreOnly());
      case HEALTHY, DEGRADED -> Optional.empty();
    };
  }

  /** In repair order. An outage includes the missing disks, which are its cause. */
  public List<Problem> problems() {
    if (isUnavailable()) return List.of(unavailable());
    return Stream.of(
            outageProblem().or(this::checkMissing),
            checkUnused().or(this::checkFailed),
            checkSuspect(),
            checkRepairFailing().or(this::checkRebuilding))
        .flatMap(Optional::stream)
        .toList();
  }

  private Problem unavailable() {
    return problem(
        Kind.POOL_UNAVAILABLE,
        "the pool of %s serves nothing and changes nothing: %s".formatted(archive, info.reason()),
        disks(DiskState.MISSING),
        Remedy.manual(
            disks(DiskState.MISSING).isEmpty()
                ? "wait until %1$s has opened its pool. If that takes more than a few minutes, read its log, and run: backstay disk status %1$s"
                    .formatted(archive)
                : "bring the disks back: check their cables, power and controller, and mount them again. %1$s then continues by itself, with all its points. Do not replace %1$s or erase any of its disks. To see them: backstay disk status %1$s"
                    .formatted(archive)));
  }

  private Problem restoreOnly() {
    List<Disk> missing = disks(DiskState.MISSING);
    return problem(
        Kind.POOL_RESTORE_ONLY,
        "the pool of %s has no redundancy left: restores work, but backups wait".formatted(archive),
        missing,
        replacement(missing));
  }

  private Optional<Problem> checkMissing() {
    List<Disk> missing = disks(DiskState.MISSING);
    if (missing.isEmpty()) return Optional.empty();
    return Optional.of(
        problem(
            Kind.POOL_DISK_MISSING,
            "the pool of %s works without %s; %s"
                .formatted(archive, pluralize(missing.size(), "disk"), margin()),
            missing,
            replacement(missing)));
  }

  /** Gives up one disk at a time: the others may still return. */
  private Remedy replacement(List<Disk> missing) {
    if (missing.isEmpty()) return Remedy.manual("check the disks: backstay disk status " + archive);
    String path = missing.getFirst().path();
    return Remedy.manual(
        "if a disk is only disconnected, mount it again: it catches up by itself. Only if %s is broken, give it up with the next command. Then mount a blank disk there, and run: %s && %s"
            .formatted(path, step(Action.INIT, path).command(), step(Action.ADD, path).command()),
        step(Action.FAIL, path));
  }

  private Optional<Problem> checkUnused() {
    List<Disk> unused = disks(DiskState.INITIALIZED);
    if (unused.isEmpty()) return Optional.empty();
    return Optional.of(
        problem(
            Kind.POOL_DISK_UNUSED,
            "%s does not use %s yet; %s"
                .formatted(archive, pluralize(unused.size(), "initialized disk"), margin()),
            unused,
            new Remedy(
                RemedyKind.REBUILD,
                unused.stream().map(disk -> step(Action.ADD, disk.path())).toList(),
                "",
                "")));
  }

  /** A failed disk needs no replacement if other disks can take its shards. */
  private Optional<Problem> checkFailed() {
    int members = inUse().size() + disks(DiskState.MISSING).size();
    if (members >= info.scheme().shardCount()) return Optional.empty();
    List<Disk> failed = disks(DiskState.FAILED);
    String found =
        "the pool of %s has only %d of the %d disks that %s needs; %s"
            .formatted(archive, members, info.scheme().shardCount(), info.scheme(), margin());
    String path = failed.isEmpty() ? "PATH" : failed.getFirst().path();
    return Optional.of(
        problem(
            Kind.POOL_DISK_FAILED,
            found,
            failed,
            Remedy.manual(
                "mount a new, blank disk at " + path,
                step(Action.INIT, path),
                step(Action.ADD, path))));
  }

  /** Draining keeps the redundancy that giving up the disk would cost. */
  private Optional<Problem> checkSuspect() {
    List<Disk> suspect = disks(DiskState.SUSPECT);
    if (suspect.isEmpty()) return Optional.empty();
    String path = suspect.getFirst().path();
    String spare =
        hasSpare(1)
            ? ""
            : "mount a blank disk at another path, and run '%s && %s'; then "
                .formatted(step(Action.INIT, "PATH").command(), step(Action.ADD, "PATH").command());
    return Optional.of(
        problem(
            Kind.POOL_DISK_SUSPECT,
            "%s still uses %s that may fail soon"
                .formatted(archive, pluralize(suspect.size(), "disk")),
            suspect,
            Remedy.manual(
                "if the errors had another cause, such as a cable, clear them: %s. Otherwise %smove its shards to the other disks"
                    .formatted(step(Action.ADD, path).command(), spare),
                step(Action.DRAIN, path))));
  }

  /** Whether every shard has a place even without this many of the disks in use. */
  private boolean hasSpare(int leaving) {
    return inUse().size() - disks(DiskState.DRAINING).size() - leaving
        >= info.scheme().shardCount();
  }

  private Optional<Problem> checkRepairFailing() {
    if (info.failures().isEmpty()) return Optional.empty();
    return Optional.of(
        problem(
            Kind.POOL_REPAIR_FAILING,
            String.join("; ", info.failures()),
            List.of(),
            Remedy.manual(
                "remove the cause, and the pool continues by itself. If a disk is full, delete points or add a larger disk. To see the disks: backstay disk status "
                    + archive)));
  }

  /** Draining a disk of a healthy pool is planned work, and no problem. */
  private Optional<Problem> checkRebuilding() {
    PoolInfo.RepairProgress repair = info.repair();

    boolean isWaiting =
        repair.waitingFiles() > 0 && hasSpare(0) && !disks(DiskState.MISSING).isEmpty();
    if (repair.queuedFiles() == 0 && !isWaiting || info.state() == PoolInfo.State.HEALTHY)
      return Optional.empty();
    String left =
        repair
            .secondsLeft()
            .map(seconds -> ", about %s left".formatted(DurationFormatter.format(seconds)))
            .orElse("");
    return Optional.of(
        problem(
            Kind.POOL_REBUILDING,
            repair.queuedFiles() == 0
                ? "%s waits a few minutes for the missing disks before it rebuilds %s on other disks"
                    .formatted(archive, pluralize(repair.waitingFiles(), "file"))
                : "%s is rebuilding shards: %s (%s) to go%s"
                    .formatted(
                        archive,
                        pluralize(repair.queuedFiles(), "file"),
                        Plan.formatBytes(repair.queuedBytes()),
                        left),
            List.of(),
            new Remedy(
                RemedyKind.REBUILD,
                List.of(new RemedyStep.ExpeditePoolRepair(archive)),
                "",
                "you can wait: the repair finishes by itself. The next command speeds it up, which may slow down backups")));
  }

  /** The disk of the archive's own directory, which is not part of the pool. */
  Optional<ServerDiskUsage> indexDisk() {
    return info.ownDisk().map(disk -> ServerDiskUsage.ofIndexDisk(archive, disk));
  }

  List<Disk> disks(DiskState... states) {
    return info.disks().stream().filter(disk -> List.of(states).contains(disk.state())).toList();
  }

  private List<Disk> inUse() {
    return disks(DiskState.HEALTHY, DiskState.SUSPECT, DiskState.REBUILDING, DiskState.DRAINING);
  }

  private RemedyStep step(Action action, String path) {
    return new RemedyStep.ChangePoolDisk(action, archive, path);
  }

  private Problem problem(Kind kind, String found, List<Disk> disks, Remedy remedy) {
    List<String> evidence = new ArrayList<>(List.of(found));
    for (Disk disk : disks)
      evidence.add(
          "%s is %s%s%s"
              .formatted(
                  disk.path(),
                  disk.state() == DiskState.FAILED
                      ? "given up"
                      : disk.state().name().toLowerCase(Locale.ROOT),
                  disk.errors() == 0 ? "" : " after " + pluralize(disk.errors(), "error"),
                  disk.detail().isEmpty() ? "" : ": " + disk.detail()));
    return new Problem(
        kind, Subject.server(archive), Optional.empty(), evidence, remedy, List.of(), List.of());
  }

  /** For example, "1 file" or "1,200 files". */
  public static String pluralize(long number, String noun) {
    return String.format(Locale.ROOT, "%,d %s%s", number, noun, number == 1 ? "" : "s");
  }
}
