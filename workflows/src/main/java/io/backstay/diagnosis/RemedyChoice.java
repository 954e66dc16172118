package io.backstay.diagnosis;

import java.util.List;

/**
 * The chosen remedy for a finding.
 *
 * @param from the copy that the remedy uses or waits for
 * @param ruledOut better remedies that are not currently possible
 */
public record RemedyChoice(RemedyKind kind, VolumeCopy from, List<RejectedRemedy> ruledOut) {
  /** A remedy that is not currently possible. */
  public record RejectedRemedy(RemedyKind kind, String reason) {}

  public RemedyChoice {
    ruledOut = List.copyOf(ruledOut);
  }
}
