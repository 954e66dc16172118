package io.backstay.archive.points;

import static io.backstay.archive.points.HistoryFixture.VOLUME;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.archive.diffs.DiffGenerator;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.model.ErrorCode;
import io.backstay.model.Hold;
import io.backstay.model.OperationReport;
import io.backstay.model.OperationReport.State;
import io.backstay.model.PointRemovalPreview;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.Work;
import io.backstay.wire.Command;
import io.backstay.wire.ScrubInfo;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * A read error hides all points of an image. Retention deletes images without points, so it must
 * wait (rule T2).
 */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class RetentionDuringReadErrorsIT {
  private static final int SECTORS = 1001;
  private static final int CUTS_PER_DAY = 17_280;
  private static final long LABELLED = 2;
  private static final RetentionPolicy LAST_ONE =
      new RetentionPolicy(1, Duration.ZERO, 0, 0, 0, 0, 0, ZoneOffset.UTC);

  private volatile Instant now = Instant.parse("2027-01-01T00:00:00Z");
  private final HistoryFixture fixture = new HistoryFixture(() -> now);
  private final Random random = new Random(11);
  private final DiffGenerator history = new DiffGenerator(random, SECTORS, 1, 0);

  @BeforeEach
  void hideThePointsOfTheFirstImage() throws Exception {
    fixture.start();
    fixture.add(SECTORS * 512L);
    for (long gid = 1; gid <= 6; gid++) {
      history.write(10);
      boolean isLabelled = gid == LABELLED;
      fixture.send(history.cut(isLabelled, Optional.of("before-upgrade").filter(_ -> isLabelled)));
    }
    fixture.addImage(history, 0, 1, random);
    fixture.addImage(history, 4, 4, random);
    fixture.run("set", HistoryFixture.setRetentionWork(LAST_ONE));

    fixture.disk.failReads("/state/volumes/vol0/diffs/1-0-1.side", 0, Long.MAX_VALUE);
    fixture.stop();
    fixture.start();
    assertThat(fixture.gids()).containsExactly(4L, 5L, 6L);
  }

  @AfterEach
  void stop() throws Exception {
    fixture.stop();
  }

  @Test
  void retentionIsSuspendedUntilTheDiffIsReadable() throws Exception {
    OperationReport suspended = retain("first");
    assertThat(suspended.error().orElseThrow().code()).isEqualTo(ErrorCode.WRONG_STATE);
    assertThat(suspended.error().orElseThrow().found()).contains("Input/output error");

    fixture.disk.clearFaults();
    assertThat(retain("second").state()).isEqualTo(State.DONE);
    assertThat(fixture.gids()).doesNotContain(5L);
    assertThat(fixture.image(LABELLED)).isEqualTo(history.imageAt(LABELLED));
  }

  @Test
  void aDryRunReportsTheSuspension() throws Exception {
    assertThatThrownBy(this::dryRun).hasMessageContaining("retention is suspended");

    fixture.disk.clearFaults();
    assertThat(dryRun().removed()).isPositive();
  }

  @Test
  void aDryRunDoesNotShortenTheSuspension() throws Exception {
    assertThatThrownBy(this::dryRun).hasMessageContaining("retention is suspended");
    now = now.plus(Duration.ofDays(8));
    assertThat(retain("first").state()).isNotEqualTo(State.DONE);

    now = now.plus(Duration.ofDays(8));
    assertThat(dryRun().removed()).isPositive();
  }

  private PointRemovalPreview dryRun() throws Exception {
    return fixture
        .role
        .previewRetention(Command.PreviewRetention.forCurrentPolicy(VOLUME))
        .summary();
  }

  @Test
  void theHiddenPointsAreReportedWithoutWaitingForTheScrub() throws Exception {
    assertThat(reportedDamage().orElseThrow().files())
        .singleElement()
        .asString()
        .contains("the points from gid 1 up to the next backup cannot be restored");

    fixture.disk.clearFaults();
    fixture.histories.diffStore(VOLUME).retryUnreadable();
    assertThat(reportedDamage()).isEmpty();
  }

  private Optional<ScrubInfo.Damage> reportedDamage() {
    return fixture.scrubber.scrubInfoOfVolume(fixture.store.get(VOLUME)).flatMap(ScrubInfo::damage);
  }

  @Test
  void aDiffThatStaysUnreadableSuspendsRetentionForAWeek() throws Exception {
    retain("first");
    now = now.plus(Duration.ofDays(6));
    assertThat(retain("second").state()).isNotEqualTo(State.DONE);

    now = now.plus(Duration.ofDays(2));
    assertThat(retain("third").state()).isEqualTo(State.DONE);
    assertThat(fixture.store.get(VOLUME).images()).hasSize(1);
  }

  @Test
  void aCorruptDiffSuspendsRetentionToo() throws Exception {
    fixture.disk.clearFaults();
    DiffStore diffs = fixture.histories.diffStore(VOLUME);
    diffs.retryUnreadable();
    diffs.excludeUnreadable(diffs.all().getFirst(), "checksum mismatch");

    assertThat(retain("first").error().orElseThrow().found()).contains("checksum mismatch");
    assertThat(fixture.store.get(VOLUME).images()).hasSize(2);
  }

  @Test
  void anotherUnreadableDiffStartsANewSuspension() throws Exception {
    retain("first");
    now = now.plus(Duration.ofDays(8));
    DiffStore diffs = fixture.histories.diffStore(VOLUME);
    diffs.excludeUnreadable(diffs.all().getFirst(), "bad sector");

    assertThat(retain("second").state()).isNotEqualTo(State.DONE);
  }

  @Test
  void aHeldPointKeepsItsImageAfterThatWeek() throws Exception {
    Hold hold = new Hold("export", LABELLED, now.plus(Duration.ofDays(30)));
    fixture.store.update(VOLUME, before -> before.withHold(hold));
    // Retention keeps the first point of each of the last 7 days. After nine days, it therefore
    // tries to remove the oldest listed point.
    for (int day = 0; day < 9; day++) fixture.send(history.mergedCuts(CUTS_PER_DAY, 1));
    retain("first");
    now = now.plus(Duration.ofDays(8));
    assertThat(retain("second").state()).isEqualTo(State.DONE);

    fixture.disk.clearFaults();
    fixture.histories.diffStore(VOLUME).retryUnreadable();
    assertThat(fixture.image(LABELLED)).isEqualTo(history.imageAt(LABELLED));
  }

  @Test
  void aFullDiskKeepsAnImageThatHiddenPointsMayNeed() throws Exception {
    fixture.addImage(history, 0, 0, random);
    assertThat(fixture.run("delete", HistoryFixture.deleteWork(0)).state()).isEqualTo(State.DONE);

    assertThat(fixture.trash.purgeForSpace()).isFalse();
  }

  @Test
  void aFullDiskPurgesADeletedImageAfterTheUnreadableDiff() throws Exception {
    fixture.addImage(history, 5, 5, random);
    fixture.addImage(history, 6, 6, random);
    assertThat(fixture.run("delete", HistoryFixture.deleteWork(5)).state()).isEqualTo(State.DONE);

    assertThat(fixture.trash.purgeForSpace()).isTrue();
    assertThat(fixture.image(6)).isEqualTo(history.imageAt(6));
  }

  private OperationReport retain(String operation) throws Exception {
    return fixture.run(operation, new Work.Retain());
  }
}
