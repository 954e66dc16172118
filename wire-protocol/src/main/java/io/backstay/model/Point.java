package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonValue;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.time.Instant;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;

/**
 * A restorable point of a volume on an archive.
 *
 * @param time the moment that the point captures, in UTC; for a plain volume, the start of the
 *     backup
 * @param clean whether the image has exactly generation {@code gid}
 * @param sizeBytes size of the image, which is the size of a restore
 * @param storedBytes uncompressed size of the image's data, without zeroes
 * @param proof evidence that nobody wrote to the source while it was read
 * @param explicit whether a user requested the point; a merge never removes such a point
 * @param quietUntil end of the period without writes that began at {@code time}; empty if unknown
 * @param timeRange range of possible times, if the clock was corrected around {@code time}
 * @param lockedUntil nothing can remove the point before this time; set only in point listings
 */
@RecordBuilder
public record Point(
    long gid,
    Instant time,
    Optional<String> label,
    boolean clean,
    long sizeBytes,
    long storedBytes,
    ConsistencyProof proof,
    boolean explicit,
    Optional<Instant> quietUntil,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<TimeRange> timeRange,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Instant> lockedUntil) {
  /** The range of possible times, both ends included. */
  public record TimeRange(Instant earliest, Instant latest) {
    public TimeRange {
      if (latest.isBefore(earliest))
        throw new IllegalArgumentException("from %s to %s".formatted(earliest, latest));
    }
  }

  /** A point whose time is not in doubt. */
  public Point(
      long gid,
      Instant time,
      Optional<String> label,
      boolean clean,
      long sizeBytes,
      long storedBytes,
      ConsistencyProof proof,
      boolean explicit,
      Optional<Instant> quietUntil) {
    this(
        gid,
        time,
        label,
        clean,
        sizeBytes,
        storedBytes,
        proof,
        explicit,
        quietUntil,
        Optional.empty(),
        Optional.empty());
  }

  /** A point for an image, with no information about later writes. */
  public Point(
      long gid,
      Instant time,
      Optional<String> label,
      boolean clean,
      long sizeBytes,
      long storedBytes,
      ConsistencyProof proof) {
    this(gid, time, label, clean, sizeBytes, storedBytes, proof, true, Optional.empty());
  }

  /** Evidence that nobody wrote to the source while it was read. */
  public enum ConsistencyProof {
    /** The source was read from a frozen copy, or the image was corrected from the log. */
    FROZEN,
    /** The change stamps show that nothing was written meanwhile. */
    UNCHANGED,
    /** There is no evidence: shown as "unproven". */
    UNPROVEN,
    /** Read from a frozen copy, taken while the guest's file systems were frozen. */
    CONSISTENT,
    /** Frozen while the VM was running: its file systems look as they would after a power loss. */
    CRASH_CONSISTENT,
    /** Crash-consistent, and captured by the continuous backup of a VM. */
    CONTINUOUS;

    @JsonValue
    public String externalName() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  public Point {
    Objects.requireNonNull(time, "time");
    Objects.requireNonNull(proof, "proof");
    if (gid < 0) throw new IllegalArgumentException("gid is negative: " + gid);
  }

  /** A copy of this point with the given lock expiry. */
  public Point withLockUntil(Instant end) {
    return PointBuilder.builder(this).lockedUntil(Optional.of(end)).build();
  }

  /** A copy of this point with different evidence about its time. */
  public Point withTimeBounds(Optional<Instant> newQuietUntil, Optional<TimeRange> newTimeRange) {
    return PointBuilder.builder(this).quietUntil(newQuietUntil).timeRange(newTimeRange).build();
  }

  /** The earliest time at which the volume may have had this state. */
  public Instant earliestPossibleTime() {
    return timeRange.map(TimeRange::earliest).orElse(time);
  }

  /** The time by which the volume had certainly reached this state. */
  public Instant latestPossibleTime() {
    return timeRange.map(TimeRange::latest).orElse(time);
  }

  /**
   * Whether the volume had exactly these bytes at the given time. Always false if the point's time
   * is in doubt, because it is not known how long the clock was wrong.
   */
  public boolean matchesVolumeAt(Instant then) {
    return timeRange.isEmpty() && !then.isBefore(time) && !then.isAfter(unchangedUntil());
  }

  /** The earliest time at which the first write after this point may have occurred. */
  public Instant earliestNextWrite() {
    return timeRange.map(TimeRange::earliest).orElse(unchangedUntil());
  }

  /** The time until which the volume is known to have stayed in this state. */
  public Instant unchangedUntil() {
    return quietUntil.orElse(time);
  }
}
