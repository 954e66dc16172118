package io.backstay.vm;

import io.backstay.device.ProgramRunner;
import io.backstay.hook.CleanupProcess;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * A process that removes a cycle's jobs and nodes from QEMU if this server dies, or is silent for
 * 30 seconds. They do not harm the guest, but would block snapshots and migrations. Not
 * thread-safe.
 */
final class CycleGuard implements AutoCloseable {
  /**
   * Each input line names the current cycle and its number of disks. An empty line ends the cycle,
   * and is acknowledged. The names must match those in {@link DiskCycle}.
   */
  private static final String SCRIPT =
      """
      trap '' HUP INT TERM PIPE
      virsh=$1 vm=$2 cycle=
      run_virsh() { timeout -s KILL 20 "$virsh" "$@" </dev/null; }
      each() {
        for ((disk = 0; disk < disks; disk++)); do
          for name in $3; do
            printf "qemu-monitor-command $vm '%s';" \\
              '{"execute":"'$1'","arguments":{"'$2'":"'$cycle$name$disk'"}}'
          done
        done
      }
      clean() {
        # Several passes, because commands of the server may still be on their way.
        for ((tries = 0, passes = 0; tries < 600 && passes < 3; tries++)); do
          run_virsh "$(each job-cancel id 'c u'; each job-dismiss id 'c u'; each blockdev-del node-name 's c u e')" >/dev/null
          if nodes=$(run_virsh qemu-monitor-command $vm '{"execute":"query-named-block-nodes"}'); then
            [[ $nodes == *$cycle* ]] || ((passes++))
          elif running=$(run_virsh list --uuid) && [[ $running != *$vm* ]]; then
            break
          fi
          sleep 1
        done
        cycle=
      }
      echo ready
      while :; do
        if read -r ${cycle:+-t 30} next count; then
          cycle=$next disks=$count
          [[ $cycle ]] || echo idle
        else
          status=$?
          [[ -z $cycle ]] || clean
          ((status > 128)) || exit 0
        fi
      done
      """;

  private final ProgramRunner tools;
  private final String uuid;
  private Optional<CleanupProcess> process = Optional.empty();

  CycleGuard(ProgramRunner tools, String uuid) {
    this.tools = tools;
    this.uuid = uuid;
  }

  /**
   * Call before each cycle. Replaces a guard that has died or has not acknowledged the last cycle.
   */
  void ensureRunning() throws IOException {
    if (process.isPresent() && process.get().pollLine().isPresent()) return;
    process.ifPresent(CleanupProcess::kill);
    process = Optional.empty();
    process =
        Optional.of(
            CleanupProcess.start(
                tools, "bash", SCRIPT, List.of(tools.resolveExecutable(Libvirt.PROGRAM), uuid)));
  }

  /** Call before each batch of commands. */
  void arm(String cycle, int disks) throws IOException {
    process.orElseThrow().sendLine(cycle + " " + disks);
  }

  void disarm() throws IOException {
    process.orElseThrow().sendLine("");
  }

  @Override
  public void close() {
    process.ifPresent(CleanupProcess::triggerCleanup);
    process = Optional.empty();
  }
}
