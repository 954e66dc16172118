package io.backstay.server;

import io.backstay.metadata.DamagedMetadataException;
import io.backstay.metadata.MetadataFile;
import io.backstay.platform.Directory;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;

/**
 * The clock for holds and locks, stored so that it survives a restart.
 *
 * @param boot identifies the boot of the host
 * @param zero {@link HoldClock#origin} during that boot
 * @param written the hold clock's time at the last write
 */
public record SavedHoldClock(String boot, Instant zero, Instant written) {
  private static final String NAME = "clock";

  /**
   * Resumes the stored clock, so that locks do not expire early if the system clock was changed
   * before the server restarted.
   */
  public static void restore(Directory directory, String boot, HoldClock clock) throws IOException {
    var file = new MetadataFile<>(directory, NAME, SavedHoldClock.class);
    Optional<SavedHoldClock> known = load(file);
    Instant now = clock.now();
    if (known.filter(savedClock -> savedClock.boot().equals(boot)).isPresent())
      clock.resumeFrom(known.get().zero());
    else if (known.filter(savedClock -> now.isBefore(savedClock.written())).isPresent())
      // Some hosts boot with the clock set to 1970. Do not store the corrected time: the comparison
      // runs again after each restart.
      clock.resumeFrom(clock.origin().plus(Duration.between(now, known.get().written())));
    else file.writeDurably(new SavedHoldClock(boot, clock.origin(), now));
  }

  private static Optional<SavedHoldClock> load(MetadataFile<SavedHoldClock> file)
      throws IOException {
    try {
      return file.load();
    } catch (DamagedMetadataException e) {
      return Optional.empty(); // the clock starts over, as after a reboot
    }
  }
}
