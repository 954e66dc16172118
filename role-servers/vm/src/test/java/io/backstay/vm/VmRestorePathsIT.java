package io.backstay.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.device.ProgramRunner;
import io.backstay.model.BackstayException;
import io.backstay.platform.CannotFreezeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Another user could create a link in place of a new file (rule U5). */
class VmRestorePathsIT {
  @TempDir private Path parent;
  private Path ours;
  private Path open;

  @BeforeEach
  void make() throws IOException {
    ours = Files.createDirectory(parent.resolve("ours"));
    open = Files.createDirectory(parent.resolve("open"));
    Files.setPosixFilePermissions(open, PosixFilePermissions.fromString("rwxrwxrwx"));
  }

  private static Path directory(Path disk, Path images) throws IOException {
    return BackupScratchFiles.directory(Optional.of(disk.toString()), images);
  }

  @Test
  void oldBlocksAreKeptBesideTheDiskOnlyWhereNobodyElseCanWrite() throws IOException {
    assertThat(directory(ours.resolve("disk"), open)).isEqualTo(ours);
    assertThat(directory(open.resolve("disk"), ours)).isEqualTo(ours);
    assertThat(directory(Path.of("/dev/vg/disk"), ours)).isEqualTo(ours);
  }

  @Test
  void theBackupIsRefusedWithoutASafeLocation() {
    assertThatThrownBy(() -> directory(open.resolve("disk"), open))
        .isInstanceOf(CannotFreezeException.class)
        .hasMessageContaining("every user can write to " + open);
  }

  @Test
  void aRestoreIsRefusedWhereOthersCanWriteOrQemuCannotEnter() throws Exception {
    Path virsh = parent.resolve("virsh");
    Files.writeString(
        virsh, "#!/bin/sh\necho '<model>dac</model> <baselabel>+64055:+64055</baselabel>'\n");
    Files.setPosixFilePermissions(virsh, PosixFilePermissions.fromString("rwx------"));
    Libvirt libvirt = new Libvirt(new ProgramRunner(parent + ":" + System.getenv("PATH")));
    Files.setPosixFilePermissions(parent, PosixFilePermissions.fromString("rwx------"));

    assertThatThrownBy(() -> VmRestorePaths.requireUsable(libvirt, open, "--to"))
        .isInstanceOfSatisfying(
            BackstayException.class,
            e -> assertThat(e.error().found()).contains("every user can write"));
    assertThatThrownBy(() -> VmRestorePaths.requireUsable(libvirt, ours, "--to"))
        .isInstanceOfSatisfying(
            BackstayException.class,
            e -> assertThat(e.error().found()).contains("64055, who cannot enter"));
  }
}
