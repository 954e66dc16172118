package io.backstay.wire;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * What an archive's scrub knows about a volume.
 *
 * @param unreadSince every stored byte was read or written after this time
 * @param damage what the scrub has found and nothing has healed yet
 */
public record ScrubInfo(
    Instant unreadSince, @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Damage> damage) {
  /** An archive reads every byte within this time. */
  public static final Duration PERIOD = Duration.ofDays(14);

  public boolean isOverdue(Instant now) {
    return unreadSince.plus(PERIOD).isBefore(now);
  }

  /**
   * @param found when the scrub last found new damage
   * @param files describes each damaged file, with the points that depend on it
   * @param comparable whether a hash backup can read past the damage, and so make good points
   */
  public record Damage(Instant found, List<String> files, boolean comparable) {
    public Damage {
      files = List.copyOf(files);
    }
  }
}
