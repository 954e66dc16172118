package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.contentOf;

import io.backstay.fake.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Attached volumes from the application's side. The scripts are in {@code resources/attach}. */
@Tag("attach")
class AttachIT {
  private static final Path ROOT =
      Path.of(System.getProperty("backstay.root", "..")).toAbsolutePath().normalize();

  @TempDir private Path directory;

  /** Rules AT2, AT3 and AT4. */
  @Test
  @Tag("gate")
  void aMountedFileSystemSurvivesAKilledServerWithEitherDriver() throws Exception {
    run("restart.sh", Map.of());
  }

  /** Rules AT1, AT5, AT7 and AT9. */
  @Test
  void commandsRefuseBadInputAndKeepTheFileSystemIntact() throws Exception {
    run("commands.sh", Map.of());
  }

  /** Rule AT4. */
  @Test
  void writesWaitWhileTheDiskIsFull() throws Exception {
    run("full-disk.sh", Map.of());
  }

  /** Rule AT4. */
  @Test
  void aMountNeedsNoOtherServerNotEvenToComeBack() throws Exception {
    run("other-servers.sh", Map.of());
  }

  /** Rules AT5 and AT9. */
  @Test
  void aRemoteClientResumesAfterARestartButNotAfterARollback() throws Exception {
    run("remote.sh", Map.of());
  }

  /** Rule AT8. */
  @Test
  void aBypassedDiskIsVerifiedAndBackedUp() throws Exception {
    run("converted.sh", Map.of());
  }

  /** Rule AT8. */
  @Test
  void aConvertedVolumeKeepsItsPointsAndReleasesItsDisk() throws Exception {
    run("retired.sh", Map.of());
  }

  /** Rule AT5. */
  @Test
  void aMountDoesNotResumeOnRolledBackServerFiles() throws Exception {
    run("rolled-back.sh", Map.of());
  }

  /** Rules AT1 and AT7. */
  @Test
  @Timeout(value = 40, unit = TimeUnit.MINUTES)
  void writingFourTimesTheMemoryCompletes() throws Exception {
    run("kernel.sh", Map.of());
  }

  @Test
  @Timeout(value = 120, unit = TimeUnit.MINUTES)
  void postgresLosesNoTransactionWithEitherDriver() throws Exception {
    for (String driver : List.of("host", "kernel"))
      run("postgres.sh", Map.of("DRIVER", driver, "KILLS", "20"));
  }

  /** Rules AT6 and AT10. */
  @Test
  @Timeout(value = 160, unit = TimeUnit.MINUTES)
  void aPackagedHostRebootsLosesPowerAndBacksUpLogicalVolumes() throws Exception {
    String packages =
        "udev kmod e2fsprogs libvirt-daemon-system libvirt-clients qemu-system-x86 lvm2 mdadm fdisk";
    try (RealHosts hosts = RealHosts.withPackages(directory, packages)) {
      run(
          "boot.sh",
          Map.of(
              "PACKAGE", hosts.debianPackage().toString(), "ROOT", hosts.baseSystem().toString()));
    }
  }

  private void run(String script, Map<String, String> settings) throws Exception {
    Prerequisites.requireRoot();
    Prerequisites.requireTemporal();
    Prerequisites.requirePrograms(
        "qemu-storage-daemon", "qemu-system-x86_64", "busybox", "cpio", "jq");
    Path work = Files.createDirectory(directory.resolve(settings.getOrDefault("DRIVER", "w")));
    Path log = Path.of(work + ".log");
    // PostgreSQL runs as another user.
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwx--x--x"));
    ProcessBuilder shell =
        new ProcessBuilder(
                "bash", ROOT + "/system-tests/src/test/resources/attach/" + script, work.toString())
            .redirectErrorStream(true)
            .redirectOutput(log.toFile());
    shell.environment().putAll(settings);
    shell.environment().put("BACKSTAY", ROOT + "/backstay");
    shell.environment().put("BACKSTAY_JAVA_HOME", System.getProperty("java.home"));
    Process process = shell.start();
    try {
      assertThat(process.waitFor()).as(() -> contentOf(log.toFile())).isZero();
    } finally {
      process.destroy();
    }
  }
}
