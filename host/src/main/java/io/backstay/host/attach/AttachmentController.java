package io.backstay.host.attach;

import io.backstay.device.DeviceUseScanner;
import io.backstay.device.ProgramRunner;
import io.backstay.device.WritebackProcessGuard;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.nbd.ContentId;
import io.backstay.nbd.UnixSocketPublisher;
import io.backstay.platform.Env;
import io.backstay.storage.DeviceAttacher;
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
 * Runs a {@link DeviceReconciler} in the storage server for each attached volume, each on its own
 * thread. Needs nothing but this host: no catalog, proxy, archive or Temporal.
 *
 * <p>The server itself never opens a device or a file on it. If it were killed during such a call,
 * it could not exit until its successor had answered the request.
 */
public final class AttachmentController implements DeviceAttacher {
  private static final Logger LOG = LoggerFactory.getLogger(AttachmentController.class);
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

  private final AttachmentStore store;
  private final DeviceRegistry devices;
  private final MountService mounts;
  private final UnixSocketPublisher endpoint;
  private final Env env;
  private final Map<String, DeviceReconciler> reconcilers = new ConcurrentHashMap<>();
  private final Map<String, Long> generations = new ConcurrentHashMap<>();
  private volatile boolean stopped;

  /**
   * @param server the storage server's directory
   */
  public AttachmentController(
      Path server, UnixSocketPublisher endpoint, ProgramRunner programRunner, Env env) {
    this.store = new AttachmentStore(server);
    this.devices = new DeviceRegistry(store.ownerId(), programRunner);
    this.mounts = MountService.of(server, programRunner);
    this.endpoint = endpoint;
    this.env = env;
  }

  /** A device is kept connected even if its attachment's file is lost, because it may be in use. */
  @Override
  public void start() throws IOException {
    for (String volume : store.volumes()) reconciler(volume);
    for (AttachedDevice device : devices.all()) reconciler(device.id().volume());
  }

  @Override
  public void stop() {
    stopped = true;
  }

  private DeviceReconciler reconciler(String volume) {
    return reconcilers.computeIfAbsent(
        volume,
        _ -> {
          try {
            WritebackProcessGuard.avoidOomKiller();
          } catch (IOException e) {
            LOG.warn("this server is not protected from the OOM killer: {}", e.getMessage());
          }
          DeviceReconciler reconciler =
              new DeviceReconciler(
                  volume,
                  store,
                  devices,
                  endpoint,
                  () -> generations.getOrDefault(volume, 0L),
                  env);
          env.startVirtualThread("device of " + volume, () -> watch(volume, reconciler));
          return reconciler;
        });
  }

  private void watch(String volume, DeviceReconciler reconciler) {
    try {
      do {
        env.sleep(CHECK_INTERVAL);
        reconnectAndResize(volume);
      } while (!stopped
          && reconcilers.computeIfPresent(volume, (_, kept) -> isDetached(kept) ? null : kept)
              == reconciler);
      if (!stopped) reconciler.dropOrphanedConnection();
    } catch (IOException e) {
      LOG.warn("cannot examine the device of {}: {}", volume, e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private static boolean isDetached(DeviceReconciler reconciler) {
    try {
      return reconciler.isDetached();
    } catch (IOException e) {
      return false;
    }
  }

  @Override
  public void onVolumeOpened(String volume, ContentId content, long generation) throws IOException {
    generations.put(volume, generation);
    Optional<AttachedDevice> device = device(volume, content);
    if (device.isPresent()) DeviceRegistry.setGeneration(device.get(), generation);
  }

  @Override
  public boolean hasSeenLaterLogGeneration(String volume, ContentId content, long generation)
      throws IOException {
    Optional<AttachedDevice> device = device(volume, content);
    return device.isPresent() && DeviceRegistry.generation(device.get()) > generation;
  }

  private Optional<AttachedDevice> device(String volume, ContentId content) throws IOException {
    if (!reconcilers.containsKey(volume)) return Optional.empty();
    return devices.find(volume).filter(device -> device.id().contentId().equals(content.value()));
  }

  @Override
  public void reconnectAndResize(String volume) {
    DeviceReconciler reconciler = reconcilers.get(volume);
    if (reconciler == null || stopped) return;
    try {
      // Mounting reads from the device, so it must not hold up the thread that reconnects it.
      if (reconciler.reconcile())
        env.startVirtualThread("mount " + volume, () -> mount(volume, reconciler));
    } catch (BackstayException | IOException | RuntimeException e) {
      reconciler.recordFailure(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Only a new device is mounted, so that an administrator can unmount a volume for repairs. */
  private void mount(String volume, DeviceReconciler reconciler) {
    try {
      Optional<AttachmentSpec> attachment = store.find(volume);
      Optional<AttachedDevice> device = devices.find(volume);
      if (attachment.isPresent() && device.isPresent())
        mounts.mount(attachment.get(), device.get().disk());
    } catch (BackstayException | IOException e) {
      reconciler.recordMountFailure(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public void attach(String volume) throws BackstayException, IOException, InterruptedException {
    if (!store.contains(volume))
      throw ErrorCode.NOT_FOUND
          .exception("the volume has no attachment on this host")
          .next("on the volume's host, run: backstay volume attach " + volume);
    reconciler(volume).reconcile();
  }

  @Override
  public void removeDeviceKeepConfig(String volume) throws IOException, InterruptedException {
    if (reconcilers.containsKey(volume)) devices.destroy(volume);
  }

  @Override
  public void removeDeviceAndConfig(String volume) throws IOException, InterruptedException {
    if (store.contains(volume)) mounts.uninstallUnits(volume);
    store.remove(volume);
    removeDeviceKeepConfig(volume);
  }

  @Override
  public Map<String, AttachmentStatus> status(Predicate<String> volumes) throws IOException {
    Map<String, DeviceReconciler> selected = new TreeMap<>(reconcilers);
    selected.keySet().removeIf(volumes.negate());
    if (selected.isEmpty()) return Map.of();
    DeviceUseScanner users = new DeviceUseScanner();
    Map<String, AttachmentStatus> all = new TreeMap<>();
    selected.forEach((volume, reconciler) -> {
      if (!isDetached(reconciler)) all.put(volume, reconciler.status(users));
    });
    return all;
  }

  @Override
  public Runnable registerMetrics(MeterRegistry registry) {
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
