package io.backstay.wire;

import io.backstay.model.SignedContent;
import io.backstay.model.VmRestoreRequest;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** Commands that concern the virtual machines on a storage server's host. All are idempotent. */
public sealed interface VmCommand extends Command.ForVms {
  /**
   * Answered by {@link Reply.Vms}.
   *
   * @param fresh whether to wait for libvirt, and ask running VMs for the sizes of their disks.
   *     Otherwise, the reply comes quickly and may be a few seconds old
   */
  record ListVms(boolean fresh) implements VmCommand {}

  /**
   * Back up a VM from now on, with the disks that it gets later. Answered by {@link
   * Reply.VmIncluded}; refused if one of its disks cannot be read.
   *
   * @param uuid empty for all VMs that are not excluded, including those defined later
   * @param only the only disks to back up among the present ones; empty to keep earlier exclusions
   * @param excluded disks and other parts to leave out
   * @param archives for a VM that has no volumes yet; empty to let Backstay choose
   * @param scratch directory for scratch space; empty to keep the present setting
   * @param scratchBytesMax limit of that space; empty to keep the present setting
   */
  record IncludeVm(
      Optional<String> uuid,
      List<String> only,
      List<String> excluded,
      List<String> archives,
      Optional<String> scratch,
      Optional<Long> scratchBytesMax)
      implements VmCommand {}

  /**
   * Stop backing up a VM, and keep its points. Answered by {@link Reply.Done}.
   *
   * @param uuid empty to stop adding new VMs
   */
  record ExcludeVm(Optional<String> uuid, String name) implements VmCommand {}

  /**
   * Answered by {@link Reply.Captures}, with the results of the last probes.
   *
   * @param recheck the prefix of a VM that is probed again first, if it was inactive
   */
  record ListCaptures(Optional<String> recheck) implements VmCommand {
    public ListCaptures() {
      this(Optional.empty());
    }
  }

  /**
   * Check that a VM can be backed up continuously. Answered by {@link Reply.VmIncluded}.
   *
   * @param targets the disks that would be backed up
   */
  record CheckCapture(String uuid, List<String> targets) implements VmCommand {}

  /**
   * Suspend all backups of a VM. Answered by {@link Reply.Done} once no job of ours is left in
   * QEMU.
   *
   * @param duration zero to resume the backups
   */
  record PauseBackups(String uuid, Duration duration) implements VmCommand {}

  /**
   * Check that this host could take over a VM, and record the outcome for {@code doctor}. Answered
   * by {@link Reply.VmRestorePlanned}.
   *
   * @param volume the volume of the VM's definition
   */
  record CheckStandby(String volume, SignedContent access) implements VmCommand {}

  /**
   * Check an order without changing anything. Answered by {@link Reply.VmRestorePlanned}.
   *
   * @param access a signed {@link io.backstay.model.VmBackupReadPermission}
   */
  record PreviewVmRestore(VmRestoreRequest request, SignedContent access) implements VmCommand {}

  /**
   * Check an order and record it durably; archives may then write its disks. Answered by {@link
   * Reply.VmRestorePlanned}, which stays the same for this run.
   *
   * @param run original run id
   * @param grant required unless the order is for a rehearsal
   */
  record PrepareVmRestore(
      String run, VmRestoreRequest request, SignedContent access, Optional<SignedContent> grant)
      implements VmCommand {}

  /**
   * Define the prepared VM and, if ordered, start it. The server continues on its own, even after a
   * restart. Answered by {@link Reply.VmRestoreProgress}, or refused if the work has failed.
   */
  record LaunchVm(String run) implements VmCommand {}

  /**
   * Delete the files of a restore that was not launched, or end a rehearsal. Answered by {@link
   * Reply.Done}.
   */
  record AbortVmRestore(String run) implements VmCommand {}
}
