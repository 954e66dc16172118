package io.backstay.vm;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** VMs under Debian's kernel and system libvirt. The steps are in {@code attach/apparmor.sh}. */
@Tag("vm")
class AppArmorIT {
  private static final Path ROOT =
      Path.of(System.getProperty("backstay.root", "..")).toAbsolutePath().normalize();

  @TempDir private Path directory;

  @Test
  @Timeout(value = 50, unit = TimeUnit.MINUTES)
  void confinedVmsAreBackedUpRestoredAndRehearsed() throws Exception {
    Prerequisites.requireRoot();
    Prerequisites.requireTemporal();
    Prerequisites.requirePrograms(
        "apparmor_parser", "libvirtd", "qemu-system-x86_64", "busybox", "cpio", "ip", "jq");
    Path log = directory.resolve("log");
    ProcessBuilder shell =
        new ProcessBuilder(
                "unshare",
                "--net",
                "--pid",
                "--mount-proc",
                "--kill-child",
                "bash",
                ROOT + "/system-tests/src/test/resources/attach/apparmor.sh",
                directory.toString())
            .redirectErrorStream(true)
            .redirectOutput(log.toFile());
    shell.environment().put("BACKSTAY", ROOT + "/backstay");
    shell.environment().put("BACKSTAY_JAVA_HOME", System.getProperty("java.home"));
    shell.environment().put("TMPDIR", directory.toString());
    Process process = shell.start();
    try {
      assertThat(process.waitFor()).as("the script's exit code; see the test's output").isZero();
    } finally {
      process.destroyForcibly(); // unshare ignores SIGTERM
      Files.copy(log, System.out);
    }
  }
}
