package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.e2e.ContinuousVolume.Point;
import io.backstay.fake.Await;
import io.backstay.fake.CaseSampler;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Rules Q1 and Q2 with real processes: {@code verify --full}, and repair without a command. */
@Timeout(value = 8, unit = TimeUnit.MINUTES)
@Tag("system")
class ScrubEndToEndIT {
  private static final String IMAGE = "image-000000";
  private static final String SECTION = IMAGE + "/000000";

  @Test
  void damageIsHealedFromAnotherArchiveOrFollowedByGoodPoints(@TempDir Path directory)
      throws Exception {
    try (LiveGroup group = LiveGroup.create(directory.resolve("group"), "--archives", "2");
        ContinuousVolume two = backedUp(group, "two", "a0", "a1");
        ContinuousVolume one = backedUp(group, "one", "a0")) {
      group.awaitCompaction(3);
      JsonNode intact = group.runChecked("verify", "--full");
      assertThat(intact.path("copies").asInt()).isEqualTo(3);
      assertThat(intact.path("repaired").asInt()).isZero();

      flip(two.directoryAt("a1", "archive").resolve(SECTION));
      flip(two.directoryAt("a0", "archive").resolve(IMAGE + "/map-0-copy"));
      JsonNode healed = group.runChecked("verify", "two", "--full");
      assertThat(healed.path("healed").toString()).contains("two on a1: " + IMAGE);
      assertThat(healed.path("repaired").asInt()).isEqualTo(1);

      flip(one.directoryAt("a0", "archive").resolve(SECTION));
      LiveGroup.CommandResult damaged = group.backstay("verify", "--full", "--archive", "a0");
      assertThat(damaged.exitCode()).as("%s", damaged).isEqualTo(9);
      Await.slowlyUntil(
          "a hash backup has made new points, and the old ones are named",
          () -> group.backstay("doctor").toString().contains("points-damaged"));
      one.snapshot("after");
      one.stopAndAwaitArchives();
      two.stopAndAwaitArchives();
      Point newest = one.points("a0").getLast();
      one.assertWritten(newest.time(), one.restoredBytes(newest));
      Point first = two.points("a1").getFirst();
      two.assertWritten(first.time(), two.restoredBytes(first));
    }
  }

  /** The client continues to write. */
  private static ContinuousVolume backedUp(LiveGroup group, String name, String... archives)
      throws Exception {
    ContinuousVolume volume =
        ContinuousVolume.add(group, name, List.of(archives), CaseSampler.seed());
    volume.backUp();
    volume.awaitPoints(3);
    return volume;
  }

  /** Flips a bit in the first byte: the magic number of a map, or the first frame of a section. */
  private static void flip(Path file) throws IOException {
    byte[] content = Files.readAllBytes(file);

    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      channel.write(ByteBuffer.wrap(new byte[] {(byte) (content[0] ^ 1)}), 0);
    }
  }
}
