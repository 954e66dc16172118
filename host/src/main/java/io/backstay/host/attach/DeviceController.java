package io.backstay.host.attach;

import io.backstay.device.DiskUsers;
import io.backstay.device.MemoryPressure;
import io.backstay.device.Tools;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.nbd.UnixDoor;
import io.backstay.seam.Time;
import io.backstay.storage.Attachments;
import io.backstay.wire.AttachmentStatus;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.Tags;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a {@link DeviceKeeper} in the storage server for each attached volume, each on its own
 * thread. Needs nothing but this host: no catalog, proxy, archive or Temporal (rule AT4).
 *
 * <p>The server itself never opens a device or a file on it. If it were killed during such a call,
 * it could not exit until its successor had answered the request.
 */
public final class DeviceController implements Attachments {
  private static final Logger LOG = LoggerFactory.getLogger(DeviceController.class);
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

  private final AttachmentStore store;
  private final HostDevices devices;
  private final MountService mounts;
  private final UnixDoor door;
  private final Time time;
  private final Map<String, DeviceKeeper> keepers = new ConcurrentHashMap<>();
  private volatile boolean stopped;

  /**
   * @param server the storage server's directory
   */
  public DeviceController(Path server, UnixDoor door, Tools tools, Time time) {
    this.store = new AttachmentStore(server);
    this.devices = new HostDevices(store.owner(), tools);
    this.mounts = MountService.of(server, tools);
    this.door = door;
    this.time = time;
  }

  /** A device is kept connected even if its attachment's file is lost, because it may be in use. */
  @Override
  public void start() throws IOException {
    for (String volume : store.volumes()) keeper(volume);
    for (AttachedDevice device : devices.all()) keeper(device.id().volume());
  }

  @Override
  public void stop() {
    stopped = true;
  }

  private DeviceKeeper keeper(String volume) {
    return keepers.computeIfAbsent(
        volume,
        _ -> {
          try {
            MemoryPressure.avoidOomKiller();
          } catch (IOException e) {
            LOG.warn("this server is not protected from the OOM killer: {}", e.getMessage());
          }
          DeviceKeeper keeper = new DeviceKeeper(volume, store, devices, door, time);
          time.fork("device of " + volume, () -> watch(volume, keeper));
          return keeper;
        });
  }

  private void watch(String volume, DeviceKeeper keeper) {
    try {
      do {
        time.sleep(CHECK_INTERVAL);
        refresh(volume);
      } while (!stopped
          && keepers.computeIfPresent(volume, (_, kept) -> isDetached(kept) ? null : kept)
              == keeper);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private static boolean isDetached(DeviceKeeper keeper) {
    try {
      return keeper.isDetached();
    } catch (IOException e) {
      return false;
    }
  }

  @Override
  public void refresh(String volume) {
    DeviceKeeper keeper = keepers.get(volume);
    if (keeper == null || stopped) return;
    try {
      // Mounting reads from the device, so it must not hold up the thread that reconnects it.
      if (keeper.reconcile()) time.fork("mount " + volume, () -> mount(volume));
    } catch (RefusedException | IOException | RuntimeException e) {
      keeper.failed(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Only a new device is mounted, so that an administrator can unmount a volume for repairs. */
  private void mount(String volume) {
    try {
      Optional<Attachment> attachment = store.find(volume);
      Optional<AttachedDevice> device = devices.find(volume);
      if (attachment.isPresent() && device.isPresent())
        mounts.mount(attachment.get(), device.get().disk());
    } catch (RefusedException | IOException e) {
      LOG.error("volume {} could not be mounted: {}", volume, e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public void attach(String volume) throws RefusedException, IOException, InterruptedException {
    if (!store.has(volume))
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_FOUND, "the volume has no attachment on this host")
              .next("on the volume's host, run: backstay volume attach " + volume));
    keeper(volume).reconcile();
  }

  @Override
  public void disconnect(String volume) throws IOException, InterruptedException {
    if (keepers.containsKey(volume)) devices.destroy(volume);
  }

  @Override
  public void remove(String volume) throws IOException, InterruptedException {
    if (store.has(volume)) mounts.uninstall(volume);
    store.remove(volume);
    disconnect(volume);
  }

  @Override
  public Map<String, AttachmentStatus> status(Predicate<String> volumes) throws IOException {
    Map<String, DeviceKeeper> selected = new TreeMap<>(keepers);
    selected.keySet().removeIf(volumes.negate());
    if (selected.isEmpty()) return Map.of();
    DiskUsers users = new DiskUsers();
    Map<String, AttachmentStatus> all = new TreeMap<>();
    selected.forEach((volume, keeper) -> {
      if (!isDetached(keeper)) all.put(volume, keeper.status(users));
    });
    return all;
  }

  @Override
  public Runnable measure(MeterRegistry registry) {
    MultiGauge ready =
        MultiGauge.builder("backstay.device.ready")
            .description(
                "1 if an attached volume's device exists, works and is mounted as configured, else 0")
            .register(registry);
    MultiGauge waits =
        MultiGauge.builder("backstay.device.wait")
            .description(
                "how long the requests of an attached volume have been waiting without progress")
            .baseUnit("seconds")
            .register(registry);
    return () -> {
      try {
        Map<String, AttachmentStatus> all = status(_ -> true);
        ready.register(
            rows(all, status -> status.state() == AttachmentStatus.State.READY ? 1 : 0), true);
        waits.register(rows(all, AttachmentStatus::waitSeconds), true);
      } catch (IOException e) {
        LOG.warn("could not update the metrics of attached volumes: {}", e.getMessage());
      }
    };
  }

  private static List<MultiGauge.Row<?>> rows(
      Map<String, AttachmentStatus> all, Function<AttachmentStatus, Number> value) {
    List<MultiGauge.Row<?>> rows = new ArrayList<>();
    all.forEach((volume, status) ->
        rows.add(MultiGauge.Row.of(Tags.of("volume", volume), value.apply(status))));
    return rows;
  }
}
