package io.backstay.host.attach;

import io.backstay.device.DeviceUseScanner;
import io.backstay.device.KernelDisk;
import io.backstay.model.BackstayException;
import io.backstay.nbd.UnixSocketPublisher;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import io.backstay.wire.AttachmentStatus;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps one volume's device present, connected and at the volume's size. Each check compares the
 * kernel's state with the export, so it does not matter where an earlier process stopped.
 */
final class DeviceReconciler {
  private static final Logger LOG = LoggerFactory.getLogger(DeviceReconciler.class);
  private static final Duration STALLED_AFTER = Duration.ofMinutes(1);

  private final String volume;
  private final AttachmentStore store;
  private final DeviceRegistry devices;
  private final UnixSocketPublisher endpoint;
  private final LongSupplier generation;
  private final Env env;
  private final CloseableLock lock = new CloseableLock();

  private volatile Optional<String> failure = Optional.empty();
  private volatile Optional<String> mountFailure = Optional.empty();
  private volatile long progressNanos;
  private long completedRequests;

  DeviceReconciler(
      String volume,
      AttachmentStore store,
      DeviceRegistry devices,
      UnixSocketPublisher endpoint,
      LongSupplier generation,
      Env env) {
    this.volume = volume;
    this.store = store;
    this.devices = devices;
    this.endpoint = endpoint;
    this.generation = generation;
    this.env = env;
    this.progressNanos = env.nanoTime();
  }

  /**
   * Brings the device in line with the volume. While the volume is not served, its device waits.
   *
   * @return whether a new device was created
   */
  boolean reconcile() throws BackstayException, IOException, InterruptedException {
    try (var _ = lock.acquire()) {
      Optional<UnixSocketPublisher.DeviceExport> export = endpoint.deviceExport(volume);
      Optional<AttachedDevice> device = devices.find(volume);
      recordProgress(device, export);
      if (export.isEmpty()) return false;
      dropOrphanedConnection(device);
      Path socket = endpoint.ensureDeviceSocket();
      boolean isRetained = device.isPresent() && maintainDevice(device.get(), export.get());
      boolean isNew = !isRetained && store.contains(volume) && create(export.get(), socket);
      failure = Optional.empty();
      return isNew;
    }
  }

  /**
   * Closes the connection of a device that has been detached. If the volume's disk hangs, the
   * kernel is stuck sending a request, and cannot disconnect the device until this end is closed.
   */
  void dropOrphanedConnection() throws IOException {
    dropOrphanedConnection(devices.find(volume));
  }

  private void dropOrphanedConnection(Optional<AttachedDevice> device) {
    if (device.isEmpty()) endpoint.forceDeviceReconnect(volume, "the device was detached");
  }

  /** Remembers why {@link #reconcile} failed, for {@link #status}. */
  void recordFailure(Exception cause) {
    Optional<String> reason = Optional.of(describe(cause));
    if (!reason.equals(failure)) LOG.error("the device of {} is not ready", volume, cause);
    failure = reason;
  }

  /** Remembers why the new device could not be mounted, until it is. */
  void recordMountFailure(Exception cause) {
    LOG.error("volume {} could not be mounted: {}", volume, describe(cause));
    mountFailure = Optional.of(describe(cause));
  }

  private static String describe(Exception cause) {
    if (!(cause instanceof BackstayException refused)) return String.valueOf(cause.getMessage());
    String found = refused.error().found();
    return refused.error().message() + (found.isEmpty() ? "" : ": " + found);
  }

  /** Returns false if the device had to be destroyed. */
  private boolean maintainDevice(AttachedDevice device, UnixSocketPublisher.DeviceExport export)
      throws IOException, InterruptedException {
    boolean hasSameContent = device.id().contentId().equals(export.contentId().value());
    if (hasSameContent && devices.driverOf(device).reconnectAndResize(device, export, endpoint)) {
      devices.createLink(device);
      return true;
    }
    LOG.error(
        "{} can no longer be used for {}, because {}. Its requests fail from now on",
        device.disk().path(),
        volume,
        hasSameContent ? "it was disconnected" : "the volume's content was replaced");
    devices.destroy(device);
    return false;
  }

  private boolean create(UnixSocketPublisher.DeviceExport export, Path socket)
      throws BackstayException, IOException, InterruptedException {
    devices.requireFreeName(volume);
    String serial = "%016x".formatted(env.random().nextLong());
    DeviceOwnerTag id =
        new DeviceOwnerTag(devices.owner(), volume, export.contentId().value(), serial);
    AttachedDevice device = new AttachedDevice(devices.chooseDriver().createDevice(id, socket), id);
    if (!store.contains(volume)) { // It was detached in the meantime.
      devices.destroy(device);
      return false;
    }
    DeviceRegistry.setGeneration(device, generation.getAsLong());
    devices.createLink(device);
    LOG.info("volume {} is attached as {}", volume, device.disk().path());
    return true;
  }

  /**
   * The kernel does not count the requests that wait for a connection, so a device without one
   * makes no progress. The FUSE daemon, though, connects only when it has a request.
   */
  private void recordProgress(
      Optional<AttachedDevice> device, Optional<UnixSocketPublisher.DeviceExport> export)
      throws IOException {
    if (device.isPresent()) {
      KernelDisk disk = device.get().disk();
      long before = completedRequests;
      completedRequests = disk.completedRequests();
      boolean isReachable =
          export.filter(served -> served.isConnected() || disk.isLoop()).isPresent();
      if (completedRequests == before && (!isReachable || disk.hasRequestsInFlight())) return;
    }
    progressNanos = env.nanoTime();
  }

  /** Whether the volume is neither attached nor supposed to be. */
  boolean isDetached() throws IOException {
    return !store.contains(volume) && devices.find(volume).isEmpty();
  }

  /** Whole seconds without progress, not counting the normal interval between two checks. */
  long stalledSeconds() {
    return Math.max(0, Duration.ofNanos(env.nanoTime() - progressNanos).toSeconds() - 1);
  }

  /** A device that cannot be examined counts as missing, and as being in use. */
  AttachmentStatus status(DeviceUseScanner users) {
    try {
      return examine(users);
    } catch (IOException e) {
      String path = AttachmentSpec.deviceLink(volume).toString();
      return new AttachmentStatus(
          path,
          AttachmentStatus.State.MISSING,
          Optional.empty(),
          Optional.empty(),
          Optional.empty(),
          List.of("in an unknown state"),
          0,
          Optional.of("cannot examine %s: %s".formatted(path, e.getMessage())));
    }
  }

  private AttachmentStatus examine(DeviceUseScanner users) throws IOException {
    Optional<KernelDisk> disk = devices.find(volume).map(AttachedDevice::disk);
    Optional<String> mountPoint = store.find(volume).flatMap(AttachmentSpec::mountPoint);
    List<String> usedBy = disk.isPresent() ? users.describeUsesOf(disk.get()) : List.of();
    long waitSeconds = usedBy.isEmpty() ? 0 : stalledSeconds();
    AttachmentStatus.State state;
    if (disk.isEmpty()) state = AttachmentStatus.State.MISSING;
    else if (waitSeconds >= STALLED_AFTER.toSeconds()) state = AttachmentStatus.State.STALLED;
    else if (mountPoint.isPresent()
        && !users.mountPoints(disk.get()).contains(Path.of(mountPoint.get())))
      state = AttachmentStatus.State.NOT_MOUNTED;
    else state = AttachmentStatus.State.READY;
    if (state == AttachmentStatus.State.READY) mountFailure = Optional.empty();
    String reason = failure.or(() -> mountFailure).map(": "::concat).orElse("");
    return new AttachmentStatus(
        AttachmentSpec.deviceLink(volume).toString(),
        state,
        disk.map(found -> found.path().toString()),
        disk.map(
            found -> found.isLoop() ? AttachmentStatus.Driver.FUSE : AttachmentStatus.Driver.NBD),
        mountPoint,
        usedBy,
        waitSeconds,
        problem(state, mountPoint, users).map(text -> text + reason));
  }

  private Optional<String> problem(
      AttachmentStatus.State state, Optional<String> mountPoint, DeviceUseScanner users) {
    Path link = AttachmentSpec.deviceLink(volume);
    return switch (state) {
      case READY -> Optional.empty();
      case MISSING -> Optional.of(link + " does not exist");
      case NOT_MOUNTED ->
          mountPoint.map(point ->
              (users.isMountPoint(Path.of(point))
                      ? "%s is not mounted at %s, which has another or a disconnected device mounted"
                      : "%s is not mounted at %s")
                  .formatted(link, point));
      case STALLED ->
          Optional.of(
              "%s has not completed a request for %d s%s"
                  .formatted(
                      link,
                      stalledSeconds(),
                      endpoint.deviceExport(volume).isEmpty()
                          ? ", because the volume is not being served"
                          : ""));
    };
  }
}
