package io.backstay.diagnosis;

import java.util.List;

/**
 * The chosen remedy for a finding.
 *
 * @param from the copy that the remedy uses or waits for
 * @param ruledOut better remedies that are not currently possible
 */
public record Choice(Way way, Copy from, List<RuledOut> ruledOut) {
  /** A remedy that is not currently possible. */
  public record RuledOut(Way way, String why) {}

  public Choice {
    ruledOut = List.copyOf(ruledOut);
  }
}
