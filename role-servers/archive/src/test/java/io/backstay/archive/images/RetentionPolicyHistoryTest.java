package io.backstay.archive.images;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.images.RetentionPolicyHistory.ReplacedPolicy;
import io.backstay.model.RetentionPolicy;
import io.backstay.wire.Cbor;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Replaced policies and acknowledgements do not depend on the ledger (rules G11, U13 and U14). */
class RetentionPolicyHistoryTest {
  private static final ArchiveVolumeMetadata NEW = ArchiveVolumeMetadata.empty("vol0");

  private static Instant day(int day) {
    return Instant.parse("2027-01-01T00:00:00Z").plus(Duration.ofDays(day));
  }

  private static Optional<RetentionPolicy> last(int count) {
    return Optional.of(new RetentionPolicy(count, Duration.ZERO, 0, 0, 0, 0, 0, ZoneOffset.UTC));
  }

  @Test
  void aPolicyThatIsReplacedAfterFiveYearsWaitsSevenDays() throws Exception {
    ArchiveVolumeMetadata volume =
        NEW.withOwnRetentionPolicy(last(100), day(0)).withOwnRetentionPolicy(last(2), day(1825));
    RetentionPolicyHistory stored =
        Cbor.read(Cbor.write(volume), ArchiveVolumeMetadata.class).policies();
    assertThat(stored.lastSet()).contains(day(1825));
    assertThat(stored.policiesInGracePeriod(day(1831)))
        .containsExactly(new ReplacedPolicy(last(100), day(1832)));
    assertThat(stored.policiesInGracePeriod(day(1832))).isEmpty();
  }

  @Test
  void theFirstPolicyDoesNotWaitUnlessKeepAllWasChosen() {
    assertThat(NEW.withOwnRetentionPolicy(last(2), day(0)).policies().replaced()).isEmpty();
    assertThat(NEW.withFallbackRetention(last(2).get(), day(0)).policies().replaced()).isEmpty();
    ArchiveVolumeMetadata chosen =
        NEW.withOwnRetentionPolicy(Optional.empty(), day(0))
            .withOwnRetentionPolicy(last(2), day(90));
    assertThat(chosen.policies().replaced())
        .containsExactly(new ReplacedPolicy(Optional.empty(), day(97)));
  }

  @Test
  void settingAPolicyAgainDoesNotPostponeItsFirstRun() {
    ArchiveVolumeMetadata volume =
        NEW.withOwnRetentionPolicy(last(2), day(0)).withOwnRetentionPolicy(last(2), day(5));
    assertThat(volume.policies().automaticFrom()).contains(day(1).minus(Duration.ofHours(1)));
    assertThat(volume.policies().replaced()).isEmpty();
    assertThat(volume.withOwnRetentionPolicy(Optional.empty(), day(6)).policies().automaticFrom())
        .isEmpty();
  }

  @Test
  void twoSharedPoliciesForOneVolumeProtectEachOthersPoints() {
    ArchiveVolumeMetadata volume = NEW;
    for (int day = 0; day < 100; day++)
      volume =
          volume
              .withFallbackRetention(last(100).get(), day(day))
              .withFallbackRetention(last(2).get(), day(day));
    assertThat(volume.policies().policiesInGracePeriod(day(100)))
        .extracting(ReplacedPolicy::policy)
        .containsExactly(last(100), last(2));
  }

  @Test
  void manyChangesCannotPushOutAPolicy() {
    ArchiveVolumeMetadata volume = NEW.withOwnRetentionPolicy(last(1000), day(0));
    for (int i = 1; i < 100; i++) volume = volume.withOwnRetentionPolicy(last(i), day(1));
    assertThat(volume.policies().policiesInGracePeriod(day(7)))
        .hasSize(RetentionPolicyHistory.REPLACED_MAX)
        .contains(new ReplacedPolicy(Optional.empty(), day(8)));
  }
}
