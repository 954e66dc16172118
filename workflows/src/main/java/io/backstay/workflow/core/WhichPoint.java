package io.backstay.workflow.core;

import io.backstay.model.Cut;
import io.backstay.model.ProtectionRecord;
import io.backstay.policy.PointChoice;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * Selects a point by gid, time or label; the default is the newest point. Used in inputs and on the
 * command line.
 *
 * @param at selects the newest point that is valid for this time (rule M4)
 * @param maxGap how much older than {@code at} the point may be, such as "15m"; null for the
 *     volume's default
 */
public record WhichPoint(Long gid, Instant at, String label, String maxGap) {
  public static final WhichPoint NEWEST = new WhichPoint(null, null, null, null);

  public WhichPoint {
    if (Stream.of(gid, at, label).filter(Objects::nonNull).count() > 1) {
      throw new IllegalArgumentException(
          "specify only one of 'gid', 'at' and 'label'; got gid %s, at %s, label %s"
              .formatted(gid, at, label));
    }
    if (label != null && label.length() > Cut.LABEL_CHARACTERS_MAX)
      throw new IllegalArgumentException(
          "a label can have at most %d characters".formatted(Cut.LABEL_CHARACTERS_MAX));
    if (gid != null && gid < 0) throw new IllegalArgumentException("gid is negative: " + gid);
    if (maxGap != null && at == null) {
      throw new IllegalArgumentException("'maxGap' requires 'at'");
    }
    if (maxGap != null) Span.parse(maxGap);
  }

  /**
   * @throws IllegalArgumentException if no point is given
   */
  public void requireNamed() {
    if (isNewest())
      throw new IllegalArgumentException(
          "no restore point was specified: set 'gid', 'at' or 'label'");
  }

  /** Whether no point is given. */
  public boolean isNewest() {
    return gid == null && at == null && label == null;
  }

  public PointChoice.Wanted wanted(ProtectionRecord record) {
    return wanted(PointChoice.maxGap(record));
  }

  /**
   * @param usualGap applies if no {@code maxGap} is given
   */
  public PointChoice.Wanted wanted(Duration usualGap) {
    if (gid != null) return new PointChoice.Wanted.Gid(gid);
    if (label != null) return new PointChoice.Wanted.Label(label);
    if (at == null) return new PointChoice.Wanted.Newest();
    return new PointChoice.Wanted.At(at, maxGap == null ? usualGap : Span.parse(maxGap));
  }

  @Override
  public String toString() {
    if (gid != null) return "gid " + gid;
    if (label != null) return "label " + label;
    return at == null ? "the newest point" : at.toString();
  }
}
