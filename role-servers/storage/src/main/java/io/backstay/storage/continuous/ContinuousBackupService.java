package io.backstay.storage.continuous;

import io.backstay.model.BackstayException;
import io.backstay.model.CaptureStatus;
import io.backstay.model.VmDisk;
import io.backstay.model.VmVolumes;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.RunningOperation;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import io.backstay.platform.PeriodicTask;
import io.backstay.server.ServerContext;
import io.backstay.wire.Reply;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.Tags;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Runs a {@link CaptureLoop} for each continuous VM of a storage server. A loop also exists after
 * continuous backup was switched off, so that its spool is delivered.
 */
public final class ContinuousBackupService {
  private static final String DIRECTORY = "continuous";
  private static final Duration RECONCILE_INTERVAL = Duration.ofSeconds(2);

  /** A VM that is defined again keeps its prefix, but gets another UUID. */
  private record VmKey(String prefix, String uuid) {}

  private final ServerContext context;
  private final Supplier<List<VolumeRecord>> records;
  private final Function<String, Optional<CapturedVolume>> volumes;
  private final Function<String, ChangeCapture> captures;
  private final Map<VmKey, CaptureLoop> loops = new ConcurrentHashMap<>();
  private final CloseableLock lock = new CloseableLock();
  private final PeriodicTask task;
  private volatile Map<String, VmVolumes> vms = Map.of();
  private Optional<SharedCaptureResources> resources = Optional.empty();

  /**
   * @param records the server's volumes
   * @param volumes looks up one of them by name
   * @param captures creates the capture for the VM with this UUID
   */
  public ContinuousBackupService(
      ServerContext context,
      Supplier<List<VolumeRecord>> records,
      Function<String, Optional<CapturedVolume>> volumes,
      Function<String, ChangeCapture> captures) {
    this.context = context;
    this.records = records;
    this.volumes = volumes;
    this.captures = captures;
    this.task =
        new PeriodicTask(
            context.env(),
            "start the continuous backup of VMs",
            RECONCILE_INTERVAL,
            this::reconcileAll);
  }

  public void start() {
    task.startNow();
  }

  public void stop() throws InterruptedException {
    task.stopAndWait();
    loops.values().forEach(CaptureLoop::stop);
    loops.values().forEach(CaptureLoop::close);
    resources.ifPresent(host -> host.archives().values().forEach(ArchiveChannels::closeIdle));
  }

  private void reconcileAll() throws IOException {
    Optional<IOException> failure = reconcile().values().stream().findFirst();
    if (failure.isPresent()) throw failure.get();
  }

  /**
   * Starts and stops loops. Returns why some could not start, so that one VM does not affect
   * others.
   */
  private Map<VmKey, IOException> reconcile() throws IOException {
    try (var _ = lock.acquire()) {
      vms = VmVolumes.groupByPrefix(records.get());
      List<VmKey> wanted =
          vms.values().stream()
              .filter(vm -> vm.definition().captureSeconds().isPresent())
              .map(vm -> new VmKey(vm.prefix(), vm.vmUuid()))
              .toList();
      for (VmKey vm : List.copyOf(loops.keySet()))
        if (!wanted.contains(vm)) {
          loops.remove(vm).close();
          // The VM was deleted or has moved, so the archives no longer accept its diffs from here.
          if (!vms.containsKey(vm.prefix()))
            context.directory().child(DIRECTORY).delete(vm.prefix());
        }
      Map<VmKey, IOException> failures = new HashMap<>();
      for (VmKey vm : wanted)
        try {
          if (!loops.containsKey(vm)) loops.put(vm, startLoop(vm));
        } catch (IOException e) {
          failures.put(vm, e);
        }
      return failures;
    }
  }

  private CaptureLoop startLoop(VmKey vm) throws IOException {
    Directory all = context.directory().child(DIRECTORY);
    CaptureSpool spool = new CaptureSpool(all.child(vm.prefix()));
    all.sync();
    context.directory().sync();
    if (resources.isEmpty()) resources = Optional.of(SharedCaptureResources.of(context));
    return new CaptureLoop(
        context,
        vm.prefix(),
        () -> sourcesOf(vm),
        captures.apply(vm.uuid()),
        spool,
        resources.get());
  }

  private Map<String, CapturedVolume> sourcesOf(VmKey vm) {
    Map<String, CapturedVolume> sources = new TreeMap<>();
    Stream.ofNullable(vms.get(vm.prefix()))
        .flatMap(known -> known.all().stream())
        .flatMap(record -> volumes.apply(record.volume()).stream())
        .forEach(volume ->
            VmDisk.parsePseudoPath(volume.record().device())
                .filter(disk -> disk.uuid().equals(vm.uuid()))
                .ifPresent(disk -> sources.put(disk.target(), volume)));
    return sources;
  }

  /**
   * How a backup relates to the continuous points of its volume.
   *
   * @param reservesGids whether the VM is or was continuous
   * @param newest the newest continuous point since the previous backup
   */
  public record Handover(boolean reservesGids, Optional<CapturedVolume.StampedPoint> newest) {
    static final Handover NONE = new Handover(false, Optional.empty());
  }

  /**
   * Delivers the volume's spooled points, and stops its VM's cycles until the operation has ended.
   * Does nothing for other volumes.
   *
   * @throws IOException if the backup's archive cannot take the points now; the cycles then
   *     continue
   */
  public Handover suspendForBackup(VolumeRecord record, String archive, RunningOperation operation)
      throws BackstayException, IOException, InterruptedException {
    Optional<VmDisk> disk = VmDisk.parsePseudoPath(record.device());
    if (disk.isEmpty()) return Handover.NONE;
    VmKey vm = new VmKey(VmVolumes.prefixOf(record.volume()), disk.get().uuid());
    boolean hasUnusableSpool = reconcile().containsKey(vm);
    CaptureLoop loop = loops.get(vm);
    return loop == null
        ? new Handover(hasUnusableSpool, Optional.empty())
        : new Handover(true, loop.suspendForBackup(disk.get().target(), archive, operation));
  }

  /**
   * @param recheck the prefix of a VM that is probed again first, if it was inactive
   */
  public Reply.Captures status(Optional<String> recheck) throws InterruptedException {
    for (Map.Entry<VmKey, CaptureLoop> loop : loops.entrySet())
      if (recheck.equals(Optional.of(loop.getKey().prefix()))) loop.getValue().recheckIfInactive();
    Map<String, CaptureStatus> all = new TreeMap<>();
    loops.forEach((vm, loop) -> all.put(vm.prefix(), loop.status()));
    return new Reply.Captures(all);
  }

  /** Registers the metrics, and returns the task that refreshes them. */
  public Runnable registerMetrics(MeterRegistry registry) {
    MultiGauge spools =
        MultiGauge.builder("backstay.vm.spool")
            .description("captured changes of the VM that the storage server holds")
            .baseUnit("bytes")
            .register(registry);
    MultiGauge times =
        MultiGauge.builder("backstay.vm.capture.time")
            .description("time up to which the VM's writes have been captured")
            .baseUnit("seconds")
            .register(registry);
    MultiGauge expected =
        MultiGauge.builder("backstay.vm.continuous")
            .description("1 while the volume of a VM should receive continuous points")
            .register(registry);
    return () -> {
      expected.register(expectationRows(), true);
      spools.register(rows(loop -> Optional.of(loop.spoolBytes())), true);
      times.register(rows(loop -> loop.capturedUntil().map(Instant::getEpochSecond)), true);
    };
  }

  private List<MultiGauge.Row<?>> rows(Function<CaptureLoop, Optional<Long>> value) {
    List<MultiGauge.Row<?>> rows = new ArrayList<>();
    loops.forEach((vm, loop) ->
        value
            .apply(loop)
            .ifPresent(number -> rows.add(MultiGauge.Row.of(Tags.of("vm", vm.prefix()), number))));
    return rows;
  }

  private List<MultiGauge.Row<?>> expectationRows() {
    List<MultiGauge.Row<?>> rows = new ArrayList<>();
    loops.forEach((vm, loop) ->
        sourcesOf(vm)
            .forEach((target, volume) ->
                rows.add(
                    MultiGauge.Row.of(
                        Tags.of("volume", volume.name()), loop.expectsPoints(target) ? 1 : 0))));
    return rows;
  }
}
