package io.backstay.point;

import io.backstay.command.RetentionSurvey;
import io.backstay.diagnosis.CopyRetention;
import io.backstay.model.ProtectionRecord;
import io.backstay.terminal.Quantity;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * What {@code retain set} reports after the archive has stored the policy.
 *
 * @param retention empty if the archive did not answer afterwards
 * @param preview what the policy by itself would remove now; empty for {@code --keep-all}
 * @param firstRun empty if it is over, or if an operator's schedule decides it
 * @param withoutPolicy other archives of the volume that keep all points
 * @param unknown other archives of the volume that did not answer
 */
record RetentionOutcome(
    Optional<CopyRetention> retention,
    Optional<RemovalPreview> preview,
    Optional<Instant> firstRun,
    List<String> withoutPolicy,
    List<String> unknown) {
  static RetentionOutcome of(
      RetentionSurvey survey,
      ProtectionRecord record,
      String archive,
      Optional<RemovalPreview> preview,
      Instant now) {
    List<String> withoutPolicy = new ArrayList<>();
    List<String> unknown = new ArrayList<>();
    for (String other : record.copiesBut(archive)) {
      Optional<CopyRetention> its = survey.at(record, other);
      if (its.isEmpty()) unknown.add(other);
      else if (its.get().policy().isEmpty()) withoutPolicy.add(other);
    }
    return new RetentionOutcome(
        survey.at(record, archive),
        preview,
        survey.firstRun(record, archive).filter(now::isBefore),
        withoutPolicy,
        unknown);
  }

  String text(String volume, String archive) {
    List<String> lines = new ArrayList<>();
    String now = retention.map(CopyRetention::words).orElse("has stored the policy");
    lines.add("%s: %s %s".formatted(volume, archive, now));
    if (retention.filter(CopyRetention::shared).isPresent())
      lines.add(
          "  the volume has no policy of its own now, so the shared one applies; see 'backstay policy list'");
    if (preview.isPresent()) lines.addAll(effects(volume, archive, preview.get()));
    for (String other : unknown)
      lines.add("  the policy at %s is unknown: no answer".formatted(other));
    return Quantity.times(String.join(System.lineSeparator(), lines));
  }

  private List<String> effects(String volume, String archive, RemovalPreview removal) {
    List<String> lines = new ArrayList<>();
    lines.add("  as of now, this policy " + removal.effect());
    if (retention.filter(CopyRetention::paused).isPresent())
      lines.add(
          "  nothing is removed until: backstay schedule resume "
              + retention.get().schedule().orElseThrow());
    else firstRun.ifPresent(at -> lines.add("  the first run is at %s, then daily".formatted(at)));
    lines.add(
        "  to see the next run point by point: backstay retain %s --archive %s --dry-run"
            .formatted(volume, archive));
    String options = retention.flatMap(CopyRetention::policy).orElse("--help");
    for (String other : withoutPolicy)
      lines.add(
          "  the copy at %2$s has no policy and keeps all points; to set the same one: backstay retain set %1$s --archive %2$s %3$s"
              .formatted(volume, other, options));
    return lines;
  }
}
