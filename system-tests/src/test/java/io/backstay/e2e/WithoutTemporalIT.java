package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.cli.LiveGroup;
import io.backstay.cli.harness.CliResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A group on one host whose Temporal loses its database, or does not answer (rules C1 and C18). */
@Tag("kill")
class WithoutTemporalIT {
  @TempDir private Path directory;

  @Test
  void aWaitingBackupOutlivesTheDatabaseAndARestoreNeedsOnlyTheArchive() throws Exception {
    try (LiveGroup group = LiveGroup.create(directory.resolve("group"))) {
      Path disk = SeededVolumes.create(directory.resolve("vol0.img"), 64, 10);
      group.runChecked("volume", "add", "vol0", "--kind", "plain", "--device", disk.toString());
      LiveGroup.RunningCommand backup =
          group.start("backup", "full", "vol0", "--rate-limit", "4MiB/s");
      TransferProbe.awaitBackedUp(group, "vol0", 1);

      LiveGroup.signal("STOP", group.pid("temporal"));
      for (String suffix : List.of("", "-journal"))
        Files.deleteIfExists(Path.of(group.layout().temporalDatabaseFile() + suffix));
      group.kill("temporal");
      LiveGroup.CommandResult answer = backup.await();
      assertThat(answer.exitCode()).as("%s", answer).isZero();
      assertThat(group.runChecked("point", "list", "vol0")).hasSize(1);

      List<Long> frozen = List.of(group.pid("temporal"), group.pid("c0"));
      for (long pid : frozen) LiveGroup.signal("STOP", pid);
      try {
        Path restored = directory.resolve("restored.img");
        CliResult direct = group.run("restore", "vol0", "--to", restored.toString());
        assertThat(direct.exitCode()).as("%s", direct).isZero();
        assertThat(direct.err()).contains("not a durable run");
        assertThat(Files.mismatch(restored, disk)).isEqualTo(-1);
      } finally {
        for (long pid : frozen) LiveGroup.signal("CONT", pid);
      }
    }
  }
}
