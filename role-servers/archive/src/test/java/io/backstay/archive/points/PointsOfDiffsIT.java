package io.backstay.archive.points;

import static io.backstay.archive.points.HistoryFixture.*;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.archive.diffs.DiffGenerator;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.CorruptImageException;
import io.backstay.archive.images.ImageCompactor;
import io.backstay.archive.images.ImageCutInterval;
import io.backstay.archive.images.ImageFixture;
import io.backstay.archive.images.ImageInspector;
import io.backstay.archive.images.ImageStore;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.points.QuietTimeTracker.QuietReport;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Hold;
import io.backstay.model.OperationReport;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Point;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.wdiff.DiffRecord.Kind;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The points of a logged volume: an image and the diffs after it (rules X8 to X10 and L9). */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class PointsOfDiffsIT {
  private static final int SECTORS = 7001;
  private final HistoryFixture fixture = new HistoryFixture();
  private final Random random = new Random(11);
  private final DiffGenerator history = new DiffGenerator(random, SECTORS, 1, 0);

  @BeforeEach
  void start() throws Exception {
    fixture.start();
    fixture.add(2L * SECTORS * 512);
    history.write(40);
  }

  @AfterEach
  void stop() throws Exception {
    fixture.stop();
  }

  private void send(int cuts) throws Exception {
    for (DiffGenerator.GeneratedDiff generatedDiff : history.cuts(cuts, 20))
      fixture.send(generatedDiff);
  }

  /** Adds an image |1,3| and diffs up to gid 8. The points are 3 to 8. */
  private void takeDirtyImage() throws Exception {
    send(3);
    fixture.addImage(history, 1, 3, random);
    send(5);
  }

  private void assertEveryPointIsWhatTheVolumeWas() throws Exception {
    for (long gid : fixture.gids())
      assertThat(fixture.image(gid)).as("gid %d", gid).isEqualTo(history.imageAt(gid));
  }

  /** Rule Z4. */
  @Test
  void compactionAfterARestartShrinksTheImageUnderAnOpenReader() throws Exception {
    byte[] text = ImageFixture.text(1 << 20, 1);
    var cuts = new ImageCutInterval(history.session(), history.cut(0), history.cut(0));
    TestImages.add(fixture.store, HistoryFixture.VOLUME, cuts, text.length, _ -> text);
    fixture.stop();
    fixture.start();
    ImageStore images = fixture.histories.imageStore();
    ArchiveVolumeMetadata volume = fixture.store.get(HistoryFixture.VOLUME);
    assertThat(images.usage(fixture.store, volume).uncompactedBytes()).isGreaterThan(text.length);

    try (PointImage open = fixture.points.open(HistoryFixture.VOLUME, 0)) {
      new ImageCompactor(fixture.context, fixture.store, images).compactAll();
      assertThat(fixture.read(open)).isEqualTo(text);
    }

    assertThat(images.usage(fixture.store, volume).uncompactedBytes()).isZero();
    assertThat(images.usage(fixture.store, volume).fileBytes()).isLessThan(text.length * 6 / 10);
  }

  @Test
  void aDirtyImageIsNotAPointUntilTheDiffsUpToItsEndArrive() throws Exception {
    List<DiffGenerator.GeneratedDiff> sent = history.cuts(3, 20);
    fixture.addImage(history, 1, 3, random);
    assertThat(fixture.gids()).isEmpty();
    fixture.send(sent.get(2));
    assertThat(fixture.gids()).isEmpty();
    fixture.send(sent.get(1));
    assertThat(fixture.gids()).containsExactly(3L);
    assertEveryPointIsWhatTheVolumeWas();
  }

  @Test
  void everyCutAfterTheImageIsAPoint() throws Exception {
    takeDirtyImage();
    assertThat(fixture.gids()).containsExactly(3L, 4L, 5L, 6L, 7L, 8L);
    assertEveryPointIsWhatTheVolumeWas();
  }

  /** A replication can finish after a full backup. Damage reports rely on the order of images. */
  @Test
  void anOldImageThatArrivesLastDoesNotCountAsTheNewest() throws Exception {
    takeDirtyImage();
    fixture.addImage(history, 0, 0, random);

    assertThat(fixture.store.get(VOLUME).images())
        .extracting(image -> image.point().gid())
        .containsExactly(0L, 3L);
    assertEveryPointIsWhatTheVolumeWas();
  }

  @Test
  void aGapEndsTheChain() throws Exception {
    fixture.addImage(history, 0, 0, random);
    List<DiffGenerator.GeneratedDiff> sent = history.cuts(4, 20);
    for (int i : new int[] {0, 1, 3}) fixture.send(sent.get(i));
    assertThat(fixture.gids()).containsExactly(0L, 1L, 2L);
    fixture.send(sent.get(2));
    assertThat(fixture.gids()).containsExactly(0L, 1L, 2L, 3L, 4L);
  }

  @Test
  void aPointHasTheVolumeSizeOfItsTimeRuleL9() throws Exception {
    fixture.addImage(history, 0, 0, random);
    send(2);
    history.grow(2 * SECTORS);
    send(2);
    assertThat(
            fixture.points.restorablePoints(VOLUME).points().stream()
                .map(Point::sizeBytes)
                .toList())
        .containsExactly(
            SECTORS * 512L, SECTORS * 512L, SECTORS * 512L, SECTORS * 1024L, SECTORS * 1024L);
    assertEveryPointIsWhatTheVolumeWas();
  }

  @Test
  void aPointRecordsHowLongTheVolumeStayedQuietRuleM4() throws Exception {
    fixture.addImage(history, 0, 0, random);
    fixture.send(history.cut());
    history.write(5, 1, Kind.NORMAL);
    fixture.send(history.cut());
    fixture.histories.recordNoWritesSinceCut(VOLUME, 1, 2, Instant.parse("2026-11-21T09:00:00Z"));
    List<Point> points = fixture.points.restorablePoints(VOLUME).points();
    // Quiet until the first write before the second cut, 1.7 s after the first cut.
    assertThat(points.get(1).quietUntil()).contains(points.get(1).time().plusMillis(1700));
    assertThat(points.get(2).quietUntil()).contains(Instant.parse("2026-11-21T09:00:00Z"));
    fixture.histories.recordNoWritesSinceCut(VOLUME, 1, 1, Instant.parse("2026-11-21T10:00:00Z"));
    assertThat(fixture.histories.quietReport(VOLUME).map(QuietReport::gid)).isPresent();
  }

  private Optional<Instant> quietUntil() throws Exception {
    return fixture.points.restorablePoints(VOLUME).newest().orElseThrow().quietUntil();
  }

  /** Rule M4: the storage that reported this may be lost forever. */
  @Test
  void theQuietPeriodSurvivesARestart() throws Exception {
    Instant nine = Instant.parse("2026-11-21T09:00:00Z");
    fixture.addImage(history, 0, 0, random);
    fixture.histories.recordNoWritesSinceCut(VOLUME, 1, 0, nine);
    fixture.disk.powerLoss(random);
    fixture.reopen();
    assertThat(quietUntil()).contains(nine);
    // Not every report is persisted, unless the process stops cleanly.
    fixture.histories.recordNoWritesSinceCut(VOLUME, 1, 0, nine.plusSeconds(5));
    fixture.histories.recordNoWritesSinceCut(VOLUME, 1, 0, nine.plusSeconds(6));
    assertThat(quietUntil()).contains(nine.plusSeconds(6));
    fixture.reopen();
    assertThat(quietUntil()).contains(nine.plusSeconds(5));
    fixture.histories.recordNoWritesSinceCut(VOLUME, 1, 0, nine.plusSeconds(8));
    fixture.histories.recordNoWritesSinceCut(VOLUME, 1, 0, nine.plusSeconds(9));
    fixture.histories.stop();
    fixture.reopen();
    assertThat(quietUntil()).contains(nine.plusSeconds(9));
  }

  /** Rule M4: a report about one cut says nothing about another one. */
  @Test
  void aLateIdleReportDoesNotShortenTheQuietPeriod() throws Exception {
    Instant nine = Instant.parse("2026-11-21T09:00:00Z");
    fixture.addImage(history, 0, 0, random);
    fixture.send(history.cut());
    fixture.histories.recordNoWritesSinceCut(VOLUME, 1, 1, nine);
    fixture.histories.recordNoWritesSinceCut(VOLUME, 1, 1, nine.minusSeconds(5));
    fixture.histories.recordNoWritesSinceCut(VOLUME, 1, 0, nine.plusSeconds(5));
    assertThat(quietUntil()).contains(nine);
  }

  @Test
  void anApplyMakesALaterPointTheOldestAndLeavesTheOthersUnchanged() throws Exception {
    takeDirtyImage();
    OperationReport report = fixture.run("r1/apply", applyWork(6));
    assertThat(report.state()).isEqualTo(State.DONE);
    WorkResult.Applied applied = (WorkResult.Applied) report.result().orElseThrow();
    assertThat(applied.gid()).isEqualTo(6);
    assertThat(applied.diffs()).isEqualTo(5);
    assertThat(applied.pointsDestroyed()).isEqualTo(3);
    assertThat(fixture.gids()).containsExactly(6L, 7L, 8L);
    assertThat(fixture.histories.diffStore(VOLUME).all()).hasSize(2);
    assertEveryPointIsWhatTheVolumeWas();
  }

  @Test
  void aDeletionCountsTheRestorablePoints() throws Exception {
    takeDirtyImage();
    int points = fixture.gids().size();
    assertThat(points).isGreaterThan(1);
    OperationReport report = fixture.run("r1/delete", HistoryFixture.deleteVolumeWork());
    assertThat(report.state()).as("%s", report).isEqualTo(State.DONE);
    WorkResult.VolumeDeleted deleted = (WorkResult.VolumeDeleted) report.result().orElseThrow();
    assertThat(deleted.pointsDestroyed()).isEqualTo(points);
  }

  @Test
  void anApplyOnAGrownVolumeEnlargesTheImageRuleL9() throws Exception {
    takeDirtyImage();
    history.grow(2 * SECTORS);
    send(3);
    assertThat(fixture.run("r1/apply", applyWork(10)).state()).isEqualTo(State.DONE);
    assertThat(fixture.gids()).containsExactly(10L, 11L);
    assertEveryPointIsWhatTheVolumeWas();
  }

  @Test
  void aHeldPointBlocksAnApplyRuleX10() throws Exception {
    takeDirtyImage();
    hold(5);
    assertThatThrownBy(() -> fixture.run("r1/apply", applyWork(6)))
        .isInstanceOf(BackstayException.class)
        .hasMessageContaining("held");
    assertThat(fixture.run("r2/apply", applyWork(5)).state()).isEqualTo(State.DONE);
    assertThat(fixture.gids()).startsWith(5L);
  }

  private void hold(long gid) throws Exception {
    fixture.store.update(
        VOLUME,
        before -> before.withHold(new Hold("r0/restore", gid, Instant.MAX.minusSeconds(1))));
  }

  /** Rule X10: an operation rechecks the holds immediately before it destroys points. */
  @Test
  void anApplyAndADeletionWaitForHoldsTakenAfterTheyStarted() throws Exception {
    fixture.addImage(history, 0, 0, random);
    history.cuts(1, 20);
    fixture.addImage(history, 1, 1, random);
    for (Work work : List.of(applyWork(1), deleteWork(0))) {
      fixture.admitWithoutRunning("r1/" + work.kind(), work);
      hold(0);
      fixture.resume();
      assertThat(fixture.awaitWaiting("r1/" + work.kind()).waiting()).isPresent();
      assertThat(fixture.gids()).containsExactly(0L, 1L);
      assertThat(fixture.image(0)).isEqualTo(history.imageAt(0));
      fixture.reopen();
    }
    fixture.resume();
    fixture.store.update(VOLUME, before -> before.withoutHold("r0/restore"));
    assertThat(fixture.await("r1/" + deleteWork(0).kind()).state()).isEqualTo(State.DONE);
    assertThat(fixture.gids()).containsExactly(1L);
  }

  @Test
  void aReaderWithoutAHoldAlsoBlocksAnApply() throws Exception {
    takeDirtyImage();
    try (PointImage reading = fixture.points.open(VOLUME, 4)) {
      assertThat(reading.sizeBytes()).isPositive();
      assertThatThrownBy(() -> fixture.run("r1/apply", applyWork(6)))
          .isInstanceOf(BackstayException.class);
    }
    assertThat(fixture.run("r2/apply", applyWork(6)).state()).isEqualTo(State.DONE);
  }

  @Test
  void aReaderOfALaterPointIsUnaffectedByAnApply() throws Exception {
    takeDirtyImage();
    try (PointImage reading = fixture.points.open(VOLUME, 7)) {
      assertThat(fixture.run("r1/apply", applyWork(6)).state()).isEqualTo(State.DONE);
      assertThat(fixture.read(reading)).isEqualTo(history.imageAt(7));
    }
    assertThat(fixture.disk.directory("/state/volumes/vol0/diffs").list()).hasSize(2 * 2 + 1);
  }

  @Test
  void aMergeKeepsOnlyExplicitAndHeldPoints() throws Exception {
    fixture.addImage(history, 0, 0, random);
    for (int i = 0; i < 8; i++) {
      history.write(10);
      fixture.send(history.cut(i == 2, i == 2 ? Optional.of("before") : Optional.empty()));
    }
    hold(5);
    OperationReport report = fixture.run("r1/merge", mergeWork(0, 8));
    assertThat(report.state()).isEqualTo(State.DONE);
    assertThat(fixture.gids()).containsExactly(0L, 3L, 5L, 8L);
    assertThat(fixture.points.restorablePoints(VOLUME).points().get(1).label()).contains("before");
    WorkResult.Merged merged = (WorkResult.Merged) report.result().orElseThrow();
    assertThat(merged.diffsBefore()).isEqualTo(8);
    assertThat(merged.diffsAfter()).isEqualTo(3);
    assertThat(merged.pointsDestroyed()).isEqualTo(5);
    assertEveryPointIsWhatTheVolumeWas();
  }

  @Test
  void aReaderBetweenMergedDiffsCanKeepReading() throws Exception {
    takeDirtyImage();
    try (PointImage reading = fixture.points.open(VOLUME, 5)) {
      for (long gid = 1; gid < 8; gid++)
        fixture.histories.diffStore(VOLUME).setMergeProtected(gid, false);
      assertThat(fixture.run("r1/merge", mergeWork(1, 8)).state()).isEqualTo(State.DONE);
      assertThat(fixture.gids()).containsExactly(8L);
      assertThat(fixture.read(reading)).isEqualTo(history.imageAt(5));
    }
  }

  @Test
  void deletingAPointInTheChainLeavesTheOthers() throws Exception {
    takeDirtyImage();
    assertThat(fixture.run("r1/delete", deleteWork(5)).state()).isEqualTo(State.DONE);
    assertThat(fixture.gids()).containsExactly(3L, 4L, 6L, 7L, 8L);
    assertEveryPointIsWhatTheVolumeWas();
  }

  @Test
  void anImageThatLaterPointsNeedIsNotDeleted() throws Exception {
    fixture.addImage(history, 0, 0, random);
    send(2);
    assertThatThrownBy(() -> fixture.run("r1/delete", deleteWork(0)))
        .isInstanceOfSatisfying(
            BackstayException.class,
            e -> assertThat(e.error().next()).contains("backstay apply vol0 --gid 1"));
    fixture.addImage(history, 2, 2, random);
    assertThat(fixture.gids()).containsExactly(0L, 1L, 2L);
  }

  @Test
  void theNewestPointIsNeverDeleted() throws Exception {
    takeDirtyImage();
    assertThatThrownBy(() -> fixture.run("r1/delete", deleteWork(8)))
        .isInstanceOfSatisfying(
            BackstayException.class,
            e -> assertThat(e.error().code()).isEqualTo(ErrorCode.NEWEST_POINT));
  }

  @Test
  void theNewerOfTwoImagesIsTheBaseAndTheOlderKeepsItsPoints() throws Exception {
    takeDirtyImage();
    fixture.addImage(history, 6, 8, random);
    send(2);
    assertThat(fixture.gids()).containsExactly(3L, 4L, 5L, 6L, 7L, 8L, 9L, 10L);
    assertThat(fixture.points.restorablePoints(VOLUME).recipe(9).orElseThrow().image().serial())
        .isEqualTo(1);
    assertEveryPointIsWhatTheVolumeWas();
    assertThat(fixture.run("r1/apply", applyWork(9)).state()).isEqualTo(State.DONE);
    assertThat(fixture.store.get(VOLUME).images()).hasSize(1);
    assertThat(fixture.gids()).containsExactly(9L, 10L);
    assertEveryPointIsWhatTheVolumeWas();
  }

  @Test
  void appliedDiffsAreStillRecognisedRuleX3() throws Exception {
    fixture.addImage(history, 0, 0, random);
    List<DiffGenerator.GeneratedDiff> sent = new ArrayList<>(history.cuts(4, 20));
    for (DiffGenerator.GeneratedDiff diff : sent) fixture.send(diff);
    fixture.run("r1/apply", applyWork(3));
    for (DiffGenerator.GeneratedDiff diff : sent)
      assertThat(fixture.histories.evaluateOffer(VOLUME, diff.sidecar()))
          .isEqualTo(io.backstay.wire.Message.WdiffVerdict.Verdict.HAVE_IT);
  }

  @Test
  void aDamagedDiffKeepsAnApplyFromTouchingTheImage() throws Exception {
    takeDirtyImage();
    var damaged = fixture.histories.diffStore(VOLUME).all().get(3);
    fixture.disk.flipBit(
        "/state/volumes/vol0/diffs/" + damaged.diff().fileName(), damaged.fileBytes() / 2, 1);
    OperationReport report = fixture.run("r1/apply", applyWork(6));
    assertThat(report.error().orElseThrow().code()).isEqualTo(ErrorCode.CORRUPT);
    assertThat(fixture.gids()).startsWith(3L);
    assertThat(fixture.image(3)).isEqualTo(history.imageAt(3));
  }

  @Test
  void aCorruptImageBlockIsDetectedUnderTheDiffs() throws Exception {
    fixture.send(history.cut());
    fixture.addImage(history, 1, 1, random);
    history.write(0, 1, Kind.NORMAL);
    fixture.send(history.cut());
    int at = 512;
    while (history.imageAt(2)[at] == 0) at++;
    ImageInspector.flipBit(fixture.disk, "/state/volumes/vol0/image-000000", at, 1);
    assertThatThrownBy(() -> fixture.image(2)).isInstanceOf(CorruptImageException.class);
  }

  @Test
  void metadataIsRebuiltFromImagesAndDiffs() throws Exception {
    takeDirtyImage();
    fixture.addImage(history, 6, 8, random);
    send(2);
    fixture.histories.writeNotesAndPruneFiles(VOLUME);
    ArchiveVolumeMetadata lost = fixture.store.get(VOLUME);
    fixture.rebuildMetadata();
    ArchiveVolumeMetadata made = fixture.store.get(VOLUME);
    assertThat(made.images()).isEqualTo(lost.images());
    assertThat(made.sessions()).isEqualTo(lost.sessions());
    assertThat(made.nextGid()).isGreaterThan(lost.nextGid());
    assertThat(made.nextSerial()).isEqualTo(lost.nextSerial());
    assertEveryPointIsWhatTheVolumeWas();
  }
}
