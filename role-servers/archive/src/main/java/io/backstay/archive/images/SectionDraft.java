package io.backstay.archive.images;

import io.backstay.archive.images.ScratchPool.Scratch;
import io.backstay.platform.Directory;
import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.Payload;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The next version of a section. To change a range, {@link #read} it into the {@link #buffer},
 * change it there, and {@link #write} it. All other ranges keep their data and their checksums, so
 * damaged data never gets a new checksum. Offsets are those of ranges in the image.
 */
public final class SectionDraft implements Closeable {
  private static final Logger LOG = LoggerFactory.getLogger(SectionDraft.class);
  private static final String NAME = "draft" + ImageFiles.TEMPORARY;

  private final ImageEditor editor;
  private final ImageFiles files;
  private final Directory directory;
  private final Scratch scratch;
  private final long number;
  private final SectionMap.Entry listed;
  private final Set<Long> written = new HashSet<>();

  /** The ranges whose stored data was taken over from the old section. */
  private final List<Long> copied = new ArrayList<>();

  /** Empty if the section is a hole, or its file is unusable. */
  private Optional<Section> old = Optional.empty();

  private Optional<SectionFile> base = Optional.empty();
  private Optional<SectionAppender> appender = Optional.empty();
  private Optional<CorruptImageException> keptDamage = Optional.empty();
  private boolean isOldFileUnreadable;
  private boolean isPatchOversized;
  private boolean hasUnusedLink;

  private SectionDraft(ImageEditor editor, long number) throws IOException {
    this.editor = editor;
    this.files = editor.files;
    this.directory = files.directory();
    this.scratch = editor.scratch;
    this.number = number;
    this.listed = editor.entryOf(number);
  }

  /**
   * @param baseSelector receives the old section; returns empty for a full draft
   */
  static SectionDraft open(
      ImageEditor editor, long number, Function<Section, Optional<BaseSection>> baseSelector)
      throws IOException {
    SectionDraft draft = new SectionDraft(editor, number);
    try {
      draft.openOld();
      Optional<BaseSection> base = draft.old.flatMap(baseSelector);
      if (base.isPresent()) draft.linkBase(base.get());
      return draft;
    } catch (IOException | RuntimeException e) {
      draft.close();
      throw e;
    }
  }

  static SectionDraft openForRepair(ImageEditor editor, long number) throws IOException {
    SectionDraft draft = new SectionDraft(editor, number);
    try {
      draft.openOld();
    } catch (IOException e) {
      draft.isOldFileUnreadable = true;
      editor.expectLeftovers();
    }
    return draft;
  }

  /** Whether all ranges count as lost only because of a read error, which may pass. */
  public boolean isOldFileUnreadable() {
    return isOldFileUnreadable;
  }

  private void openOld() throws IOException {
    try {
      if (!listed.isHole()) old = Optional.of(files.openSection(number, listed, scratch));
    } catch (CorruptImageException e) {
      editor.expectLeftovers(); // It may have had a base.
    }
  }

  /** The link either fails or protects the base, even if its owner is being deleted. */
  private void linkBase(BaseSection source) throws IOException {
    if (old.orElseThrow().table().baseId() != source.id()) {
      String name = ImageFiles.baseName(number, source.id());
      try {
        directory.delete(name);
        directory.link(name, source.directory(), source.name());
      } catch (IOException e) {
        LOG.debug(
            "section {} of {} is written in full: {}",
            number,
            directory.description(),
            e.toString());
        return;
      }
      hasUnusedLink = true;
      directory.sync();
    }
    base = files.openBase(number, source.id(), 0, scratch);
  }

  private long baseId() {
    return base.map(file -> file.table().fileId()).orElse(SectionTable.NO_BASE);
  }

  private SectionAppender appender() throws IOException {
    if (appender.isEmpty()) {
      int version = old.map(section -> section.table().version()).orElse(listed.version());
      var table =
          new SectionTable(
              editor.store.newId(),
              files.ref().id(),
              baseId(),
              number,
              version,
              SectionTable.HOLES);
      appender = Optional.of(new SectionAppender(directory.createDevice(NAME, 0), table));
    }
    return appender.get();
  }

  private RangeEntry oldEntry(long offset) {
    return old.map(section -> section.table().rangeAt(offset))
        .orElse(listed.isHole() ? RangeEntry.HOLE : RangeEntry.LOST);
  }

  /** A new view of the working buffer, as long as the range at this offset. */
  public ByteBuffer buffer(long offset) {
    return scratch.range().limit(files.ref().rangeBytes(offset));
  }

  /** The range's current checksums; empty if they are lost. */
  public Optional<RangeChecksums> checksums(long offset) {
    return Optional.of(oldEntry(offset))
        .filter(entry -> !entry.isLost())
        .map(RangeEntry::checksums);
  }

  /** Reads the blocks in a mask into the buffer. Returns the mask of those that are damaged. */
  public int read(long offset, int blocks) throws IOException {
    int wanted = blocks & (1 << Payload.blockCount(files.ref().rangeBytes(offset))) - 1;
    int damaged = listed.isHole() ? 0 : wanted;
    if (old.isPresent()) damaged = old.get().read(offset, wanted, scratch.range(), scratch);
    if (damaged != 0) editor.store.reportSuspect(number, listed);
    // In place of a damaged block, the buffer may still hold another volume's data.
    Pages.zero(
        scratch.range(),
        Pages.ofBlocks(old.isPresent() ? damaged : wanted, ImageChunk.RANGE_BYTES));
    return damaged;
  }

  /** Like {@link #read}, but throws a {@link CorruptImageException} for a damaged block. */
  public void readVerified(long offset, int blocks) throws IOException {
    int damaged = read(offset, blocks);
    if (damaged != 0) throw damageAt(offset, damaged);
  }

  private CorruptImageException damageAt(long offset, int blocks) {
    return old.map(section -> section.damageAt(offset, blocks))
        .orElseGet(() -> files.unusableSection(number));
  }

  /** Stores the buffer as the range's new content, with new checksums. This destroys the buffer. */
  public void write(long offset) throws IOException {
    ByteBuffer bytes = buffer(offset);
    encode(offset, bytes.limit(), RangeChecksums.of(bytes));
  }

  /** Stores the buffer with the range's current checksums. Blocks that fail them stay damaged. */
  public void writeRepaired(long offset) throws IOException {
    encode(offset, oldEntry(offset).lengthBytes(), checksums(offset).orElseThrow());
  }

  public void zero(long offset) throws IOException {
    appender().put(offset, RangeEntry.HOLE);
    written.add(offset);
  }

  private void encode(long offset, int lengthBytes, RangeChecksums checksums) throws IOException {
    ByteBuffer range = scratch.range();
    Pages.zero(range, lengthBytes, (int) Pages.roundUp(lengthBytes));
    BitSet pages = Pages.ofBlocks(checksums.dataBlocks(), lengthBytes);
    if (base.isPresent()) pages.andNot(pagesEqualToBase(offset, checksums.dataBlocks()));
    int[] lengths = FrameCodec.compress(Pages.pack(range, pages), pages, scratch.io());
    appender()
        .append(
            offset,
            new RangeEntry(RangeEntry.State.STORED, lengthBytes, checksums, pages, 0, lengths),
            scratch.io());
    written.add(offset);
  }

  /** Compares the bytes themselves, because checksums can be forged. */
  private BitSet pagesEqualToBase(long offset, int blocks) {
    ByteBuffer range = scratch.range();
    ByteBuffer ofBase = scratch.secondRange();
    RangeEntry entry = base.orElseThrow().table().rangeAt(offset);
    int intact = blocks & entry.checksums().dataBlocks();
    try {
      intact &= ~new Section(base.get(), Optional.empty()).read(offset, intact, ofBase, scratch);
    } catch (IOException e) {
      return new BitSet(); // The new data must not depend on an unreadable part of the base.
    }
    BitSet equal = new BitSet();
    Pages.ofBlocks(intact, entry.lengthBytes() & -Pages.BYTES).stream()
        .filter(page -> Pages.isEqual(range, ofBase, page))
        .forEach(equal::set);
    return equal;
  }

  /** Replaces the section. The change is durable after {@link ImageEditor#commit}. */
  public void install() throws IOException {
    keepOtherRanges();
    publish();
  }

  void installIfIntact() throws IOException {
    keepOtherRanges();
    if (keptDamage.isPresent()) throw keptDamage.get();
    publish();
  }

  /**
   * After {@link #install}: whether the patch uses so little of its base that a full section is
   * better. That is under three quarters, or under one quarter if other images need the base
   * anyway.
   */
  public boolean isPatchOversized() {
    return isPatchOversized;
  }

  private void keepOtherRanges() throws IOException {
    for (long offset = number * ImageRef.SECTION_BYTES;
        offset < files.ref().sectionEnd(number);
        offset += ImageChunk.RANGE_BYTES)
      if (!written.contains(offset)) keep(offset, oldEntry(offset));
  }

  private void keep(long offset, RangeEntry entry) throws IOException {
    if (entry.isLost()) keptDamage = Optional.of(damageAt(offset, 1));
    if (entry.isLost() || entry.isHole()) {
      appender().put(offset, entry);
      return;
    }
    SectionFile file = old.orElseThrow().file();
    boolean hasSameBase = file.table().baseId() == baseId();
    if (file.table().fileId() == baseId() || hasSameBase && entry.pages().isEmpty()) {
      appender()
          .put(
              offset,
              RangeEntry.withoutFrames(
                  RangeEntry.State.STORED, entry.lengthBytes(), entry.checksums()));
      return;
    }
    int damaged = read(offset, Pages.ALL_BLOCKS);
    if (damaged != 0) keptDamage = Optional.of(damageAt(offset, damaged));
    if (hasSameBase && entry.state() == RangeEntry.State.STORED) {
      file.device().read(entry.position(), scratch.io().limit(entry.fileBytes()));
      appender().append(offset, entry, scratch.io());
    } else writeRepaired(offset);
    copied.add(offset);
  }

  private void publish() throws IOException {
    Section next = new Section(appender().appendTable(scratch), base);
    if (next.table().ranges().stream().allMatch(RangeEntry::isHole)) {
      editor.erase(number);
      return;
    }
    next.file().device().flush();
    if (!next.file().hasBothTables(scratch)) throw readBackFailure(number * ImageRef.SECTION_BYTES);
    for (long offset : copied) requireSameContent(next, offset);

    directory.rename(NAME, ImageFiles.sectionName(number));
    editor.onInstalled(next, listed);
    hasUnusedLink &= base.isEmpty();
    long formerBase = old.map(section -> section.table().baseId()).orElse(SectionTable.NO_BASE);
    if (formerBase != SectionTable.NO_BASE && formerBase != baseId()) {
      directory.sync();
      directory.delete(ImageFiles.baseName(number, formerBase));
    }
    if (base.isPresent()) isPatchOversized = isOversized(next.table(), base.get().table());
  }

  private boolean isOversized(SectionTable patch, SectionTable full) throws IOException {
    boolean isShared = directory.linkCount(ImageFiles.baseName(number, full.fileId())) > 1;
    int reused = patch.dataBytes() - patch.pageBytes();
    return 4L * reused
        < (isShared ? patch.dataBytes() : 3L * Math.max(patch.dataBytes(), full.dataBytes()));
  }

  /** The old file may be the only copy, so every intact block of it must be in the new one. */
  private void requireSameContent(Section next, long offset) throws IOException {
    ByteBuffer before = scratch.range();
    ByteBuffer after = scratch.secondRange();
    int blocks = oldEntry(offset).checksums().dataBlocks();
    int intact = blocks & ~old.orElseThrow().read(offset, blocks, before, scratch);
    boolean isSame =
        next.read(offset, intact, after, scratch) == 0
            && Pages.ofBlocks(intact, ImageChunk.RANGE_BYTES).stream()
                .allMatch(page -> Pages.isEqual(before, after, page));
    if (!isSame) throw readBackFailure(offset);
  }

  private IOException readBackFailure(long offset) {
    return new IOException(
        "the new section for offset %d of %s reads back differently, so the old one is kept; check the disk"
            .formatted(offset, directory.description()));
  }

  /** Discards the draft unless it was installed. */
  @Override
  public void close() throws IOException {
    if (hasUnusedLink) editor.expectLeftovers();
    try (var _ = old.orElse(null);
        var _ = base.orElse(null);
        var _ = appender.orElse(null)) {
      if (appender.isPresent()) directory.delete(NAME);
    }
  }
}
