package io.backstay.workflow.core;

import io.backstay.model.Cut;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.PointFinder;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * Selects a point by gid, time or label; the default is the newest point. Used in inputs and on the
 * command line.
 *
 * @param at selects the newest point that is valid for this time
 * @param maxGap longest period of missing writes before {@code at}, such as "15m"; null for the
 *     volume's default
 */
public record PointSelector(Long gid, Instant at, String label, String maxGap) {
  public static final PointSelector NEWEST = new PointSelector(null, null, null, null);

  public PointSelector {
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
    if (maxGap != null) DurationParser.parse(maxGap);
  }

  /**
   * @throws IllegalArgumentException if no point is given
   */
  public void requireSpecified() {
    if (isNewest())
      throw new IllegalArgumentException(
          "no restore point was specified: set 'gid', 'at' or 'label'");
  }

  /** Whether no point is given. */
  public boolean isNewest() {
    return gid == null && at == null && label == null;
  }

  public PointFinder.Query toQuery(VolumeRecord record) {
    return toQuery(PointFinder.defaultMaxGap(record));
  }

  /**
   * @param defaultGap applies if no {@code maxGap} is given
   */
  public PointFinder.Query toQuery(Duration defaultGap) {
    if (gid != null) return new PointFinder.Query.ByGid(gid);
    if (label != null) return new PointFinder.Query.ByLabel(label);
    if (at == null) return new PointFinder.Query.Newest();
    return new PointFinder.Query.ByTime(
        at, maxGap == null ? defaultGap : DurationParser.parse(maxGap));
  }

  @Override
  public String toString() {
    if (gid != null) return "gid " + gid;
    if (label != null) return "label " + label;
    return at == null ? "the newest point" : at.toString();
  }
}
