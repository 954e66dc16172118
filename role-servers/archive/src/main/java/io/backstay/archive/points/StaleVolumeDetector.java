package io.backstay.archive.points;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.model.OperationReport;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.ExponentialBackoff;
import io.backstay.platform.WakeSignal;
import io.backstay.server.ServerContext;
import io.backstay.wire.CatalogView;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds stale volume copies, which must not receive new backups. A stale copy belongs either to an
 * earlier volume with the same name that was deleted while this archive was offline, or to a
 * diverged history of the group. Stale copies are quarantined as separate volumes. Their points can
 * still be restored, and only an operator can delete them.
 */
public final class StaleVolumeDetector {
  private static final Logger LOG = LoggerFactory.getLogger(StaleVolumeDetector.class);

  private static final Duration RETRY_MIN = Duration.ofSeconds(2);

  private static final Duration RETRY_MAX = Duration.ofMinutes(5);

  private final ServerContext context;
  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final DiffStoreRegistry diffStores;
  private final PointResolver points;
  private final WakeSignal ended;
  private final CloseableLock quarantineLock = new CloseableLock();

  public StaleVolumeDetector(
      ServerContext context,
      VolumeMetadataStore<ArchiveVolumeMetadata> store,
      DiffStoreRegistry diffStores,
      PointResolver points) {
    this.context = context;
    this.store = store;
    this.diffStores = diffStores;
    this.points = points;
    this.ended = context.env().newSignal();
  }

  /** Compares all volumes with the catalog's records as soon as the catalog responds. */
  public void start() {
    if (!store.all().isEmpty())
      context.env().startVirtualThread("compare with the catalog", this::compare);
  }

  public void stop() {
    ended.signal();
  }

  private void compare() {
    try {
      // Keep retrying: the catalog may be unreachable, or an earlier volume may stay in use for
      // days.
      for (Duration delay = RETRY_MIN;
          !isCompared() && !ended.await(delay);
          delay = ExponentialBackoff.nextDelay(delay, RETRY_MAX)) {}
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private boolean isCompared() throws InterruptedException {
    try {
      CatalogView view = context.servers().fetchCatalog();
      if (view.isCopy()) return false;
      quarantine(view);
      return true;
    } catch (BackstayException | IOException e) {
      LOG.debug("cannot compare with the catalog yet", e);
      return false;
    }
  }

  /** Quarantines all volumes that do not match the catalog's records. */
  public void quarantine(CatalogView view) throws BackstayException, IOException {
    for (ArchiveVolumeMetadata volume : store.all()) {
      String name = volume.volume();
      if (Names.isQuarantined(name)) continue;
      Optional<VolumeRecord> record = Optional.ofNullable(view.volumes().get(name));
      Optional<String> history = volume.record().flatMap(VolumeRecord::history);
      if (history.filter(value -> !view.version().history().descendsFrom(value)).isPresent())
        quarantine(
            volume,
            history.get(),
            record
                .filter(
                    volumeRecord -> volumeRecord.allArchives().contains(context.config().name()))
                .map(volumeRecord ->
                    ArchiveVolumeMetadata.empty(name)
                        .asSyncReady(view.signed().get(name), volumeRecord))
                .orElseGet(() -> ArchiveVolumeMetadata.empty(name)));
      else if (record.isPresent()) quarantine(view.signed().get(name), record.get());
    }
  }

  /** If the work carries a new record, first quarantines any earlier volume with that name. */
  public void quarantine(Work work) throws BackstayException, IOException {
    Optional<SignedContent> signed =
        switch (work) {
          case Work.AddVolume add -> Optional.of(add.record());
          case Work.RecordUpdate next -> Optional.of(next.record());
          default -> Optional.empty();
        };
    if (signed.isPresent()) quarantine(signed.get(), context.recordVerifier().verify(signed.get()));
  }

  /**
   * Quarantines the stored volume if it is an earlier volume with this record's name.
   *
   * @throws BackstayException {@code held} if that volume is still in use
   */
  public void quarantine(SignedContent signed, VolumeRecord record)
      throws BackstayException, IOException {
    ArchiveVolumeMetadata before = store.get(record.volume());
    boolean isEarlier = before.record().filter(volume -> volume.isNameReusedBy(record)).isPresent();
    if (!isEarlier || !record.allArchives().contains(context.config().name())) return;
    ArchiveVolumeMetadata next =
        ArchiveVolumeMetadata.empty(record.volume())
            .asSyncReady(signed, record)
            .withLedger(before.ledger().withEpochAtLeast(record.version()));
    quarantine(before, "%d".formatted(before.record().get().createdVersion().orElse(0L)), next);
  }

  private void quarantine(ArchiveVolumeMetadata before, String label, ArchiveVolumeMetadata next)
      throws BackstayException, IOException {
    try (var _ = quarantineLock.acquire()) {
      // A transfer, an operation and the check at startup may all find the same stale copy.
      Optional<VolumeRecord> now = store.ensureDurableAndGet(before.volume()).record();
      boolean isDone = now.equals(next.record()) && !now.equals(before.record());
      if (!isDone) rename(before, label, next);
    }
  }

  private void rename(ArchiveVolumeMetadata before, String label, ArchiveVolumeMetadata next)
      throws BackstayException, IOException {
    String volume = before.volume();
    boolean isUsed =
        points.readTracker().oldestGidInUse(volume).isPresent()
            || before.ledger().entries().stream()
                .anyMatch(entry -> entry.state() == OperationReport.State.RUNNING);
    if (isUsed)
      throw ErrorCode.HELD
          .exception("an earlier copy of this volume is still in use")
          .attempted("quarantine the points of %s".formatted(volume))
          .next("wait for operations on the earlier copy to finish, and close its exports");
    String name;
    try (var _ = diffStores.suspend(volume);
        var _ = diffStores.imageStore().lockVolume(volume)) {
      name =
          store.quarantine(
              volume,
              label,
              now -> {
                if (!now.equals(before))
                  throw ErrorCode.STARTING
                      .exception(volume + " changed while it was being quarantined")
                      .next("try again");
                return next;
              });
    }
    LOG.warn(
        "{}: the {} images on this archive belong to an earlier volume with the same name, or"
            + " to a diverged history of the group. They are kept as {}",
        volume,
        before.images().size(),
        name);
  }
}
