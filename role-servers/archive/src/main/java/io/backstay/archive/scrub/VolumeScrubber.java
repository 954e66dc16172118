package io.backstay.archive.scrub;

import io.backstay.archive.diffs.DamagedDiffException;
import io.backstay.archive.diffs.DiffList;
import io.backstay.archive.diffs.DiffListSpan;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.StoredDiff;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.CorruptImageException;
import io.backstay.archive.images.ImageEditor;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.ImageNoteFile;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.images.ImageRef;
import io.backstay.archive.images.StoredImageReader;
import io.backstay.archive.images.SuspectSection;
import io.backstay.archive.points.ArchiveContext;
import io.backstay.archive.scrub.DamageLocation.Kind;
import io.backstay.archive.scrub.ScrubPosition.Stage;
import io.backstay.archive.scrub.ScrubStateStore.Counts;
import io.backstay.diff.CorruptDiffException;
import io.backstay.diff.DiffChecksums;
import io.backstay.model.BackstayException;
import io.backstay.model.OperationKind;
import io.backstay.operation.LedgerEntry;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads a volume's metadata, images and diffs, and rewrites damaged second copies.
 *
 * <p><b>It blocks nothing.</b> It takes no hold, and pins only the diff that it reads. An apply or
 * a heal may therefore change an image under it. Both are recorded in the metadata before their
 * first write, so a part of an image counts only if the metadata is the same afterwards.
 *
 * <p>Holes are not read. Neither are the indexes of extents, which their readers rebuild.
 */
final class VolumeScrubber {
  private static final Logger LOG = LoggerFactory.getLogger(VolumeScrubber.class);
  private static final long RANGE = ImageChunk.RANGE_BYTES;
  private static final int BLOCK = Payload.CHECKSUM_BLOCK;

  /** Opening a diff and its sidecar costs the disk about as much as reading this much. */
  static final long FILE_COST_BYTES = 256 << 10;

  /** A diff stays pinned for one read of this size, and never during a wait. */
  private static final long PINNED_BYTES = 8 * RANGE;

  private final ArchiveContext archive;
  private final ScrubDamageTracker findings;
  private final String volume;
  private final Throttler throttler;
  private final ScanListener scanListener;

  interface Throttler {
    /** Called for each read, without any lock. May wait, or end the scan. */
    void throttle(long costBytes) throws BackstayException, IOException, InterruptedException;
  }

  interface ScanListener {
    void onProgress(ScrubPosition next, Counts more);
  }

  /** The scan cannot continue now, and must be repeated from its last position. */
  static final class BusyException extends IOException {
    private static final long serialVersionUID = 1L;

    BusyException(String reason) {
      super(reason);
    }
  }

  VolumeScrubber(
      ArchiveContext archive,
      ScrubDamageTracker findings,
      String volume,
      Throttler throttler,
      ScanListener scanListener) {
    this.archive = archive;
    this.findings = findings;
    this.volume = volume;
    this.throttler = throttler;
    this.scanListener = scanListener;
  }

  void scan(ScrubPosition from) throws BackstayException, IOException, InterruptedException {
    if (archive.store().repair(volume)) scanListener.onProgress(from, Counts.REPAIRED);
    if (from.stage() == Stage.IMAGES) {
      for (ImageRecord image : images())
        if (image.serial() >= from.number())
          scan(image, image.serial() == from.number() ? from.offset() : 0);
      scanDiffs(new ScrubPosition(Stage.DIFFS, 0, "", 0));
    } else scanDiffs(from);
    archive.points().lostImageTracker().recheck(volume);
    findings.recordScan(volume, DamageLocation::isLost, findings.lostFiles(volume));
    findings.onPassComplete(volume);
  }

  // ---- images

  private List<ImageRecord> images() {
    return archive.store().get(volume).images().stream()
        .sorted(Comparator.comparingLong(ImageRecord::serial))
        .toList();
  }

  private void scan(ImageRecord image, long from)
      throws BackstayException, IOException, InterruptedException {
    ScrubPosition start = new ScrubPosition(Stage.IMAGES, image.serial(), "", from);
    scanListener.onProgress(start, Counts.NONE);
    Optional<LedgerEntry> heal = lastHeal(archive.store().get(volume));
    Optional<ImageFiles> opened = open(image, heal);
    if (opened.isEmpty()) return;
    if (repairMaps(opened.get(), image, heal)) scanListener.onProgress(start, Counts.REPAIRED);
    try (StoredImageReader stored = archive.images().openReader(opened.get())) {
      if (!ImageNoteFile.isUpToDate(archive.store().ensureVolumeDirectory(volume), image)) {
        archive.diffStores().writeNotesAndPruneFiles(volume);
        scanListener.onProgress(start, Counts.REPAIRED);
      }
      for (long offset = from; offset < stored.sizeBytes(); ) {
        long section = stored.nextSection(offset / ImageRef.SECTION_BYTES);
        long end = image.ref().sectionEnd(section);
        List<DamageLocation> damage = new ArrayList<>();
        Counts counts = readSection(image, stored, section, damage);
        requireUnchanged(archive.store().get(volume), image, heal);
        if (section < image.ref().sectionCount()
            && damage.isEmpty()
            && !stored.hasBothTables(section)) {
          repairTables(opened.get(), image, heal, section);
          counts = counts.plus(Counts.REPAIRED);
        }
        recordDamage(ImageFiles.directoryName(image.serial()), offset, end, damage);
        scanListener.onProgress(new ScrubPosition(Stage.IMAGES, image.serial(), "", end), counts);
        offset = end;
      }
    }
  }

  /** Reads one section outside the regular pass, if the image may depend on its file. */
  void scanSuspect(ImageRecord image, SuspectSection suspect)
      throws BackstayException, IOException, InterruptedException {
    Optional<LedgerEntry> heal = lastHeal(archive.store().get(volume));
    Optional<ImageFiles> opened = open(image, heal);
    if (opened.isEmpty()) {
      archive.points().lostImageTracker().recheck(volume);
      return;
    }
    try (StoredImageReader stored = archive.images().openReader(opened.get())) {
      if (!stored.mayDependOn(suspect)) return;
      List<DamageLocation> damage = new ArrayList<>();
      readSection(image, stored, suspect.number(), damage);
      requireUnchanged(archive.store().get(volume), image, heal);
      findings.recordScan(volume, _ -> false, damage);
    }
  }

  private Counts readSection(
      ImageRecord image, StoredImageReader stored, long section, List<DamageLocation> damage)
      throws BackstayException, IOException, InterruptedException {
    throttler.throttle(FILE_COST_BYTES);
    long bytes = 0;
    for (long range = section * ImageRef.SECTION_BYTES;
        range < image.ref().sectionEnd(section);
        range += RANGE) bytes += read(image, stored, range, damage);
    return Counts.ofRead(bytes);
  }

  /** Empty if the image is lost. */
  private Optional<ImageFiles> open(ImageRecord image, Optional<LedgerEntry> heal)
      throws IOException {
    try (var _ = archive.images().lockVolume(volume)) {
      requireUnchanged(archive.store().get(volume), image, heal);
      Directory directory = archive.store().ensureVolumeDirectory(volume);
      archive.images().requireUsable(directory, image.ref());
      return Optional.of(ImageFiles.open(directory, image.ref()));
    } catch (CorruptImageException e) {
      return Optional.empty();
    }
  }

  private boolean repairMaps(ImageFiles files, ImageRecord image, Optional<LedgerEntry> heal)
      throws IOException {
    try (ImageEditor editor = archive.images().openEditor(volume, files)) {
      requireUnchanged(archive.store().get(volume), image, heal);
      return editor.repairMaps();
    }
  }

  private void repairTables(
      ImageFiles files, ImageRecord image, Optional<LedgerEntry> heal, long section)
      throws IOException {
    try (ImageEditor editor = archive.images().openEditor(volume, files)) {
      requireUnchanged(archive.store().get(volume), image, heal);
      editor.rewrite(section);
      editor.commit();
    }
    LOG.warn(
        "{}: rewrote section {} of image {}, which had a damaged table",
        volume,
        section,
        image.serial());
  }

  private void requireUnchanged(
      ArchiveVolumeMetadata now, ImageRecord image, Optional<LedgerEntry> heal)
      throws BusyException {
    if (image.applying().isPresent() || !now.images().contains(image))
      throw new BusyException("an apply or retention is changing an image of " + volume);
    requireUnhealed(now, heal);
  }

  private void requireUnhealed(ArchiveVolumeMetadata now, Optional<LedgerEntry> heal)
      throws BusyException {
    if (now.ledger().runningKinds().contains(OperationKind.HEAL) || !lastHeal(now).equals(heal))
      throw new BusyException(volume + " is being healed");
  }

  private static Optional<LedgerEntry> lastHeal(ArchiveVolumeMetadata volume) {
    return volume.ledger().entries().stream()
        .filter(entry -> entry.work().kind() == OperationKind.HEAL)
        .findFirst();
  }

  /** Reads one range, and returns the number of bytes that it stores. */
  private long read(
      ImageRecord image, StoredImageReader stored, long offset, List<DamageLocation> damage)
      throws BackstayException, IOException, InterruptedException {
    long bytes = 0;
    Kind kind = Kind.IMAGE;
    // One failed read may be a passing fault of the disk.
    for (int attempt = 0; attempt < 2; attempt++) {
      try {
        bytes = stored.verifyRange(offset);
        if (bytes == 0) return 0;

        break;
      } catch (IOException e) {
        if (attempt == 0) continue;
        if (!(e instanceof CorruptImageException)) kind = Kind.UNREADABLE_IMAGE;
        damage.add(
            location(kind, image.serial(), ImageFiles.directoryName(image.serial()), offset));
      }
    }
    throttler.throttle(Math.max(bytes, BLOCK));
    return bytes;
  }

  private DamageLocation location(Kind kind, long number, String file, long offset) {
    return new DamageLocation(kind, number, file, offset, archive.context().env().now());
  }

  private void recordDamage(String file, long from, long to, List<DamageLocation> damage)
      throws IOException {
    findings.recordScan(
        volume,
        old -> old.file().equals(file) && old.offset() >= from && old.offset() < to,
        damage);
  }

  // ---- diffs

  /** Takes each batch from the current list, because merges change it during the scan. */
  private void scanDiffs(ScrubPosition from)
      throws BackstayException, IOException, InterruptedException {
    DiffStore diffs = archive.diffStores().diffStore(volume);
    ByteBuffer buffer = BufferPool.allocateAligned(ImageChunk.RANGE_BYTES);
    for (long gid = from.number() - 1, last = diffs.nextGid(); ; ) {
      DiffList next = diffs.all().endingBetween(gid, last).upToEarliestSpanEnd();
      if (next.isEmpty()) return;
      gid = next.lastOfEachSpan().mapToLong(StoredDiff::toGid).max().orElseThrow();
      for (DiffListSpan span : next.spans()) diffs.reconcileWithFiles(span);
      for (StoredDiff storedDiff :
          next.stream().sorted(Comparator.comparingLong(StoredDiff::toGid)).toList())
        scan(
            diffs,
            storedDiff,
            storedDiff.diff().formatGids().equals(from.file()) ? from.offset() : 0,
            buffer);
    }
  }

  private void scan(DiffStore diffs, StoredDiff storedDiff, long from, ByteBuffer buffer)
      throws BackstayException, IOException, InterruptedException {
    String file = storedDiff.diff().formatGids();
    ScrubPosition start = new ScrubPosition(Stage.DIFFS, storedDiff.toGid(), file, from);
    scanListener.onProgress(start, Counts.NONE);
    throttler.throttle(FILE_COST_BYTES);
    Optional<LedgerEntry> heal = lastHeal(archive.store().get(volume));
    for (long offset = from; offset < storedDiff.fileBytes(); ) {
      long end = Math.min(offset + PINNED_BYTES, storedDiff.fileBytes());
      throttler.throttle(end - offset);
      requireCurrent(diffs, heal);
      Optional<DiffStore.Pin> pinned = diffs.pin(List.of(storedDiff));
      if (pinned.isEmpty()) return;
      List<DamageLocation> damage = new ArrayList<>();
      try (DiffStore.Pin pin = pinned.get();
          BlockDevice device = pin.openDiff(storedDiff)) {
        DiffChecksums checksums = new DiffChecksums(pin.readSidecar(storedDiff));
        if (offset == 0 && diffs.repairSidecar(storedDiff))
          scanListener.onProgress(start, Counts.REPAIRED);
        for (long range = offset; range < end; range += RANGE) {
          int length = (int) Math.min(RANGE, end - range);
          if (matchesChecksum(device, checksums, range, buffer.clear().limit(length))) continue;
          // A single bad read may be a fault of the cable or the memory, so read again.
          if (!matchesChecksum(device, checksums, range, buffer.clear().limit(length)))
            damage.add(location(Kind.DIFF, storedDiff.toGid(), file, range));
        }
      } catch (DamagedDiffException e) {
        requireCurrent(diffs, heal);
        diffs.excludeUnreadable(storedDiff, e.getMessage());
        return;
      }
      requireCurrent(diffs, heal);
      recordDamage(file, offset, end, damage);
      scanListener.onProgress(
          new ScrubPosition(Stage.DIFFS, storedDiff.toGid(), file, end),
          Counts.ofRead(end - offset));
      offset = end;
    }
  }

  private void requireCurrent(DiffStore diffs, Optional<LedgerEntry> heal) throws IOException {
    ArchiveVolumeMetadata now = archive.store().get(volume);
    if (now.images().isEmpty() || !archive.diffStores().diffStore(volume).equals(diffs))
      throw new BusyException(volume + " was deleted");
    requireUnhealed(now, heal);
  }

  private static boolean matchesChecksum(
      BlockDevice device, DiffChecksums checksums, long offset, ByteBuffer buffer) {
    try {
      if (offset + buffer.remaining() > device.sizeBytes()) return false;
      checksums.readVerified(device::read, offset, buffer);
      return true;
    } catch (CorruptDiffException e) {
      return false; // The caller records the damage.
    } catch (IOException e) {
      LOG.warn("{} at byte {}: {}", device, offset, e.toString());
      return false;
    }
  }
}
