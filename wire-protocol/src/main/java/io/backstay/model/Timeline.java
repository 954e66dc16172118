package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonValue;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * A summary of the restore points that one archive has for a span of time. Its size does not depend
 * on the number of points.
 *
 * @param from start of the span, and of the step with index 0
 * @param to end of the span, exclusive
 * @param oldest time of the volume's oldest point, even if it is outside the span
 * @param newest time of the volume's newest point, even if it is outside the span
 * @param unchangedUntil the volume is known to have matched its newest point until this time
 * @param points number of all points of the volume
 * @param steps only the steps that have a point, are continuous, or overlap a gap
 * @param gaps the gaps that overlap the span, oldest first
 * @param marks the marks of the points in the span, oldest first
 * @param more whether older gaps or marks were omitted; a shorter span reveals them
 */
public record Timeline(
    String archive,
    Instant from,
    Instant to,
    long stepMillis,
    Optional<Instant> oldest,
    Optional<Instant> newest,
    Optional<Instant> unchangedUntil,
    int points,
    List<TimeSlot> steps,
    List<Gap> gaps,
    List<NotablePoint> marks,
    boolean more) {
  public static final int STEPS_MAX = 500;

  /** Maximum number of gaps, and of marks of each kind. */
  public static final int LISTED_MAX = 500;

  /**
   * One of the equal parts of the span.
   *
   * @param first time of the step's first point; empty if it has none
   * @param continuous whether no writes are unaccounted for: between the volume's oldest and newest
   *     state, each moment of the step is close to a point, or in a period without writes
   * @param gap whether a gap overlaps the step
   * @param locked whether one of the step's points is locked
   */
  public record TimeSlot(
      int index,
      int points,
      Optional<Instant> first,
      Optional<Instant> last,
      boolean continuous,
      boolean gap,
      boolean locked) {}

  /**
   * A period without points in which continuous backup was interrupted. Retention never creates a
   * gap, but widens one if it removes the adjacent points.
   *
   * @param reason what the archive knows about the interruption
   */
  public record Gap(Instant from, Instant to, String reason) {}

  /**
   * A notable point.
   *
   * @param time time of the point
   */
  public record NotablePoint(Kind kind, long gid, Instant time, String text) {
    public enum Kind {
      LABEL,
      PROOF,
      LOCK;

      @JsonValue
      public String externalName() {
        return name().toLowerCase(Locale.ROOT);
      }
    }
  }
}
