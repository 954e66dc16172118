package io.backstay.archive.repair;

import io.backstay.archive.images.ImageEditor;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.images.ImageRef;
import io.backstay.archive.images.ImageStore;
import io.backstay.archive.images.RangeChecksums;
import io.backstay.archive.images.SectionDraft;
import io.backstay.archive.images.StoredImageReader;
import io.backstay.model.BackstayException;
import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads one image, and replaces each damaged section by a full one that contains the blocks from
 * another archive. Where the checksums are lost too, the data comes from the same point at that
 * archive ({@link ReplicaPointReader}).
 */
final class ImageHealer implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ImageHealer.class);

  private final VolumeHealer owner;
  private final ImageStore images;
  private final String volume;
  private final ImageRecord image;
  private final ImageFiles files;
  private Optional<ReplicaPointReader> replica = Optional.empty();
  private boolean hasSearchedReplica;

  /** The other archive has only zeroes from the last range that was read up to this offset. */
  private long endOfZeroes;

  ImageHealer(
      VolumeHealer owner, ImageStore images, String volume, ImageRecord image, ImageFiles files) {
    this.owner = owner;
    this.images = images;
    this.volume = volume;
    this.image = image;
    this.files = files;
  }

  void heal() throws BackstayException, IOException, InterruptedException {
    try (ImageEditor editor = images.openEditor(volume, files)) {
      editor.repairMaps();
    }
    long done = 0;
    try (StoredImageReader stored = images.openReader(files)) {
      for (long section = 0;
          (section = stored.nextSection(section)) < files.ref().sectionCount(); ) {
        section = isIntact(stored, section) ? section + 1 : healFrom(stored, section);
        owner.recordProgress(files.ref().sectionEnd(section - 1) - done);
        done = files.ref().sectionEnd(section - 1);
      }
    }
    owner.recordProgress(files.ref().sizeBytes() - done);
  }

  private long[] rangesOf(long section) {
    return LongStream.iterate(
            section * ImageRef.SECTION_BYTES,
            offset -> offset < files.ref().sectionEnd(section),
            offset -> offset + ImageChunk.RANGE_BYTES)
        .toArray();
  }

  private boolean isIntact(StoredImageReader stored, long section) {
    try {
      if (isMissing(section)) return false;
      for (long offset : rangesOf(section)) stored.verifyRange(offset);
      return true;
    } catch (IOException e) {
      LOG.info("{}: {}", volume, e.getMessage());
      return false;
    }
  }

  private boolean isMissing(long section) throws IOException {
    return !files.directory().exists(ImageFiles.sectionName(section));
  }

  /** Heals a section, and the missing ones after it that are zero. Returns the next to check. */
  private long healFrom(StoredImageReader stored, long section)
      throws BackstayException, IOException, InterruptedException {
    long next = section + 1;
    if (isMissing(section) && findReplica().isEmpty()) {
      recordUnhealed(section * ImageRef.SECTION_BYTES);
      return next;
    }
    files.directory().requireSpace(stored.sectionSize(section).dataBytes());
    try (ImageEditor editor = images.openEditor(volume, files)) {
      try (SectionDraft draft = editor.draftForRepair(section)) {
        boolean hasChanged = false;
        for (long offset : rangesOf(section)) hasChanged |= healRange(draft, offset);
        if (hasChanged) draft.install();
      } catch (UnreadableRangeException e) {
        LOG.warn("{}: {}", volume, e.getMessage());
      }
      while (next < files.ref().sectionCount()
          && files.ref().sectionEnd(next) <= endOfZeroes
          && isMissing(next)) editor.erase(next++);
      editor.commit();
    }
    return next;
  }

  /** The disk may read the range again later, so its section must not be replaced without it. */
  private static final class UnreadableRangeException extends IOException {
    private static final long serialVersionUID = 1L;

    UnreadableRangeException(long offset) {
      super("the section is kept, because no archive can read its data at offset " + offset);
    }
  }

  /** Returns whether it has written the range. */
  private boolean healRange(SectionDraft draft, long offset)
      throws BackstayException, IOException, InterruptedException {
    Optional<RangeChecksums> checksums = draft.checksums(offset);
    if (checksums.isPresent())
      return checksums.get().dataBlocks() != 0 && healBlocks(draft, offset, checksums.get());
    if (replaceRange(draft, offset)) return true;
    recordUnhealed(offset);
    if (draft.isOldFileUnreadable()) throw new UnreadableRangeException(offset);
    return false;
  }

  private boolean healBlocks(SectionDraft draft, long offset, RangeChecksums checksums)
      throws BackstayException, IOException, InterruptedException {
    TreeMap<Long, Integer> damaged = new TreeMap<>();
    Set<Long> unreadable = new HashSet<>();
    for (int left = checksums.dataBlocks(); left != 0; left &= left - 1) {
      int block = Integer.numberOfTrailingZeros(left);
      long at = offset + (long) block * Payload.CHECKSUM_BLOCK;
      try {
        if (draft.read(offset, 1 << block) == 0) continue;
      } catch (IOException e) {
        unreadable.add(at);
      }
      damaged.put(at, checksums.checksumOf(block));
    }
    if (damaged.isEmpty()) return false;

    TreeMap<Long, ByteBuffer> fetched =
        owner.fetchBlocks(image.base().begin().gid(), Optional.empty(), damaged);
    fetched.forEach((at, block) -> draft.buffer(offset).position((int) (at - offset)).put(block));
    if (!fetched.isEmpty()) draft.writeRepaired(offset);
    owner.recordHealed(fetched.size(), 0);
    damaged.keySet().removeAll(fetched.keySet());
    // A dirty image contains some of the writes made during its transfer, so the images of two
    // archives may differ there.
    boolean mayDiffer = !image.base().begin().equals(image.base().end());
    if (damaged.isEmpty() || mayDiffer && replaceRange(draft, offset)) return true;

    recordUnhealed(damaged.keySet());
    if (!Collections.disjoint(unreadable, damaged.keySet()))
      throw new UnreadableRangeException(offset);
    return !fetched.isEmpty();
  }

  /** Replaces a range and its checksums from the other archive's copy of the point, if possible. */
  private boolean replaceRange(SectionDraft draft, long offset)
      throws BackstayException, IOException, InterruptedException {
    int length = files.ref().rangeBytes(offset);
    if (offset + length <= endOfZeroes) {
      draft.zero(offset);
      return true;
    }
    if (findReplica().isEmpty() || !replica.get().read(offset, draft.buffer(offset))) return false;
    endOfZeroes = replica.get().endOfZeroes();
    draft.write(offset);
    owner.recordHealed(Payload.blockCount(length), length);
    return true;
  }

  private Optional<ReplicaPointReader> findReplica()
      throws BackstayException, IOException, InterruptedException {
    if (!hasSearchedReplica) replica = owner.findReplica(image);
    hasSearchedReplica = true;
    return replica;
  }

  private void recordUnhealed(Object offsets) {
    owner.recordUnhealed("image %d at byte %s".formatted(image.serial(), offsets));
  }

  @Override
  public void close() throws InterruptedException {
    if (replica.isPresent()) replica.get().close();
  }
}
