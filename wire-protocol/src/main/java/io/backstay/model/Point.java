package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonValue;
import java.time.Instant;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;

/**
 * A restorable point of a volume at an archive.
 *
 * @param time moment whose state the point has, in UTC; for a plain volume the beginning of the
 *     backup
 * @param clean whether the image has exactly generation {@code gid}
 * @param sizeBytes size of the image, which is the size of a restore (rule L9)
 * @param storedBytes disk space of its image at the archive
 * @param proof evidence that nobody wrote to the source while it was read (rule L10)
 * @param explicit whether somebody asked for it, so that a merge never removes it
 * @param quietUntil nothing was written between {@code time} and this time (rule M4); empty without
 *     evidence
 * @param doubt range of possible times, if the clock was corrected around {@code time} (rule M4)
 * @param lockedUntil nothing can remove the point before this time (rule T1); present in lists of
 *     points
 */
public record Point(
    long gid,
    Instant time,
    Optional<String> label,
    boolean clean,
    long sizeBytes,
    long storedBytes,
    Proof proof,
    boolean explicit,
    Optional<Instant> quietUntil,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Doubt> doubt,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Instant> lockedUntil) {
  /** The range of possible times, both ends included. */
  public record Doubt(Instant earliest, Instant latest) {
    public Doubt {
      if (latest.isBefore(earliest))
        throw new IllegalArgumentException("from %s to %s".formatted(earliest, latest));
    }
  }

  /** The point as its archive stores it, without a lock. */
  public Point(
      long gid,
      Instant time,
      Optional<String> label,
      boolean clean,
      long sizeBytes,
      long storedBytes,
      Proof proof,
      boolean explicit,
      Optional<Instant> quietUntil,
      Optional<Doubt> doubt) {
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
        doubt,
        Optional.empty());
  }

  /** A point with a certain time. */
  public Point(
      long gid,
      Instant time,
      Optional<String> label,
      boolean clean,
      long sizeBytes,
      long storedBytes,
      Proof proof,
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
        Optional.empty());
  }

  /** An image without evidence of later writes. */
  public Point(
      long gid,
      Instant time,
      Optional<String> label,
      boolean clean,
      long sizeBytes,
      long storedBytes,
      Proof proof) {
    this(gid, time, label, clean, sizeBytes, storedBytes, proof, true, Optional.empty());
  }

  /** Evidence that nobody wrote to the source while it was read (rule L10). */
  public enum Proof {
    /** It was read from a frozen copy, or the log has made it exact. */
    FROZEN,
    /** The change stamps show that nothing was written meanwhile. */
    UNCHANGED,
    /** There is no evidence: shown as "unproven". */
    UNPROVEN,
    /** Frozen while the guest's file systems were frozen, too (rule V7). */
    CONSISTENT,
    /** Frozen while a machine ran: its file systems are as after a power failure. */
    CRASH_CONSISTENT;

    @JsonValue
    public String word() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  public Point {
    Objects.requireNonNull(time, "time");
    Objects.requireNonNull(proof, "proof");
    if (gid < 0) throw new IllegalArgumentException("gid is negative: " + gid);
  }

  /** The same point, with the end of its lock. */
  public Point lockedUntil(Instant end) {
    return new Point(
        gid,
        time,
        label,
        clean,
        sizeBytes,
        storedBytes,
        proof,
        explicit,
        quietUntil,
        doubt,
        Optional.of(end));
  }

  /** The same point, with other evidence about its time. */
  public Point with(Optional<Instant> newQuietUntil, Optional<Doubt> newDoubt) {
    return new Point(
        gid,
        time,
        label,
        clean,
        sizeBytes,
        storedBytes,
        proof,
        explicit,
        newQuietUntil,
        newDoubt,
        lockedUntil);
  }

  /** Before this time, the volume was different. */
  public Instant earliest() {
    return doubt.map(Doubt::earliest).orElse(time);
  }

  /** At this time at the latest, the volume had this state. */
  public Instant latest() {
    return doubt.map(Doubt::latest).orElse(time);
  }

  /**
   * Whether the volume had exactly these bytes at that time (rule M4). Always false for a point in
   * doubt, because it is not known how long the clock was wrong.
   */
  public boolean isSurelyAt(Instant then) {
    return doubt.isEmpty() && !then.isBefore(time) && !then.isAfter(unchangedUntil());
  }

  /** Nothing was written after this point until at least this time. */
  public Instant unchangedUntil() {
    return quietUntil.orElse(time);
  }
}
