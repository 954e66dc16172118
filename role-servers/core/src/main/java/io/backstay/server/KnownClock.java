package io.backstay.server;

import io.backstay.metadata.DamagedMetadataException;
import io.backstay.metadata.MetadataFile;
import io.backstay.seam.Directory;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;

/**
 * The clock for holds and locks, stored so that it survives a restart (rules T1 and X10).
 *
 * @param boot identifies the boot of the host
 * @param zero {@link HoldClock#zero} during that boot
 * @param written the hold clock's time at the last write
 */
public record KnownClock(String boot, Instant zero, Instant written) {
  private static final String NAME = "clock";

  /**
   * Resumes the stored clock, so that locks do not expire early if the system clock was changed
   * before the server restarted.
   */
  public static void continueIn(Directory directory, String boot, HoldClock clock)
      throws IOException {
    var file = new MetadataFile<>(directory, NAME, KnownClock.class);
    Optional<KnownClock> known = load(file);
    Instant now = clock.now();
    if (known.filter(knownClock -> knownClock.boot().equals(boot)).isPresent())
      clock.continueFrom(known.get().zero());
    else if (known.filter(knownClock -> now.isBefore(knownClock.written())).isPresent())
      // Some hosts boot with the clock set to 1970. Do not store the corrected time: the comparison
      // runs again after each restart.
      clock.continueFrom(clock.zero().plus(Duration.between(now, known.get().written())));
    else file.publish(new KnownClock(boot, clock.zero(), now));
  }

  private static Optional<KnownClock> load(MetadataFile<KnownClock> file) throws IOException {
    try {
      return file.load();
    } catch (DamagedMetadataException e) {
      return Optional.empty(); // the clock starts over, as after a reboot
    }
  }
}
