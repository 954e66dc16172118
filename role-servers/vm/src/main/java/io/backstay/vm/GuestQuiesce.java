package io.backstay.vm;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Captures the moment of a backup while the guest's file systems are frozen, if the guest has an
 * agent. All completed writes are then on disk, and the restored file systems need no repair.
 *
 * <p>A separate process freezes and thaws the guest, so that the guest resumes even if our process
 * dies, or the backup hangs or fails to start.
 */
final class GuestQuiesce {
  private static final String SCRIPT =
      """
      trap '' HUP INT TERM PIPE
      virsh=$1 vm=$2 description=$3 agent=$4 frozen=no most=120
      thaw() { timeout -s KILL 20 "$virsh" domfsthaw "$vm"; }
      if [ "$agent" = yes ]; then
        timeout -s KILL 20 "$virsh" domfsfreeze "$vm" >/dev/null 2>&1
        case $? in 0) frozen=yes most=10 ;; 137) frozen=late ;; esac
      fi
      timeout -s KILL $most "$virsh" backup-begin "$vm" "$description" --reuse-external >/dev/null
      ended=$?
      if [ "$agent" = yes ] && ! thaw >/dev/null 2>&1 && [ $frozen != no ] || [ $frozen = late ]; then
        # An agent that did not answer may still freeze them.
        for n in $(seq 360); do sleep $((n < 10 ? n : 10)); if thaw; then break; fi; done >/dev/null 2>&1 &
      fi
      echo $frozen
      exit $ended
      """;

  private GuestQuiesce() {}

  /**
   * @param backup the backup in libvirt's {@code domainbackup} format
   * @return whether the file systems were frozen
   */
  static boolean beginBackup(Libvirt libvirt, VirtualMachine vm, String backup) throws IOException {
    Path file = Files.createTempFile("backstay-", ".xml");
    try {
      Files.writeString(file, backup);
      String quiet =
          libvirt.runProgram(
              "setsid",
              "--wait",
              "sh",
              "-c",
              SCRIPT,
              "backstay-moment",
              libvirt.tools().resolveExecutable(Libvirt.PROGRAM),
              vm.uuid(),
              file.toString(),
              vm.hasAgent() ? "yes" : "no");
      return quiet.equals("yes");
    } finally {
      Files.delete(file);
    }
  }
}
