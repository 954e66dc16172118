package io.backstay.archive.scrub;

import io.backstay.archive.diffs.DamagedDiffException;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.Diffs;
import io.backstay.archive.diffs.KeptDiff;
import io.backstay.archive.diffs.Span;
import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.images.CorruptImageException;
import io.backstay.archive.images.Image;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.ImageNote;
import io.backstay.archive.images.Sidecar;
import io.backstay.archive.images.StoredImage;
import io.backstay.archive.points.ArchiveParts;
import io.backstay.archive.scrub.DamagedPlace.Kind;
import io.backstay.archive.scrub.Position.Stage;
import io.backstay.archive.scrub.ScrubNotes.Counts;
import io.backstay.diff.DiffChecksums;
import io.backstay.model.OperationKind;
import io.backstay.model.RefusedException;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.BufferPool;
import io.backstay.transfer.Range;
import io.backstay.volume.LedgerEntry;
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
 * Reads a volume's metadata, images and diffs, and rewrites damaged second copies (rule Q1).
 *
 * <p><b>It blocks nothing.</b> It takes no hold, and pins only the diff that it reads. An apply or
 * a heal may therefore change an image under it. Both are recorded in the metadata before their
 * first write, so a part of an image counts only if the metadata is the same afterwards.
 *
 * <p>Holes are not read. Neither are the indexes of extents, which their readers rebuild.
 */
final class VolumeScan {
  private static final Logger LOG = LoggerFactory.getLogger(VolumeScan.class);
  private static final long RANGE = ImageChunk.RANGE_BYTES;
  private static final int BLOCK = Payload.CHECKSUM_BLOCK;

  /** Opening a diff and its sidecar costs the disk about as much as reading this much. */
  static final long FILE_COST_BYTES = 256 << 10;

  /** A diff stays pinned for one read of this size, and never during a wait. */
  private static final long PINNED_BYTES = 8 * RANGE;

  private final ArchiveParts at;
  private final ScrubFindings findings;
  private final String volume;
  private final Pacing pacing;
  private final Progress progress;

  interface Pacing {
    /** Called for each read, without any lock. May wait, or end the scan. */
    void pace(long costBytes) throws RefusedException, IOException, InterruptedException;
  }

  interface Progress {
    void reached(Position next, Counts more);
  }

  /** The scan cannot continue now, and must be repeated from its last position. */
  static final class Busy extends IOException {
    private static final long serialVersionUID = 1L;

    Busy(String why) {
      super(why);
    }
  }

  VolumeScan(
      ArchiveParts at, ScrubFindings findings, String volume, Pacing pacing, Progress progress) {
    this.at = at;
    this.findings = findings;
    this.volume = volume;
    this.pacing = pacing;
    this.progress = progress;
  }

  void scan(Position from) throws RefusedException, IOException, InterruptedException {
    if (at.store().mend(volume)) progress.reached(from, Counts.REPAIRED);
    if (from.stage() == Stage.IMAGES) {
      for (Image image : images())
        if (image.serial() >= from.number())
          scan(image, image.serial() == from.number() ? from.offset() : 0);
      scanDiffs(new Position(Stage.DIFFS, 0, "", 0));
    } else scanDiffs(from);
    at.points().lost().lookAgain(volume);
    findings.read(volume, DamagedPlace::isLost, findings.lost(volume));
    findings.passed(volume);
  }

  // ---- images

  private List<Image> images() {
    return at.store().get(volume).images().stream()
        .sorted(Comparator.comparingLong(Image::serial))
        .toList();
  }

  private void scan(Image image, long from)
      throws RefusedException, IOException, InterruptedException {
    Position start = new Position(Stage.IMAGES, image.serial(), "", from);
    progress.reached(start, Counts.NONE);
    Optional<LedgerEntry> heal = lastHeal(at.store().get(volume));
    Optional<ImageFiles> opened = open(image, heal);
    if (opened.isEmpty()) return;
    try (StoredImage stored = new StoredImage(opened.get())) {
      if (!ImageNote.isWritten(at.store().directory(volume), image)) {
        at.histories().tidy(volume);
        progress.reached(start, Counts.REPAIRED);
      }
      Sidecar sidecar = opened.get().sidecar();
      for (long first = from / RANGE; first * RANGE < stored.sizeBytes(); ) {
        pacing.pace(FILE_COST_BYTES);
        Counts counts = Counts.NONE;
        if (!sidecar.agrees(first)) {
          mend(image, heal, first);
          counts = Counts.REPAIRED;
        }
        long offset = first * RANGE;
        long end = Math.min(offset + Sidecar.ENTRIES_MAX * RANGE, stored.sizeBytes());
        List<DamagedPlace> damage = new ArrayList<>();
        for (long range = offset; range < end; range += RANGE)
          counts = counts.plus(Counts.read(read(image, stored, range, damage)));
        first += Sidecar.ENTRIES_MAX;
        if (end < stored.sizeBytes()) first = skipHoles(sidecar, first);
        requireUnchanged(at.store().get(volume), image, heal);
        note(ImageFiles.raw(image.serial()), offset, first * RANGE, damage);
        progress.reached(new Position(Stage.IMAGES, image.serial(), "", first * RANGE), counts);
      }
    }
  }

  private static long skipHoles(Sidecar sidecar, long first) {
    try {
      long next = sidecar.skipHoles(first);
      return next - next % Sidecar.ENTRIES_MAX;
    } catch (IOException e) {
      return first; // Reading these ranges will report the damage.
    }
  }

  /** Empty if the image is lost. Opening may replace a checksum file, so it excludes writers. */
  private Optional<ImageFiles> open(Image image, Optional<LedgerEntry> heal)
      throws RefusedException, IOException {
    try {
      whileUnchanged(image, heal, _ -> {});
      return Optional.of(files(image));
    } catch (CorruptImageException e) {
      requireUnchanged(at.store().get(volume), image, heal);
      return Optional.empty();
    }
  }

  private void mend(Image image, Optional<LedgerEntry> heal, long first)
      throws RefusedException, IOException {
    whileUnchanged(image, heal, sidecar -> sidecar.mend(first));
    LOG.warn("{}: rewrote damaged checksums of {}", volume, ImageFiles.raw(image.serial()));
  }

  private interface Mending {
    void mend(Sidecar sidecar) throws IOException;
  }

  /** No operation can begin during this call, because it locks the metadata. */
  private void whileUnchanged(Image image, Optional<LedgerEntry> heal, Mending mending)
      throws RefusedException, IOException {
    at.store()
        .change(
            volume,
            now -> {
              requireUnchanged(now, image, heal);
              try (ImageFiles files = files(image)) {
                mending.mend(files.sidecar());
              }
              return now;
            });
  }

  private ImageFiles files(Image image) throws IOException {
    return ImageFiles.open(at.store().directory(volume), image.serial(), image.point().sizeBytes());
  }

  private void requireUnchanged(ArchiveVolume now, Image image, Optional<LedgerEntry> heal)
      throws Busy {
    if (image.applying().isPresent() || !now.images().contains(image))
      throw new Busy("an apply or retention is changing an image of " + volume);
    requireUnhealed(now, heal);
  }

  private void requireUnhealed(ArchiveVolume now, Optional<LedgerEntry> heal) throws Busy {
    if (now.ledger().kindsRunning().contains(OperationKind.HEAL) || !lastHeal(now).equals(heal))
      throw new Busy(volume + " is being healed");
  }

  private static Optional<LedgerEntry> lastHeal(ArchiveVolume volume) {
    return volume.ledger().entries().stream()
        .filter(entry -> entry.work().kind() == OperationKind.HEAL)
        .findFirst();
  }

  /** Reads one range, and returns the number of bytes that it stores. */
  private long read(Image image, StoredImage stored, long offset, List<DamagedPlace> damage)
      throws RefusedException, IOException, InterruptedException {
    long bytes = 0;
    Kind kind = Kind.IMAGE;
    // One failed read may be a passing fault of the disk.
    for (int attempt = 0; attempt < 2; attempt++) {
      try {
        if (stored.stored(offset).isEmpty()) return 0;
        if (stored.read(offset, at.parts().pool().take()) instanceof Range.Chunk data)
          try (Payload payload = data.payload()) {
            bytes = payload.sizeBytes();
          }
        break;
      } catch (IOException e) {
        if (attempt == 0) continue;
        if (!(e instanceof CorruptImageException)) kind = Kind.UNREADABLE_IMAGE;
        damage.add(place(kind, image.serial(), ImageFiles.raw(image.serial()), offset));
      }
    }
    pacing.pace(Math.max(bytes, BLOCK));
    return bytes;
  }

  private DamagedPlace place(Kind kind, long number, String file, long offset) {
    return new DamagedPlace(kind, number, file, offset, at.parts().time().now());
  }

  private void note(String file, long from, long to, List<DamagedPlace> damage) throws IOException {
    findings.read(
        volume,
        old -> old.file().equals(file) && old.offset() >= from && old.offset() < to,
        damage);
  }

  // ---- diffs

  /** Takes each batch from the current list, because merges change it during the scan. */
  private void scanDiffs(Position from) throws RefusedException, IOException, InterruptedException {
    DiffStore diffs = at.histories().of(volume);
    ByteBuffer buffer = BufferPool.aligned(ImageChunk.RANGE_BYTES);
    for (long gid = from.number() - 1, last = diffs.nextGid(); ; ) {
      Diffs next = diffs.all().ending(gid, last).next();
      if (next.isEmpty()) return;
      gid = next.lasts().mapToLong(KeptDiff::toGid).max().orElseThrow();
      for (Span span : next.spans()) diffs.audit(span);
      for (KeptDiff kept : next.stream().sorted(Comparator.comparingLong(KeptDiff::toGid)).toList())
        scan(diffs, kept, kept.diff().gids().equals(from.file()) ? from.offset() : 0, buffer);
    }
  }

  private void scan(DiffStore diffs, KeptDiff kept, long from, ByteBuffer buffer)
      throws RefusedException, IOException, InterruptedException {
    String file = kept.diff().gids();
    Position start = new Position(Stage.DIFFS, kept.toGid(), file, from);
    progress.reached(start, Counts.NONE);
    pacing.pace(FILE_COST_BYTES);
    Optional<LedgerEntry> heal = lastHeal(at.store().get(volume));
    for (long offset = from; offset < kept.fileBytes(); ) {
      long end = Math.min(offset + PINNED_BYTES, kept.fileBytes());
      pacing.pace(end - offset);
      requireCurrent(diffs, heal);
      Optional<DiffStore.Pin> pinned = diffs.pin(List.of(kept));
      if (pinned.isEmpty()) return;
      List<DamagedPlace> damage = new ArrayList<>();
      try (DiffStore.Pin pin = pinned.get();
          BlockDevice device = pin.open(kept)) {
        DiffChecksums checksums = new DiffChecksums(pin.sidecar(kept));
        if (offset == 0 && diffs.mendSidecar(kept)) progress.reached(start, Counts.REPAIRED);
        for (long range = offset; range < end; range += RANGE) {
          int length = (int) Math.min(RANGE, end - range);
          if (isRight(device, checksums, range, buffer.clear().limit(length))) continue;
          // A single bad read may be a fault of the cable or the memory, so read again.
          if (!isRight(device, checksums, range, buffer.clear().limit(length)))
            damage.add(place(Kind.DIFF, kept.toGid(), file, range));
        }
      } catch (DamagedDiffException e) {
        requireCurrent(diffs, heal);
        diffs.leaveOut(kept, e.getMessage());
        return;
      }
      requireCurrent(diffs, heal);
      note(file, offset, end, damage);
      progress.reached(
          new Position(Stage.DIFFS, kept.toGid(), file, end), Counts.read(end - offset));
      offset = end;
    }
  }

  private void requireCurrent(DiffStore diffs, Optional<LedgerEntry> heal) throws IOException {
    ArchiveVolume now = at.store().get(volume);
    if (now.images().isEmpty() || !at.histories().of(volume).equals(diffs))
      throw new Busy(volume + " was cleared");
    requireUnhealed(now, heal);
  }

  private static boolean isRight(
      BlockDevice device, DiffChecksums checksums, long offset, ByteBuffer buffer) {
    try {
      if (offset + buffer.remaining() > device.sizeBytes()) return false;
      device.read(offset, buffer);
      int block = (int) (offset / BLOCK);
      for (int found : Payload.checksumsOf(buffer.flip()))
        if (found != checksums.of(block++, device::read)) return false;
      return true;
    } catch (IOException e) {
      LOG.warn("{} at byte {}: {}", device, offset, e.toString());
      return false;
    }
  }
}
