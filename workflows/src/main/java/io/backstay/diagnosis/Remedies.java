package io.backstay.diagnosis;

import io.backstay.model.LogPlan;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.VolumeKind;
import io.backstay.policy.Lateness;
import io.backstay.recovery.Choice;
import io.backstay.recovery.Copy;
import io.backstay.recovery.Copy.Kind;
import io.backstay.recovery.Evidence;
import io.backstay.recovery.Way;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.workflow.AddVolume;
import io.backstay.workflow.ChangePrimary;
import io.backstay.workflow.ChangeStandby;
import io.backstay.workflow.FullBackup;
import io.backstay.workflow.HashBackup;
import io.backstay.workflow.Replicate;
import io.backstay.workflow.Restore;
import io.backstay.workflow.RestoreSource;
import io.backstay.workflow.SwitchTarget;
import io.backstay.workflow.Synchronize;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Converts a {@link io.backstay.recovery.Way} for a copy of a volume to concrete steps (rule P6).
 */
final class Remedies {
  private final Evidence evidence;
  private final Site site;

  Remedies(Evidence evidence, Site site) {
    this.evidence = evidence;
    this.site = site;
  }

  Remedy of(Copy finding, Choice choice) {
    Copy from = choice.from();
    Way way = choice.way();
    return switch (way) {
      case RECOVER_CATALOG, RESTART, WAIT -> new Remedy(way, site.start(from.server()), "", "");
      case SEND_AGAIN ->
          new Remedy(
              way,
              List.of(new Step.Kick(volume())),
              finding.kind() == Kind.SPOOL && !evidence.isArchived()
                  ? "moments that no archive has yet; the present data and all points stay"
                  : "",
              "");
      case ADOPT ->
          finding.kind() == Kind.STANDBY ? standby(way, finding) : Remedy.harmless(way, addAgain());
      case SWITCH_TARGET ->
          new Remedy(
              way,
              List.of(new Step.Run(new SwitchTarget.Input(volume(), from.server(), true))),
              "writes that your RAID did not send to " + from.server(),
              "make sure that your RAID wrote to %s until now".formatted(from.server()));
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
                      new HashBackup.Input(
                          volume(), null, record().unlessPrimary(evidence.comparedWith(finding))))),
              "the moments between the last point and this backup; all existing points stay",
              "");
      case FULL_BACKUP -> fullBackup(way, evidence.comparedWith(finding));
      case ACCEPT_LOSS ->
          new Remedy(
              way,
              List.of(new Step.AcceptLoss(volume())),
              evidence.putBack().isPresent()
                  ? "writes after that copy of the storage was made"
                  : "the newest writes, from the last seconds before the failure",
              "");
      case RESTORE -> restore(way, from);
      case NOTHING_LEFT ->
          new Remedy(
              way,
              List.of(),
              "%s, %s".formatted(finding, elsewhere(finding.server(), "server")),
              "");
      case REPLACE, BY_HAND -> throw new IllegalArgumentException(way + " is not for a copy");
    };
  }

  private ProtectionRecord record() {
    return evidence.record();
  }

  private String volume() {
    return record().volume();
  }

  /** Adds the storage as a standby again, if its server is available. */
  private Remedy standby(Way way, Copy finding) {
    var forget = new ChangeStandby.Input(volume(), finding.server(), null, true, true);
    var add = new ChangeStandby.Input(volume(), finding.server(), null, null, null);
    if (!evidence.answers(finding.server())) return Remedy.harmless(way, new Step.Run(forget));
    return new Remedy(
        way,
        List.of(new Step.Run(add)),
        "the second copy at %s: it starts empty, so let your RAID resynchronise it"
            .formatted(finding.server()),
        "");
  }

  private List<Step> replicate(Copy finding, Copy from) {
    String archive = finding.server();
    boolean isLogged = record().kind() == VolumeKind.LOGGED;
    if (evidence.answers(archive))
      return List.of(
          new Step.Run(
              new Replicate.Input(
                  volume(), archive, record().unlessPrimary(from.server()), null, null)));
    if (archive.equals(record().primary()))
      return List.of(new Step.Run(new ChangePrimary.Input(volume(), from.server(), !isLogged)));
    return isLogged && record().archives().contains(archive)
        ? List.of(new Step.Run(new Synchronize.Input(volume(), archive, true, null)))
        : List.of();
  }

  /**
   * An archive that has lost everything must be told about the volume before it can be filled. This
   * is only possible if it answers.
   */
  private List<Step> fill(String archive) {
    if (!evidence.answers(archive)) return List.of();
    List<Step> steps = new ArrayList<>();
    if (evidence.at(archive).isEmpty()) steps.add(addAgain());
    steps.add(new Step.Run(new FullBackup.Input(volume(), null, record().unlessPrimary(archive))));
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

  /** What an unreachable archive has is unknown, so it must not be reported as having nothing. */
  private String elsewhere(String lost, String role) {
    List<String> unknown =
        record().copiesBut(lost).stream().filter(archive -> !evidence.answers(archive)).toList();
    return unknown.isEmpty()
        ? "which no other %s has".formatted(role)
        : "unless they are at %s, which cannot be reached now"
            .formatted(String.join(" or ", unknown));
  }

  /** With the same options, it is the same volume and keeps its existing data. */
  private Step addAgain() {
    ProtectionRecord record = record();
    Optional<Reply.OwnPlace> own = evidence.own();
    boolean isLogged = record.kind() == VolumeKind.LOGGED;
    boolean isOwn = isLogged && own.filter(its -> its.data().equals(record.device())).isPresent();
    Optional<String> log =
        record
            .log()
            .map(LogPlan::path)
            .filter(path -> own.filter(its -> its.log().equals(path)).isEmpty());
    return new Step.Run(
        new AddVolume.Input(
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
    return new Step.Run(new RestoreSource.Input(volume(), null, null, null, null, archive, null));
  }

  /** Restores in place, if a storage can do that. */
  private Remedy restore(Way way, Copy from) {
    boolean isThere = evidence.answers(record().storage());
    if (isThere && record().source().machine().isPresent())
      return Remedy.byHand(
          "attach the disk to its virtual machine again, or restore the machine: backstay vm restore --help. If the disk was removed on purpose, and you no longer need its restore points: backstay volume clear "
              + volume());
    Step restore =
        isThere
            ? restoreInPlace(from)
            : new Step.Run(
                new Restore.Input(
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
    if (evidence.putBack().isPresent())
      return new Remedy(
          way,
          List.of(restore),
          "writes since the storage was replaced by an older copy",
          "if you want to keep what the volume has now, do this instead: " + keepData());
    Optional<String> since =
        evidence
            .at(from.server())
            .flatMap(Lateness::upToDateAt)
            .map(at -> "writes after " + at.truncatedTo(ChronoUnit.SECONDS));
    boolean mayHaveLog =
        record().kind() == VolumeKind.LOGGED && evidence.at(record().storage()).isPresent();
    return new Remedy(
        way,
        List.of(restore),
        since
            .map(lost -> mayHaveLog ? lost + ", unless it is still in the volume's log" : lost)
            .orElse("data that no archive has"),
        isLogGone()
            ? "%s still has the data, perhaps newer than the archive. To keep them, do this instead: %s"
                .formatted(record().storage(), keepData())
            : "if the device still exists, attach it again instead: then nothing is lost");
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
