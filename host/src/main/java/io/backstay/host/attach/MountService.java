package io.backstay.host.attach;

import io.backstay.device.DiskUsers;
import io.backstay.device.KernelDisk;
import io.backstay.device.Tools;
import io.backstay.host.group.Layout;
import io.backstay.model.Names;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * Mounts attached volumes: through systemd if the package starts this group at boot, and otherwise
 * with mount(8).
 */
record MountService(Optional<SystemdUnits> units, Tools tools) {
  /**
   * @param server the storage server's directory
   */
  static MountService of(Path server, Tools tools) {
    return new MountService(
        Layout.ofServer(server.toString()).flatMap(layout -> SystemdUnits.of(layout, tools)),
        tools);
  }

  /** Installs the systemd units that mount the volume at boot. Does nothing without systemd. */
  void install(Attachment attachment) throws RefusedException, IOException, InterruptedException {
    if (units.isPresent()) units.get().install(attachment);
  }

  void uninstall(String volume) throws IOException, InterruptedException {
    if (units.isPresent()) units.get().uninstall(volume);
  }

  /** Does nothing if the attachment has no mount point, or if the disk is mounted there. */
  void mount(Attachment attachment, KernelDisk disk)
      throws RefusedException, IOException, InterruptedException {
    if (attachment.mountPoint().isEmpty()) return;
    Path point = Path.of(attachment.mountPoint().get());
    DiskUsers users = new DiskUsers();
    if (users.mountPoints(disk).contains(point)) return;
    if (users.isMountPoint(point)) throw occupied(point);
    try {
      if (units.isPresent()) units.get().start(point);
      else
        tools.run(
            "mount",
            "-o",
            "X-mount.mkdir," + attachment.mountOptions(),
            "--source",
            Attachment.link(attachment.volume()).toString(),
            "--target",
            point.toString());
    } catch (IOException e) {
      // The server and a command may both be mounting it.
      if (!new DiskUsers().mountPoints(disk).contains(point)) throw e;
    }
  }

  static RefusedException occupied(Path point) {
    return new RefusedException(
        Refusal.of(RefusalCode.IN_USE, "a file system is already mounted at " + point)
            .next("unmount it, or choose another directory"));
  }

  /**
   * Unmounts with umount(8), because systemd would first stop the services that use the mount.
   *
   * @throws RefusedException {@code in-use}, naming the processes
   */
  void unmount(Path point) throws RefusedException, IOException, InterruptedException {
    try {
      tools.run("umount", point.toString());
    } catch (IOException e) {
      List<String> processes = new DiskUsers().processesIn(point);
      throw new RefusedException(
          Refusal.of(RefusalCode.IN_USE, point + " is in use")
              .attempted("unmount " + point)
              .found(processes.isEmpty() ? e.getMessage() : "used by " + Names.some(processes))
              .next("stop the programs that use it, then repeat the command"));
    }
  }
}
