package io.backstay.diagnosis;

import io.backstay.diagnosis.Problem.Kind;
import io.backstay.diagnosis.Problem.Subject;
import io.backstay.model.Point;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.OverdueChecker;
import io.backstay.policy.PlacementPolicy;
import io.backstay.policy.RetentionScheduleResolver;
import io.backstay.policy.SourceVerifyPolicy;
import io.backstay.wire.AttachmentStatus;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.ScrubInfo;
import io.backstay.wire.SharedRetentionLookup;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.backup.SnapshotWorkflow;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.recovery.HealWorkflow;
import io.backstay.workflow.replication.ReplicateWorkflow;
import io.backstay.workflow.replication.SynchronizeWorkflow;
import io.backstay.workflow.restore.RestoreDrillWorkflow;
import io.backstay.workflow.retention.SetRetentionWorkflow;
import io.backstay.workflow.verification.VerifyRestoreWorkflow;
import io.backstay.workflow.verification.VerifySourceWorkflow;
import io.backstay.workflow.volume.ResizeWorkflow;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Finds the problems of one volume. */
public final class VolumeDiagnoser {
  private final VolumeEvidence evidence;
  private final VolumeRecord volumeRecord;
  private final CopyExaminer.Result result;
  private final RemedyBuilder remedies;

  public VolumeDiagnoser(VolumeEvidence evidence, RemedyHostInfo hostInfo) {
    this.evidence = evidence;
    this.volumeRecord = evidence.record();
    this.result = CopyExaminer.examine(evidence);
    this.remedies = new RemedyBuilder(evidence, hostInfo);
  }

  public VolumeRecord volumeRecord() {
    return volumeRecord;
  }

  public CopyConditions copyConditions() {
    return result.conditions();
  }

  /** A human-readable reason why a copy is unhealthy. */
  public String unhealthyReason(VolumeCopy copy) {
    return result.reasons().get(copy);
  }

  /** Archives that lack changes, which may be either in transit or lost. */
  public Set<String> archivesMissingChanges() {
    return result.lacking();
  }

  /** Whether a proxy is successfully sending changes to the given archive. */
  public boolean isArchiveReceiving(String archive) {
    return evidence.replies().keySet().stream()
        .flatMap(
            server -> evidence.infoFromServer(server).flatMap(Reply.VolumeInfo::spool).stream())
        .flatMap(spool -> spool.deliveries().stream())
        .anyMatch(delivery ->
            delivery.archive().equals(archive)
                && delivery.diffs() > 0
                && delivery.failingSince().isEmpty());
  }

  /** Converts the repair method chosen for a copy to a remedy. */
  public Remedy remedy(VolumeCopy copy, RemedyChoice choice) {
    return remedies.build(copy, choice);
  }

  /**
   * All problems of the volume, in repair order. Omits delays that are caused by a problem with a
   * copy or a server.
   */
  public List<Problem> problems(OverdueChecker overdueChecker, PlacementPolicy placement) {
    List<Problem> problems = new ArrayList<>(problemsOfCopies());
    for (Problem problem : serverReportedProblems())
      if (!isTreatedBy(problems, problem)) problems.add(problem);
    LogPipelineDiagnoser path = new LogPipelineDiagnoser(evidence);
    if (problems.isEmpty()) problems.addAll(path.checkDelays());
    if (problems.isEmpty())
      for (String archive : volumeRecord.archives())
        checkUnverified(archive).ifPresent(problems::add);
    problems.addAll(path.checkLogFilling());
    evidence
        .infoFromServer(volumeRecord.storage())
        .flatMap(this::checkDevice)
        .ifPresent(problems::add);
    evidence
        .infoFromServer(volumeRecord.storage())
        .flatMap(this::checkExposed)
        .ifPresent(problems::add);
    for (String archive : volumeRecord.allArchives())
      checkDamagedPoints(archive).ifPresent(problems::add);
    for (OverdueChecker.OverdueItem overdueItem :
        overdueChecker.findOverdue(
            volumeRecord,
            OverdueChecker.VolumeInfoLookup.from(evidence.replies(), volumeRecord.volume()),
            evidence.now()))
      if (isKnownAndUnexplained(overdueItem))
        problems.add(
            new Problem(
                Kind.SCHEDULE_LATE,
                Subject.schedule(volumeRecord.volume(), overdueItem.schedule()),
                overdueItem.description(),
                Remedy.lossless(
                    RemedyKind.RESEND, new RemedyStep.StartWorkflow(renewal(overdueItem)))));
    if (overdueChecker.isKnown())
      for (String archive : volumeRecord.allArchives())
        checkUnscheduled(archive, overdueChecker.schedules())
            .or(() -> checkUncovered(archive, overdueChecker.schedules()))
            .ifPresent(problems::add);
    placement
        .findColocation(volumeRecord)
        .ifPresent(found -> problems.add(colocationProblem(found)));
    return List.copyOf(problems);
  }

  private Optional<Problem> checkUnverified(String archive) {
    return evidence
        .infoFromServer(volumeRecord.storage())
        .flatMap(source ->
            evidence
                .infoFromServer(archive)
                .flatMap(copy -> SourceVerifyPolicy.unverifiedSince(source, copy)))
        .map(since ->
            new Problem(
                Kind.SOURCE_UNVERIFIED,
                Subject.volumeOnServer(volumeRecord.volume(), archive),
                "other programs may have written to %s before %s, and it has not been compared with %s since. The comparison starts automatically"
                    .formatted(volumeRecord.device(), since, archive),
                Remedy.lossless(
                    RemedyKind.RESEND,
                    new RemedyStep.StartWorkflow(
                        new VerifySourceWorkflow.Input(
                            volumeRecord.volume(),
                            volumeRecord.archiveOrNullIfPrimary(archive),
                            null)))));
  }

  private Optional<Problem> checkExposed(Reply.VolumeInfo info) {
    return info.log()
        .flatMap(Reply.LogInfo::hideFailure)
        .map(failure ->
            new Problem(
                Kind.SOURCE_EXPOSED,
                Subject.volumeOnServer(volumeRecord.volume(), volumeRecord.storage()),
                "%s could not be hidden from udev, so the host may mount it directly at boot: %s"
                    .formatted(volumeRecord.device(), failure),
                Remedy.manual(
                    "fix the cause, then run: backstay server restart " + volumeRecord.storage())));
  }

  /** A volume that cannot be served has no device either, but that is reported already. */
  private Optional<Problem> checkDevice(Reply.VolumeInfo info) {
    Optional<AttachmentStatus> device =
        info.attachment().filter(status -> status.problem().isPresent());
    if (device.isEmpty()) return Optional.empty();
    String volume = volumeRecord.volume();
    String storage = volumeRecord.storage();
    boolean isStalled = device.get().state() == AttachmentStatus.State.STALLED;
    boolean isServed = info.log().isPresent();
    boolean isStopped = !isServed && info.problems().isEmpty();
    if (!isServed && !isStopped && !isStalled) return Optional.empty();
    String task;
    if (isStopped) task = "the volume is stopped; run: backstay volume start " + volume;
    else if (isStalled)
      task =
          "check that the volume's data and log disks respond and have free space, and that its log is not full. To fail the waiting requests instead, run on the host of %s: backstay volume detach %s --force"
              .formatted(storage, volume);
    else task = "on the host of %s, run: backstay volume attach %s".formatted(storage, volume);
    return Optional.of(
        new Problem(
            isStalled ? Kind.DEVICE_STALLED : Kind.DEVICE_MISSING,
            Subject.volumeOnServer(volume, storage),
            device.get().problem().get(),
            Remedy.manual(task)));
  }

  /**
   * Remains after new points are good again. Until a heal is tried, the archive names the points.
   */
  private Optional<Problem> checkDamagedPoints(String archive) {
    return evidence
        .infoFromServer(archive)
        .filter(info -> info.findProblem(ReportedProblem.Kind.DAMAGED).isEmpty())
        .flatMap(Reply.VolumeInfo::scrubInfo)
        .flatMap(ScrubInfo::damage)
        .map(damage ->
            new Problem(
                Kind.POINTS_DAMAGED,
                Subject.volumeOnServer(volumeRecord.volume(), archive),
                "on %s, %s".formatted(archive, String.join("; ", damage.files())),
                Remedy.manual(
                    "check the disks of %s. Another archive may have intact copies of these points. The finding ends when they are deleted or retention removes them"
                        .formatted(archive))));
  }

  /** Lateness is unknown if the archive is down. A storage server outage is reported separately. */
  private boolean isKnownAndUnexplained(OverdueChecker.OverdueItem overdueItem) {
    boolean isBucket =
        evidence.replies().values().stream()
            .anyMatch(all -> all.findBucket(overdueItem.archive()).isPresent());
    return (isBucket || evidence.isServerReachable(overdueItem.archive()))
        && evidence.isServerReachable(volumeRecord.storage());
  }

  private static boolean isTreatedBy(List<Problem> others, Problem problem) {
    List<RemedyStep> steps = problem.remedy().steps();
    return !steps.isEmpty()
        && others.stream().anyMatch(other -> other.remedy().steps().equals(steps));
  }

  /** Problems with copies, in repair order. Copies that need the same steps share one problem. */
  public List<Problem> problemsOfCopies() {
    CopyConditions conditions = result.conditions();
    List<Problem> problems = new ArrayList<>();
    for (VolumeCopy copy : conditions.unhealthyCopies(volumeRecord.primary())) {
      boolean isUnreachable = conditions.conditionOf(copy) == CopyCondition.UNREACHABLE;
      // If the server is reachable, its own report explains why the copy is not usable yet.
      if (isUnreachable && evidence.isServerReachable(copy.server())) continue;
      Problem problem = problem(conditions, copy);
      List<RemedyStep> steps = problem.remedy().steps();
      // If no archive has a backup, back up to the first archive; the others replicate from it.
      boolean isTreated =
          !isUnreachable
              && problems.stream()
                  .anyMatch(other ->
                      !steps.isEmpty() && other.remedy().steps().equals(steps)
                          || problem.kind() == Kind.BACKUP_INCOMPLETE
                              && other.kind() == Kind.BACKUP_INCOMPLETE);
      if (!isTreated) problems.add(problem);
    }
    return problems;
  }

  private Problem problem(CopyConditions conditions, VolumeCopy copy) {
    RemedyChoice choice = RemedySelector.choose(conditions, copy);
    return new Problem(
        Kind.forCopyCondition(copy.kind(), conditions.conditionOf(copy)),
        Subject.copy(volumeRecord.volume(), copy),
        Optional.empty(),
        List.of(result.reasons().get(copy)),
        remedies.build(copy, choice),
        choice.ruledOut(),
        choice.kind() == RemedyKind.WAIT
            ? remedyIfServersLost(copy, choice.from().server())
            : List.of());
  }

  private List<Problem.ServerLossRemedy> remedyIfServersLost(VolumeCopy copy, String server) {
    RemedyChoice choice = RemedySelector.choose(result.conditions().withServerLost(server), copy);
    return List.of(
        new Problem.ServerLossRemedy(volumeRecord.volume(), remedies.build(copy, choice)));
  }

  /**
   * The remedy for this volume if these servers are permanently lost; empty if the volume does not
   * depend on them.
   *
   * @param gone all unreachable servers
   */
  public Optional<Problem.ServerLossRemedy> remedyIfServersLost(Set<String> gone, String server) {
    CopyConditions left = result.conditions().withHealthyCatalogRecord();
    for (String serverName : gone) left = left.withServerLost(serverName);
    for (Map.Entry<VolumeCopy, CopyCondition> entry : left.copies().entrySet()) {
      VolumeCopy copy = entry.getKey();
      if (!copy.server().equals(server) || copy.kind() == VolumeCopy.Kind.RECORD) continue;
      if (entry.getValue() == CopyCondition.LOST)
        return Optional.of(
            new Problem.ServerLossRemedy(
                volumeRecord.volume(), remedies.build(copy, RemedySelector.choose(left, copy))));
    }
    return Optional.empty();
  }

  /** Problems that servers report for the volume, other than the conditions of its copies. */
  public List<Problem> serverReportedProblems() {
    List<Problem> problems = new ArrayList<>();
    for (String server : evidence.replies().keySet())
      for (ReportedProblem reported :
          evidence.infoFromServer(server).map(Reply.VolumeInfo::problems).orElse(List.of()))
        problem(server, reported).ifPresent(problems::add);
    return problems;
  }

  private Optional<Problem> problem(String server, ReportedProblem reported) {
    String volume = volumeRecord.volume();
    String archive = volumeRecord().archiveOrNullIfPrimary(server);
    boolean hasCopies =
        volumeRecord.allArchivesExcept(server).stream().anyMatch(other -> newest(other) >= 0);
    return switch (reported.kind()) {
      case DEVICE_LONGER, DEVICE_SHORTER ->
          fromReported(Kind.SIZE_CHANGED, server, reported, resizeRemedy(reported));
      case DEVICE_FAILS, NOT_SERVED ->
          fromReported(
              Kind.STORAGE_NOT_SERVING,
              server,
              reported,
              Remedy.manual("fix the cause; %s then serves the volume again".formatted(server)));
      case OPENING ->
          fromReported(
              Kind.STORAGE_NOT_SERVING,
              server,
              reported,
              Remedy.manual(
                  "wait until %s has replayed the log. If that takes more than a few minutes, check that the volume's data and log disks are responding"
                      .formatted(server)));
      case FILE_DELETED ->
          fromReported(
              Kind.FILE_DELETED,
              server,
              reported,
              Remedy.lossless(
                  RemedyKind.RESTART,
                  new RemedyStep.StopVolume(volume),
                  new RemedyStep.StartVolume(volume)));
      case DAMAGED ->
          fromReported(
              Kind.ARCHIVE_DAMAGED,
              server,
              reported,
              Remedy.lossless(
                  RemedyKind.REPLICATE,
                  new RemedyStep.StartWorkflow(
                      hasCopies
                          ? new HealWorkflow.Input(volume, server, null)
                          : describeDamage(server).isPresent()
                              ? new FullBackupWorkflow.Input(volume, null, archive)
                              : new HashBackupWorkflow.Input(volume, null, archive))));
      case NOT_HEALED ->
          fromReported(
              Kind.ARCHIVE_DAMAGED,
              server,
              reported,
              Remedy.lossless(
                  RemedyKind.FULL_BACKUP,
                  new RemedyStep.StartWorkflow(
                      new FullBackupWorkflow.Input(volume, null, archive))));
      case DIFFERS ->
          fromReported(
              Kind.ARCHIVE_DAMAGED,
              server,
              reported,
              Remedy.lossless(
                  RemedyKind.HASH_BACKUP,
                  new RemedyStep.StartWorkflow(
                      new HashBackupWorkflow.Input(volume, null, archive))));
      case DIFFS_MISSING ->
          volumeRecord.streamsLogToArchive(server)
              ? Optional.empty() // Already reported as the condition of a copy.
              : fromReported(Kind.ARCHIVE_DAMAGED, server, reported, refillRemedy(server));
      case INDEXING ->
          fromReported(
              Kind.ARCHIVE_INDEXING,
              server,
              reported,
              Remedy.manual("wait; the volume's backups and restores will resume automatically"));
      case UNREADABLE ->
          fromReported(
              Kind.ARCHIVE_DAMAGED,
              server,
              reported,
              Remedy.manual("check the disk on %s; Backstay will retry".formatted(server)));
      case REWRITTEN ->
          fromReported(
              Kind.VOLUME_REWRITTEN,
              server,
              reported,
              Remedy.manual(
                  "check the data on %1$s. If someone has encrypted it, restore an earlier point. No restore points will be removed until you set the retention policy again: backstay retention set %1$s --help"
                      .formatted(volumeRecord.volume())));
      case EXPORT_FAILING ->
          fromReported(Kind.EXPORT_FAILING, server, reported, Remedy.manual("close the export"));
      case DETACHED -> Optional.empty();
      // These are already reported as conditions of the copies.
      case RESTORING,
          RESTORE_UNFINISHED,
          DEVICE_GONE,
          OTHER_DEVICE,
          LOG_GONE,
          WRITES_MISSING,
          ROLLED_BACK,
          LOG_DISCARDED,
          NOT_FOLLOWED ->
          Optional.empty();
    };
  }

  private Optional<Problem> fromReported(
      Kind kind, String server, ReportedProblem reported, Remedy remedy) {
    return Optional.of(
        new Problem(
            kind, Subject.volumeOnServer(volumeRecord.volume(), server), reported.found(), remedy));
  }

  /** Repairs an archive from another archive that has newer points, or else from the source. */
  private Remedy refillRemedy(String archive) {
    String volume = volumeRecord.volume();
    return volumeRecord.allArchivesExcept(archive).stream()
        .filter(candidate -> newest(candidate) > newest(archive))
        .findFirst()
        .map(from ->
            Remedy.lossless(
                RemedyKind.REPLICATE,
                new RemedyStep.StartWorkflow(
                    new ReplicateWorkflow.Input(
                        volume, archive, volumeRecord().archiveOrNullIfPrimary(from), null, null))))
        .orElseGet(() ->
            Remedy.lossless(
                RemedyKind.HASH_BACKUP,
                new RemedyStep.StartWorkflow(
                    new HashBackupWorkflow.Input(
                        volume, null, volumeRecord().archiveOrNullIfPrimary(archive)))));
  }

  /** Describes any damage at the given archive that affects new points. */
  public Optional<String> describeDamage(String archive) {
    return evidence
        .infoFromServer(archive)
        .flatMap(Reply.VolumeInfo::archive)
        .flatMap(Reply.ArchiveVolumeInfo::damage);
  }

  /** Whether the archive has lost diffs that it had stored. */
  public boolean hasLostDiffs(String archive) {
    return evidence
        .infoFromServer(archive)
        .flatMap(info -> info.findProblem(ReportedProblem.Kind.DIFFS_MISSING))
        .isPresent();
  }

  private long newest(String archive) {
    return evidence
        .infoFromServer(archive)
        .flatMap(Reply.VolumeInfo::newestPoint)
        .map(Point::gid)
        .orElse(-1L);
  }

  private Remedy resizeRemedy(ReportedProblem reported) {
    Optional<Long> size = evidence.source().map(found -> found.info().sizeBytes());
    return reported.kind() == ReportedProblem.Kind.DEVICE_LONGER && size.isPresent()
        ? Remedy.lossless(
            RemedyKind.HASH_BACKUP,
            new RemedyStep.StartWorkflow(
                new ResizeWorkflow.Input(volumeRecord.volume(), size.get())))
        : Remedy.manual(
            "restore the source to its full size; if you shrank it on purpose, add it under a new name (the restore points of %s are kept)"
                .formatted(volumeRecord.volume()));
  }

  private RunInput<?> renewal(OverdueChecker.OverdueItem overdueItem) {
    String volume = volumeRecord.volume();
    String archive = volumeRecord().archiveOrNullIfPrimary(overdueItem.archive());
    return switch (overdueItem.run()) {
      case "Replicate" ->
          new ReplicateWorkflow.Input(volume, overdueItem.archive(), null, null, null);
      case "RestoreDrill" -> new RestoreDrillWorkflow.Input(volume, archive);
      case "VerifyRestore" -> new VerifyRestoreWorkflow.Input(volume, null, archive);
      case "VerifySource" -> new VerifySourceWorkflow.Input(volume, archive, null);
      case "HashBackup" -> new HashBackupWorkflow.Input(volume, null, archive);
      case "Snapshot", "MultiVolumeSnapshot" ->
          new SnapshotWorkflow.Input(volume, null, null, null);
      default -> new FullBackupWorkflow.Input(volume, null, archive);
    };
  }

  /**
   * Only an operator may add the schedule, because it deletes points. While retention is paused
   * after a volume rewrite, the command is not offered, because it would end the pause.
   */
  private Optional<Problem> checkUnscheduled(String archive, List<ScheduleRecord> schedules) {
    return evidence
        .infoFromServer(archive)
        .filter(info -> info.findProblem(ReportedProblem.Kind.REWRITTEN).isEmpty())
        .map(Reply.VolumeInfo::retention)
        .filter(retention -> retention.policy().isPresent())
        .filter(retention ->
            new RetentionScheduleResolver(schedules)
                .findScheduleForCopy(volumeRecord, archive, retention)
                .isEmpty())
        .map(retention ->
            new Problem(
                Kind.RETENTION_UNSCHEDULED,
                Subject.volumeOnServer(volumeRecord.volume(), archive),
                "%s has a retention policy, but no schedule applies it, so old points are never removed"
                    .formatted(archive),
                Remedy.manual(
                    "check that you still want this policy; add --dry-run to the command to"
                        + " see what it would remove",
                    new RemedyStep.StartWorkflow(
                        new SetRetentionWorkflow.Input(
                            volumeRecord.volume(), archive, retention.policy().get())))));
  }

  /** Reports a copy that no shared policy covers because its archive joined the group later. */
  private Optional<Problem> checkUncovered(String archive, List<ScheduleRecord> schedules) {
    Optional<RetentionPolicy> shared =
        SharedRetentionLookup.findPolicy(schedules, volumeRecord, volumeRecord.primary());
    if (shared.isEmpty()
        || SharedRetentionLookup.findSignedPolicy(schedules, volumeRecord, archive).isPresent())
      return Optional.empty();
    return evidence
        .infoFromServer(archive)
        .filter(info -> info.retention().policy().isEmpty())
        .map(_ ->
            new Problem(
                Kind.RETENTION_UNSCHEDULED,
                Subject.volumeOnServer(volumeRecord.volume(), archive),
                "the retention policy for %s does not cover the copy on %s, so old points are never removed from that copy"
                    .formatted(volumeRecord.volume(), archive),
                Remedy.manual(
                        "extend the policy to this archive with 'backstay policy set', or set a separate policy for this copy",
                        new RemedyStep.StartWorkflow(
                            new SetRetentionWorkflow.Input(
                                volumeRecord.volume(), archive, shared.get())))
                    .withDataLossWarning(
                        "the points on %s that the policy does not keep".formatted(archive))));
  }

  private Problem colocationProblem(PlacementPolicy.ColocationWarning found) {
    String volume = volumeRecord.volume();
    return new Problem(
        Kind.COPIES_NOT_SPREAD,
        Subject.volume(volume),
        found.description(),
        Remedy.lossless(
            RemedyKind.REPLICATE,
            new RemedyStep.StartWorkflow(
                found.continuous()
                    ? new SynchronizeWorkflow.Input(volume, found.betterArchive(), null, null)
                    : new ReplicateWorkflow.Input(
                        volume, found.betterArchive(), null, null, null))));
  }
}
