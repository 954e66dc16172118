package io.backstay.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.device.ProgramRunner;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Rule V7, with a {@code virsh} that only records its calls. */
class GuestQuiesceIT {
  @TempDir private Path directory;

  /**
   * @param fails the command that fails
   */
  private boolean take(boolean hasAgent, String fails) throws IOException {
    Path virsh = directory.resolve("virsh");
    Files.writeString(
        virsh, "#!/bin/sh\necho $1 >>%s/asked\n[ $1 != %s ]\n".formatted(directory, fails));
    Files.setPosixFilePermissions(virsh, PosixFilePermissions.fromString("rwxr-xr-x"));
    Libvirt libvirt = new Libvirt(new ProgramRunner(directory + ":" + System.getenv("PATH")));
    VirtualMachine vm = new VirtualMachine("web", "uuid", true, hasAgent, List.of());
    return GuestQuiesce.beginBackup(libvirt, vm, "<domainbackup/>");
  }

  private List<String> asked() throws IOException {
    return Files.readAllLines(directory.resolve("asked"));
  }

  @Test
  void theGuestIsFrozenOnlyBriefly() throws Exception {
    assertThat(take(true, "nothing")).isTrue();
    assertThat(asked()).containsExactly("domfsfreeze", "backup-begin", "domfsthaw");
  }

  @Test
  void aGuestWithoutAnAgentIsNotAsked() throws Exception {
    assertThat(take(false, "nothing")).isFalse();
    assertThat(asked()).containsExactly("backup-begin");
  }

  @Test
  void theGuestIsThawedAfterAnyFailure() throws Exception {
    assertThatThrownBy(() -> take(true, "backup-begin")).isInstanceOf(IOException.class);
    assertThat(asked()).containsExactly("domfsfreeze", "backup-begin", "domfsthaw");
    assertThat(take(true, "domfsfreeze")).isFalse();
    assertThat(asked()).endsWith("domfsfreeze", "backup-begin", "domfsthaw");
  }
}
