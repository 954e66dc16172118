package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.contentOf;

import io.backstay.cli.LiveGroup;
import io.backstay.cli.harness.CliResult;
import io.backstay.fake.Await;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A command that cannot proceed says why, instead of waiting silently. */
@Tag("system")
class WaitingRunsIT {
  @TempDir private Path directory;

  private Path addVolume(LiveGroup group, String name) throws Exception {
    Path disk =
        SeededVolumes.create(Files.createDirectory(directory.resolve(name)).resolve("disk"), 4, 10);
    group.runChecked("volume", "add", name, "--kind", "plain", "--device", disk.toString());
    group.runChecked("backup", "full", name);
    return disk;
  }

  @Test
  void aRecoveryNamesTheMissingDirectoryOfASource() throws Exception {
    try (LiveGroup group = LiveGroup.create(directory.resolve("group"))) {
      Path disk = addVolume(group, "vol0");
      Files.delete(disk);
      Files.delete(disk.getParent());

      CliResult failed = group.runJson("recover", "run", "--yes");

      assertThat(failed.exitCode()).as("%s", failed).isNotZero();
      assertThat(failed.out() + failed.err()).contains("directory", disk.getParent().toString());
      Files.createDirectory(disk.getParent());
      group.runChecked("recover", "run", "--yes");
      assertThat(disk).isNotEmptyFile();
    }
  }

  @Test
  void aBackupOfSeveralVolumesShowsWhatOneOfThemIsWaitingFor() throws Throwable {
    try (LiveGroup group = LiveGroup.create(directory.resolve("group"))) {
      addVolume(group, "vol0");
      addVolume(group, "vol1");
      List<LiveGroup.RunningCommand> backup = new ArrayList<>();

      group.withoutRestarts(() -> {
        group.kill("a0");
        backup.add(group.start("backup", "hash", "vol*"));
        Await.until(
            "the command names the archive",
            () ->
                contentOf(backup.getFirst().err().toFile())
                    .lines()
                    .anyMatch(line ->
                        line.contains("waiting")
                            && line.contains("a0")
                            && line.contains("hash-backup/vol")));
      });

      assertThat(backup.getFirst().await().exitCode()).isZero();
    }
  }
}
