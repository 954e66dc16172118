package io.backstay.archive.retention;

import io.backstay.archive.diffs.DiffLayer;
import io.backstay.archive.images.ApplyProgress;
import io.backstay.archive.images.CorruptImageException;
import io.backstay.archive.images.ImageEditor;
import io.backstay.archive.images.ImageEditor.Layout;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.ImageNoteFile;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.images.ImageRef;
import io.backstay.archive.images.ImageStore;
import io.backstay.archive.images.RangeChecksums;
import io.backstay.archive.images.SectionDraft;
import io.backstay.archive.images.StoredImageReader;
import io.backstay.archive.points.ArchiveContext;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.operation.RunningOperation;
import io.backstay.platform.Directory;
import io.backstay.platform.NoSpaceException;
import io.backstay.server.ServerContext;
import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Writes diffs into an image, by replacing the sections that they change.
 *
 * <p><b>Order.</b> For each batch of sections, the metadata first records the offset up to which
 * the image is about to change. Then the sections and their map become durable. Only the record of
 * the next batch marks them as done. The diffs are kept until the whole image is done, so repeating
 * a section after a crash is harmless.
 *
 * <p><b>Space.</b> Patches are fast to write, but take additional space until the diffs are
 * deleted. On a nearly full disk, sections are therefore rewritten in full, one at a time. Shared
 * sections are always patched, because rewriting them frees nothing.
 */
final class ImageApplier {
  private static final int SECTIONS_PER_BATCH = 16;

  /** A generous allowance for a section's tables and its share of the map. */
  private static final int SECTION_OVERHEAD_BYTES = 32 << 10;

  interface ProgressRecorder {
    void record(long doneBytes, long begunBytes) throws IOException;
  }

  private final ServerContext context;
  private final ImageStore images;
  private final RunningOperation operation;
  private final ImageRecord image;
  private final ApplyProgress applying;
  private final Directory directory;
  private final DiffLayer diffs;

  /** The image with its new size. */
  private final ImageFiles files;

  ImageApplier(
      ArchiveContext archive, RunningOperation operation, ImageRecord image, DiffLayer diffs)
      throws IOException {
    this.context = archive.context();
    this.images = archive.images();
    this.operation = operation;
    this.image = image;
    this.applying = image.applying().orElseThrow();
    this.directory = archive.store().ensureVolumeDirectory(operation.volume()).withReserveAccess();
    this.diffs = diffs;
    this.files = ImageFiles.open(directory, image.refAfterApply());
  }

  /**
   * All data is durable when this returns. Only the final metadata update remains.
   *
   * @param diffBytes the size of the diffs' files
   * @return number of data bytes in the new image
   */
  long run(long diffBytes, ProgressRecorder progress)
      throws BackstayException, IOException, InterruptedException {
    operation.setStep("applying", applying.sizeBytes());
    operation.beginAttemptAtOffset(applying.doneBytes());
    context.requireRedundancy();
    // Verify the new data before making the first change to the image.
    if (applying.begunBytes() == 0) diffs.verifyAll();
    try (ImageEditor editor = images.openEditor(operation.volume(), files)) {
      editor.growFrom(Math.max(image.point().sizeBytes(), applying.doneBytes()));
      editor.commit();
    }
    try (StoredImageReader stored = images.openReader(files)) {
      Layout layout = chooseLayout(stored, diffBytes);
      ImageNoteFile.write(directory, image);
      for (List<Long> batch = nextBatch(stored, firstSection());
          !batch.isEmpty();
          batch = nextBatch(stored, batch.getLast() + 1)) {
        operation.throwIfStopped();
        context.requireRedundancy();
        long end = files.ref().sectionEnd(batch.getLast());
        progress.record(
            batch.getFirst() * ImageRef.SECTION_BYTES, Math.max(end, applying.begunBytes()));
        try (ImageEditor editor = images.openEditor(operation.volume(), files)) {
          for (long section : batch) {
            operation.throwIfStopped();
            apply(
                editor,
                section,
                stored.isShared(section) ? Layout.PATCH : layout,
                stored.sectionSize(section).dataBytes());
          }
          editor.commit();
        }
        operation.onDurable(end);
      }
    }
    return files.usage().dataBytes();
  }

  private long firstSection() {
    return applying.doneBytes() / ImageRef.SECTION_BYTES;
  }

  /** The first range from this offset on that changes; at least the image's size if none does. */
  private long nextRange(long offset) throws IOException {
    long next = diffs.nextCoveredOffset(offset).orElse(Long.MAX_VALUE);
    // The last range of the image changes if it gets longer.
    long oldBytes = image.point().sizeBytes();
    if (applying.sizeBytes() > oldBytes
        && offset < oldBytes
        && oldBytes % ImageChunk.RANGE_BYTES != 0) next = Math.min(next, oldBytes);
    return Math.max(offset, next - next % ImageChunk.RANGE_BYTES);
  }

  /** The first section from this one on that changes; the number of sections if none does. */
  private long nextSection(StoredImageReader stored, long from) throws IOException {
    for (long section = from; section < files.ref().sectionCount(); ) {
      long offset = nextRange(section * ImageRef.SECTION_BYTES);
      if (offset >= applying.sizeBytes()) break;
      section = offset / ImageRef.SECTION_BYTES;
      // Skip holes that stay holes: a diff may discard a whole file system in one extent.
      long afterZeroes = diffs.endOfZeroes(offset) / ImageRef.SECTION_BYTES;
      if (afterZeroes <= section || stored.nextSection(section) == section) return section;
      section = Math.min(afterZeroes, stored.nextSection(section));
    }
    return files.ref().sectionCount();
  }

  private List<Long> nextBatch(StoredImageReader stored, long from) throws IOException {
    List<Long> batch = new ArrayList<>();
    for (long section = from;
        batch.size() < SECTIONS_PER_BATCH
            && (section = nextSection(stored, section)) < files.ref().sectionCount();
        section++) batch.add(section);
    return batch;
  }

  private List<Long> changedRanges(long section) throws IOException {
    List<Long> offsets = new ArrayList<>();
    long end = files.ref().sectionEnd(section);
    for (long offset = section * ImageRef.SECTION_BYTES;
        offset < end && (offset = nextRange(offset)) < end;
        offset += ImageChunk.RANGE_BYTES) offsets.add(offset);
    return offsets;
  }

  private DiffLayer.Overlay overlayAt(long offset) throws IOException {
    return diffs.overlayForRange(offset, files.ref().rangeBytes(offset));
  }

  private boolean isZeroed(long offset, long end) throws IOException {
    return diffs.endOfZeroes(offset) >= end;
  }

  private void apply(ImageEditor editor, long section, Layout layout, long dataBytes)
      throws IOException, InterruptedException {
    if (isZeroed(section * ImageRef.SECTION_BYTES, files.ref().sectionEnd(section))) {
      editor.erase(section);
      return;
    }
    try (SectionDraft draft = editor.draft(section, layout)) {
      for (long offset : changedRanges(section)) apply(draft, offset);
      draft.install();
      if (!draft.isPatchOversized() || dataBytes > directory.usableBytes()) return;
    }
    try {
      editor.rewrite(section);
    } catch (CorruptImageException | NoSpaceException e) {
      // The patch is correct, only larger than necessary. The next apply tries again.
    }
  }

  private void apply(SectionDraft draft, long offset) throws IOException, InterruptedException {
    int length = files.ref().rangeBytes(offset);
    if (isZeroed(offset, offset + length)) {
      draft.zero(offset);
      return;
    }
    DiffLayer.Overlay overlay = overlayAt(offset);
    try (DiffLayer.Prefetch _ = overlay.prefetch(context.env())) {
      draft.readVerified(offset, ~overlay.fullyCoveredBlockMask());
    }
    overlay.copyInto(draft.buffer(offset));
    draft.write(offset);
    operation.onTransferred(offset + length, length);
  }

  /**
   * Estimates the space that each layout needs, assuming that data compresses as well as before.
   *
   * @throws BackstayException if neither fits, as long as no point has been given up
   */
  private Layout chooseLayout(StoredImageReader stored, long diffBytes)
      throws BackstayException, IOException {
    long changed = 0;
    long added = 0;
    long overhead = 0;
    long largestPatch = 0;
    long largestSection = 0;
    for (long section = firstSection();
        (section = nextSection(stored, section)) < files.ref().sectionCount();
        section++) {
      operation.throwIfStopped();
      if (isZeroed(section * ImageRef.SECTION_BYTES, files.ref().sectionEnd(section))) continue;
      boolean isShared = stored.isShared(section);
      for (long offset : changedRanges(section)) {
        int touched = overlayAt(offset).touchedBlockMask();
        int replaced = isShared ? 0 : dataBlocks(stored, offset);
        changed += (long) Integer.bitCount(touched) * Payload.CHECKSUM_BLOCK;
        added += (long) Integer.bitCount(touched & ~replaced) * Payload.CHECKSUM_BLOCK;
      }
      StoredImageReader.SectionSize size = stored.sectionSize(section);
      overhead += SECTION_OVERHEAD_BYTES;
      if (size.baseBytes() > 0) largestPatch = Math.max(largestPatch, size.fileBytes());
      largestSection = Math.max(largestSection, size.fileBytes() + size.baseBytes());
    }
    long forPatches = Math.min(changed, diffBytes) + largestPatch + overhead;
    long forFull = Math.min(added, diffBytes + overhead) + largestSection;
    long free = directory.usableBytes();
    if (forPatches <= free / 2) return Layout.PATCH;

    // Work that frees space may use half of the reserve.
    long available = free + (directory.usableMetadataBytes() - free) / 2;
    long needed = Math.min(forPatches, forFull);
    if (needed > available && applying.begunBytes() == 0)
      throw ErrorCode.TOO_SMALL
          .exception("there is not enough free space to apply the diffs")
          .attempted(
              "apply diffs up to gid %d of %s".formatted(applying.to().gid(), operation.volume()))
          .found(
              "about %d MiB is needed until the diffs are deleted, and %d MiB is available; no point was removed"
                  .formatted(Math.ceilDiv(needed, 1 << 20), available >> 20))
          .next("apply up to an earlier point first, or free some space");
    return forFull <= Math.max(needed, available) ? Layout.FULL : Layout.PATCH;
  }

  private static int dataBlocks(StoredImageReader stored, long offset) throws IOException {
    try {
      return stored.storedChecksums(offset).map(RangeChecksums::dataBlocks).orElse(0);
    } catch (CorruptImageException e) {
      return 0; // The diffs may replace the whole range.
    }
  }
}
