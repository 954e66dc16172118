package io.backstay.host.attach;

import io.backstay.device.DeviceUseScanner;
import io.backstay.device.KernelDisk;
import io.backstay.device.ProgramRunner;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * What commands do with one volume's attachment on this host. Only {@link #attach} needs the
 * storage server; the rest also works while that is down.
 */
public final class LocalAttachment {
  /** udev and a finishing unmount keep a device busy for a moment. */
  private static final Duration RELEASE_TIMEOUT = Duration.ofSeconds(2);

  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);

  /** A working server closes the connection of a detached device within a second. */
  private static final Duration DISCONNECT_TIMEOUT = Duration.ofSeconds(15);

  private final String volume;
  private final String storage;
  private final AttachmentStore store;
  private final DeviceRegistry devices;
  private final MountService mounts;
  private final ProgramRunner programRunner;
  private final Env env;

  /** Asks the storage server to create the device. */
  public interface AttachAction {
    void attach() throws BackstayException, IOException, InterruptedException;
  }

  LocalAttachment(
      String volume, String storage, Path server, ProgramRunner programRunner, Env env) {
    this.volume = volume;
    this.storage = storage;
    this.store = new AttachmentStore(server);
    this.devices = new DeviceRegistry(store.ownerId(), programRunner);
    this.mounts = MountService.of(server, programRunner);
    this.programRunner = programRunner;
    this.env = env;
  }

  /** Sends SIGKILL to a frozen storage server, which closes its sockets and unblocks the kernel. */
  public interface KillServerAction {
    void kill(String storage) throws IOException, InterruptedException;
  }

  /** Whether the volume is attached, or is supposed to be. */
  boolean exists() throws IOException {
    return store.contains(volume) || devices.find(volume).isPresent();
  }

  /** Whether systemd attaches and mounts the volume at boot. If not, 'backstay up' does. */
  public boolean startsAtBoot() {
    return mounts.units().isPresent();
  }

  /** Refuses unless this host can attach the volume. Changes nothing. */
  public void requireAttachable() throws BackstayException, IOException, InterruptedException {
    if (devices.find(volume).isEmpty()) devices.chooseDriver();
    devices.requireFreeName(volume);
  }

  /**
   * Attaches the volume and mounts it. After a failure, the previous state is restored.
   *
   * @param requested without a mount point, an earlier one is kept
   */
  public void attach(AttachmentSpec requested, AttachAction attachAction)
      throws BackstayException, IOException, InterruptedException {
    DeviceRegistry.requireRoot();
    requireAttachable();
    Optional<AttachmentSpec> before = store.find(volume);
    boolean existed = exists();
    AttachmentSpec wanted =
        requested.mountPoint().isPresent() ? requested : before.orElse(requested);
    if (requested.mountPoint().isPresent()) requireMountPoint(requested, before);
    try {
      if (before.isEmpty()) store.put(AttachmentSpec.forDeviceOnly(volume));
      attachAction.attach();
      KernelDisk disk = disk().orElseThrow(() -> new IOException("the device has disappeared"));
      if (wanted.mountPoint().isPresent()) requireFileSystem();
      store.put(wanted);
      mounts.installUnits(wanted);
      mounts.mount(wanted, disk);
    } catch (BackstayException | IOException e) {
      mounts.uninstallUnits(volume);
      if (before.isPresent()) {
        store.put(before.get());
        mounts.installUnits(before.get());
      } else {
        store.remove(volume);
        if (!existed) devices.destroy(volume);
      }
      throw e;
    }
  }

  private void requireMountPoint(AttachmentSpec requested, Optional<AttachmentSpec> before)
      throws BackstayException, IOException, InterruptedException {
    Path point = Path.of(requested.mountPoint().orElseThrow());
    Optional<Path> mounted = managedMountPoint();
    if (mounted.isPresent() && !before.equals(Optional.of(requested)))
      throw ErrorCode.IN_USE
          .exception("%s is already mounted at %s".formatted(volume, mounted.get()))
          .next(
              "to change its mount point or options, first run: backstay volume detach " + volume);
    DeviceUseScanner users = new DeviceUseScanner();
    Optional<KernelDisk> disk = disk();
    if (disk.isPresent() && users.mountPoints(disk.get()).contains(point)) return;
    if (users.isMountPoint(point)) throw MountService.occupiedError(point);
    for (String other : store.volumes())
      if (!other.equals(volume)
          && store.find(other).flatMap(AttachmentSpec::mountPoint).equals(requested.mountPoint()))
        throw unusableError(point, "it is the mount point of volume " + other);
    if (programRunner.succeeds("findmnt", "--fstab", "--mountpoint", point.toString()))
      throw unusableError(point, "/etc/fstab mounts another file system there");
    if (!Files.exists(point)) return;
    if (!Files.isDirectory(point)) throw unusableError(point, "it is not a directory");
    try (Stream<Path> entries = Files.list(point)) {
      if (entries.findAny().isPresent())
        throw unusableError(point, "it contains files, which the mount would hide");
    }
  }

  private BackstayException unusableError(Path point, String found) {
    return ErrorCode.UNUSABLE_PATH
        .exception(point + " cannot be used as a mount point")
        .attempted("mount %s at %s".formatted(volume, point))
        .found(found)
        .next("choose an empty or new directory");
  }

  private void requireFileSystem() throws BackstayException, InterruptedException, IOException {
    String link = AttachmentSpec.deviceLink(volume).toString();
    programRunner.requireInstalled("util-linux", "blkid");
    if (programRunner.succeeds(
        "blkid", "--probe", "--usages", "filesystem", "--match-token", "USAGE=filesystem", link))
      return;
    boolean isBlank = !programRunner.succeeds("blkid", "--probe", link);
    throw ErrorCode.WRONG_STATE
        .exception(volume + " has no file system")
        .attempted("mount " + volume)
        .found(
            isBlank
                ? "no known format; Backstay never formats a volume"
                : "a partition table or a container, such as LVM or LUKS")
        .next(
            (isBlank
                    ? "if the volume is new, run: backstay volume attach %s; mkfs.ext4 %s"
                    : "attach the volume without a mount point, and use the contents of %2$s: backstay volume attach %1$s")
                .formatted(volume, link));
  }

  /** Where Backstay has mounted the device; empty if it is not mounted there now. */
  public Optional<Path> managedMountPoint() throws IOException {
    Optional<KernelDisk> disk = disk();
    if (disk.isEmpty()) return Optional.empty();
    return store
        .find(volume)
        .flatMap(AttachmentSpec::mountPoint)
        .map(Path::of)
        .filter(new DeviceUseScanner().mountPoints(disk.get())::contains);
  }

  /**
   * Unmounts Backstay's own mount, and checks that nothing else uses the device. The volume must be
   * served, or unmounting would wait for it.
   *
   * @throws BackstayException {@code in-use}, naming the users; the mount is then unchanged
   */
  public void unmountAndRequireUnused()
      throws BackstayException, IOException, InterruptedException {
    Optional<KernelDisk> disk = disk();
    if (disk.isEmpty()) return;
    Optional<Path> mounted = managedMountPoint();
    if (mounted.isPresent()) mounts.unmount(mounted.get());
    long deadline = env.nanoTime() + RELEASE_TIMEOUT.toNanos();
    List<String> users = new DeviceUseScanner().describeUsesOf(disk.get());
    while (!users.isEmpty() && env.nanoTime() - deadline < 0) {
      env.sleep(POLL_INTERVAL);
      users = new DeviceUseScanner().describeUsesOf(disk.get());
    }
    if (users.isEmpty()) return;
    if (mounted.isPresent()) remount();
    throw ErrorCode.IN_USE
        .exception(volume + " is in use")
        .attempted("release " + AttachmentSpec.deviceLink(volume))
        .found("it is " + String.join(" and ", users))
        .next(
            "unmount it and stop its users. To fail their requests instead, run: backstay volume detach %s --force"
                .formatted(volume));
  }

  /** Mounts the device again after {@link #unmountAndRequireUnused}, if it exists. */
  public void remount() throws BackstayException, IOException, InterruptedException {
    Optional<AttachmentSpec> attachment = store.find(volume);
    Optional<KernelDisk> disk = disk();
    if (attachment.isPresent() && disk.isPresent()) mounts.mount(attachment.get(), disk.get());
  }

  /**
   * Removes the attachment and the device, whose requests fail if it is still in use. The setting
   * goes first, because the server would otherwise create a new device.
   *
   * @param ifFrozen called if the server neither reads from its socket nor closes it, in which case
   *     the kernel cannot disconnect the device
   */
  public void detach(KillServerAction ifFrozen)
      throws BackstayException, IOException, InterruptedException {
    DeviceRegistry.requireRoot();
    Optional<Path> mounted = managedMountPoint();
    store.remove(volume);
    WakeSignal done = env.newSignal();
    env.startVirtualThread("watch " + storage, () -> killUnless(done, ifFrozen));
    try {
      devices.destroy(volume);
    } finally {
      done.signal();
    }
    if (mounted.isPresent()) programRunner.succeeds("umount", "--lazy", mounted.get().toString());
    mounts.uninstallUnits(volume);
  }

  private void killUnless(WakeSignal done, KillServerAction killer) {
    try {
      if (!done.await(DISCONNECT_TIMEOUT)) killer.kill(storage);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Syncs the device and its file systems. Blocks while the storage server is unavailable. */
  private void flush() throws IOException, InterruptedException {
    Optional<KernelDisk> disk = disk();
    if (disk.isEmpty()) return;
    for (Path point : new DeviceUseScanner().mountPoints(disk.get()))
      programRunner.succeeds("sync", "--file-system", point.toString());
    programRunner.succeeds("sync", disk.get().path().toString());
  }

  /** Like {@link #flush}, but unmounts each file system that is not busy. */
  void unmountAll() throws IOException, InterruptedException {
    Optional<KernelDisk> disk = disk();
    if (disk.isEmpty()) return;
    for (Path point : new DeviceUseScanner().mountPoints(disk.get()).reversed())
      programRunner.succeeds("umount", point.toString());
    flush();
  }

  /** Destroys the device, but keeps the attachment. */
  void destroyDevice() throws IOException, InterruptedException {
    devices.destroy(volume);
  }

  private Optional<KernelDisk> disk() throws IOException {
    return devices.find(volume).map(AttachedDevice::disk);
  }

  /** What the administrator has asked for; empty if the volume is not attached. */
  public Optional<AttachmentSpec> spec() throws IOException {
    return store.find(volume);
  }
}
