package io.backstay.client.status;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Problem.Kind;
import io.backstay.diagnosis.Problem.Subject;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.Step;
import io.backstay.diagnosis.Step.Disk.Verb;
import io.backstay.diagnosis.Way;
import io.backstay.policy.DurationText;
import io.backstay.policy.Plan;
import io.backstay.wire.PoolFacts;
import io.backstay.wire.PoolFacts.Disk;
import io.backstay.wire.PoolFacts.DiskState;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * One archive's pool of disks, and the problems of its disks (rules Q15 to Q17). Only an operator
 * gives up a disk, so every remedy that does so begins with a manual step.
 */
public record ServerPool(String archive, @JsonProperty("pool") PoolFacts facts) {
  /** The pools of those servers that have one. */
  static List<ServerPool> of(List<StatusReport.Server> servers) {
    return servers.stream()
        .flatMap(server -> server.pool().map(pool -> new ServerPool(server.name(), pool)).stream())
        .toList();
  }

  /** For example, "pool of a0: 4+2, degraded, 5 of 6 disks in use, 1 more may fail". */
  public String line() {
    int used = inUse().size();
    return "pool of %s: %s, %s, %d of %d disks in use%s"
        .formatted(
            archive,
            facts.scheme(),
            facts.state().name().toLowerCase(Locale.ROOT).replace('_', ' '),
            used,
            Math.max(facts.scheme().shards(), used + disks(DiskState.MISSING).size()),
            isUnavailable() || facts.tolerance() < 0 ? "" : ", " + margin());
  }

  private String margin() {
    return facts.tolerance() <= 0 ? "no more may fail" : facts.tolerance() + " more may fail";
  }

  boolean isUnavailable() {
    return facts.state() == PoolFacts.State.UNAVAILABLE;
  }

  /** The problem that keeps the archive from storing backups, if any. */
  Optional<Problem> outage() {
    return switch (facts.state()) {
      case UNAVAILABLE -> Optional.of(unavailable());
      case RESTORE_ONLY -> Optional.of(restoreOnly());
      case HEALTHY, DEGRADED -> Optional.empty();
    };
  }

  /** In repair order. An outage includes the missing disks, which are its cause. */
  public List<Problem> problems() {
    if (isUnavailable()) return List.of(unavailable());
    return Stream.of(
            outage().or(this::missing),
            unused().or(this::failed),
            suspect(),
            failing().or(this::rebuilding))
        .flatMap(Optional::stream)
        .toList();
  }

  private Problem unavailable() {
    return problem(
        Kind.POOL_UNAVAILABLE,
        "the pool of %s serves nothing and changes nothing: %s".formatted(archive, facts.reason()),
        disks(DiskState.MISSING),
        Remedy.byHand(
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

  private Optional<Problem> missing() {
    List<Disk> missing = disks(DiskState.MISSING);
    if (missing.isEmpty()) return Optional.empty();
    return Optional.of(
        problem(
            Kind.POOL_DISK_MISSING,
            "the pool of %s works without %s; %s"
                .formatted(archive, count(missing.size(), "disk"), margin()),
            missing,
            replacement(missing)));
  }

  /** Gives up one disk at a time: the others may still return. */
  private Remedy replacement(List<Disk> missing) {
    if (missing.isEmpty()) return Remedy.byHand("check the disks: backstay disk status " + archive);
    String path = missing.getFirst().path();
    return Remedy.byHand(
        "if a disk is only disconnected, mount it again: it catches up by itself. Only if %s is broken, give it up with the next command. Then mount a blank disk there, and run: %s && %s"
            .formatted(path, step(Verb.INIT, path).command(), step(Verb.ADD, path).command()),
        step(Verb.FAIL, path));
  }

  private Optional<Problem> unused() {
    List<Disk> unused = disks(DiskState.INITIALIZED);
    if (unused.isEmpty()) return Optional.empty();
    return Optional.of(
        problem(
            Kind.POOL_DISK_UNUSED,
            "%s does not use %s yet; %s"
                .formatted(archive, count(unused.size(), "initialized disk"), margin()),
            unused,
            new Remedy(
                Way.REBUILD,
                unused.stream().map(disk -> step(Verb.ADD, disk.path())).toList(),
                "",
                "")));
  }

  /** A failed disk needs no replacement if other disks can take its shards. */
  private Optional<Problem> failed() {
    int members = inUse().size() + disks(DiskState.MISSING).size();
    if (members >= facts.scheme().shards()) return Optional.empty();
    List<Disk> failed = disks(DiskState.FAILED);
    String found =
        "the pool of %s has only %d of the %d disks that %s needs; %s"
            .formatted(archive, members, facts.scheme().shards(), facts.scheme(), margin());
    String path = failed.isEmpty() ? "PATH" : failed.getFirst().path();
    return Optional.of(
        problem(
            Kind.POOL_DISK_FAILED,
            found,
            failed,
            Remedy.byHand(
                "mount a new, blank disk at " + path,
                step(Verb.INIT, path),
                step(Verb.ADD, path))));
  }

  /** Draining keeps the redundancy that giving up the disk would cost. */
  private Optional<Problem> suspect() {
    List<Disk> suspect = disks(DiskState.SUSPECT);
    if (suspect.isEmpty()) return Optional.empty();
    String path = suspect.getFirst().path();
    String spare =
        hasSpare(1)
            ? ""
            : "mount a blank disk at another path, and run '%s && %s'; then "
                .formatted(step(Verb.INIT, "PATH").command(), step(Verb.ADD, "PATH").command());
    return Optional.of(
        problem(
            Kind.POOL_DISK_SUSPECT,
            "%s still uses %s that may fail soon".formatted(archive, count(suspect.size(), "disk")),
            suspect,
            Remedy.byHand(
                "if the errors had another cause, such as a cable, clear them: %s. Otherwise %smove its shards to the other disks"
                    .formatted(step(Verb.ADD, path).command(), spare),
                step(Verb.DRAIN, path))));
  }

  /** Whether every shard has a place even without this many of the disks in use. */
  private boolean hasSpare(int leaving) {
    return inUse().size() - disks(DiskState.DRAINING).size() - leaving >= facts.scheme().shards();
  }

  private Optional<Problem> failing() {
    if (facts.failures().isEmpty()) return Optional.empty();
    return Optional.of(
        problem(
            Kind.POOL_REPAIR_FAILING,
            String.join("; ", facts.failures()),
            List.of(),
            Remedy.byHand(
                "remove the cause, and the pool continues by itself. If a disk is full, delete points or add a larger disk. To see the disks: backstay disk status "
                    + archive)));
  }

  /** Draining a disk of a healthy pool is planned work, and no problem. */
  private Optional<Problem> rebuilding() {
    PoolFacts.Repair repair = facts.repair();

    boolean isWaiting =
        repair.waitingFiles() > 0 && hasSpare(0) && !disks(DiskState.MISSING).isEmpty();
    if (repair.queuedFiles() == 0 && !isWaiting || facts.state() == PoolFacts.State.HEALTHY)
      return Optional.empty();
    String left =
        repair
            .secondsLeft()
            .map(seconds -> ", about %s left".formatted(DurationText.text(seconds)))
            .orElse("");
    return Optional.of(
        problem(
            Kind.POOL_REBUILDING,
            repair.queuedFiles() == 0
                ? "%s waits a few minutes for the missing disks before it rebuilds %s on other disks"
                    .formatted(archive, count(repair.waitingFiles(), "file"))
                : "%s is rebuilding shards: %s (%s) to go%s"
                    .formatted(
                        archive,
                        count(repair.queuedFiles(), "file"),
                        Plan.bytes(repair.queuedBytes()),
                        left),
            List.of(),
            new Remedy(
                Way.REBUILD,
                List.of(new Step.StartRepair(archive)),
                "",
                "you can wait: the repair finishes by itself. The next command speeds it up, which may slow down backups")));
  }

  /** The disk of the archive's own directory, which is not part of the pool. */
  Optional<ServerDisk> ownDisk() {
    return facts.ownDisk().map(disk -> ServerDisk.besidePool(archive, disk));
  }

  List<Disk> disks(DiskState... states) {
    return facts.disks().stream().filter(disk -> List.of(states).contains(disk.state())).toList();
  }

  private List<Disk> inUse() {
    return disks(DiskState.HEALTHY, DiskState.SUSPECT, DiskState.REBUILDING, DiskState.DRAINING);
  }

  private Step step(Verb verb, String path) {
    return new Step.Disk(verb, archive, path);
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
                  disk.errors() == 0 ? "" : " after " + count(disk.errors(), "error"),
                  disk.detail().isEmpty() ? "" : ": " + disk.detail()));
    return new Problem(
        kind, Subject.server(archive), Optional.empty(), evidence, remedy, List.of(), List.of());
  }

  /** For example, "1 file" or "1,200 files". */
  public static String count(long number, String noun) {
    return String.format(Locale.ROOT, "%,d %s%s", number, noun, number == 1 ? "" : "s");
  }
}
