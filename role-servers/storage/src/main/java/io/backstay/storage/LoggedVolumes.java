package io.backstay.storage;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.VolumeKind;
import io.backstay.nbd.ContentId;
import io.backstay.nbd.VolumeDoor;
import io.backstay.seam.Gate;
import io.backstay.seam.SharedMemories;
import io.backstay.server.RoleParts;
import io.backstay.space.Forecast;
import io.backstay.storage.log.AppliedLog;
import io.backstay.storage.log.LogHistory;
import io.backstay.storage.log.LogSettings;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.storage.log.VolumeParts;
import io.backstay.volume.RunningOperation;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.AttachmentStatus;
import io.backstay.wire.ConnectedClients;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Creates, serves and removes a storage server's logged volumes. */
final class LoggedVolumes {
  private static final Logger LOG = LoggerFactory.getLogger(LoggedVolumes.class);
  private static final Duration OPENING_PATIENCE = Duration.ofSeconds(5);

  private final RoleParts parts;
  private final VolumeFiles files;
  private final VolumeDoor door;
  private final Attachments attachments;
  private final ContentIds contentIds;
  private final DirectWriteDetector bypasses;
  private final VolumeStore<StorageVolume> store;
  private final VolumePaths paths;
  private final DeletedFiles deleted;
  private final Map<String, ServedVolume> served = new ConcurrentHashMap<>();

  /** Volumes that are still being opened after server startup. */
  private final Set<String> opening = ConcurrentHashMap.newKeySet();

  private final Map<String, String> hideFailures = new ConcurrentHashMap<>();
  private final ServingTroubles troubles = new ServingTroubles();
  private final PeriodicCheck upkeep;
  private final Map<String, ReentrantLock> locks = new ConcurrentHashMap<>();

  LoggedVolumes(
      RoleParts parts,
      SharedMemories memories,
      VolumeDoor door,
      Attachments attachments,
      VolumeStore<StorageVolume> store,
      LogSettings usual) {
    this.parts = parts;
    this.files = new VolumeFiles(parts, memories, store, usual);
    this.door = door;
    this.attachments = attachments;
    this.contentIds = new ContentIds(store, parts.time());
    this.bypasses = new DirectWriteDetector(store, parts.devices(), parts.time());
    this.store = store;
    this.upkeep = new PeriodicCheck(parts, store, this);
    this.paths = new VolumePaths(parts, this);
    this.deleted = new DeletedFiles(parts, store, paths);
  }

  /**
   * Opens all volumes that should be served, in parallel and independently. Waits briefly, so that
   * the server's first replies already show which volumes work. A volume that takes longer is
   * reported as still opening.
   */
  void start() {
    for (StorageVolume volume : store.all())
      if (volume.state().isServed()) opening.add(volume.volume());
    Gate opened = parts.time().gate();
    for (String name : opening.stream().sorted().toList())
      parts.time().fork("open " + name, () -> openAtStart(name, opened));
    upkeep.begin();
    try {
      if (!opening.isEmpty()) opened.await(OPENING_PATIENCE);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void openAtStart(String name, Gate opened) {
    try {
      serveIfReady(name);
    } finally {
      opening.remove(name);
      if (opening.isEmpty()) opened.open();
    }
  }

  /**
   * Reopens a volume after one of its devices failed or filled up. As after a crash, opening checks
   * the volume's state and rewrites any data that may have been lost (rules L3, L4). This is
   * retried until the device works.
   */
  void heal(String name) throws InterruptedException {
    ReentrantLock lock = lock(name);
    lock.lockInterruptibly();
    try {
      ServedVolume one = served.get(name);
      boolean failed = one != null && one.volume().failure().isPresent();
      if (failed) withdrawFailed(name);
      if (failed || one == null && troubles.mayHeal(name)) serveIfReady(name);
    } catch (RuntimeException e) {
      LOG.error("volume {} could not be reopened", name, e);
    } finally {
      lock.unlock();
    }
  }

  StoredRecords records(String volume) {
    return new StoredRecords(volume, store, parts, this::follow);
  }

  private void withdrawFailed(String name) throws InterruptedException {
    try {
      withdraw(name);
    } catch (IOException e) {
      LOG.info("volume {} is being reopened: {}", name, e.getMessage());
    }
  }

  VolumeFiles files() {
    return files;
  }

  Reply.OwnPlace ownPlace(String volume) throws IOException {
    return new OwnFiles(store.directory(volume)).place();
  }

  /** Does nothing if the volume has since been stopped or is already being served. */
  void serveIfReady(String name) {
    ReentrantLock lock = lock(name);
    lock.lock();
    try {
      StorageVolume volume = store.get(name);
      if (volume.state().isServed()) serve(volume.record().orElseThrow());
    } finally {
      lock.unlock();
    }
  }

  /** Only one thread at a time opens or closes a volume. */
  private ReentrantLock lock(String volume) {
    return locks.computeIfAbsent(volume, _ -> new ReentrantLock());
  }

  /**
   * Opens the volume and accepts clients. A failure is reported through {@link #trouble}. Does
   * nothing if the volume is already served.
   */
  void serve(ProtectionRecord record) {
    serve(record, false);
  }

  /** Like {@link #serve}, but accepts the loss of the newest writes (rule L2). */
  void serveWithLoss(ProtectionRecord record) {
    serve(record, true);
  }

  private void serve(ProtectionRecord record, boolean lossAccepted) {
    ReentrantLock lock = lock(record.volume());
    lock.lock();
    try {
      if (!served.containsKey(record.volume())) open(record, lossAccepted);
    } finally {
      lock.unlock();
    }
  }

  VolumePaths paths() {
    return paths;
  }

  DeletedFiles deleted() {
    return deleted;
  }

  /**
   * Recreates a missing log if that loses no data. If the user chose the log's path, the disk may
   * merely be disconnected, so the user must accept the loss first.
   */
  private void prepare(ProtectionRecord record, boolean lossAccepted) throws IOException {
    try {
      paths.requireForServing(record);
    } catch (LogGoneException e) {
      boolean isOwn = record.log().orElseThrow().path().equals(ownPlace(record.volume()).log());
      boolean isComplete =
          (isOwn || lossAccepted) && AppliedLog.completeWithoutLog(files.of(record));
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
    deleted.watch(record);
  }

  private void open(ProtectionRecord record, boolean lossAccepted) {
    String name = record.volume();
    try {
      if (lossAccepted) replaceContent(name, "an accepted loss of writes");
      prepare(record, lossAccepted);
      ContentId contentId = currentContentId(record);
      Optional<Instant> exposedUntil =
          isOwnData(record)
              ? Optional.empty()
              : bypasses.opening(record, AppliedLog.wasReleased(files.of(record)));
      LoggedVolume volume = LoggedVolume.open(files.of(record), lossAccepted);
      ComparedVolume compared = new ComparedVolume(volume);
      String uri = letIn(record, volume, contentId);
      WlogSender sender = new WlogSender(parts, records(name), volume);
      Thread sending = parts.time().fork("send the log of " + name, sender);
      served.put(
          name,
          new ServedVolume(volume, compared, uri, exposedUntil, new Forecast(), sender, sending));
      // A new record may have arrived meanwhile.
      store
          .get(name)
          .record()
          .filter(newest -> newest.version() > record.version())
          .ifPresent(this::follow);
      troubles.remove(name);
      LOG.info("serving volume {} at {}", name, uri);
      attachments.refresh(name);
      if (!isOwnData(record)) hide(record);
    } catch (IOException e) {
      troubles.report(name, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Renews the id if this server's files were rolled back underneath an attached device. */
  private ContentId currentContentId(ProtectionRecord record)
      throws IOException, InterruptedException {
    String name = record.volume();
    ContentId stored = contentIds.get(name);
    if (!attachments.hasSeenLater(name, stored, AppliedLog.generation(files.of(record))))
      return stored;
    replaceContent(name, "a rollback of the storage server's files");
    return contentIds.get(name);
  }

  /** Repeated at each opening, because the volume may have a new disk or a reinstalled host. */
  private void hide(ProtectionRecord record) throws InterruptedException {
    try {
      parts.devices().hide(record.volume(), record.device());
    } catch (IOException e) {
      LOG.warn("{} could not be hidden from udev: {}", record.device(), e.getMessage());
      hideFailures.put(record.volume(), String.valueOf(e.getMessage()));
    }
  }

  private Reply.LogFacts facts(String name, ServedVolume volume) {
    return volume.facts(clients(name), Optional.ofNullable(hideFailures.get(name)));
  }

  /**
   * Locks out the volume's earlier clients, whose caches would corrupt the new content (rule AT5).
   * Call this before the content changes, while the volume is not served.
   *
   * @param cause such as "an in-place restore"
   */
  void replaceContent(String volume, String cause) throws IOException, InterruptedException {
    contentIds.renew(volume, cause);
    attachments.disconnect(volume);
  }

  /** Whether this server has ever served a volume with this name. */
  boolean hadClients(String volume) throws IOException {
    return contentIds.exists(volume);
  }

  Attachments attachments() {
    return attachments;
  }

  /**
   * Grows a served volume to the size in its record (rule L9). A data file that this server created
   * is extended first. Any other data device must already be large enough.
   */
  void resize(StorageVolume known, ProtectionRecord record)
      throws RefusedException, IOException, InterruptedException {
    ReentrantLock lock = lock(record.volume());
    lock.lockInterruptibly();
    try {
      LoggedVolume volume = served(record.volume(), known);
      if (isOwnData(record)) volume.lengthenData(record.sizeBytes());
      volume.resize(record.sizeBytes());
      LOG.info("volume {} has {} bytes", record.volume(), record.sizeBytes());
      attachments.refresh(record.volume());
    } finally {
      lock.unlock();
    }
  }

  /** Whether a logged volume's data device is a file that this server created. */
  boolean isOwnData(ProtectionRecord record) throws IOException {
    return record.kind() == VolumeKind.LOGGED
        && record.device().equals(ownPlace(record.volume()).data());
  }

  /** Starts accepting clients. Closes the volume if that fails. */
  private String letIn(ProtectionRecord record, LoggedVolume volume, ContentId contentId)
      throws IOException {
    try {
      attachments.opened(record.volume(), contentId, AppliedLog.generation(files.of(record)));
      return door.open(volume, Optional.of(contentId));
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
    return Optional.ofNullable(served.get(volume)).map(one -> one.volume().sizeBytes());
  }

  /** Disconnects all clients and stops the volume cleanly. */
  void withdraw(String volume) throws IOException, InterruptedException {
    ReentrantLock lock = lock(volume);
    lock.lockInterruptibly();
    try {
      Optional.ofNullable(served.get(volume)).ifPresent(open -> open.volume().drain());
      door.close(volume);
      ServedVolume was = served.remove(volume);
      troubles.remove(volume);
      hideFailures.remove(volume);
      if (was == null) return;
      was.stop(data -> deleted.save(volume, data));
      noteClosed(volume);
    } finally {
      lock.unlock();
    }
  }

  private void noteClosed(String volume) {
    try {
      Optional<ProtectionRecord> record = store.get(volume).record();
      if (record.isPresent() && !isOwnData(record.get())) bypasses.closed(record.get());
    } catch (IOException e) {
      LOG.warn("volume {} will be verified when it is served again: {}", volume, e.getMessage());
    }
  }

  /** Like {@link #withdraw}, but ignores errors because the log and data are no longer needed. */
  void abandon(String volume) throws InterruptedException {
    try {
      withdraw(volume);
    } catch (IOException e) {
      LOG.warn("volume {} did not stop cleanly", volume, e);
    }
  }

  /** Called when the reason for stopping the volume no longer applies. */
  void serveSoon(String volume) {
    troubles.put(volume, new IOException("it was stopped and will be served again shortly"));
  }

  /** Applies the settings of the volume's new record, which is already durable. */
  void follow(ProtectionRecord record) {
    ServedVolume one = served.get(record.volume());
    if (one != null) one.follow(record);
  }

  /** Triggers an immediate attempt to send the volume's pending log. */
  void kick(String volume) {
    ServedVolume one = served.get(volume);
    if (one != null) one.sender().kick();
  }

  /** The gid up to which the log was discarded, whether or not another server has that part. */
  Optional<Long> letGoGid(String name) {
    return Optional.ofNullable(served.get(name))
        .flatMap(one -> one.sender().facts())
        .flatMap(Reply.ShippingFacts::letGoGid);
  }

  /**
   * @throws RefusedException if the volume is not served
   */
  LoggedVolume served(String name, StorageVolume known) throws RefusedException {
    ServedVolume one = served.get(name);
    if (one != null) return one.volume();
    boolean plain = known.record().isPresent() && known.record().get().kind() == VolumeKind.PLAIN;
    throw new RefusedException(
        Refusal.of(
                notServed(known),
                plain ? "a plain volume has no log" : "the volume is not being served")
            .attempted("access the log of " + name)
            .found(
                "state %s, %s"
                    .formatted(
                        known.state(),
                        trouble(name).map(ReportedProblem::found).orElse("no trouble")))
            .next("see 'backstay volume show " + name + "'"));
  }

  private RefusalCode notServed(StorageVolume known) {
    if (known.record().isEmpty()) return RefusalCode.UNKNOWN_VOLUME;
    if (known.record().get().kind() == VolumeKind.PLAIN) return RefusalCode.NEEDS_LOG;
    if (troubles.hadNoRoom(known.volume())) return RefusalCode.NO_SPACE;
    if (troubles.mayHeal(known.volume())) return RefusalCode.SERVER_FAILED;
    return known.state().isServed() && troubles.of(known.volume()).isEmpty()
        ? RefusalCode.STARTING
        : RefusalCode.WRONG_STATE;
  }

  /**
   * Hashes the volume while clients use it.
   *
   * @throws RefusedException if the volume is not served
   */
  ComparedVolume compared(String volume) throws RefusedException {
    served(volume, store.get(volume));
    ServedVolume one = served.get(volume);
    if (one == null) throw new RefusedException(RefusalCode.STARTING, "it was just stopped");
    return one.compared();
  }

  private List<String> clients(String volume) {
    return door.clients(volume);
  }

  /**
   * @throws RefusedException {@code in-use} if the volume has clients, or its device has users
   */
  void requireUnused(String volume) throws RefusedException, IOException {
    AttachmentStatus device = attachments.status(volume::equals).get(volume);
    ConnectedClients.requireNone(volume, Optional.ofNullable(device), clients(volume));
  }

  /**
   * Disconnects the clients of a volume and applies the rest of its log. Afterwards, the data
   * device has all acknowledged writes, and the volume is stopped. If this fails, or if the run is
   * cancelled, the volume is served again.
   *
   * @throws LossNotAcceptedException if acknowledged writes may be lost
   */
  void complete(ProtectionRecord record, RunningOperation operation)
      throws RefusedException, IOException, InterruptedException {
    String name = record.volume();
    ReentrantLock lock = lock(name);
    lock.lockInterruptibly();
    try {
      withdraw(name);
      VolumeParts parts = files.of(record);
      if (!AppliedLog.isComplete(parts)) {
        paths.requireForServing(record);
        AppliedLog.complete(parts);
      }
      operation.checkpoint();
      store.update(name, StorageVolume::stopped);
    } catch (IOException e) {
      troubles.put(name, e);
      throw e;
    } catch (RefusedException e) {
      troubles.put(name, new IOException("it was about to be cleared", e));
      throw e;
    } finally {
      lock.unlock();
    }
  }

  void stop() throws InterruptedException {
    upkeep.end();
    for (String name : served.keySet()) {
      try {
        withdraw(name);
      } catch (IOException e) {
        LOG.error("volume {} did not stop cleanly; acknowledged writes are safe", name, e);
      }
    }
  }

  Optional<Reply.LogFacts> facts(String volume) {
    return Optional.ofNullable(served.get(volume)).map(one -> facts(volume, one));
  }

  Map<String, Reply.LogFacts> allFacts() {
    Map<String, Reply.LogFacts> all = new TreeMap<>();
    served.forEach((name, one) -> all.put(name, facts(name, one)));
    return all;
  }

  /** Measures how fast the logs grow. Call this every few seconds. */
  void sample() {
    long now = parts.time().nanos();
    served.values().forEach(one -> one.sample(now));
  }

  Optional<ReportedProblem> trouble(String volume) {
    boolean isOpening = opening.contains(volume);
    ServedVolume one = served.get(volume);
    if (one == null && isOpening)
      return Optional.of(
          new ReportedProblem(
              ReportedProblem.Kind.OPENING, "it is still being opened after a restart"));
    if (one == null) return troubles.trouble(volume);
    Optional<ReportedProblem> gone = deleted.trouble(volume);
    if (gone.isPresent()) return gone;
    LogHistory history = one.volume().history();
    if (one.volume().failure().isPresent())
      return Optional.of(
          new ReportedProblem(
              ReportedProblem.Kind.DEVICE_FAILS,
              "writes fail: " + one.volume().failure().get().getMessage()));
    if (history.rolledBack().isPresent())
      return Optional.of(
          new ReportedProblem(ReportedProblem.Kind.PUT_BACK, history.rolledBack().get()));
    if (history.givenUp().isPresent())
      return Optional.of(
          new ReportedProblem(
              ReportedProblem.Kind.LOG_DISCARDED,
              "part of its log was discarded at %s, before any archive received it"
                  .formatted(history.givenUp().get().time())));
    return isNoMoreFollowed(volume, one.volume())
        ? Optional.of(
            new ReportedProblem(
                ReportedProblem.Kind.NOT_FOLLOWED, "no archive is receiving its log"))
        : Optional.empty();
  }

  /** Whether an accepted data loss ended the session that was being sent to an archive. */
  private boolean isNoMoreFollowed(String name, LoggedVolume volume) {
    return store.get(name).state() == StorageVolume.State.TARGET
        && volume.history().session().isLocal();
  }
}
