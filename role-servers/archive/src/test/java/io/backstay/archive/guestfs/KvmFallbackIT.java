package io.backstay.archive.guestfs;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.guestfs.GuestfsAppliance.Accelerator;
import io.backstay.device.ProgramRunner;
import io.backstay.fake.AdjustedTimeoutSignal;
import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import io.backstay.platform.WakeSignal;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A script stands in for guestfish, because no host has both working and broken KVM. */
@Timeout(60)
class KvmFallbackIT {
  private static final String GUESTFISH =
      """
      #!/bin/sh
      while read -r command argument; do
        case $command in
          run) [ "$LIBGUESTFS_BACKEND_SETTINGS" = force_tcg ] || %s ;;
          -accelerator) echo "${LIBGUESTFS_BACKEND_SETTINGS:-kvm}" ;;
          echo) echo "$argument" ;;
        esac
      done
      """;

  @TempDir private Path directory;

  @Test
  void workingKvmIsUsed() throws Exception {
    assertThat(acceleratorAfterBoot("true", Env.system())).isEqualTo("kvm");
  }

  @Test
  void anApplianceThatHangsWithKvmIsKilledAndEmulatedInstead() throws Exception {
    Env shortTimeouts =
        new ForwardingEnv(Env.system()) {
          @Override
          public WakeSignal newSignal() {
            return new AdjustedTimeoutSignal(delegate.newSignal(), _ -> Duration.ofMillis(200));
          }
        };
    var earlier = ProcessHandle.current().children().toList();

    assertThat(acceleratorAfterBoot("exec sleep 120", shortTimeouts)).isEqualTo("force_tcg");

    for (ProcessHandle child : ProcessHandle.current().children().toList())
      if (!earlier.contains(child)) child.onExit().get();
  }

  private String acceleratorAfterBoot(String bootWithKvm, Env env) throws Exception {
    Files.setPosixFilePermissions(
        Files.writeString(directory.resolve("guestfish"), GUESTFISH.formatted(bootWithKvm)),
        PosixFilePermissions.fromString("rwxr-xr-x"));
    ProcessSandbox sandbox =
        ProcessSandbox.of(new ProgramRunner(directory + ":" + System.getenv("PATH")), directory, 0);
    try (GuestfsAppliance appliance =
        GuestfsAppliance.start(env, sandbox, directory, directory, 512, Accelerator.KVM)) {
      return appliance.runPathCommand("accelerator", "/");
    }
  }
}
