package io.backstay.client.recovery;

import io.backstay.client.status.DoctorReport;
import io.backstay.client.status.Finding;
import java.util.List;
import java.util.Optional;

/**
 * The steps of a recovery, in order (docs/reference/schemas/recover-plan.json). After each step,
 * the facts are collected again, so later steps may turn out to be unnecessary, and others may be
 * added.
 */
public record RecoveryPreview(List<Step> steps) {
  /**
   * @param what the volume or server
   * @param first a manual step that must be done beforehand
   * @param command the equivalent command
   */
  public record Step(
      String what,
      String finding,
      String remedy,
      Optional<String> first,
      Optional<String> command,
      boolean needsApproval,
      Optional<String> loses) {
    private static Step of(Finding finding) {
      return new Step(
          finding.volume().or(finding::server).orElse("group"),
          String.join("; ", finding.evidence()),
          finding.remedy(),
          finding.first(),
          finding.next(),
          finding.needsApproval(),
          finding.loses());
    }
  }

  public static RecoveryPreview of(DoctorReport diagnosis) {
    return new RecoveryPreview(diagnosis.findings().stream().map(Step::of).toList());
  }
}
