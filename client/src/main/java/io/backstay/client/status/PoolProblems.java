package io.backstay.client.status;

import io.backstay.chain.Diff;
import io.backstay.diagnosis.Copy;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Problem.Kind;
import io.backstay.diagnosis.Problem.Subject;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.Step;
import io.backstay.diagnosis.Way;
import io.backstay.model.Names;
import io.backstay.model.PoolNames;
import io.backstay.model.ProtectionRecord;
import io.backstay.wire.PoolFacts;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.recovery.HealWorkflow;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.UnaryOperator;

/**
 * Adds the findings about pools of disks, and removes the findings that are only their symptoms.
 *
 * @param typed adapts a remedy to the host on which it is shown
 */
record PoolProblems(List<ServerPool> pools, UnaryOperator<Problem> typed) {
  /** What a volume suffers while one of its archives stores nothing. */
  private static final Set<Kind> SYMPTOMS =
      Set.of(
          Kind.ARCHIVE_UNREACHABLE,
          Kind.ARCHIVE_OUTDATED,
          Kind.DIFFS_REJECTED,
          Kind.LOG_LATE,
          Kind.RUN_BLOCKED,
          Kind.DISK_FULL,
          Kind.BACKUP_INCOMPLETE);

  static PoolProblems of(List<StatusReport.Server> servers, Host host) {
    return new PoolProblems(
        ServerPool.of(servers),
        problem -> host.isFirst() ? problem : problem.givenAt(host.catalog().host()));
  }

  List<Problem> explain(List<Problem> ofServers, List<ProtectionRecord> volumes) {
    List<Problem> all = new ArrayList<>(ofServers);
    for (ServerPool pool : pools) {
      // A backup that waits for redundancy looks like one that waits for space.
      if (pool.outage().isPresent())
        all.removeIf(one -> one.kind() == Kind.DISK_FULL && one.about().equals(pool.archive()));
      pool.problems().stream().map(typed).forEach(all::add);
      otherLosses(pool, volumes).ifPresent(all::add);
    }
    return all;
  }

  /** An outage is repeated for each volume, for {@code check VOLUME}. */
  List<Problem> explain(ProtectionRecord record, List<Problem> ofVolume) {
    List<Problem> all = new ArrayList<>(ofVolume);
    for (ServerPool pool : pools) {
      if (!record.copies().contains(pool.archive())) continue;
      Subject on = Subject.volumeAt(record.volume(), pool.archive());
      pool.outage()
          .map(typed)
          .ifPresent(outage -> {
            all.removeIf(one -> isSymptom(one, record, pool.archive()));
            all.addFirst(
                new Problem(
                    outage.kind(),
                    on,
                    outage.evidence().getFirst(),
                    Remedy.byHand("see the finding about " + pool.archive())));
          });
      if (!lost(pool, record).isEmpty()) {
        Optional<Problem> damage =
            all.stream()
                .filter(one -> one.kind() == Kind.ARCHIVE_DAMAGED && one.on().equals(on))
                .findFirst();
        damage.ifPresent(all::remove);
        all.add(typed.apply(loss(pool, record, damage)));
      }
    }
    return all;
  }

  private static boolean isSymptom(Problem problem, ProtectionRecord record, String archive) {
    return problem.kind() == Kind.SCHEDULE_LATE
        ? record.primary().equals(archive)
        : SYMPTOMS.contains(problem.kind()) && problem.on().server().equals(Optional.of(archive));
  }

  /** The volume's files with too few shards, as far as the archive lists them. */
  private static List<String> lost(ServerPool pool, ProtectionRecord record) {
    if (pool.isUnavailable() || !record.copies().contains(pool.archive())) return List.of();
    return pool.facts().repair().lostPaths().stream()
        .filter(path -> path.startsWith(PoolNames.pathOf(record.volume() + "/")))
        .toList();
  }

  /**
   * @param damage the archive's own report of the damage, if it has already read those files. Its
   *     remedy knows more, such as that healing has failed
   */
  private static Problem loss(ServerPool pool, ProtectionRecord record, Optional<Problem> damage) {
    List<String> paths = lost(pool, record);
    List<String> evidence = new ArrayList<>();
    evidence.add(
        "%s has too few shards to read all of %s".formatted(pool.archive(), Names.some(paths)));
    points(paths).ifPresent(evidence::add);
    damage.ifPresent(one -> evidence.addAll(one.evidence()));
    Optional<Remedy> waiting = bringBack(pool);
    boolean isRecovered = waiting.isEmpty() && damage.isPresent();
    return new Problem(
        Kind.POOL_FILES_LOST,
        new Subject(
            Optional.of(record.volume()),
            Optional.of(pool.archive()),
            Optional.empty(),
            Optional.of(Copy.Kind.ARCHIVE).filter(_ -> isRecovered)),
        Optional.empty(),
        evidence,
        waiting
            .or(() -> damage.map(Problem::remedy))
            .orElseGet(() -> renewal(record, pool.archive())),
        List.of(),
        List.of());
  }

  /** The name of a diff contains its gids. The name of an image does not. */
  private static Optional<String> points(List<String> paths) {
    if (paths.stream().anyMatch(path -> path.endsWith(".raw")))
      return Optional.of("every point that is based on that image may be damaged");
    return paths.stream()
        .flatMap(path -> Diff.parse(path.substring(path.lastIndexOf('/') + 1)).stream())
        .map(diff -> diff.from().begin())
        .min(Comparator.naturalOrder())
        .map("the points after gid %d may be damaged, up to the next full backup"::formatted);
  }

  /** While a disk is missing, its shards may be all that the files need. */
  private static Optional<Remedy> bringBack(ServerPool pool) {
    List<String> missing =
        pool.disks(PoolFacts.DiskState.MISSING).stream().map(PoolFacts.Disk::path).toList();
    return missing.isEmpty()
        ? Optional.empty()
        : Optional.of(
            Remedy.byHand(
                "bring back %s before you give up any disk; the files are kept until then"
                    .formatted(Names.some(missing))));
  }

  private static Remedy renewal(ProtectionRecord record, String archive) {
    return record.copiesBut(archive).isEmpty()
        ? Remedy.byHand(
            "no other archive has this data. Make a full backup, so that new points do not need it. The finding lasts until the damaged points are deleted",
            new Step.Run(
                new FullBackupWorkflow.Input(record.volume(), null, record.unlessPrimary(archive))))
        : Remedy.harmless(
            Way.REPLICATE, new Step.Run(new HealWorkflow.Input(record.volume(), archive, null)));
  }

  /** Lost files that the archive only counts, and those of no current volume. */
  private static Optional<Problem> otherLosses(ServerPool pool, List<ProtectionRecord> volumes) {
    long total = pool.facts().repair().lostFiles();
    long named = volumes.stream().mapToLong(record -> lost(pool, record).size()).sum();
    if (pool.isUnavailable() || total <= named) return Optional.empty();
    return Optional.of(
        new Problem(
            Kind.POOL_FILES_LOST,
            Subject.server(pool.archive()),
            "%s has too few shards of %s, including %s"
                .formatted(
                    pool.archive(),
                    ServerPool.count(total, "file"),
                    Names.some(pool.facts().repair().lostPaths())),
            bringBack(pool)
                .orElse(
                    Remedy.byHand(
                        "to check a volume's files: backstay object verify VOLUME --archive %s"
                            .formatted(pool.archive())))));
  }
}
