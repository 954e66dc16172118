package io.backstay.host.attach;

import io.backstay.device.AtomicFiles;
import io.backstay.device.ProgramRunner;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.ServerSystemUser;
import io.backstay.host.group.SystemdSlices;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Optional;

/**
 * The units that order an attached volume at boot and shutdown:
 *
 * <pre>
 *   backstay.service --> device --> mount --> services with RequiresMountsFor=, and libvirt
 * </pre>
 *
 * <p>The mount does not require backstay.service, so restarting that leaves it mounted.
 */
final class SystemdUnitInstaller {
  private static final String SERVICE = "backstay.service";
  private static final Path DIRECTORY = Path.of("/etc/systemd/system");
  private static final Path WANTS = DIRECTORY.resolve(SERVICE + ".wants");
  private static final String LIBVIRT = "libvirtd.service virtqemud.service libvirt-guests.service";

  /** After a power loss, replaying the log can take longer than the default of 90 seconds. */
  private static final String DEVICE =
      """
      [Unit]
      JobRunningTimeoutSec=10min
      Before=%s
      """;

  /**
   * Without _netdev, the mount would precede local-fs.target, and without nofail remote-fs.target.
   * Backstay starts after both, and systemd would break the cycle by not starting it.
   */
  private static final String MOUNT =
      """
      [Unit]
      Description=Backstay volume %s
      After=%s
      Before=%s

      [Mount]
      What=%s
      Where=%s
      Options=%s
      """;

  private final ProgramRunner programRunner;

  SystemdUnitInstaller(ProgramRunner programRunner) {
    this.programRunner = programRunner;
  }

  /** Returns empty unless this is the group that the package's backstay.service starts. */
  static Optional<SystemdUnitInstaller> of(GroupLayout layout, ProgramRunner programRunner) {
    boolean isPackaged =
        layout.directory().equals(ServerSystemUser.PACKAGED_GROUP)
            && Files.exists(Path.of("/lib/systemd/system", SERVICE));
    return isPackaged && SystemdSlices.detect().enabled()
        ? Optional.of(new SystemdUnitInstaller(programRunner))
        : Optional.empty();
  }

  void install(AttachmentSpec attachment)
      throws BackstayException, IOException, InterruptedException {
    String volume = attachment.volume();
    if (attachment.mountPoint().isPresent()) {
      String point = attachment.mountPoint().get();
      Path unit = DIRECTORY.resolve(name(Path.of(point), "mount"));
      if (Files.exists(unit, LinkOption.NOFOLLOW_LINKS) && !belongsTo(volume, unit))
        throw ErrorCode.IN_USE
            .exception("another mount unit uses " + point)
            .found(unit.toString())
            .next("remove that unit, or choose another directory");
      String options = ("_netdev,nofail," + attachment.mountOptions()).replaceFirst(",$", "");
      write(
          unit,
          volume,
          MOUNT.formatted(
              volume, SERVICE, LIBVIRT, AttachmentSpec.deviceLink(volume), point, options));
      addWantsLink(unit);
    }
    Path device = deviceUnit(volume);
    write(dropIn(device), volume, DEVICE.formatted(LIBVIRT));
    addWantsLink(device);
    reload();
    activateService();
  }

  /**
   * systemd orders the shutdown only among active units, and 'backstay up' bypasses the service.
   */
  void activateService() throws IOException, InterruptedException {
    String state =
        programRunner.run("systemctl", "show", "--property=ActiveState", "--value", SERVICE);
    if (state.equals("inactive") || state.equals("failed"))
      programRunner.run("systemctl", "start", SERVICE);
  }

  void uninstall(String volume) throws IOException, InterruptedException {
    try (DirectoryStream<Path> units = Files.newDirectoryStream(DIRECTORY, "*.mount")) {
      for (Path unit : units) {
        if (!belongsTo(volume, unit)) continue;
        Files.deleteIfExists(WANTS.resolve(unit.getFileName()));
        Files.delete(unit);
      }
    }
    Path device = deviceUnit(volume);
    Files.deleteIfExists(WANTS.resolve(device.getFileName()));
    if (Files.deleteIfExists(dropIn(device)))
      programRunner.succeeds("rmdir", dropIn(device).getParent().toString());
    reload();
  }

  void start(Path mountPoint) throws IOException, InterruptedException {
    programRunner.run("systemctl", "start", "--", name(mountPoint, "mount"));
  }

  boolean isHostShuttingDown() throws IOException, InterruptedException {
    return programRunner
        .run("systemctl", "show", "--property=SystemState", "--value")
        .equals("stopping");
  }

  /** Makes the changes durable first, because a power loss must not undo a completed command. */
  private void reload() throws IOException, InterruptedException {
    programRunner.run("sync", "--file-system", DIRECTORY.toString());
    programRunner.run("systemctl", "daemon-reload");
  }

  private static void write(Path file, String volume, String content) throws IOException {
    Files.createDirectories(file.getParent());
    AtomicFiles.replace(
        file,
        (marker(volume) + content).getBytes(StandardCharsets.UTF_8),
        PosixFilePermissions.fromString("rw-r--r--"));
  }

  private static String marker(String volume) {
    return "# Managed by: backstay volume attach " + volume + "\n";
  }

  private static boolean belongsTo(String volume, Path unit) throws IOException {
    return Files.isRegularFile(unit, LinkOption.NOFOLLOW_LINKS)
        && new String(AtomicFiles.readUntrusted(unit), StandardCharsets.UTF_8)
            .startsWith(marker(volume));
  }

  private static void addWantsLink(Path unit) throws IOException {
    Path link = Files.createDirectories(WANTS).resolve(unit.getFileName());
    if (!Files.isSymbolicLink(link)) Files.createSymbolicLink(link, unit);
  }

  private Path deviceUnit(String volume) throws IOException, InterruptedException {
    return DIRECTORY.resolve(name(AttachmentSpec.deviceLink(volume), "device"));
  }

  private static Path dropIn(Path unit) {
    return Path.of(unit + ".d", "backstay.conf");
  }

  private String name(Path path, String type) throws IOException, InterruptedException {
    return programRunner.run("systemd-escape", "--path", "--suffix=" + type, path.toString());
  }
}
