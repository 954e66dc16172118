package io.backstay.pool;

import io.backstay.platform.AppendFile;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicReference;

/**
 * An immutable, sorted part of the {@link MirroredMetadataStore}. Every disk has a copy. The file
 * is a sequence of pages of {@link EntryBlockFormat}, each padded to 4 KiB. Only the first key of
 * each page is in memory.
 */
final class SortedTable {
  static final String PREFIX = "table-";

  /** A page ends before the entry that would make it larger; a single entry may be larger. */
  private static final int PAGE_BYTES = 16 << 10;

  /** Pages are written in batches of this size, and synced so that no single call takes long. */
  private static final int WRITE_BYTES = 1 << 20;

  /**
   * Identifies a table in a disk's label.
   *
   * @param id random, so that no two tables ever have the same name
   */
  record Ref(long id, long sizeBytes) {
    String name() {
      return PREFIX + HexFormat.of().toHexDigits(id);
    }
  }

  /** Entries in the order of their keys. */
  interface EntryIterator {
    /** Empty at the end. */
    Optional<Map.Entry<String, byte[]>> next() throws IOException;
  }

  /** Provides a table's pages, from a cache or from the disks. */
  interface PageSource {
    ByteBuffer get(SortedTable table, long offset) throws IOException;
  }

  private final Ref ref;
  private final DiskSet disks;
  private final TreeMap<String, Long> pageOffsets;
  private volatile boolean foundBadCopy;
  private boolean wasRepaired;

  private SortedTable(Ref ref, DiskSet disks, TreeMap<String, Long> pageOffsets) {
    this.ref = ref;
    this.disks = disks;
    this.pageOffsets = pageOffsets;
  }

  /** Reads the whole table once, to find its pages. */
  static SortedTable load(Ref ref, DiskSet disks) throws IOException {
    SortedTable table = new SortedTable(ref, disks, new TreeMap<>());
    PageSource pages = readAheadPages();
    for (long offset = 0; offset < ref.sizeBytes(); ) {
      ByteBuffer page = pages.get(table, offset);
      table.pageOffsets.put(EntryBlockFormat.decode(page).next().getKey(), offset);
      offset += padded(page.limit());
    }
    return table;
  }

  /** Writes a table to all present disks. Its content is durable; its name is not yet. */
  static SortedTable write(long id, EntryIterator entries, DiskSet disks) throws IOException {
    PageWriter pageWriter = new PageWriter(new Ref(id, 0).name(), disks, disks.present());
    TreeMap<String, Long> pageOffsets = new TreeMap<>();
    Optional<Map.Entry<String, byte[]>> entry = entries.next();
    while (entry.isPresent()) {
      List<Map.Entry<String, byte[]>> page = new ArrayList<>();
      int bytes = EntryBlockFormat.HEADER_BYTES;
      for (; entry.isPresent(); entry = entries.next()) {
        bytes += EntryBlockFormat.encodedBytes(entry.get());
        if (bytes > PAGE_BYTES && !page.isEmpty()) break;
        page.add(entry.get());
      }
      pageOffsets.put(page.getFirst().getKey(), pageWriter.sizeBytes);
      pageWriter.add(EntryBlockFormat.encode(id, pageWriter.sizeBytes, page));
    }
    pageWriter.flush();
    return new SortedTable(new Ref(id, pageWriter.sizeBytes), disks, pageOffsets);
  }

  Ref ref() {
    return ref;
  }

  /** The entries from this key on. */
  EntryIterator scanFrom(String key, PageSource pages) {
    String first = Objects.requireNonNullElse(pageOffsets.floorKey(key), key);
    Iterator<Long> offsets = pageOffsets.tailMap(first).values().iterator();
    return new EntryIterator() {
      private Iterator<Map.Entry<String, byte[]>> page = Collections.emptyIterator();

      @Override
      public Optional<Map.Entry<String, byte[]>> next() throws IOException {
        while (page.hasNext() || offsets.hasNext()) {
          if (!page.hasNext())
            page = EntryBlockFormat.decode(pages.get(SortedTable.this, offsets.next()));
          Map.Entry<String, byte[]> entry = page.next();
          if (entry.getKey().compareTo(key) >= 0) return Optional.of(entry);
        }
        return Optional.empty();
      }
    };
  }

  /** For reading one table in order: fetches several pages with each request to a disk. */
  static PageSource readAheadPages() {
    Map<Long, ByteBuffer> ahead = new HashMap<>();
    return (table, offset) -> {
      if (!ahead.containsKey(offset)) ahead.putAll(table.pages(offset, DiskExecutor.SCRATCH_BYTES));
      return ahead.remove(offset);
    };
  }

  /** Reads a page from the first disk that has it intact. */
  ByteBuffer readPage(long offset) throws IOException {
    return pages(offset, PAGE_BYTES).get(offset);
  }

  /** The page at the offset, and the intact ones that follow it within this many bytes. */
  private Map<Long, ByteBuffer> pages(long offset, int bytes) throws IOException {
    for (PoolDisk disk : disks.present()) {
      Map<Long, ByteBuffer> pages = pages(disk, offset, bytes);
      if (!pages.isEmpty()) return pages;
      if (disk.isPresent()) foundBadCopy = true;
    }
    throw new IOException(
        "no disk of the pool has an intact copy of %s at offset %d".formatted(ref.name(), offset));
  }

  private Map<Long, ByteBuffer> pages(PoolDisk disk, long offset, int bytes) throws IOException {
    AtomicReference<Map<Long, ByteBuffer>> pages = new AtomicReference<>();
    DiskSet.IoBatch io = disks.newIoBatch();
    DiskSet.IoCall call =
        io.read(disk, (handle, scratch) -> pages.set(read(handle, offset, bytes, scratch)));
    io.await();
    return call.succeeded() ? pages.get() : Map.of();
  }

  private Map<Long, ByteBuffer> read(
      DiskHandle handle, long offset, int firstBytes, ByteBuffer scratch) throws IOException {
    try (BlockDevice file = handle.directory().openDevice(ref.name())) {
      for (int bytes : List.of(firstBytes, DiskExecutor.SCRATCH_BYTES)) {
        if (offset >= file.sizeBytes()) break;
        file.read(offset, scratch.clear().limit((int) Math.min(bytes, file.sizeBytes() - offset)));
        Map<Long, ByteBuffer> pages = intactPages(offset, scratch);
        if (!pages.isEmpty()) return pages;
      }
    }
    throw new IOException("%s is damaged at offset %d".formatted(ref.name(), offset));
  }

  /** Copies pages out of the buffer, up to the first that is damaged or incomplete. */
  private Map<Long, ByteBuffer> intactPages(long offset, ByteBuffer bytes) {
    Map<Long, ByteBuffer> pages = new HashMap<>();
    for (int at = 0; at < bytes.limit(); ) {
      Optional<ByteBuffer> page =
          EntryBlockFormat.intactBlock(ref.id(), offset + at, bytes.slice(at, bytes.limit() - at));
      if (page.isEmpty()) break;
      pages.put(offset + at, ByteBuffer.allocate(page.get().limit()).put(page.get()).flip());
      at += padded(page.get().limit());
    }
    return pages;
  }

  /**
   * Rewrites the damaged copies of this table if a read has found one. This happens only once per
   * table, because a failing disk may corrupt every new copy. The scrub finds later damage.
   */
  void repair() throws IOException {
    if (!foundBadCopy || wasRepaired) return;
    wasRepaired = true;
    scrub();
  }

  /** Reads every copy. Returns the number that had to be replaced. */
  int scrub() throws IOException {
    int damaged = 0;
    for (PoolDisk disk : disks.present())
      if (!isIntactOn(disk) && disk.isPresent()) {
        copyTo(disk);
        damaged++;
      }
    return damaged;
  }

  /** Unlike {@link #readAheadPages}, this never falls back to the copy on another disk. */
  private boolean isIntactOn(PoolDisk disk) throws IOException {
    Map<Long, ByteBuffer> read = Map.of();
    for (long offset : pageOffsets.values()) {
      if (!read.containsKey(offset)) read = pages(disk, offset, DiskExecutor.SCRATCH_BYTES);
      if (read.isEmpty()) return false;
    }
    return true;
  }

  /** Gives a disk a new copy. Its old one is replaced only when the new one is durable. */
  void copyTo(PoolDisk disk) throws IOException {
    PageWriter pageWriter = new PageWriter(ref.name() + ".tmp", disks, List.of(disk));
    PageSource pages = readAheadPages();
    for (long offset : pageOffsets.values()) pageWriter.add(pages.get(this, offset).array());
    pageWriter.flush();
    DiskSet.IoBatch io = disks.newIoBatch();
    io.write(disk, (handle, scratch) -> handle.directory().rename(pageWriter.name, ref.name()));
    io.await();
  }

  private static int padded(int bytes) {
    return Math.ceilDiv(bytes, BufferPool.ALIGNMENT_BYTES) * BufferPool.ALIGNMENT_BYTES;
  }

  /** Appends pages to a new file on several disks. */
  private static final class PageWriter {
    private final String name;
    private final DiskSet disks;
    private final List<PoolDisk> targets;
    private final ByteArrayOutputStream buffer = new ByteArrayOutputStream();
    private long sizeBytes;

    PageWriter(String name, DiskSet disks, List<PoolDisk> targets) {
      this.name = name;
      this.disks = disks;
      this.targets = targets;
    }

    void add(byte[] page) throws IOException {
      buffer.writeBytes(Arrays.copyOf(page, padded(page.length)));
      sizeBytes += padded(page.length);
      if (buffer.size() >= WRITE_BYTES) flush();
    }

    void flush() throws IOException {
      byte[] bytes = buffer.toByteArray();
      long offset = sizeBytes - bytes.length;
      buffer.reset();
      DiskSet.IoBatch io = disks.newIoBatch();
      for (PoolDisk disk : targets)
        io.write(
            disk,
            (handle, scratch) -> {
              try (AppendFile file = handle.directory().openForAppend(name)) {
                if (offset == 0) file.truncate(0);
                file.append(ByteBuffer.wrap(bytes));
                file.sync();
              }
            });
      io.await();
    }
  }
}
