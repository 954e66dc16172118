package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import java.util.Optional;

/**
 * A position in a volume's log at which a diff can end, so that the volume can be restored as of
 * that moment (rule M1). It lies between two packs, in durable log.
 *
 * @param session number of the log's session (rule M2)
 * @param lsid the image at this cut contains all log before this position
 * @param gid one more than that of the cut before it in this session
 * @param time moment of the cut, by the wall clock of the storage: nothing was written between the
 *     last write before the cut and this time. Minus {@code clockSet}, it is never earlier than
 *     that of the cut before (rule M4). If several cuts have the same time, it is valid for the
 *     newest one
 * @param firstWrite time of the first write after the previous cut; empty if there was none, or if
 *     it is not known
 * @param explicit whether it is a snapshot that somebody asked for, which a merge never removes
 * @param operation the operation that requested it, if any (rule K3)
 * @param volumeBytes size of the volume (rule L9); missing in the first cut of a session
 * @param clockSet total correction of the wall clock since the first cut of the volume, positive or
 *     negative; empty if it is zero
 * @param random distinguishes two cuts with the same gid (rule P3); empty for a plain volume
 */
public record Cut(
    int session,
    long lsid,
    long gid,
    Instant time,
    Optional<Instant> firstWrite,
    boolean explicit,
    Optional<String> label,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> operation,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Long> volumeBytes,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Duration> clockSet,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Integer> random) {
  public Cut(
      int session,
      long lsid,
      long gid,
      Instant time,
      Optional<Instant> firstWrite,
      boolean explicit,
      Optional<String> label) {
    this(session, lsid, gid, time, firstWrite, explicit, label, Optional.empty());
  }

  /** A cut without a known size of the volume. */
  public Cut(
      int session,
      long lsid,
      long gid,
      Instant time,
      Optional<Instant> firstWrite,
      boolean explicit,
      Optional<String> label,
      Optional<String> operation) {
    this(
        session,
        lsid,
        gid,
        time,
        firstWrite,
        explicit,
        label,
        operation,
        Optional.empty(),
        Optional.empty(),
        Optional.empty());
  }

  public static final int LABEL_CHARACTERS_MAX = 200;

  /** Smaller corrections of the wall clock are ignored. */
  public static final Duration CLOCK_SET_MIN = Duration.ofSeconds(2);

  public Cut {
    Objects.requireNonNull(time, "time");
    Objects.requireNonNull(firstWrite, "firstWrite");
    Objects.requireNonNull(label, "label");
    if (session < 1 || lsid < 0 || gid < 0)
      throw new IllegalArgumentException(
          "a cut of session %d at lsid %d with gid %d".formatted(session, lsid, gid));
    if (label.isPresent()
        && (!explicit || label.get().isBlank() || label.get().length() > LABEL_CHARACTERS_MAX))
      throw new IllegalArgumentException(
          "the label '%s' of a cut: only a snapshot has one, of 1 to %d characters"
              .formatted(label.get(), LABEL_CHARACTERS_MAX));
  }

  /**
   * A number that distinguishes this cut from another one with the same gid. This happens if the
   * storage's disk was replaced by an older copy, because it then assigns the same gids again (rule
   * P3). Half of it comes from position and time, the other half is random.
   */
  public long mark() {
    return random
        .map(number -> placeAndTime() >>> 32 << 32 | Integer.toUnsignedLong(number))
        .orElseGet(this::placeAndTime);
  }

  /** Whether this is the {@link #mark} of this cut. */
  public boolean hasMark(long mark) {
    return mark == mark();
  }

  private long placeAndTime() {
    long mixed = mix(lsid * 0x9E3779B97F4A7C15L + time.getEpochSecond());
    return mix(mixed + time.getNano());
  }

  private static long mix(long value) {
    long half = (value ^ (value >>> 32)) * 0xD6E8FEB86659FD93L;
    return half ^ (half >>> 32);
  }

  /**
   * The time of the cut by a clock that was never corrected. It never decreases from cut to cut.
   */
  public Instant steady() {
    return steady(time);
  }

  /** Converts a time of this cut's wall clock to that of a clock that was never corrected. */
  public Instant steady(Instant shown) {
    return shown.minus(clockSet.orElse(Duration.ZERO));
  }

  /** The reverse of {@link #steady(Instant)}. */
  public Instant shown(Instant steady) {
    return steady.plus(clockSet.orElse(Duration.ZERO));
  }

  @Override
  public String toString() {
    return "gid %d (session %d, lsid %d)".formatted(gid, session, lsid);
  }
}
