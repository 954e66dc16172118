package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.cli.LiveGroup;
import io.backstay.fake.CaseSampler;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * The commands that {@code backstay doctor} shows are enough to repair a group without losing any
 * write (rules P1, P6 and P8).
 */
@Timeout(value = 8, unit = TimeUnit.MINUTES)
@Tag("kill")
class DoctorEndToEndIT {
  private static final int IMAGES = 2;
  private static final Duration REST = Duration.ofMillis(20);

  @Test
  void theCommandsThatDoctorSuggestsFixTheProblems(@TempDir Path directory) throws Exception {
    long seed = CaseSampler.seed();
    System.out.println("seed=" + seed);
    try (LiveGroup group = LiveGroup.create(directory.resolve("group"), "--archives", "2");
        ContinuousVolume volume = ContinuousVolume.add(group, "db", List.of("a0", "a1"), seed)) {
      volume.writes().setWriteInterval(REST);
      volume.backUp();
      assertThat(DoctorRemedyRunner.heal(group)).isEmpty();

      LiveGroup.signal("STOP", group.pid("a0"));
      assertThat(DoctorRemedyRunner.heal(group)).startsWith("archive-unreachable");

      Files.move(group.directory().resolve("servers/a0"), directory.resolve("lost"));
      group.kill("a0");
      assertThat(DoctorRemedyRunner.heal(group)).startsWith("archive-lost", "archive-lost");

      volume.stopAndAwaitArchives();
      volume.assertImagesAreWhatWasWritten(IMAGES, new Random(seed));
    }
  }
}
