package io.backstay.archive.retention;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.model.Bytes;
import io.backstay.model.Point;
import io.backstay.model.Point.Proof;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.Signed;
import io.backstay.model.VolumeKind;
import io.backstay.seam.SourceIdentity;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Rule V1. */
class MachineMomentsTest {
  private static final RetentionPolicy HOURLY =
      new RetentionPolicy(0, Duration.ZERO, 24, 0, 0, 0, 0, ZoneOffset.UTC);

  private static final Signed SIGNED =
      new Signed(Bytes.of(new byte[1]), Bytes.of(new byte[1]), Bytes.of(new byte[1]));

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
                Proof.CRASH_CONSISTENT))
        .toList();
  }

  private static List<Long> staying(List<Point> points, List<Point> ofOtherDisk) {
    Retention retention = new Retention(HOURLY, points, _ -> false);
    var together =
        MachineMoments.keeping("other", Retention.decide(HOURLY, ofOtherDisk, _ -> false));
    return points.stream()
        .filter(point -> retention.decide(point).stays() || together.apply(point).isPresent())
        .map(Point::gid)
        .toList();
  }

  @Test
  void aMomentIsKeptWhileAnyDiskKeepsIt() {
    List<Point> first = points(0, 10, 20, 30);
    List<Point> second = points(0, 10, 20); // its newest backup failed
    assertThat(staying(first, List.of())).containsExactly(0L, 30L);
    assertThat(staying(first, second)).containsExactly(0L, 20L, 30L);
    assertThat(staying(second, first)).containsExactly(0L, 20L);
  }

  private static ArchiveVolume volume(String name, String identity) {
    ProtectionRecord record =
        ProtectionRecord.builder()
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
    return ArchiveVolume.unknown(name).ready(SIGNED, record);
  }

  @Test
  void disksOfTheSameMachineBelongTogether() {
    ArchiveVolume disk = volume("web-vda", "disk of VM 1: vda");
    ArchiveVolume other = volume("web-vdb", "disk of VM 1: vdb");
    ArchiveVolume foreign = volume("db-vda", "disk of VM 2: vda");
    ArchiveVolume plain = volume("vol0", "serial 7");
    List<ArchiveVolume> all = List.of(disk, other, foreign, plain);
    assertThat(MachineMoments.others(disk, all)).containsExactly(other);
    assertThat(MachineMoments.others(plain, all)).isEmpty();
  }
}
