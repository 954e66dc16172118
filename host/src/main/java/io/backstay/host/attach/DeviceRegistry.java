package io.backstay.host.attach;

import io.backstay.device.AtomicFiles;
import io.backstay.device.KernelDisk;
import io.backstay.device.NbdNetlink;
import io.backstay.device.ProgramRunner;
import io.backstay.device.UdevMatch;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Finds, names and removes one storage server's devices. All state is in the kernel and in /run, so
 * the server and commands can both use this class, and either may be killed at any time.
 */
final class DeviceRegistry {
  static final Path RUNTIME = Path.of("/run/backstay");

  /** One file of udev properties for each disk, with either its volume or a tombstone. */
  private static final Path PROPERTIES = RUNTIME.resolve("devices");

  private static final Path UDEV_RULES = Path.of("/run/udev/rules.d/59-backstay.rules");

  /** systemd knows a device only by the links that udev has created. */
  private static final String RULES =
      """
      ACTION=="remove", GOTO="backstay_end"
      SUBSYSTEM!="block", GOTO="backstay_end"
      KERNEL=="nbd*|loop*", ENV{DEVTYPE}=="disk", IMPORT{file}="%s/%%k"
      ENV{BACKSTAY_VOLUME}=="?*", SYMLINK+="backstay/$env{BACKSTAY_VOLUME}"
      LABEL="backstay_end"
      """
          .formatted(PROPERTIES);

  private final String owner;
  private final ProgramRunner programRunner;

  /**
   * @param owner see {@link AttachmentStore#ownerId}
   */
  DeviceRegistry(String owner, ProgramRunner programRunner) {
    this.owner = owner;
    this.programRunner = programRunner;
  }

  String owner() {
    return owner;
  }

  /**
   * The driver for new devices.
   *
   * @throws BackstayException {@code not-authorised} without root, or {@code unsupported}
   */
  NbdAttachBackend chooseDriver() throws BackstayException, IOException, InterruptedException {
    requireRoot();
    if (NbdNetlink.openIfAvailable().isEmpty()) programRunner.succeeds("modprobe", "nbd");
    Optional<NbdNetlink> kernel = NbdNetlink.openIfAvailable();
    if (kernel.isPresent()) return new KernelNbdBackend(kernel.get());
    FuseLoopBackend fallback = new FuseLoopBackend(programRunner);
    if (fallback.missingPrerequisites().isEmpty()) return fallback;
    throw ErrorCode.UNSUPPORTED
        .exception("this host has no driver for attached volumes")
        .found(
            "no usable NBD driver in the kernel, and the fallback lacks "
                + String.join(", ", fallback.missingPrerequisites()))
        .next(
            "install the nbd module of Linux 5.14 or newer. In a container, provide /dev/fuse and loop devices, and install qemu-storage-daemon (Debian: apt install qemu-system-common)");
  }

  static void requireRoot() throws BackstayException {
    String user = System.getProperty("user.name");
    if (user.equals("root")) return;
    throw ErrorCode.NOT_AUTHORISED
        .exception("only root can attach and detach volumes")
        .found("this process runs as " + user)
        .next(
            "use a group that root has started. Other users can connect NBD clients to the address in 'backstay volume show'");
  }

  /** The driver that created this device: FUSE for a loop device, otherwise kernel NBD. */
  NbdAttachBackend driverOf(AttachedDevice device) throws IOException {
    if (device.disk().isLoop()) return new FuseLoopBackend(programRunner);
    return new KernelNbdBackend(
        NbdNetlink.openIfAvailable()
            .orElseThrow(() -> new IOException("the NBD driver is unavailable")));
  }

  /** This server's devices, except for those that are only waiting to be closed. */
  List<AttachedDevice> all() throws IOException {
    List<AttachedDevice> devices = new ArrayList<>();
    for (KernelDisk disk : KernelDisk.listAll())
      deviceOf(disk).filter(device -> device.id().owner().equals(owner)).ifPresent(devices::add);
    return devices;
  }

  Optional<AttachedDevice> find(String volume) throws IOException {
    Optional<AttachedDevice> linked =
        linkedDevice(volume).filter(device -> device.id().owner().equals(owner));
    if (linked.isPresent()) return linked;
    return all().stream().filter(device -> device.id().volume().equals(volume)).findFirst();
  }

  /** The device behind the volume's link, whichever server it belongs to. */
  private static Optional<AttachedDevice> linkedDevice(String volume) throws IOException {
    Optional<KernelDisk> disk = linkTarget(volume);
    return disk.isEmpty()
        ? Optional.empty()
        : deviceOf(disk.get()).filter(device -> device.id().volume().equals(volume));
  }

  private static Optional<KernelDisk> linkTarget(String volume) throws IOException {
    try {
      Path target = Files.readSymbolicLink(AttachmentSpec.deviceLink(volume));
      return Optional.of(new KernelDisk(target.getFileName().toString()));
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  private static Optional<AttachedDevice> deviceOf(KernelDisk disk) throws IOException {
    Optional<DeviceOwnerTag> id = disk.attachmentId().flatMap(DeviceOwnerTag::parse);
    if (id.isEmpty() || read(disk.name()).equals(tombstone(id.get()))) return Optional.empty();
    return Optional.of(new AttachedDevice(disk, id.get()));
  }

  /**
   * @throws BackstayException {@code in-use} if another server's volume has the same link
   */
  void requireFreeName(String volume) throws BackstayException, IOException {
    Optional<AttachedDevice> other =
        linkedDevice(volume).filter(device -> !device.id().owner().equals(owner));
    if (other.isEmpty()) return;
    throw ErrorCode.IN_USE
        .exception(AttachmentSpec.deviceLink(volume) + " already exists")
        .found(
            "it is %s, a volume of another group on this host".formatted(other.get().disk().path()))
        .next("detach that volume, or give this one a different name");
  }

  /** Creates the device's link, with udev's help where it runs. Idempotent. */
  void createLink(AttachedDevice device) throws IOException, InterruptedException {
    String volume = device.id().volume();
    String wanted = "BACKSTAY_VOLUME=" + volume + "\n";
    boolean isLinked = linkTarget(volume).equals(Optional.of(device.disk()));
    if (isLinked && read(device.disk().name()).equals(wanted)) return;
    Path link = AttachmentSpec.deviceLink(volume);
    Path temporary = link.resolveSibling("." + volume);
    createPublic(link.getParent());
    Files.deleteIfExists(temporary);
    Files.createSymbolicLink(temporary, link.getParent().relativize(device.disk().path()));
    Files.move(temporary, link, StandardCopyOption.ATOMIC_MOVE);
    write(device.disk().name(), wanted);
    notifyUdev(device.disk());
  }

  /**
   * Fails the device's requests and removes its link. The tombstone comes first, so that no server
   * reconnects the device afterwards: its users have lost writes, and must not continue.
   */
  void destroy(AttachedDevice device) throws IOException, InterruptedException {
    String volume = device.id().volume();
    if (device.exists()) write(device.disk().name(), tombstone(device.id()));
    if (linkTarget(volume).equals(Optional.of(device.disk())))
      Files.deleteIfExists(AttachmentSpec.deviceLink(volume));
    driverOf(device).destroyDevice(device);
    notifyUdev(device.disk());
  }

  /** Destroys the volume's device, if it has one. */
  void destroy(String volume) throws IOException, InterruptedException {
    Optional<AttachedDevice> device = find(volume);
    if (device.isPresent()) destroy(device.get());
  }

  /** The generation with which the device last worked; 0 if unknown. */
  static long generation(AttachedDevice device) throws IOException {
    String[] words = read(generationFile(device)).strip().split(" ");
    return words[0].equals(device.id().serial()) ? Long.parseLong(words[1]) : 0;
  }

  /** Stored in /run, because it must outlive a rollback of the server's directory. */
  static void setGeneration(AttachedDevice device, long generation) throws IOException {
    write(generationFile(device), "%s %d\n".formatted(device.id().serial(), generation));
  }

  private static String generationFile(AttachedDevice device) {
    return device.disk().name() + ".generation";
  }

  private static String tombstone(DeviceOwnerTag id) {
    return "BACKSTAY_DISCONNECTED=" + id.encode() + "\n";
  }

  /** Reads a file in {@link #PROPERTIES}. Returns an empty string if it does not exist. */
  private static String read(String name) throws IOException {
    try {
      return Files.readString(PROPERTIES.resolve(name));
    } catch (NoSuchFileException e) {
      return "";
    }
  }

  private static void write(String name, String content) throws IOException {
    createPublic(RUNTIME);
    createPublic(PROPERTIES);
    AtomicFiles.replace(
        PROPERTIES.resolve(name),
        content.getBytes(StandardCharsets.UTF_8),
        PosixFilePermissions.fromString("rw-r--r--"));
  }

  /** Whatever the umask is, QEMU's user and other users' servers must be able to look inside. */
  private static void createPublic(Path directory) throws IOException {
    Files.setPosixFilePermissions(
        Files.createDirectories(directory), PosixFilePermissions.fromString("rwxr-xr-x"));
  }

  private void notifyUdev(KernelDisk disk) throws IOException, InterruptedException {
    if (!UdevMatch.isUdevRunning()) return;
    if (!Files.exists(UDEV_RULES)) {
      Files.createDirectories(UDEV_RULES.getParent());
      Files.writeString(UDEV_RULES, RULES);
      programRunner.run("udevadm", "control", "--reload");
    }
    disk.writeSysfsAttribute("uevent", "change");
  }
}
