package io.backstay.archive.points;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.diffs.DiffList;
import io.backstay.archive.diffs.StoredDiff;
import io.backstay.chain.Diff;
import io.backstay.chain.Snap;
import io.backstay.diff.SortedDiffWriter;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.Cut;
import io.backstay.model.Point;
import io.backstay.wire.PlainVolumeCutFactory;
import io.backstay.wlog.LogLayout;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Distinguishes a volume that an attacker has encrypted from a busy one (rule U14). */
class RansomwareAlertTest {
  private static final long USED_BYTES = 2 * RansomwareAlert.USED_BYTES_MIN;
  private static final long LOG_BYTES = USED_BYTES / 10;

  private static Cut cut(int gid, Duration every) {
    Instant time = Instant.EPOCH.plus(every.multipliedBy(gid));
    long lsid = gid * LOG_BYTES / LogLayout.LARGE_BLOCK_BYTES;
    return RecordFixtures.cut(1, lsid, gid, time, Optional.empty(), false, Optional.empty());
  }

  /** Ten diffs whose log together is as large as the volume's data. */
  private static DiffList diffs(Duration every, int percentOfLog) {
    return IntStream.range(0, 10)
        .mapToObj(gid ->
            new StoredDiff(
                new Diff(
                    Snap.clean(gid), Snap.clean(gid + 1), true, false, cut(gid + 1, every).time()),
                TestDiffs.SESSION,
                cut(gid, every),
                cut(gid + 1, every),
                1,
                1,
                Optional.empty(),
                false,
                USED_BYTES,
                LOG_BYTES * percentOfLog / 100,
                0,
                Point.ConsistencyProof.FROZEN))
        .collect(Collectors.collectingAndThen(Collectors.toList(), DiffList::of));
  }

  @Test
  void incompressibleDataThatReplacesMostOfAVolumeWithinADayIsDetected() {
    Optional<RansomwareAlert> found =
        RansomwareAlert.detect(USED_BYTES, diffs(Duration.ofHours(1), 98));
    assertThat(found).map(RansomwareAlert::since).contains(Instant.EPOCH);
  }

  @Test
  void everydayUseIsNotFlagged() {
    assertThat(RansomwareAlert.detect(USED_BYTES, diffs(Duration.ofHours(1), 50)))
        .as("compress")
        .isEmpty();
    assertThat(RansomwareAlert.detect(USED_BYTES, diffs(Duration.ofHours(12), 98)))
        .as("slowly")
        .isEmpty();
    assertThat(RansomwareAlert.detect(USED_BYTES, diffs(Duration.ofDays(3), 98)))
        .as("slower")
        .isEmpty();
    assertThat(RansomwareAlert.detect(3 * USED_BYTES, diffs(Duration.ofHours(1), 98)))
        .as("a part")
        .isEmpty();
    assertThat(RansomwareAlert.detect(1 << 20, diffs(Duration.ofHours(1), 98)))
        .as("small")
        .isEmpty();
  }

  /** Two hash backups of a plain volume: a small one, then one with this many bytes and packs. */
  private static DiffList hashBackups(Duration every, long fileBytes, int packs) {
    return IntStream.range(0, 2)
        .mapToObj(gid ->
            new StoredDiff(
                new Diff(
                    Snap.clean(gid), Snap.clean(gid + 1), true, true, cut(gid + 1, every).time()),
                TestDiffs.SESSION,
                cut(gid, every),
                cut(gid + 1, every),
                1,
                gid == 0 ? 1 : packs,
                Optional.empty(),
                false,
                USED_BYTES,
                gid == 0 ? 100 : fileBytes,
                0,
                Point.ConsistencyProof.FROZEN))
        .collect(Collectors.collectingAndThen(Collectors.toList(), DiffList::of));
  }

  @Test
  void aPlainVolumeEncryptedBetweenTwoHashBackupsIsDetected() {
    Duration day = Duration.ofDays(1).plusMinutes(3);
    long most = USED_BYTES * 3 / 4;
    int full = (int) (most / SortedDiffWriter.PACK_BYTES);
    assertThat(RansomwareAlert.detect(USED_BYTES, hashBackups(day, most, full)))
        .map(RansomwareAlert::since)
        .contains(cut(1, day).time());
    assertThat(RansomwareAlert.detect(USED_BYTES, hashBackups(day, most, 2 * full)))
        .as("compress")
        .isEmpty();
    assertThat(RansomwareAlert.detect(USED_BYTES, hashBackups(day, most / 3, full / 3)))
        .as("part")
        .isEmpty();
    assertThat(RansomwareAlert.detect(USED_BYTES, hashBackups(Duration.ofDays(9), most, full)))
        .as("slowly")
        .isEmpty();
  }

  @Test
  void theContinuousPointsOfAVmAreAddedUp() {
    assertThat(RansomwareAlert.detect(USED_BYTES, captured(100))).isPresent();
    assertThat(RansomwareAlert.detect(USED_BYTES, captured(50))).isEmpty();
  }

  private static DiffList captured(int percentOfChanges) {
    List<StoredDiff> diffs = new ArrayList<>();
    Cut begin =
        PlainVolumeCutFactory.forPlainVolumePoint(
                PlainVolumeCutFactory.GIDS_PER_BACKUP, Instant.EPOCH, USED_BYTES)
            .begin();
    while (diffs.size() < 20) {
      Cut end =
          PlainVolumeCutFactory.next(
              begin,
              begin.time().plusSeconds(5),
              LOG_BYTES / LogLayout.LARGE_BLOCK_BYTES,
              Optional.empty());
      diffs.add(
          new StoredDiff(
              new Diff(Snap.clean(begin.gid()), Snap.clean(end.gid()), true, true, end.time()),
              TestDiffs.SESSION,
              begin,
              end,
              1,
              1,
              Optional.empty(),
              false,
              USED_BYTES,
              LOG_BYTES * percentOfChanges / 100,
              0,
              Point.ConsistencyProof.CONTINUOUS));
      begin = end;
    }
    return DiffList.of(diffs);
  }
}
