package io.backstay.archive.points;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.model.Names;
import io.backstay.model.OperationReport;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.model.Work;
import io.backstay.seam.Delays;
import io.backstay.seam.Gate;
import io.backstay.server.RoleParts;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.CatalogView;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds stale volume copies, which must not receive new backups. A stale copy belongs either to an
 * earlier volume with the same name that was cleared while this archive was offline (rule R0), or
 * to a diverged history of the group (rule J4). Stale copies are quarantined as separate volumes.
 * Their points can still be restored, and only an operator can delete them.
 */
public final class EarlierVolumes {
  private static final Logger LOG = LoggerFactory.getLogger(EarlierVolumes.class);

  private static final Duration AGAIN_MIN = Duration.ofSeconds(2);

  private static final Duration AGAIN_MAX = Duration.ofMinutes(5);

  private final RoleParts parts;
  private final VolumeStore<ArchiveVolume> store;
  private final VolumeHistories histories;
  private final PointImages points;
  private final Gate ended;

  public EarlierVolumes(
      RoleParts parts,
      VolumeStore<ArchiveVolume> store,
      VolumeHistories histories,
      PointImages points) {
    this.parts = parts;
    this.store = store;
    this.histories = histories;
    this.points = points;
    this.ended = parts.time().gate();
  }

  /** Compares all volumes with the catalog's records as soon as the catalog responds. */
  public void start() {
    if (!store.all().isEmpty()) parts.time().fork("compare with the catalog", this::compare);
  }

  public void stop() {
    ended.open();
  }

  private void compare() {
    try {
      // Keep retrying: the catalog may be unreachable, or an earlier volume may stay in use for
      // days.
      for (Duration delay = AGAIN_MIN;
          !isCompared() && !ended.await(delay);
          delay = Delays.longer(delay, AGAIN_MAX)) {}
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private boolean isCompared() throws InterruptedException {
    try {
      CatalogView view = parts.servers().catalog();
      if (view.isCopy()) return false;
      setAside(view);
      return true;
    } catch (RefusedException | IOException e) {
      LOG.debug("cannot compare with the catalog yet", e);
      return false;
    }
  }

  /** Quarantines all volumes that do not match the catalog's records. */
  public void setAside(CatalogView view) throws RefusedException, IOException {
    for (ArchiveVolume volume : store.all()) {
      String name = volume.volume();
      if (Names.isSetAside(name)) continue;
      Optional<ProtectionRecord> record = Optional.ofNullable(view.volumes().get(name));
      Optional<String> history = volume.record().flatMap(ProtectionRecord::history);
      if (history.filter(value -> !view.mark().history().comesFrom(value)).isPresent())
        setAside(
            volume,
            history.get(),
            record
                .filter(
                    protectionRecord -> protectionRecord.copies().contains(parts.config().name()))
                .map(protectionRecord ->
                    ArchiveVolume.unknown(name).ready(view.signed().get(name), protectionRecord))
                .orElseGet(() -> ArchiveVolume.unknown(name)));
      else if (record.isPresent()) setAside(view.signed().get(name), record.get());
    }
  }

  /** If the work carries a new record, first quarantines any earlier volume with that name. */
  public void setAside(Work work) throws RefusedException, IOException {
    Optional<Signed> signed =
        switch (work) {
          case Work.AddVolume add -> Optional.of(add.record());
          case Work.NewRecord next -> Optional.of(next.record());
          default -> Optional.empty();
        };
    if (signed.isPresent()) setAside(signed.get(), parts.records().check(signed.get()));
  }

  /**
   * Quarantines the stored volume if it is an earlier volume with this record's name.
   *
   * @throws RefusedException {@code held} if that volume is still in use
   */
  public void setAside(Signed signed, ProtectionRecord record)
      throws RefusedException, IOException {
    ArchiveVolume before = store.get(record.volume());
    boolean isEarlier = before.record().filter(one -> one.isSucceededBy(record)).isPresent();
    if (!isEarlier || !record.copies().contains(parts.config().name())) return;
    ArchiveVolume next =
        ArchiveVolume.unknown(record.volume())
            .ready(signed, record)
            .with(before.ledger().raised(record.version()));
    setAside(before, "%d".formatted(before.record().get().born().orElse(0L)), next);
  }

  private void setAside(ArchiveVolume before, String label, ArchiveVolume next)
      throws RefusedException, IOException {
    String volume = before.volume();
    boolean isUsed =
        points.open().oldestRead(volume).isPresent()
            || before.ledger().entries().stream()
                .anyMatch(entry -> entry.state() == OperationReport.State.RUNNING);
    if (isUsed)
      throw new RefusedException(
          Refusal.of(RefusalCode.HELD, "an earlier copy of this volume is still in use")
              .attempted("quarantine the points of %s".formatted(volume))
              .next("wait for operations on the earlier copy to finish, and close its exports"));
    histories.release(volume);
    String name = store.setAside(volume, label, _ -> next);
    LOG.warn(
        "{}: the {} images on this archive belong to an earlier volume with the same name, or"
            + " to a diverged history of the group. They are kept as {}",
        volume,
        before.images().size(),
        name);
  }
}
