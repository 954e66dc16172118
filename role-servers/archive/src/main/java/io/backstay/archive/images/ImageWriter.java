package io.backstay.archive.images;

import io.backstay.archive.images.ScratchPool.Scratch;
import io.backstay.platform.BufferPool;
import io.backstay.platform.CloseableLock;
import io.backstay.wire.Message.ImageChunk;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.Predicate;

/**
 * Writes a partial image as full sections. Many threads may write different ranges at once. A range
 * that is written again, as after an interruption, is appended again; compaction removes its old
 * frames later.
 */
public final class ImageWriter implements Closeable {
  /** A thin disk may reach a new section with every range. */
  private static final int OPEN_SECTIONS_MAX = 32;

  private final ImageStore store;
  private final ImageFiles files;
  private final CloseableLock syncLock = new CloseableLock();
  private boolean hasSyncFailed;

  private final CloseableLock lock = new CloseableLock();
  private final TreeMap<Long, OpenSection> open = new TreeMap<>();
  private Optional<SectionMap> cachedMap = Optional.empty();

  private final class OpenSection implements AutoCloseable {
    private final SectionAppender appender;
    private int users;

    OpenSection(SectionAppender appender) {
      this.appender = appender;
    }

    @Override
    public void close() {
      try (var _ = lock.acquire()) {
        users--;
      }
    }
  }

  ImageWriter(ImageStore store, ImageFiles files) {
    this.store = store;
    this.files = files;
  }

  /**
   * @param checksums the CRC32C of each data block
   * @param data the data blocks without gaps
   */
  public void write(ImageChunk chunk, int[] checksums, ByteBuffer data) throws IOException {
    store.countTransferredRange();
    BitSet pages = Pages.ofBlocks(chunk.dataBlocks(), chunk.lengthBytes());
    try (OpenSection section = acquire(chunk.offset() / ImageRef.SECTION_BYTES);
        Scratch scratch = store.scratchPool.acquire()) {
      ByteBuffer frames = inWholePages(data.slice(), scratch);
      int[] lengths = FrameCodec.rawLengths(pages);
      RangeEntry.State state = RangeEntry.State.STORED;
      if (FrameCodec.looksCompressible(frames)) {
        if (store.compressionBudget.isAvailable()) {
          long began = store.env.nanoTime();
          lengths = FrameCodec.compress(frames, pages, scratch.io());
          store.compressionBudget.charge(store.env.nanoTime() - began);
          frames = scratch.io();
        } else state = RangeEntry.State.UNCOMPRESSED;
      }
      var sums = new RangeChecksums(chunk.dataBlocks(), checksums, chunk.sourceHash());
      section.appender.append(
          chunk.offset(),
          new RangeEntry(state, chunk.lengthBytes(), sums, pages, 0, lengths),
          frames);
    }
  }

  private static ByteBuffer inWholePages(ByteBuffer data, Scratch scratch) {
    if (data.limit() % Pages.BYTES == 0 && BufferPool.isAligned(data)) return data;
    ByteBuffer padded = scratch.range().slice(0, (int) Pages.roundUp(data.limit()));
    Pages.zero(padded.put(0, data, 0, data.limit()), data.limit(), padded.limit());
    return padded;
  }

  /** Zeroes the ranges in {@code [offset, end)}. */
  public void zero(long offset, long end) throws IOException {
    forEachDataRange(offset, end, (appender, at) -> appender.put(at, RangeEntry.HOLE));
  }

  /** The uncompressed size of the data blocks in the ranges {@code [offset, end)}. */
  public long dataBytes(long offset, long end) throws IOException {
    AtomicLong bytes = new AtomicLong();
    forEachDataRange(
        offset, end, (appender, at) -> bytes.addAndGet(appender.rangeAt(at).dataBytes()));
    return bytes.get();
  }

  private void forEachDataRange(long offset, long end, BiConsumer<SectionAppender, Long> action)
      throws IOException {
    for (long at = offset; at < end; ) {
      long number = at / ImageRef.SECTION_BYTES;
      long next = skipHoles(number);
      if (next > number) {
        at = next * ImageRef.SECTION_BYTES;
        continue;
      }
      try (OpenSection section = acquire(number)) {
        for (; at < Math.min(end, files.ref().sectionEnd(number)); at += ImageChunk.RANGE_BYTES)
          if (!section.appender.rangeAt(at).isHole()) action.accept(section.appender, at);
      }
    }
  }

  private long skipHoles(long number) throws IOException {
    try (var _ = lock.acquire()) {
      return Math.min(
          mapOf(number).nextStored(number),
          Objects.requireNonNullElse(open.ceilingKey(number), Long.MAX_VALUE));
    }
  }

  private SectionMap mapOf(long section) throws IOException {
    long index = section / SectionMap.SECTIONS;
    if (cachedMap.filter(map -> map.index() == index).isEmpty())
      cachedMap = Optional.of(files.readMap(index));
    return cachedMap.get();
  }

  private OpenSection acquire(long number) throws IOException {
    while (true) {
      try (var _ = lock.acquire()) {
        if (!open.containsKey(number) && open.size() < OPEN_SECTIONS_MAX)
          open.put(number, new OpenSection(openAppender(number)));
        OpenSection section = open.get(number);
        if (section != null) {
          section.users++;
          return section;
        }
      }
      sync();
    }
  }

  private SectionAppender openAppender(long number) throws IOException {
    SectionMap.Entry listed = mapOf(number).get(number);

    if (!listed.isHole()) {
      try (Scratch scratch = store.scratchPool.acquire()) {
        SectionFile file = files.openSection(number, listed, scratch).file();
        return new SectionAppender(file.device(), file.table());
      } catch (CorruptImageException e) {
        // Without this file, the next attempt starts a new image instead of resuming.
        files.directory().delete(ImageFiles.sectionName(number));
        throw new IOException("cannot resume the image: " + e.getMessage(), e);
      }
    }
    return new SectionAppender(
        files.directory().createDevice(ImageFiles.sectionName(number), 0),
        new SectionTable(
            store.newId(),
            files.ref().id(),
            SectionTable.NO_BASE,
            number,
            listed.version(),
            SectionTable.HOLES));
  }

  /** Makes all completed writes durable: first the sections, then the map. */
  public void sync() throws IOException {
    try (var _ = syncLock.acquire()) {
      // A second flush could succeed although the first one has lost data.
      if (hasSyncFailed)
        throw new IOException(
            "an earlier write to %s failed".formatted(files.directory().description()));
      hasSyncFailed = true;
      SortedMap<Long, SectionMap.Entry> changes = new TreeMap<>();
      for (SectionFile file : appendTables()) {
        file.device().flush();
        changes.put(file.table().number(), new Section(file, Optional.empty()).toMapEntry());
      }
      files.updateMaps(changes);
      closeSections(section -> section.users == 0 && !section.appender.isDirty());
      hasSyncFailed = false;
    }
  }

  private List<SectionFile> appendTables() throws IOException {
    List<OpenSection> sections;
    try (var _ = lock.acquire()) {
      sections = List.copyOf(open.values());
    }
    List<SectionFile> written = new ArrayList<>();
    try (Scratch scratch = store.scratchPool.acquire()) {
      for (OpenSection section : sections)
        if (section.appender.isDirty()) written.add(section.appender.appendTable(scratch));
    }
    return written;
  }

  private void closeSections(Predicate<OpenSection> which) throws IOException {
    try (var _ = lock.acquire()) {
      cachedMap = Optional.empty();
      for (long number : List.copyOf(open.keySet()))
        if (which.test(open.get(number))) open.remove(number).appender.close();
    }
  }

  /** Writes since the last {@link #sync} are discarded. */
  @Override
  public void close() throws IOException {
    closeSections(_ -> true);
  }
}
