package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.nbd.ContentId;
import io.backstay.nbd.ExportPublisher;
import io.backstay.operation.RunningOperation;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.KeyedLock;
import io.backstay.platform.SharedMemoryStore;
import io.backstay.platform.WakeSignal;
import io.backstay.server.ServerContext;
import io.backstay.space.FillForecast;
import io.backstay.storage.log.LogContext;
import io.backstay.storage.log.LogDecommissioner;
import io.backstay.storage.log.LogSessionStatus;
import io.backstay.storage.log.LogSettings;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.wire.AttachmentStatus;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.VolumeInUseCheck;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Creates, serves and removes a storage server's logged volumes. */
final class LoggedVolumeService {
  private static final Logger LOG = LoggerFactory.getLogger(LoggedVolumeService.class);
  private static final Duration OPEN_TIMEOUT = Duration.ofSeconds(5);

  private final ServerContext context;
  private final LoggedVolumeFiles files;
  private final ExportPublisher endpoint;
  private final DeviceAttacher attachments;
  private final ContentIdStore contentIds;
  private final UnloggedWriteDetector directWrites;
  private final VolumeMetadataStore<StorageVolumeMetadata> store;
  private final VolumePathRegistry paths;
  private final DeletedFileRescuer rescuer;
  private final Map<String, ServedVolume> served = new ConcurrentHashMap<>();

  /** Volumes that are still being opened after server startup. */
  private final Set<String> opening = ConcurrentHashMap.newKeySet();

  private final Map<String, String> hideFailures = new ConcurrentHashMap<>();
  private final VolumeErrorTracker errors = new VolumeErrorTracker();
  private final PeriodicVolumeChecker maintenance;

  /** Only one thread at a time opens or closes a volume. */
  private final KeyedLock locks = new KeyedLock();

  LoggedVolumeService(
      ServerContext context,
      SharedMemoryStore memories,
      ExportPublisher endpoint,
      DeviceAttacher attachments,
      VolumeMetadataStore<StorageVolumeMetadata> store,
      LogSettings defaults) {
    this.context = context;
    this.files = new LoggedVolumeFiles(context, memories, store, defaults);
    this.endpoint = endpoint;
    this.attachments = attachments;
    this.contentIds = new ContentIdStore(store, context.env());
    this.directWrites = new UnloggedWriteDetector(store, context.devices(), context.env());
    this.store = store;
    this.maintenance = new PeriodicVolumeChecker(context, store, this);
    this.paths = new VolumePathRegistry(context, this);
    this.rescuer = new DeletedFileRescuer(context, store, paths);
  }

  /**
   * Opens all volumes that should be served, in parallel and independently. Waits briefly, so that
   * the server's first replies already show which volumes work. A volume that takes longer is
   * reported as still opening.
   */
  void start() {
    for (StorageVolumeMetadata volume : store.all())
      if (volume.state().isServed()) opening.add(volume.volume());
    WakeSignal opened = context.env().newSignal();
    for (String name : opening.stream().sorted().toList())
      context.env().startVirtualThread("open " + name, () -> openAtStart(name, opened));
    maintenance.start();
    try {
      if (!opening.isEmpty()) opened.await(OPEN_TIMEOUT);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void openAtStart(String name, WakeSignal opened) {
    try {
      serveIfReady(name);
    } finally {
      opening.remove(name);
      if (opening.isEmpty()) opened.signal();
    }
  }

  /**
   * Reopens a volume after one of its devices failed or filled up. As after a crash, opening checks
   * the volume's state and rewrites any data that may have been lost. This is retried until the
   * device works.
   */
  void reopenFailed(String name) throws InterruptedException {
    try (var _ = locks.acquireInterruptibly(name)) {
      ServedVolume volume = served.get(name);
      boolean failed = volume != null && volume.volume().failure().isPresent();
      if (failed) stopFailed(name);
      if (failed || volume == null && errors.isTransient(name)) serveIfReady(name);
    } catch (RuntimeException e) {
      LOG.error("volume {} could not be reopened", name, e);
    }
  }

  LocalVolumeRecordStore recordStore(String volume) {
    return new LocalVolumeRecordStore(volume, store, context, this::applyRecord);
  }

  private void stopFailed(String name) throws InterruptedException {
    try {
      stopServing(name);
    } catch (IOException e) {
      LOG.info("volume {} is being reopened: {}", name, e.getMessage());
    }
  }

  LoggedVolumeFiles files() {
    return files;
  }

  Reply.DefaultPaths managedLocation(String volume) throws IOException {
    return new ManagedVolumeFiles(store.ensureVolumeDirectory(volume)).location();
  }

  /** Does nothing if the volume has since been stopped or is already being served. */
  void serveIfReady(String name) {
    try (var _ = locks.acquire(name)) {
      StorageVolumeMetadata volume = store.get(name);
      if (volume.state().isServed()) serve(volume.record().orElseThrow());
    }
  }

  /**
   * Opens the volume and accepts clients. A failure is reported through {@link #findProblem}. Does
   * nothing if the volume is already served.
   */
  void serve(VolumeRecord record) {
    serve(record, false);
  }

  /** Like {@link #serve}, but accepts the loss of the newest writes. */
  void serveAcceptingLoss(VolumeRecord record) {
    serve(record, true);
  }

  private void serve(VolumeRecord record, boolean lossAccepted) {
    try (var _ = locks.acquire(record.volume())) {
      if (!served.containsKey(record.volume())) open(record, lossAccepted);
    }
  }

  VolumePathRegistry paths() {
    return paths;
  }

  DeletedFileRescuer rescuer() {
    return rescuer;
  }

  /**
   * Recreates a missing log if that loses no data. If the user chose the log's path, the disk may
   * merely be disconnected, so the user must accept the loss first.
   */
  private void prepare(VolumeRecord record, boolean lossAccepted) throws IOException {
    try {
      paths.requireServable(record);
    } catch (LogMissingException e) {
      boolean isOwn =
          record.log().orElseThrow().path().equals(managedLocation(record.volume()).log());
      boolean isComplete =
          (isOwn || lossAccepted) && LogDecommissioner.recoverWithoutLog(files.logContext(record));
      if (!lossAccepted && !isComplete) throw e;
      LOG.warn(
          "volume {}: {}. Starting a new log; {}",
          record.volume(),
          e.getMessage(),
          isComplete
              ? "no writes were lost"
              : "an operator accepted the loss of the newest writes");
      files.restartLog(record);
    }
    rescuer.watch(record);
  }

  private void open(VolumeRecord record, boolean lossAccepted) {
    String name = record.volume();
    try {
      if (lossAccepted) renewContentId(name, "an accepted loss of writes");
      prepare(record, lossAccepted);
      ContentId contentId = currentContentId(record);
      Optional<Instant> exposedUntil =
          hasManagedDataFile(record)
              ? Optional.empty()
              : directWrites.beforeOpen(
                  record, LogDecommissioner.wasStoppedOrRebooted(files.logContext(record)));
      LoggedVolume volume = LoggedVolume.open(files.logContext(record), lossAccepted);
      LiveVolumeHasher hasher = new LiveVolumeHasher(volume);
      String uri = openExport(record, volume, contentId);
      WlogSender sender = new WlogSender(context, recordStore(name), volume);
      Thread sending = context.env().startVirtualThread("send the log of " + name, sender);
      served.put(
          name,
          new ServedVolume(volume, hasher, uri, exposedUntil, new FillForecast(), sender, sending));
      // A new record may have arrived meanwhile.
      store
          .get(name)
          .record()
          .filter(newest -> newest.version() > record.version())
          .ifPresent(this::applyRecord);
      errors.remove(name);
      LOG.info("serving volume {} at {}", name, uri);
      attachments.reconnectAndResize(name);
      if (!hasManagedDataFile(record)) hideDevice(record);
    } catch (IOException e) {
      errors.putAndLog(name, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Renews the id if this server's files were rolled back underneath an attached device. */
  private ContentId currentContentId(VolumeRecord record) throws IOException, InterruptedException {
    String name = record.volume();
    ContentId stored = contentIds.loadOrCreate(name);
    if (!attachments.hasSeenLaterLogGeneration(
        name, stored, LogDecommissioner.readOpenGeneration(files.logContext(record))))
      return stored;
    renewContentId(name, "a rollback of the storage server's files");
    return contentIds.loadOrCreate(name);
  }

  /** Repeated at each opening, because the volume may have a new disk or a reinstalled host. */
  private void hideDevice(VolumeRecord record) throws InterruptedException {
    try {
      context.devices().hideFromHost(record.volume(), record.device());
    } catch (IOException e) {
      LOG.warn("{} could not be hidden from udev: {}", record.device(), e.getMessage());
      hideFailures.put(record.volume(), String.valueOf(e.getMessage()));
    }
  }

  private Reply.LogInfo logInfo(String name, ServedVolume volume) {
    return volume.logInfo(clients(name), Optional.ofNullable(hideFailures.get(name)));
  }

  /**
   * Locks out the volume's earlier clients, whose caches would corrupt the new content. Call this
   * before the content changes, while the volume is not served.
   *
   * @param cause such as "an in-place restore"
   */
  void renewContentId(String volume, String cause) throws IOException, InterruptedException {
    contentIds.renew(volume, cause);
    attachments.removeDeviceKeepConfig(volume);
  }

  /** Whether this server has ever served a volume with this name. */
  boolean wasEverServed(String volume) throws IOException {
    return contentIds.exists(volume);
  }

  DeviceAttacher attachments() {
    return attachments;
  }

  /**
   * Grows a served volume to the size in its record. A data file that this server created is
   * extended first. Any other data device must already be large enough.
   */
  void resize(StorageVolumeMetadata known, VolumeRecord record)
      throws BackstayException, IOException, InterruptedException {
    try (var _ = locks.acquireInterruptibly(record.volume())) {
      LoggedVolume volume = requireServed(record.volume(), known);
      if (hasManagedDataFile(record)) volume.extendDataDevice(record.sizeBytes());
      volume.resize(record.sizeBytes());
      LOG.info("volume {} has {} bytes", record.volume(), record.sizeBytes());
      attachments.reconnectAndResize(record.volume());
    }
  }

  /** Whether a logged volume's data device is a file that this server created. */
  boolean hasManagedDataFile(VolumeRecord record) throws IOException {
    return record.kind() == VolumeKind.LOGGED
        && record.device().equals(managedLocation(record.volume()).data());
  }

  /** Starts accepting clients. Closes the volume if that fails. */
  private String openExport(VolumeRecord record, LoggedVolume volume, ContentId contentId)
      throws IOException {
    try {
      attachments.onVolumeOpened(
          record.volume(),
          contentId,
          LogDecommissioner.readOpenGeneration(files.logContext(record)));
      return endpoint.open(volume, Optional.of(contentId));
    } catch (IOException e) {
      try {
        volume.stop();
      } catch (InterruptedException stopping) {
        Thread.currentThread().interrupt();
      }
      throw e;
    }
  }

  /** The size as clients see it. Empty if the volume is not served. */
  Optional<Long> sizeBytes(String volume) {
    return Optional.ofNullable(served.get(volume))
        .map(servedVolume -> servedVolume.volume().sizeBytes());
  }

  /** Disconnects all clients and stops the volume cleanly. */
  void stopServing(String volume) throws IOException, InterruptedException {
    try (var _ = locks.acquireInterruptibly(volume)) {
      Optional.ofNullable(served.get(volume))
          .ifPresent(open -> open.volume().rejectBlockedWrites());
      endpoint.close(volume);
      ServedVolume was = served.remove(volume);
      errors.remove(volume);
      hideFailures.remove(volume);
      if (was == null) return;
      was.stop(data -> rescuer.rescue(volume, data));
      recordClosed(volume);
    }
  }

  private void recordClosed(String volume) {
    try {
      Optional<VolumeRecord> record = store.get(volume).record();
      if (record.isPresent() && !hasManagedDataFile(record.get()))
        directWrites.afterClose(record.get());
    } catch (IOException e) {
      LOG.warn("volume {} will be verified when it is served again: {}", volume, e.getMessage());
    }
  }

  /**
   * Like {@link #stopServing}, but ignores errors because the log and data are no longer needed.
   */
  void forceStop(String volume) throws InterruptedException {
    try {
      stopServing(volume);
    } catch (IOException e) {
      LOG.warn("volume {} did not stop cleanly", volume, e);
    }
  }

  /** Called when the reason for stopping the volume no longer applies. */
  void scheduleServe(String volume) {
    errors.put(volume, new IOException("it was stopped and will be served again shortly"));
  }

  /** Applies the settings of the volume's new record, which is already durable. */
  void applyRecord(VolumeRecord record) {
    ServedVolume volume = served.get(record.volume());
    if (volume != null) volume.applyRecord(record);
  }

  /** Triggers an immediate attempt to send the volume's pending log. */
  void kick(String volume) {
    ServedVolume servedVolume = served.get(volume);
    if (servedVolume != null) servedVolume.sender().kick();
  }

  /** The gid up to which the log was discarded, whether or not another server has that part. */
  Optional<Long> releasedGid(String name) {
    return Optional.ofNullable(served.get(name))
        .flatMap(volume -> volume.sender().shippingInfo())
        .flatMap(Reply.ShippingInfo::releasedGid);
  }

  /**
   * @throws BackstayException if the volume is not served
   */
  LoggedVolume requireServed(String name, StorageVolumeMetadata known) throws BackstayException {
    ServedVolume volume = served.get(name);
    if (volume != null) return volume.volume();
    boolean plain = known.record().isPresent() && known.record().get().kind() == VolumeKind.PLAIN;
    throw new BackstayException(
        ErrorInfo.of(
                notServedCode(known),
                plain ? "a plain volume has no log" : "the volume is not being served")
            .attempted("access the log of " + name)
            .found(
                "state %s, %s"
                    .formatted(
                        known.state(),
                        findProblem(name).map(ReportedProblem::found).orElse("no known problem")))
            .next("see 'backstay volume show " + name + "'"));
  }

  private ErrorCode notServedCode(StorageVolumeMetadata known) {
    if (known.record().isEmpty()) return ErrorCode.UNKNOWN_VOLUME;
    if (known.record().get().kind() == VolumeKind.PLAIN) return ErrorCode.NEEDS_LOG;
    if (errors.isOutOfSpace(known.volume())) return ErrorCode.NO_SPACE;
    if (errors.isTransient(known.volume())) return ErrorCode.SERVER_FAILED;
    return known.state().isServed() && errors.errorOf(known.volume()).isEmpty()
        ? ErrorCode.STARTING
        : ErrorCode.WRONG_STATE;
  }

  /**
   * Hashes the volume while clients use it.
   *
   * @throws BackstayException if the volume is not served
   */
  LiveVolumeHasher hasher(String volume) throws BackstayException {
    requireServed(volume, store.get(volume));
    ServedVolume servedVolume = served.get(volume);
    if (servedVolume == null) throw ErrorCode.STARTING.exception("it was just stopped");
    return servedVolume.hasher();
  }

  private List<String> clients(String volume) {
    return endpoint.clientDescriptions(volume);
  }

  /**
   * @throws BackstayException {@code in-use} if the volume has clients, or its device has users
   */
  void requireUnused(String volume) throws BackstayException, IOException {
    AttachmentStatus device = attachments.status(volume::equals).get(volume);
    VolumeInUseCheck.requireUnused(volume, Optional.ofNullable(device), clients(volume));
  }

  /**
   * Disconnects the clients of a volume and applies the rest of its log. Afterwards, the data
   * device has all acknowledged writes, and the volume is stopped. If this fails, or if the run is
   * cancelled, the volume is served again.
   *
   * @throws io.backstay.storage.log.LossNotAcceptedException if acknowledged writes may be lost
   */
  void drainAndApplyLog(VolumeRecord record, RunningOperation operation)
      throws BackstayException, IOException, InterruptedException {
    String name = record.volume();
    var lock = locks.acquireInterruptibly(name); // Also held while a failure is recorded.
    try {
      stopServing(name);
      LogContext context = files.logContext(record);
      if (!LogDecommissioner.isFullyApplied(context)) {
        paths.requireServable(record);
        LogDecommissioner.applyAll(context);
      }
      operation.throwIfStopped();
      store.update(name, StorageVolumeMetadata::asStopped);
    } catch (IOException e) {
      errors.put(name, e);
      throw e;
    } catch (BackstayException e) {
      errors.put(name, new IOException("it was about to be deleted", e));
      throw e;
    } finally {
      lock.close();
    }
  }

  void stop() throws InterruptedException {
    maintenance.stop();
    for (String name : served.keySet()) {
      try {
        stopServing(name);
      } catch (IOException e) {
        LOG.error("volume {} did not stop cleanly; acknowledged writes are safe", name, e);
      }
    }
  }

  Optional<Reply.LogInfo> logInfo(String volume) {
    return Optional.ofNullable(served.get(volume))
        .map(servedVolume -> logInfo(volume, servedVolume));
  }

  Map<String, Reply.LogInfo> allLogInfo() {
    Map<String, Reply.LogInfo> all = new TreeMap<>();
    served.forEach((name, volume) -> all.put(name, logInfo(name, volume)));
    return all;
  }

  /** Measures how fast the logs grow. Call this every few seconds. */
  void sampleGrowth() {
    long now = context.env().nanoTime();
    served.values().forEach(volume -> volume.sampleGrowth(now));
  }

  Optional<ReportedProblem> findProblem(String volume) {
    boolean isOpening = opening.contains(volume);
    ServedVolume servedVolume = served.get(volume);
    if (servedVolume == null && isOpening)
      return Optional.of(
          new ReportedProblem(
              ReportedProblem.Kind.OPENING, "it is still being opened after a restart"));
    if (servedVolume == null) return errors.problemOf(volume);
    Optional<ReportedProblem> gone = rescuer.findProblem(volume);
    if (gone.isPresent()) return gone;
    LogSessionStatus history = servedVolume.volume().sessionStatus();
    if (servedVolume.volume().failure().isPresent())
      return Optional.of(
          new ReportedProblem(
              ReportedProblem.Kind.DEVICE_FAILS,
              "writes fail: " + servedVolume.volume().failure().get().getMessage()));
    if (history.rollbackDescription().isPresent())
      return Optional.of(
          new ReportedProblem(
              ReportedProblem.Kind.ROLLED_BACK, history.rollbackDescription().get()));
    if (history.discarded().isPresent())
      return Optional.of(
          new ReportedProblem(
              ReportedProblem.Kind.LOG_DISCARDED,
              "part of its log was discarded at %s, before any archive received it"
                  .formatted(history.discarded().get().time())));
    return hasStoppedShipping(volume, servedVolume.volume())
        ? Optional.of(
            new ReportedProblem(
                ReportedProblem.Kind.NOT_FOLLOWED, "no archive is receiving its log"))
        : Optional.empty();
  }

  /** Whether an accepted data loss ended the session that was being sent to an archive. */
  private boolean hasStoppedShipping(String name, LoggedVolume volume) {
    return store.get(name).state() == StorageVolumeMetadata.State.TARGET
        && volume.sessionStatus().session().isLocal();
  }
}
