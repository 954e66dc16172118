package io.backstay.host.attach;

import io.backstay.device.DeviceUseScanner;
import io.backstay.device.KernelDisk;
import io.backstay.device.ProgramRunner;
import io.backstay.host.group.GroupLayout;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * Mounts attached volumes: through systemd if the package starts this group at boot, and otherwise
 * with mount(8).
 */
final class MountService {
  private final Optional<SystemdUnitInstaller> units;
  private final ProgramRunner programRunner;

  MountService(Optional<SystemdUnitInstaller> units, ProgramRunner programRunner) {
    this.units = units;
    this.programRunner = programRunner;
  }

  Optional<SystemdUnitInstaller> units() {
    return units;
  }

  /**
   * @param server the storage server's directory
   */
  static MountService of(Path server, ProgramRunner programRunner) {
    return new MountService(
        GroupLayout.findByServerDirectory(server.toString())
            .flatMap(layout -> SystemdUnitInstaller.of(layout, programRunner)),
        programRunner);
  }

  /** Installs the systemd units that mount the volume at boot. Does nothing without systemd. */
  void installUnits(AttachmentSpec attachment)
      throws BackstayException, IOException, InterruptedException {
    if (units.isPresent()) units.get().install(attachment);
  }

  void uninstallUnits(String volume) throws IOException, InterruptedException {
    if (units.isPresent()) units.get().uninstall(volume);
  }

  /** Does nothing if the attachment has no mount point, or if the disk is mounted there. */
  void mount(AttachmentSpec attachment, KernelDisk disk)
      throws BackstayException, IOException, InterruptedException {
    if (attachment.mountPoint().isEmpty()) return;
    Path point = Path.of(attachment.mountPoint().get());
    DeviceUseScanner users = new DeviceUseScanner();
    if (users.mountPoints(disk).contains(point)) return;
    if (users.isMountPoint(point)) throw occupiedError(point);
    try {
      if (units.isPresent()) units.get().start(point);
      else
        programRunner.run(
            "mount",
            "-o",
            "X-mount.mkdir," + attachment.mountOptions(),
            "--source",
            AttachmentSpec.deviceLink(attachment.volume()).toString(),
            "--target",
            point.toString());
    } catch (IOException e) {
      // The server and a command may both be mounting it.
      if (!new DeviceUseScanner().mountPoints(disk).contains(point)) throw e;
    }
  }

  static BackstayException occupiedError(Path point) {
    return ErrorCode.IN_USE
        .exception("a file system is already mounted at " + point)
        .next("unmount it, or choose another directory");
  }

  /**
   * Unmounts with umount(8), because systemd would first stop the services that use the mount.
   *
   * @throws BackstayException {@code in-use}, naming the processes
   */
  void unmount(Path point) throws BackstayException, IOException, InterruptedException {
    try {
      programRunner.run("umount", point.toString());
    } catch (IOException e) {
      List<String> processes = new DeviceUseScanner().processesUsingDirectory(point);
      throw ErrorCode.IN_USE
          .exception(point + " is in use")
          .attempted("unmount " + point)
          .found(
              processes.isEmpty() ? e.getMessage() : "used by " + Names.formatFirstFew(processes))
          .next("stop the programs that use it, then repeat the command");
    }
  }
}
