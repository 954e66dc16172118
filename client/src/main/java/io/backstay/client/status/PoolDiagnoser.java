package io.backstay.client.status;

import io.backstay.chain.BundleName;
import io.backstay.chain.Diff;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Problem.Kind;
import io.backstay.diagnosis.Problem.Subject;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.RemedyKind;
import io.backstay.diagnosis.RemedyStep;
import io.backstay.diagnosis.VolumeCopy;
import io.backstay.model.Names;
import io.backstay.model.PoolPathSyntax;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.PoolInfo;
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
 * @param adaptToHost adapts a remedy to the host on which it is shown
 */
record PoolDiagnoser(List<PoolStatus> pools, UnaryOperator<Problem> adaptToHost) {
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

  static PoolDiagnoser of(List<StatusReport.Server> servers, HostProfile host) {
    return new PoolDiagnoser(
        PoolStatus.of(servers),
        problem ->
            host.isFirst() ? problem : problem.asShownOnOtherHosts(host.catalog().addressHost()));
  }

  List<Problem> refine(List<Problem> ofServers, List<VolumeRecord> volumes) {
    List<Problem> all = new ArrayList<>(ofServers);
    for (PoolStatus pool : pools) {
      // A backup that waits for redundancy looks like one that waits for space.
      if (pool.outageProblem().isPresent())
        all.removeIf(problem ->
            problem.kind() == Kind.DISK_FULL && problem.subjectName().equals(pool.archive()));
      pool.problems().stream().map(adaptToHost).forEach(all::add);
      otherLosses(pool, volumes).ifPresent(all::add);
    }
    return all;
  }

  /** An outage is repeated for each volume, for {@code check VOLUME}. */
  List<Problem> refine(VolumeRecord record, List<Problem> ofVolume) {
    List<Problem> all = new ArrayList<>(ofVolume);
    for (PoolStatus pool : pools) {
      if (!record.allArchives().contains(pool.archive())) continue;
      Subject on = Subject.volumeOnServer(record.volume(), pool.archive());
      pool.outageProblem()
          .map(adaptToHost)
          .ifPresent(outage -> {
            all.removeIf(problem -> isSymptom(problem, record, pool.archive()));
            all.addFirst(
                new Problem(
                    outage.kind(),
                    on,
                    outage.evidence().getFirst(),
                    Remedy.manual("see the finding about " + pool.archive())));
          });
      if (!lost(pool, record).isEmpty()) {
        Optional<Problem> damage =
            all.stream()
                .filter(problem ->
                    problem.kind() == Kind.ARCHIVE_DAMAGED && problem.subject().equals(on))
                .findFirst();
        damage.ifPresent(all::remove);
        all.add(adaptToHost.apply(loss(pool, record, damage)));
      }
    }
    return all;
  }

  private static boolean isSymptom(Problem problem, VolumeRecord record, String archive) {
    return problem.kind() == Kind.SCHEDULE_LATE
        ? record.primary().equals(archive)
        : SYMPTOMS.contains(problem.kind())
            && problem.subject().server().equals(Optional.of(archive));
  }

  /** The volume's files with too few shards, as far as the archive lists them. */
  private static List<String> lost(PoolStatus pool, VolumeRecord record) {
    if (pool.isUnavailable() || !record.allArchives().contains(pool.archive())) return List.of();
    return pool.info().repair().lostPaths().stream()
        .filter(path -> path.startsWith(PoolPathSyntax.pathOf(record.volume() + "/")))
        .toList();
  }

  /**
   * @param damage the archive's own report of the damage, if it has already read those files. Its
   *     remedy knows more, such as that healing has failed
   */
  private static Problem loss(PoolStatus pool, VolumeRecord record, Optional<Problem> damage) {
    List<String> paths = lost(pool, record);
    List<String> evidence = new ArrayList<>();
    evidence.add(
        "%s has too few shards to read all of %s"
            .formatted(pool.archive(), Names.formatFirstFew(paths)));
    points(paths).ifPresent(evidence::add);
    damage.ifPresent(problem -> evidence.addAll(problem.evidence()));
    Optional<Remedy> waiting = recoveryRemedy(pool);
    boolean isRecovered = waiting.isEmpty() && damage.isPresent();
    return new Problem(
        Kind.POOL_FILES_LOST,
        new Subject(
            Optional.of(record.volume()),
            Optional.of(pool.archive()),
            Optional.empty(),
            Optional.of(VolumeCopy.Kind.ARCHIVE).filter(_ -> isRecovered)),
        Optional.empty(),
        evidence,
        waiting
            .or(() -> damage.map(Problem::remedy))
            .orElseGet(() -> renewal(record, pool.archive())),
        List.of(),
        List.of());
  }

  /** The name of a diff or bundle contains its gids. The name of an image does not. */
  private static Optional<String> points(List<String> paths) {
    if (paths.stream().anyMatch(path -> path.matches(".*/image-\\d+/.*")))
      return Optional.of("every point that is based on that image may be damaged");
    return paths.stream()
        .map(path -> path.substring(path.lastIndexOf('/') + 1))
        .flatMap(name ->
            Diff.parseFileName(name)
                .map(diff -> diff.from().begin())
                .or(() -> BundleName.parse(name).map(BundleName::fromGid))
                .stream())
        .min(Comparator.naturalOrder())
        .map("the points after gid %d may be damaged, up to the next full backup"::formatted);
  }

  /** While a disk is missing, its shards may be all that the files need. */
  private static Optional<Remedy> recoveryRemedy(PoolStatus pool) {
    List<String> missing =
        pool.disks(PoolInfo.DiskState.MISSING).stream().map(PoolInfo.Disk::path).toList();
    return missing.isEmpty()
        ? Optional.empty()
        : Optional.of(
            Remedy.manual(
                "bring back %s before you give up any disk; the files are kept until then"
                    .formatted(Names.formatFirstFew(missing))));
  }

  private static Remedy renewal(VolumeRecord record, String archive) {
    return record.allArchivesExcept(archive).isEmpty()
        ? Remedy.manual(
            "no other archive has this data. Make a full backup, so that new points do not need it. The finding lasts until the damaged points are deleted",
            new RemedyStep.StartWorkflow(
                new FullBackupWorkflow.Input(
                    record.volume(), null, record.archiveOrNullIfPrimary(archive))))
        : Remedy.lossless(
            RemedyKind.REPLICATE,
            new RemedyStep.StartWorkflow(new HealWorkflow.Input(record.volume(), archive, null)));
  }

  /** Lost files that the archive only counts, and those of no current volume. */
  private static Optional<Problem> otherLosses(PoolStatus pool, List<VolumeRecord> volumes) {
    long total = pool.info().repair().lostFiles();
    long named = volumes.stream().mapToLong(record -> lost(pool, record).size()).sum();
    // A file is listed once for each hard link, so the counts alone do not show that all are named.
    int listed = pool.info().repair().lostPaths().size();
    boolean allNamed =
        total <= named && named == listed && listed < PoolInfo.RepairProgress.LOST_PATHS_MAX;
    if (pool.isUnavailable() || allNamed) return Optional.empty();
    return Optional.of(
        new Problem(
            Kind.POOL_FILES_LOST,
            Subject.server(pool.archive()),
            "%s has too few shards of %s, including %s"
                .formatted(
                    pool.archive(),
                    PoolStatus.pluralize(total, "file"),
                    Names.formatFirstFew(pool.info().repair().lostPaths())),
            recoveryRemedy(pool)
                .orElse(
                    Remedy.manual(
                        "to check a volume's files: backstay object verify VOLUME --archive %s"
                            .formatted(pool.archive())))));
  }
}
