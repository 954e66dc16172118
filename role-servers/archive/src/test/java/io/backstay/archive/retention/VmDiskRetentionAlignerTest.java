package io.backstay.archive.retention;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.model.Bytes;
import io.backstay.model.Point;
import io.backstay.model.Point.ConsistencyProof;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.SourceIdentity;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Rule V1. */
class VmDiskRetentionAlignerTest {
  private static final RetentionPolicy HOURLY =
      new RetentionPolicy(0, Duration.ZERO, 24, 0, 0, 0, 0, ZoneOffset.UTC);

  private static final SignedContent SIGNED =
      new SignedContent(Bytes.of(new byte[1]), Bytes.of(new byte[1]), Bytes.of(new byte[1]));

  /** Points at these minutes after eight. */
  private static List<Point> points(int... minutes) {
    return IntStream.of(minutes)
        .mapToObj(minute ->
            new Point(
                minute,
                Instant.parse("2026-11-21T08:00:00Z").plusSeconds(60L * minute),
                Optional.empty(),
                true,
                1 << 20,
                0,
                ConsistencyProof.CRASH_CONSISTENT))
        .toList();
  }

  private static List<Long> staying(List<Point> points, List<Point> ofOtherDisk) {
    RetentionEvaluator retention = new RetentionEvaluator(HOURLY, points, _ -> false);
    var together =
        VmDiskRetentionAligner.keepReasons(
            "other", RetentionEvaluator.decide(HOURLY, ofOtherDisk, _ -> false));
    return points.stream()
        .filter(point -> retention.decide(point).isRetained() || together.apply(point).isPresent())
        .map(Point::gid)
        .toList();
  }

  @Test
  void aVmBackupIsRetainedWhileAnyDiskRetainsIt() {
    List<Point> first = points(0, 10, 20, 30);
    List<Point> second = points(0, 10, 20); // its newest backup failed
    assertThat(staying(first, List.of())).containsExactly(0L, 30L);
    assertThat(staying(first, second)).containsExactly(0L, 20L, 30L);
    assertThat(staying(second, first)).containsExactly(0L, 20L);
  }

  @Test
  void theLastCompleteMomentIsRetainedIfTwoDisksMissedDifferentBackups() {
    List<Point> first = points(0, 10, 20, 30);
    List<Point> second = points(0, 10, 20, 40);
    List<Point> attachedLater = points(40);

    var reasons =
        VmDiskRetentionAligner.completeMomentReasons(HOURLY, first, List.of(second, attachedLater));

    assertThat(first)
        .filteredOn(point -> reasons.apply(point).isPresent())
        .extracting(Point::gid)
        .containsExactly(0L, 20L);
  }

  @Test
  void aDetachedDiskIsNotRequiredForACompleteMoment() {
    List<Point> first = points(0, 70, 80, 90, 130);
    List<Point> second = points(0, 70, 80, 100, 130);
    for (List<Point> detached : List.of(points(0), points(0, 130))) {
      var reasons =
          VmDiskRetentionAligner.completeMomentReasons(HOURLY, first, List.of(second, detached));

      assertThat(first)
          .filteredOn(point -> reasons.apply(point).isPresent())
          .extracting(Point::gid)
          .containsExactly(0L, 80L, 130L);
    }
  }

  private static ArchiveVolumeMetadata volume(String name, String identity) {
    VolumeRecord record =
        VolumeRecord.builder()
            .version(1)
            .volume(name)
            .kind(VolumeKind.PLAIN)
            .sizeBytes(1 << 20)
            .device("/" + name)
            .storage("s0")
            .archives(List.of("a0"))
            .primary("a0")
            .source(new SourceIdentity(identity, ""))
            .build();
    return ArchiveVolumeMetadata.empty(name).asSyncReady(SIGNED, record);
  }

  @Test
  void disksOfTheSameVmBelongTogether() {
    ArchiveVolumeMetadata disk = volume("web-vda", "disk of VM 1: vda");
    ArchiveVolumeMetadata other = volume("web-vdb", "disk of VM 1: vdb");
    ArchiveVolumeMetadata foreign = volume("db-vda", "disk of VM 2: vda");
    ArchiveVolumeMetadata plain = volume("vol0", "serial 7");
    List<ArchiveVolumeMetadata> all = List.of(disk, other, foreign, plain);
    assertThat(VmDiskRetentionAligner.siblingDisks(disk, all)).containsExactly(other);
    assertThat(VmDiskRetentionAligner.siblingDisks(plain, all)).isEmpty();
  }
}
