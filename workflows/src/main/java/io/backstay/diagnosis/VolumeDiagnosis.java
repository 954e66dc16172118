package io.backstay.diagnosis;

import io.backstay.diagnosis.Problem.Kind;
import io.backstay.diagnosis.Problem.Subject;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.ScheduleRecord;
import io.backstay.policy.Lateness;
import io.backstay.policy.Placement;
import io.backstay.policy.RetentionSchedules;
import io.backstay.policy.UnverifiedSource;
import io.backstay.wire.AttachmentStatus;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.ScrubFacts;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.backup.SnapshotWorkflow;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.recovery.HealWorkflow;
import io.backstay.workflow.replication.ReplicateWorkflow;
import io.backstay.workflow.replication.SynchronizeWorkflow;
import io.backstay.workflow.restore.RestoreDrillWorkflow;
import io.backstay.workflow.retention.SetRetentionWorkflow;
import io.backstay.workflow.retention.SharedRetentions;
import io.backstay.workflow.verification.VerifyRestoreWorkflow;
import io.backstay.workflow.verification.VerifySourceWorkflow;
import io.backstay.workflow.volume.ResizeWorkflow;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Finds the problems of one volume (rules P5 to P7). */
public final class VolumeDiagnosis {
  private final Evidence evidence;
  private final ProtectionRecord record;
  private final Examination.Result result;
  private final Remedies remedies;

  public VolumeDiagnosis(Evidence evidence, Site site) {
    this.evidence = evidence;
    this.record = evidence.record();
    this.result = Examination.of(evidence);
    this.remedies = new Remedies(evidence, site);
  }

  public ProtectionRecord record() {
    return record;
  }

  public Conditions conditions() {
    return result.conditions();
  }

  /** A human-readable reason why a copy is unhealthy. */
  public String reason(Copy copy) {
    return result.reasons().get(copy);
  }

  /** Archives that lack changes, which may be either in transit or lost. */
  public Set<String> lacking() {
    return result.lacking();
  }

  /** Whether a proxy is successfully sending changes to the given archive. */
  public boolean isReceiving(String archive) {
    return evidence.heard().keySet().stream()
        .flatMap(server -> evidence.at(server).flatMap(Reply.VolumeFacts::spool).stream())
        .flatMap(spool -> spool.deliveries().stream())
        .anyMatch(one ->
            one.archive().equals(archive) && one.diffs() > 0 && one.failingSince().isEmpty());
  }

  /** Converts the repair method chosen for a copy to a remedy. */
  public Remedy remedy(Copy copy, Choice choice) {
    return remedies.of(copy, choice);
  }

  /**
   * All problems of the volume, in repair order. Omits delays that are caused by a problem with a
   * copy or a server.
   */
  public List<Problem> problems(Lateness lateness, Placement placement) {
    List<Problem> problems = new ArrayList<>(copies());
    for (Problem one : said()) if (!isTreatedBy(problems, one)) problems.add(one);
    LogPath path = new LogPath(evidence);
    if (problems.isEmpty()) problems.addAll(path.delays());
    if (problems.isEmpty())
      for (String archive : record.archives()) unverified(archive).ifPresent(problems::add);
    problems.addAll(path.filling());
    evidence.at(record.storage()).flatMap(this::device).ifPresent(problems::add);
    evidence.at(record.storage()).flatMap(this::exposed).ifPresent(problems::add);
    for (String archive : record.copies()) damagedPoints(archive).ifPresent(problems::add);
    for (Lateness.Late late :
        lateness.of(record, Lateness.Facts.in(evidence.heard(), record.volume()), evidence.now()))
      if (isKnownAndUnexplained(late))
        problems.add(
            new Problem(
                Kind.SCHEDULE_LATE,
                Subject.schedule(record.volume(), late.schedule()),
                late.what(),
                Remedy.harmless(Way.RESEND, new Step.Run(renewal(late)))));
    if (lateness.isKnown())
      for (String archive : record.copies())
        unscheduled(archive, lateness.schedules())
            .or(() -> uncovered(archive, lateness.schedules()))
            .ifPresent(problems::add);
    placement.together(record).ifPresent(found -> problems.add(together(found)));
    return List.copyOf(problems);
  }

  private Optional<Problem> unverified(String archive) {
    return evidence
        .at(record.storage())
        .flatMap(source ->
            evidence.at(archive).flatMap(copy -> UnverifiedSource.unverifiedSince(source, copy)))
        .map(since ->
            new Problem(
                Kind.SOURCE_UNVERIFIED,
                Subject.volumeAt(record.volume(), archive),
                "other programs may have written to %s before %s, and it has not been compared with %s since. The comparison starts automatically"
                    .formatted(record.device(), since, archive),
                Remedy.harmless(
                    Way.RESEND,
                    new Step.Run(
                        new VerifySourceWorkflow.Input(
                            record.volume(), record.unlessPrimary(archive), null)))));
  }

  private Optional<Problem> exposed(Reply.VolumeFacts facts) {
    return facts
        .log()
        .flatMap(Reply.LogFacts::hideFailure)
        .map(failure ->
            new Problem(
                Kind.SOURCE_EXPOSED,
                Subject.volumeAt(record.volume(), record.storage()),
                "%s could not be hidden from udev, so the host may mount it directly at boot: %s"
                    .formatted(record.device(), failure),
                Remedy.byHand(
                    "fix the cause, then run: backstay server restart " + record.storage())));
  }

  /** A volume that cannot be served has no device either, but that is reported already. */
  private Optional<Problem> device(Reply.VolumeFacts facts) {
    Optional<AttachmentStatus> device =
        facts.attachment().filter(status -> status.problem().isPresent());
    if (device.isEmpty()) return Optional.empty();
    String volume = record.volume();
    String storage = record.storage();
    boolean isStalled = device.get().state() == AttachmentStatus.State.STALLED;
    boolean isServed = facts.log().isPresent();
    boolean isStopped = !isServed && facts.troubles().isEmpty();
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
            Subject.volumeAt(volume, storage),
            device.get().problem().get(),
            Remedy.byHand(task)));
  }

  /**
   * Remains after new points are good again. Until a heal is tried, the archive names the points.
   */
  private Optional<Problem> damagedPoints(String archive) {
    return evidence
        .at(archive)
        .filter(facts -> facts.trouble(ReportedProblem.Kind.DAMAGED).isEmpty())
        .flatMap(Reply.VolumeFacts::scrub)
        .flatMap(ScrubFacts::damage)
        .map(damage ->
            new Problem(
                Kind.POINTS_DAMAGED,
                Subject.volumeAt(record.volume(), archive),
                "on %s, %s".formatted(archive, String.join("; ", damage.files())),
                Remedy.byHand(
                    "check the disks of %s. Another archive may have intact copies of these points. The finding ends when they are deleted or retention removes them"
                        .formatted(archive))));
  }

  /** Lateness is unknown if the archive is down. A storage server outage is reported separately. */
  private boolean isKnownAndUnexplained(Lateness.Late late) {
    boolean isBucket =
        evidence.heard().values().stream().anyMatch(all -> all.bucket(late.archive()).isPresent());
    return (isBucket || evidence.answers(late.archive())) && evidence.answers(record.storage());
  }

  private static boolean isTreatedBy(List<Problem> others, Problem problem) {
    List<Step> steps = problem.remedy().steps();
    return !steps.isEmpty()
        && others.stream().anyMatch(other -> other.remedy().steps().equals(steps));
  }

  /** Problems with copies, in repair order. Copies that need the same steps share one problem. */
  public List<Problem> copies() {
    Conditions conditions = result.conditions();
    List<Problem> problems = new ArrayList<>();
    for (Copy copy : conditions.findings(record.primary())) {
      boolean isUnreachable = conditions.of(copy) == Condition.AWAY;
      // If the server is reachable, its own report explains why the copy is not usable yet.
      if (isUnreachable && evidence.answers(copy.server())) continue;
      Problem problem = problem(conditions, copy);
      List<Step> steps = problem.remedy().steps();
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

  private Problem problem(Conditions conditions, Copy copy) {
    Choice choice = Ways.choose(conditions, copy);
    return new Problem(
        Kind.of(copy.kind(), conditions.of(copy)),
        Subject.copy(record.volume(), copy),
        Optional.empty(),
        List.of(result.reasons().get(copy)),
        remedies.of(copy, choice),
        choice.ruledOut(),
        choice.way() == Way.WAIT ? ifGone(copy, choice.from().server()) : List.of());
  }

  private List<Problem.IfGone> ifGone(Copy copy, String server) {
    Choice choice = Ways.choose(result.conditions().without(server), copy);
    return List.of(new Problem.IfGone(record.volume(), remedies.of(copy, choice)));
  }

  /**
   * The remedy for this volume if these servers are permanently lost; empty if the volume does not
   * depend on them.
   *
   * @param gone all unreachable servers
   */
  public Optional<Problem.IfGone> ifGone(Set<String> gone, String server) {
    Conditions left = result.conditions().withRecord();
    for (String one : gone) left = left.without(one);
    for (Map.Entry<Copy, Condition> one : left.copies().entrySet()) {
      Copy copy = one.getKey();
      if (!copy.server().equals(server) || copy.kind() == Copy.Kind.RECORD) continue;
      if (one.getValue() == Condition.LOST)
        return Optional.of(
            new Problem.IfGone(record.volume(), remedies.of(copy, Ways.choose(left, copy))));
    }
    return Optional.empty();
  }

  /** Problems that servers report for the volume, other than the conditions of its copies. */
  public List<Problem> said() {
    List<Problem> problems = new ArrayList<>();
    for (String server : evidence.heard().keySet())
      for (ReportedProblem trouble :
          evidence.at(server).map(Reply.VolumeFacts::troubles).orElse(List.of()))
        problem(server, trouble).ifPresent(problems::add);
    return problems;
  }

  private Optional<Problem> problem(String server, ReportedProblem trouble) {
    String volume = record.volume();
    String archive = record().unlessPrimary(server);
    boolean hasCopies = record.copiesBut(server).stream().anyMatch(other -> newest(other) >= 0);
    return switch (trouble.kind()) {
      case DEVICE_LONGER, DEVICE_SHORTER ->
          told(Kind.SIZE_CHANGED, server, trouble, resized(trouble));
      case DEVICE_FAILS, NOT_SERVED ->
          told(
              Kind.STORAGE_NOT_SERVING,
              server,
              trouble,
              Remedy.byHand("fix the cause; %s then serves the volume again".formatted(server)));
      case OPENING ->
          told(
              Kind.STORAGE_NOT_SERVING,
              server,
              trouble,
              Remedy.byHand(
                  "wait until %s has replayed the log. If that takes more than a few minutes, check that the volume's data and log disks are responding"
                      .formatted(server)));
      case FILE_DELETED ->
          told(
              Kind.FILE_DELETED,
              server,
              trouble,
              Remedy.harmless(
                  Way.RESTART, new Step.StopVolume(volume), new Step.StartVolume(volume)));
      case DAMAGED ->
          told(
              Kind.ARCHIVE_DAMAGED,
              server,
              trouble,
              Remedy.harmless(
                  Way.REPLICATE,
                  new Step.Run(
                      hasCopies
                          ? new HealWorkflow.Input(volume, server, null)
                          : damage(server).isPresent()
                              ? new FullBackupWorkflow.Input(volume, null, archive)
                              : new HashBackupWorkflow.Input(volume, null, archive))));
      case NOT_HEALED ->
          told(
              Kind.ARCHIVE_DAMAGED,
              server,
              trouble,
              Remedy.harmless(
                  Way.FULL_BACKUP,
                  new Step.Run(new FullBackupWorkflow.Input(volume, null, archive))));
      case DIFFERS ->
          told(
              Kind.ARCHIVE_DAMAGED,
              server,
              trouble,
              Remedy.harmless(
                  Way.HASH_BACKUP,
                  new Step.Run(new HashBackupWorkflow.Input(volume, null, archive))));
      case DIFFS_MISSING ->
          record.streamsTo(server)
              ? Optional.empty() // Already reported as the condition of a copy.
              : told(Kind.ARCHIVE_DAMAGED, server, trouble, refilled(server));
      case INDEXING ->
          told(
              Kind.ARCHIVE_INDEXING,
              server,
              trouble,
              Remedy.byHand("wait; the volume's backups and restores will resume automatically"));
      case UNREADABLE ->
          told(
              Kind.ARCHIVE_DAMAGED,
              server,
              trouble,
              Remedy.byHand("check the disk on %s; Backstay will retry".formatted(server)));
      case REWRITTEN ->
          told(
              Kind.VOLUME_REWRITTEN,
              server,
              trouble,
              Remedy.byHand(
                  "check the data on %1$s. If someone has encrypted it, restore an earlier point. No restore points will be removed until you set the retention policy again: backstay retention set %1$s --help"
                      .formatted(record.volume())));
      case EXPORT_FAILING ->
          told(Kind.EXPORT_FAILING, server, trouble, Remedy.byHand("close the export"));
      case DETACHED -> Optional.empty();
      // These are already reported as conditions of the copies.
      case RESTORING,
          RESTORE_UNFINISHED,
          DEVICE_GONE,
          OTHER_DEVICE,
          LOG_GONE,
          WRITES_MISSING,
          PUT_BACK,
          LOG_DISCARDED,
          NOT_FOLLOWED ->
          Optional.empty();
    };
  }

  private Optional<Problem> told(Kind kind, String server, ReportedProblem trouble, Remedy remedy) {
    return Optional.of(
        new Problem(kind, Subject.volumeAt(record.volume(), server), trouble.found(), remedy));
  }

  /** Repairs an archive from another archive that has newer points, or else from the source. */
  private Remedy refilled(String archive) {
    String volume = record.volume();
    return record.copiesBut(archive).stream()
        .filter(it -> newest(it) > newest(archive))
        .findFirst()
        .map(from ->
            Remedy.harmless(
                Way.REPLICATE,
                new Step.Run(
                    new ReplicateWorkflow.Input(
                        volume, archive, record().unlessPrimary(from), null, null))))
        .orElseGet(() ->
            Remedy.harmless(
                Way.HASH_BACKUP,
                new Step.Run(
                    new HashBackupWorkflow.Input(volume, null, record().unlessPrimary(archive)))));
  }

  /** Describes any damage at the given archive that affects new points. */
  public Optional<String> damage(String archive) {
    return evidence
        .at(archive)
        .flatMap(Reply.VolumeFacts::archive)
        .flatMap(Reply.ArchiveFacts::damage);
  }

  /** Whether the archive has lost diffs that it had stored. */
  public boolean hasLostDiffs(String archive) {
    return evidence
        .at(archive)
        .flatMap(facts -> facts.trouble(ReportedProblem.Kind.DIFFS_MISSING))
        .isPresent();
  }

  private long newest(String archive) {
    return evidence.at(archive).flatMap(Reply.VolumeFacts::newest).map(Point::gid).orElse(-1L);
  }

  private Remedy resized(ReportedProblem trouble) {
    Optional<Long> size = evidence.source().map(found -> found.facts().sizeBytes());
    return trouble.kind() == ReportedProblem.Kind.DEVICE_LONGER && size.isPresent()
        ? Remedy.harmless(
            Way.HASH_BACKUP, new Step.Run(new ResizeWorkflow.Input(record.volume(), size.get())))
        : Remedy.byHand(
            "restore the source to its full size; if you shrank it on purpose, add it under a new name (the restore points of %s are kept)"
                .formatted(record.volume()));
  }

  private RunInput<?> renewal(Lateness.Late late) {
    String volume = record.volume();
    String archive = record().unlessPrimary(late.archive());
    return switch (late.run()) {
      case "Replicate" -> new ReplicateWorkflow.Input(volume, late.archive(), null, null, null);
      case "RestoreDrill" -> new RestoreDrillWorkflow.Input(volume, archive);
      case "VerifyRestore" -> new VerifyRestoreWorkflow.Input(volume, null, archive);
      case "VerifySource" -> new VerifySourceWorkflow.Input(volume, archive, null);
      case "HashBackup" -> new HashBackupWorkflow.Input(volume, null, archive);
      case "Snapshot", "CommonSnapshot" -> new SnapshotWorkflow.Input(volume, null, null, null);
      default -> new FullBackupWorkflow.Input(volume, null, archive);
    };
  }

  /**
   * Only an operator may add the schedule, because it deletes points. While retention is paused
   * after a volume rewrite, the command is not offered, because it would end the pause (rule U14).
   */
  private Optional<Problem> unscheduled(String archive, List<ScheduleRecord> schedules) {
    return evidence
        .at(archive)
        .filter(facts -> facts.trouble(ReportedProblem.Kind.REWRITTEN).isEmpty())
        .map(Reply.VolumeFacts::retention)
        .filter(retention -> retention.policy().isPresent())
        .filter(
            retention -> new RetentionSchedules(schedules).of(record, archive, retention).isEmpty())
        .map(retention ->
            new Problem(
                Kind.RETENTION_UNSCHEDULED,
                Subject.volumeAt(record.volume(), archive),
                "%s has a retention policy, but no schedule applies it, so old points are never removed"
                    .formatted(archive),
                Remedy.byHand(
                    "check that you still want this policy; add --dry-run to the command to"
                        + " see what it would remove",
                    new Step.Run(
                        new SetRetentionWorkflow.Input(
                            record.volume(), archive, retention.policy().get())))));
  }

  /** Reports a copy that no shared policy covers because its archive joined the group later. */
  private Optional<Problem> uncovered(String archive, List<ScheduleRecord> schedules) {
    Optional<RetentionPolicy> shared = SharedRetentions.policy(schedules, record, record.primary());
    if (shared.isEmpty() || SharedRetentions.grant(schedules, record, archive).isPresent())
      return Optional.empty();
    return evidence
        .at(archive)
        .filter(facts -> facts.retention().policy().isEmpty())
        .map(_ ->
            new Problem(
                Kind.RETENTION_UNSCHEDULED,
                Subject.volumeAt(record.volume(), archive),
                "the retention policy for %s does not cover the copy on %s, so old points are never removed from that copy"
                    .formatted(record.volume(), archive),
                Remedy.byHand(
                        "remove the policy and add it again, or set a separate policy for"
                            + " this copy",
                        new Step.Run(
                            new SetRetentionWorkflow.Input(record.volume(), archive, shared.get())))
                    .losing("the points on %s that the policy does not keep".formatted(archive))));
  }

  private Problem together(Placement.Together found) {
    String volume = record.volume();
    return new Problem(
        Kind.COPIES_NOT_SPREAD,
        Subject.volume(volume),
        found.words(),
        Remedy.harmless(
            Way.REPLICATE,
            new Step.Run(
                found.continuous()
                    ? new SynchronizeWorkflow.Input(volume, found.better(), null, null)
                    : new ReplicateWorkflow.Input(volume, found.better(), null, null, null))));
  }
}
