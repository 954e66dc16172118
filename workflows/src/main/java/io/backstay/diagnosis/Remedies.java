package io.backstay.diagnosis;

import io.backstay.diagnosis.Copy.Kind;
import io.backstay.model.LogPlan;
import io.backstay.model.MachineVolumes;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.VolumeKind;
import io.backstay.policy.Lateness;
import io.backstay.wire.BucketFacts;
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

/** Converts the {@link io.backstay.diagnosis.Way} of repairing a copy into steps (rule P6). */
record Remedies(Evidence evidence, Site site) {

  Remedy of(Copy finding, Choice choice) {
    Copy from = choice.from();
    Way way = choice.way();
    return switch (way) {
      case RECOVER_CATALOG, RESTART, WAIT -> new Remedy(way, site.start(from.server()), "", "");
      case RESEND ->
          new Remedy(
              way,
              List.of(new Step.Kick(volume())),
              finding.kind() == Kind.SPOOL && !evidence.isArchived()
                  ? "points in time that have not reached any archive; the current data and"
                      + " all existing restore points are kept"
                  : "",
              "");
      case ADOPT ->
          finding.kind() == Kind.STANDBY ? standby(way, finding) : Remedy.harmless(way, addAgain());
      case SWITCH_TARGET ->
          new Remedy(
              way,
              List.of(new Step.Run(new SwitchTargetWorkflow.Input(volume(), from.server(), true))),
              "writes that your RAID did not send to " + from.server(),
              "make sure that your RAID has kept %s up to date".formatted(from.server()));
      case REPLICATE -> new Remedy(way, replicate(finding, from), "", "");
      case FINISH ->
          finding.kind() == Kind.ARCHIVE
              ? new Remedy(way, fill(evidence.comparedWith(finding)), "", "")
              : Remedy.harmless(way, restoreInPlace(from));
      case HASH_BACKUP ->
          new Remedy(
              way,
              List.of(
                  new Step.Run(
                      new HashBackupWorkflow.Input(
                          volume(), null, record().unlessPrimary(evidence.comparedWith(finding))))),
              "the points in time between the last restore point and this backup; all"
                  + " existing restore points are kept",
              "");
      case FULL_BACKUP -> fullBackup(way, evidence.comparedWith(finding));
      case ACCEPT_LOSS ->
          new Remedy(
              way,
              List.of(new Step.AcceptLoss(volume())),
              evidence.rolledBack().isPresent()
                  ? "writes made after that copy of the storage server was taken"
                  : "writes from the last few seconds before the failure",
              "");
      case RESTORE -> restore(way, from);
      case UNRECOVERABLE ->
          fetch()
              .orElseGet(() ->
                  new Remedy(
                      way,
                      List.of(),
                      "%s, %s".formatted(finding, elsewhere(finding.server(), "server")),
                      ""));
      case REPLACE, REBUILD, MANUAL ->
          throw new IllegalArgumentException(way + " does not apply to a copy");
    };
  }

  private ProtectionRecord record() {
    return evidence.record();
  }

  private String volume() {
    return record().volume();
  }

  /**
   * Fetches the newest point from a bucket (rule Q7). A download takes long and may cost money, so
   * this is tried only when neither the source nor an archive has the data.
   */
  private Optional<Remedy> fetch() {
    if (record().copies().stream()
        .anyMatch(archive -> evidence.at(archive).flatMap(Reply.VolumeFacts::newest).isPresent()))
      return Optional.empty();
    // If the volume's own archives are lost with their hosts, any other archive will do.
    return Stream.of(
            List.of(record().primary()),
            record().copies(),
            new TreeSet<>(evidence.heard().keySet()))
        .flatMap(Collection::stream)
        .flatMap(archive ->
            buckets(archive)
                .map(bucket -> new ReplicateWorkflow.Input(volume(), archive, bucket, null, null)))
        .findFirst()
        .map(run -> Remedy.harmless(Way.REPLICATE, new Step.Run(run)));
  }

  /** The archive's buckets that may have points of the volume, with the newest point first. */
  private Stream<String> buckets(String archive) {
    return Stream.ofNullable(evidence.heard().get(archive))
        .flatMap(all -> all.buckets().stream())
        .filter(bucket -> bucket.mayHave(volume()))
        .sorted(
            Comparator.comparing(
                    (BucketFacts bucket) -> bucket.newest(volume()).orElse(Instant.MIN))
                .reversed())
        .map(BucketFacts::name);
  }

  /** Re-adds the storage server as a standby, if it is available. */
  private Remedy standby(Way way, Copy finding) {
    var forget = new ChangeStandbyWorkflow.Input(volume(), finding.server(), null, true, true);
    var add = new ChangeStandbyWorkflow.Input(volume(), finding.server(), null, null, null);
    if (!evidence.answers(finding.server())) return Remedy.harmless(way, new Step.Run(forget));
    return new Remedy(
        way,
        List.of(new Step.Run(add)),
        "the second copy on %s: it starts out empty, so let your RAID resynchronise it"
            .formatted(finding.server()),
        "");
  }

  private List<Step> replicate(Copy finding, Copy from) {
    String archive = finding.server();
    boolean isLogged = record().kind() == VolumeKind.LOGGED;
    if (evidence.answers(archive))
      return List.of(
          new Step.Run(
              new ReplicateWorkflow.Input(
                  volume(), archive, record().unlessPrimary(from.server()), null, null)));
    if (archive.equals(record().primary()))
      return List.of(
          new Step.Run(new ChangePrimaryWorkflow.Input(volume(), from.server(), !isLogged)));
    return isLogged && record().archives().contains(archive)
        ? List.of(new Step.Run(new SynchronizeWorkflow.Input(volume(), archive, true, null)))
        : List.of();
  }

  /**
   * To refill an archive that has lost everything, the volume must first be re-added, so the
   * archive must be reachable.
   */
  private List<Step> fill(String archive) {
    if (!evidence.answers(archive)) return List.of();
    List<Step> steps = new ArrayList<>();
    if (evidence.at(archive).isEmpty()) steps.add(addAgain());
    steps.add(
        new Step.Run(
            new FullBackupWorkflow.Input(volume(), null, record().unlessPrimary(archive))));
    return steps;
  }

  private Remedy fullBackup(Way way, String archive) {
    boolean hadPoints = evidence.at(archive).isEmpty();
    return new Remedy(
        way,
        fill(archive),
        hadPoints ? "all earlier points, " + elsewhere(archive, "archive") : "",
        "");
  }

  /** An unreachable archive must not be reported as empty, because its contents are unknown. */
  private String elsewhere(String lost, String role) {
    List<String> buckets =
        Stream.concat(
                site.buckets().stream(), evidence.heard().keySet().stream().flatMap(this::buckets))
            .distinct()
            .sorted()
            .toList();
    if (!buckets.isEmpty())
      return "except for what the bucket %s has".formatted(String.join(" or ", buckets));
    List<String> unknown =
        record().copiesBut(lost).stream().filter(archive -> !evidence.answers(archive)).toList();
    return unknown.isEmpty()
        ? "which no other %s has".formatted(role)
        : "unless they are on %s, which is currently unreachable"
            .formatted(String.join(" or ", unknown));
  }

  /** Re-adding the volume with the same options preserves its identity and data. */
  private Step addAgain() {
    ProtectionRecord record = record();
    Optional<Reply.OwnPlace> own = evidence.own();
    boolean isLogged = record.kind() == VolumeKind.LOGGED;
    boolean isOwn =
        isLogged && own.filter(place -> place.data().equals(record.device())).isPresent();
    Optional<String> log =
        record
            .log()
            .map(LogPlan::path)
            .filter(path -> own.filter(place -> place.log().equals(path)).isEmpty());
    return new Step.Run(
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
            record.copies(),
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null));
  }

  private Step restoreInPlace(Copy from) {
    String archive =
        from.kind() == Kind.ARCHIVE
            ? record().unlessPrimary(from.server())
            : record().unlessPrimary(evidence.comparedWith(from));
    return new Step.Run(
        new RestoreSourceWorkflow.Input(volume(), null, null, null, null, archive, null));
  }

  private Remedy restore(Way way, Copy from) {
    boolean isThere = evidence.answers(record().storage());
    if (record().source().machine().isPresent()) return restoreMachine(isThere, from);
    Step restore =
        isThere
            ? restoreInPlace(from)
            : new Step.Run(
                new RestoreWorkflow.Input(
                    volume(),
                    null,
                    null,
                    null,
                    null,
                    site.restores() + "/" + volume() + ".img",
                    null,
                    null,
                    record().unlessPrimary(from.server()),
                    null));
    if (evidence.rolledBack().isPresent())
      return new Remedy(
          way,
          List.of(restore),
          "writes made since the storage server was rolled back",
          "to keep the volume's current data, run this instead: " + keepData());
    boolean mayHaveLog =
        record().kind() == VolumeKind.LOGGED && evidence.at(record().storage()).isPresent();
    return new Remedy(
        way,
        List.of(restore),
        loss(from, mayHaveLog ? ", unless they are still in the volume's log" : ""),
        isLogGone()
            ? "%s still has the data, which may be newer than the archive's copy. To keep that data, run this instead: %s"
                .formatted(record().storage(), keepData())
            : "if the device still exists, reattach it instead and nothing will be lost");
  }

  private Remedy restoreMachine(boolean isHostThere, Copy from) {
    String vm = MachineVolumes.prefixOf(volume());
    Remedy remedy =
        Remedy.byHand(
            isHostThere
                ? "to bring the VM back: backstay vm restore %1$s --in-place. If it has moved to another host: backstay vm add %1$s --host HOST. If it was removed on purpose, keep its points with: backstay vm remove %1$s"
                    .formatted(vm)
                : "to start the VM on another host: backstay vm restore %s --host NEW_HOST --lost LOST_HOST --start"
                    .formatted(vm));
    return remedy.losing(loss(from, ""));
  }

  /**
   * Describes what a restore from this copy loses.
   *
   * @param caveat appended if the time of the copy's newest data is known
   */
  private String loss(Copy from, String caveat) {
    return evidence
        .at(from.server())
        .flatMap(Lateness::upToDateAt)
        .map(at -> "writes after " + at.truncatedTo(ChronoUnit.SECONDS) + caveat)
        .orElse("data that is not in any archive");
  }

  private boolean isLogGone() {
    return evidence
        .at(record().storage())
        .flatMap(facts -> facts.trouble(ReportedProblem.Kind.LOG_GONE))
        .isPresent();
  }

  private String keepData() {
    return "backstay volume accept-loss %1$s && backstay backup hash %1$s".formatted(volume());
  }
}
