package io.backstay.diagnosis;

import io.backstay.diagnosis.VolumeCopy.Kind;
import io.backstay.model.VmVolumes;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WriteLogConfig;
import io.backstay.policy.OverdueChecker;
import io.backstay.wire.BucketInfo;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.placement.ChangePrimaryWorkflow;
import io.backstay.workflow.replication.ReplicateWorkflow;
import io.backstay.workflow.replication.SynchronizeWorkflow;
import io.backstay.workflow.restore.RestoreSourceWorkflow;
import io.backstay.workflow.restore.RestoreWorkflow;
import io.backstay.workflow.standby.ChangeStandbyWorkflow;
import io.backstay.workflow.standby.SwitchTargetWorkflow;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Converts the {@link io.backstay.diagnosis.RemedyKind} of repairing a copy into steps. */
final class RemedyBuilder {
  private final VolumeEvidence evidence;
  private final RemedyHostInfo site;

  RemedyBuilder(VolumeEvidence evidence, RemedyHostInfo site) {
    this.evidence = evidence;
    this.site = site;
  }

  Remedy build(VolumeCopy finding, RemedyChoice choice) {
    VolumeCopy from = choice.from();
    RemedyKind kind = choice.kind();
    return switch (kind) {
      case RECOVER_CATALOG, RESTART, WAIT ->
          new Remedy(kind, site.startSteps(from.server()), "", "");
      case RESEND ->
          new Remedy(
              kind,
              List.of(new RemedyStep.Kick(volume())),
              finding.kind() == Kind.SPOOL && !evidence.isDiscardedLogArchived()
                  ? "points in time that have not reached any archive; the current data and"
                      + " all existing restore points are kept"
                  : "",
              "");
      case ADOPT ->
          finding.kind() == Kind.STANDBY
              ? standby(kind, finding)
              : Remedy.lossless(kind, readdVolume());
      case SWITCH_TARGET ->
          new Remedy(
              kind,
              List.of(
                  new RemedyStep.StartWorkflow(
                      new SwitchTargetWorkflow.Input(volume(), from.server(), true))),
              "writes that your RAID did not send to " + from.server(),
              "make sure that your RAID has kept %s up to date".formatted(from.server()));
      case REPLICATE -> new Remedy(kind, replicate(finding, from), "", "");
      case FINISH ->
          finding.kind() == Kind.ARCHIVE
              ? new Remedy(kind, fill(evidence.comparisonArchive(finding)), "", "")
              : Remedy.lossless(kind, restoreInPlace(from));
      case HASH_BACKUP ->
          new Remedy(
              kind,
              List.of(
                  new RemedyStep.StartWorkflow(
                      new HashBackupWorkflow.Input(
                          volume(),
                          null,
                          record().archiveOrNullIfPrimary(evidence.comparisonArchive(finding))))),
              "the points in time between the last restore point and this backup; all"
                  + " existing restore points are kept",
              "");
      case FULL_BACKUP -> fullBackup(kind, evidence.comparisonArchive(finding));
      case ACCEPT_LOSS ->
          new Remedy(
              kind,
              List.of(new RemedyStep.AcceptLoss(volume())),
              evidence.describeStorageRollback().isPresent()
                  ? "writes made after that copy of the storage server was taken"
                  : "writes from the last few seconds before the failure",
              "");
      case RESTORE -> restore(kind, from);
      case UNRECOVERABLE ->
          fetch()
              .orElseGet(() ->
                  new Remedy(
                      kind,
                      List.of(),
                      "%s, %s".formatted(finding, elsewhere(finding.server(), "server")),
                      ""));
      case REPLACE, REBUILD, MANUAL ->
          throw new IllegalArgumentException(kind + " does not apply to a copy");
    };
  }

  private VolumeRecord record() {
    return evidence.record();
  }

  private String volume() {
    return record().volume();
  }

  /**
   * Fetches the newest point from a bucket. A download takes long and may cost money, so this is
   * tried only when neither the source nor an archive has the data.
   */
  private Optional<Remedy> fetch() {
    if (record().allArchives().stream()
        .anyMatch(archive ->
            evidence.infoFromServer(archive).filter(Reply.VolumeInfo::hasHistory).isPresent()))
      return Optional.empty();
    // If the volume's own archives are lost with their hosts, any other archive will do.
    return Stream.of(
            List.of(record().primary()),
            record().allArchives(),
            new TreeSet<>(evidence.replies().keySet()))
        .flatMap(Collection::stream)
        .flatMap(archive ->
            buckets(archive)
                .map(bucket -> new ReplicateWorkflow.Input(volume(), archive, bucket, null, null)))
        .findFirst()
        .map(run -> Remedy.lossless(RemedyKind.REPLICATE, new RemedyStep.StartWorkflow(run)));
  }

  /** The archive's buckets that may have points of the volume, with the newest point first. */
  private Stream<String> buckets(String archive) {
    return Stream.ofNullable(evidence.replies().get(archive))
        .flatMap(all -> all.buckets().stream())
        .filter(bucket -> bucket.mayContainVolume(volume()))
        .sorted(
            Comparator.comparing(
                    (BucketInfo bucket) -> bucket.newestPointTime(volume()).orElse(Instant.MIN))
                .reversed())
        .map(BucketInfo::name);
  }

  /** Re-adds the storage server as a standby, if it is available. */
  private Remedy standby(RemedyKind kind, VolumeCopy finding) {
    var forget = new ChangeStandbyWorkflow.Input(volume(), finding.server(), null, true, true);
    var add = new ChangeStandbyWorkflow.Input(volume(), finding.server(), null, null, null);
    if (!evidence.isServerReachable(finding.server()))
      return Remedy.lossless(kind, new RemedyStep.StartWorkflow(forget));
    return new Remedy(
        kind,
        List.of(new RemedyStep.StartWorkflow(add)),
        "the second copy on %s: it starts out empty, so let your RAID resynchronise it"
            .formatted(finding.server()),
        "");
  }

  private List<RemedyStep> replicate(VolumeCopy finding, VolumeCopy from) {
    String archive = finding.server();
    boolean isLogged = record().kind() == VolumeKind.LOGGED;
    if (evidence.isServerReachable(archive))
      return List.of(
          new RemedyStep.StartWorkflow(
              new ReplicateWorkflow.Input(
                  volume(), archive, record().archiveOrNullIfPrimary(from.server()), null, null)));
    if (archive.equals(record().primary()))
      return List.of(
          new RemedyStep.StartWorkflow(
              new ChangePrimaryWorkflow.Input(volume(), from.server(), !isLogged)));
    return isLogged && record().archives().contains(archive)
        ? List.of(
            new RemedyStep.StartWorkflow(
                new SynchronizeWorkflow.Input(volume(), archive, true, null)))
        : List.of();
  }

  /**
   * To refill an archive that has lost everything, the volume must first be re-added, so the
   * archive must be reachable.
   */
  private List<RemedyStep> fill(String archive) {
    if (!evidence.isServerReachable(archive)) return List.of();
    List<RemedyStep> steps = new ArrayList<>();
    if (evidence.infoFromServer(archive).isEmpty()) steps.add(readdVolume());
    steps.add(
        new RemedyStep.StartWorkflow(
            new FullBackupWorkflow.Input(
                volume(), null, record().archiveOrNullIfPrimary(archive))));
    return steps;
  }

  private Remedy fullBackup(RemedyKind kind, String archive) {
    boolean hadPoints = evidence.infoFromServer(archive).isEmpty();
    return new Remedy(
        kind,
        fill(archive),
        hadPoints ? "all earlier points, " + elsewhere(archive, "archive") : "",
        "");
  }

  /** An unreachable archive must not be reported as empty, because its contents are unknown. */
  private String elsewhere(String lost, String role) {
    List<String> buckets =
        Stream.concat(
                site.buckets().stream(),
                evidence.replies().keySet().stream().flatMap(this::buckets))
            .distinct()
            .sorted()
            .toList();
    if (!buckets.isEmpty())
      return "except for what the bucket %s has".formatted(String.join(" or ", buckets));
    List<String> unknown =
        record().allArchivesExcept(lost).stream()
            .filter(archive -> !evidence.isServerReachable(archive))
            .toList();
    return unknown.isEmpty()
        ? "which no other %s has".formatted(role)
        : "unless they are on %s, which is currently unreachable"
            .formatted(String.join(" or ", unknown));
  }

  /** Re-adding the volume with the same options preserves its identity and data. */
  private RemedyStep readdVolume() {
    VolumeRecord record = record();
    Optional<Reply.DefaultPaths> own = evidence.own();
    boolean isLogged = record.kind() == VolumeKind.LOGGED;
    boolean isOwn =
        isLogged && own.filter(place -> place.data().equals(record.device())).isPresent();
    Optional<String> log =
        record
            .log()
            .map(WriteLogConfig::path)
            .filter(path -> own.filter(place -> place.log().equals(path)).isEmpty());
    return new RemedyStep.StartWorkflow(
        new AddVolumeWorkflow.Input(
            record.volume(),
            record.kind(),
            isOwn ? null : record.device(),
            record.storage(),
            null,
            isOwn ? record.sizeBytes() : null,
            log.orElse(null),
            null,
            null,
            null,
            record.allArchives(),
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null));
  }

  private RemedyStep restoreInPlace(VolumeCopy from) {
    String archive =
        from.kind() == Kind.ARCHIVE
            ? record().archiveOrNullIfPrimary(from.server())
            : record().archiveOrNullIfPrimary(evidence.comparisonArchive(from));
    return new RemedyStep.StartWorkflow(
        new RestoreSourceWorkflow.Input(volume(), null, null, null, null, archive, null));
  }

  private Remedy restore(RemedyKind kind, VolumeCopy from) {
    boolean isThere = evidence.isServerReachable(record().storage());
    if (record().source().vmId().isPresent()) return restoreVm(isThere, from);
    RemedyStep restore =
        isThere
            ? restoreInPlace(from)
            : new RemedyStep.StartWorkflow(
                new RestoreWorkflow.Input(
                    volume(),
                    null,
                    null,
                    null,
                    null,
                    site.restoreDirectory() + "/" + volume() + ".img",
                    null,
                    null,
                    record().archiveOrNullIfPrimary(from.server()),
                    null));
    if (evidence.describeStorageRollback().isPresent())
      return new Remedy(
          kind,
          List.of(restore),
          "writes made since the storage server was rolled back",
          "to keep the volume's current data, run this instead: " + keepData());
    boolean mayHaveLog =
        record().kind() == VolumeKind.LOGGED
            && evidence.infoFromServer(record().storage()).isPresent();
    return new Remedy(
        kind,
        List.of(restore),
        describeLoss(from, mayHaveLog ? ", unless they are still in the volume's log" : ""),
        isLogGone()
            ? "%s still has the data, which may be newer than the archive's copy. To keep that data, run this instead: %s"
                .formatted(record().storage(), keepData())
            : "if the device still exists, reattach it instead and nothing will be lost");
  }

  private Remedy restoreVm(boolean isHostThere, VolumeCopy from) {
    String vm = VmVolumes.prefixOf(volume());
    Remedy remedy =
        Remedy.manual(
            isHostThere
                ? "to bring the VM back: backstay vm restore %1$s --in-place. If it has moved to another host: backstay vm add %1$s --host HOST. If it was removed on purpose, keep its points with: backstay vm remove %1$s"
                    .formatted(vm)
                : "to start the VM on another host: backstay vm restore %s --host NEW_HOST --lost LOST_HOST --start"
                    .formatted(vm));
    return remedy.withDataLossWarning(describeLoss(from, ""));
  }

  /**
   * Describes what a restore from this copy loses.
   *
   * @param caveat appended if the time of the copy's newest data is known
   */
  private String describeLoss(VolumeCopy from, String caveat) {
    return evidence
        .infoFromServer(from.server())
        .flatMap(OverdueChecker::newestRestorableTime)
        .map(at -> "writes after " + at.truncatedTo(ChronoUnit.SECONDS) + caveat)
        .orElse("data that is not in any archive");
  }

  private boolean isLogGone() {
    return evidence
        .infoFromServer(record().storage())
        .flatMap(info -> info.findProblem(ReportedProblem.Kind.LOG_GONE))
        .isPresent();
  }

  private String keepData() {
    return "backstay volume accept-loss %1$s && backstay backup hash %1$s".formatted(volume());
  }
}
