package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import java.util.Optional;

/**
 * A position in a volume's log at which a diff can end, so that the volume can be restored as of
 * that moment. A cut lies between two packs, in the durable part of the log.
 *
 * @param session number of the log's session
 * @param lsid the image at this cut includes all writes before this log position
 * @param gid one more than the previous cut's gid in this session
 * @param time time of the cut, by the storage server's wall clock; at that time, the volume still
 *     had exactly the cut's content. With {@code clockSet} subtracted, cut times never decrease. If
 *     several cuts have the same time, looking up that time selects the newest cut
 * @param firstWrite time of the first write after the previous cut; empty if there was none, or if
 *     it is not known
 * @param explicit whether a user requested the cut as a snapshot; a merge never removes such a cut
 * @param operation the operation that requested it, if any
 * @param volumeBytes size of the volume; missing in the first cut of a session
 * @param clockSet total correction of the wall clock since the first cut of the volume, positive or
 *     negative; empty if it is zero
 * @param random distinguishes two cuts with the same gid; empty for a plain volume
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

  public static final int LABEL_CHARACTERS_MAX = 200;

  /** Wall-clock corrections smaller than this are ignored. */
  public static final Duration CLOCK_SET_MIN = Duration.ofSeconds(2);

  public Cut {
    Objects.requireNonNull(time, "time");
    Objects.requireNonNull(firstWrite, "firstWrite");
    Objects.requireNonNull(label, "label");
    if (session < 1 || lsid < 0 || gid < 0)
      throw new IllegalArgumentException(
          "invalid cut: session %d, lsid %d, gid %d".formatted(session, lsid, gid));
    if (label.isPresent()
        && (!explicit || label.get().isBlank() || label.get().length() > LABEL_CHARACTERS_MAX))
      throw new IllegalArgumentException(
          "invalid cut label '%s': only a snapshot can have a label, and it must have 1 to %d characters"
              .formatted(label.get(), LABEL_CHARACTERS_MAX));
  }

  /**
   * @throws IllegalArgumentException if a snapshot cannot have this label
   */
  public static void validateLabel(String label) {
    if (label.isBlank() || label.length() > LABEL_CHARACTERS_MAX)
      throw new IllegalArgumentException(
          "a label must have 1 to %d characters, not '%s'".formatted(LABEL_CHARACTERS_MAX, label));
  }

  /**
   * A number that distinguishes this cut from another with the same gid. A storage server reissues
   * gids if its disk was replaced by an older copy. Half of the number is derived from the position
   * and time; the other half is random.
   */
  public long fingerprint() {
    return random
        .map(number -> positionAndTimeHash() >>> 32 << 32 | Integer.toUnsignedLong(number))
        .orElseGet(this::positionAndTimeHash);
  }

  /** Whether the given value is this cut's {@link #fingerprint}. */
  public boolean hasFingerprint(long fingerprint) {
    return fingerprint == fingerprint();
  }

  private long positionAndTimeHash() {
    long mixed = mix(lsid * 0x9E3779B97F4A7C15L + time.getEpochSecond());
    return mix(mixed + time.getNano());
  }

  private static long mix(long value) {
    long half = (value ^ (value >>> 32)) * 0xD6E8FEB86659FD93L;
    return half ^ (half >>> 32);
  }

  /** The cut's time with all clock corrections removed. It never decreases from cut to cut. */
  public Instant removeClockCorrections() {
    return removeClockCorrections(time);
  }

  /** Adjusts a wall-clock time by removing the clock corrections recorded in this cut. */
  public Instant removeClockCorrections(Instant wallTime) {
    return wallTime.minus(clockSet.orElse(Duration.ZERO));
  }

  /** The reverse of {@link #removeClockCorrections(Instant)}. */
  public Instant addClockCorrections(Instant steady) {
    return steady.plus(clockSet.orElse(Duration.ZERO));
  }

  @Override
  public String toString() {
    return "gid %d (session %d, lsid %d)".formatted(gid, session, lsid);
  }
}
