package io.backstay.pool;

import io.backstay.seam.AppendFile;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.BufferPool;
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
 * An immutable, sorted part of the {@link NameStore}. Every disk has a copy. The file is a sequence
 * of pages of {@link Entries}, each padded to 4 KiB. Only the first key of each page is in memory.
 */
final class Table {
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
  interface Source {
    /** Empty at the end. */
    Optional<Map.Entry<String, byte[]>> next() throws IOException;
  }

  /** Provides a table's pages, from a cache or from the disks. */
  interface Pages {
    ByteBuffer get(Table table, long offset) throws IOException;
  }

  private final Ref ref;
  private final Disks disks;
  private final TreeMap<String, Long> pageOffsets;
  private volatile boolean metBadCopy;
  private boolean wasMended;

  private Table(Ref ref, Disks disks, TreeMap<String, Long> pageOffsets) {
    this.ref = ref;
    this.disks = disks;
    this.pageOffsets = pageOffsets;
  }

  /** Reads the whole table once, to find its pages. */
  static Table load(Ref ref, Disks disks) throws IOException {
    Table table = new Table(ref, disks, new TreeMap<>());
    Pages pages = readingAhead();
    for (long offset = 0; offset < ref.sizeBytes(); ) {
      ByteBuffer page = pages.get(table, offset);
      table.pageOffsets.put(Entries.decode(page).next().getKey(), offset);
      offset += padded(page.limit());
    }
    return table;
  }

  /** Writes a table to all present disks. Its content is durable; its name is not yet. */
  static Table write(long id, Source entries, Disks disks) throws IOException {
    Output output = new Output(new Ref(id, 0).name(), disks, disks.present());
    TreeMap<String, Long> pageOffsets = new TreeMap<>();
    Optional<Map.Entry<String, byte[]>> entry = entries.next();
    while (entry.isPresent()) {
      List<Map.Entry<String, byte[]>> page = new ArrayList<>();
      int bytes = Entries.HEADER_BYTES;
      for (; entry.isPresent(); entry = entries.next()) {
        bytes += Entries.bytesOf(entry.get());
        if (bytes > PAGE_BYTES && !page.isEmpty()) break;
        page.add(entry.get());
      }
      pageOffsets.put(page.getFirst().getKey(), output.sizeBytes);
      output.add(Entries.encode(id, output.sizeBytes, page));
    }
    output.flush();
    return new Table(new Ref(id, output.sizeBytes), disks, pageOffsets);
  }

  Ref ref() {
    return ref;
  }

  /** The entries from this key on. */
  Source from(String key, Pages pages) {
    String first = Objects.requireNonNullElse(pageOffsets.floorKey(key), key);
    Iterator<Long> offsets = pageOffsets.tailMap(first).values().iterator();
    return new Source() {
      private Iterator<Map.Entry<String, byte[]>> page = Collections.emptyIterator();

      @Override
      public Optional<Map.Entry<String, byte[]>> next() throws IOException {
        while (page.hasNext() || offsets.hasNext()) {
          if (!page.hasNext()) page = Entries.decode(pages.get(Table.this, offsets.next()));
          Map.Entry<String, byte[]> entry = page.next();
          if (entry.getKey().compareTo(key) >= 0) return Optional.of(entry);
        }
        return Optional.empty();
      }
    };
  }

  /** For reading one table in order: fetches several pages with each request to a disk. */
  static Pages readingAhead() {
    Map<Long, ByteBuffer> ahead = new HashMap<>();
    return (table, offset) -> {
      if (!ahead.containsKey(offset)) ahead.putAll(table.pages(offset, Lane.SCRATCH_BYTES));
      return ahead.remove(offset);
    };
  }

  /** Reads a page from the first disk that has it intact. */
  ByteBuffer page(long offset) throws IOException {
    return pages(offset, PAGE_BYTES).get(offset);
  }

  /** The page at the offset, and the intact ones that follow it within this many bytes. */
  private Map<Long, ByteBuffer> pages(long offset, int bytes) throws IOException {
    for (Disk disk : disks.present()) {
      Map<Long, ByteBuffer> pages = pages(disk, offset, bytes);
      if (!pages.isEmpty()) return pages;
      if (disk.isPresent()) metBadCopy = true;
    }
    throw new IOException(
        "no disk of the pool has an intact copy of %s at offset %d".formatted(ref.name(), offset));
  }

  private Map<Long, ByteBuffer> pages(Disk disk, long offset, int bytes) throws IOException {
    AtomicReference<Map<Long, ByteBuffer>> pages = new AtomicReference<>();
    Disks.Io io = disks.io();
    Disks.Call call =
        io.read(disk, (link, scratch) -> pages.set(read(link, offset, bytes, scratch)));
    io.await();
    return call.succeeded() ? pages.get() : Map.of();
  }

  private Map<Long, ByteBuffer> read(Link link, long offset, int firstBytes, ByteBuffer scratch)
      throws IOException {
    try (BlockDevice file = link.directory().openDevice(ref.name())) {
      for (int bytes : List.of(firstBytes, Lane.SCRATCH_BYTES)) {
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
          Entries.intact(ref.id(), offset + at, bytes.slice(at, bytes.limit() - at));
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
  void mend() throws IOException {
    if (!metBadCopy || wasMended) return;
    wasMended = true;
    scrub();
  }

  /** Reads every copy. Returns the number that had to be replaced. */
  int scrub() throws IOException {
    int damaged = 0;
    for (Disk disk : disks.present())
      if (!isIntactOn(disk) && disk.isPresent()) {
        copyTo(disk);
        damaged++;
      }
    return damaged;
  }

  /** Unlike {@link #readingAhead}, this never falls back to the copy on another disk. */
  private boolean isIntactOn(Disk disk) throws IOException {
    Map<Long, ByteBuffer> read = Map.of();
    for (long offset : pageOffsets.values()) {
      if (!read.containsKey(offset)) read = pages(disk, offset, Lane.SCRATCH_BYTES);
      if (read.isEmpty()) return false;
    }
    return true;
  }

  /** Gives a disk a new copy. Its old one is replaced only when the new one is durable. */
  void copyTo(Disk disk) throws IOException {
    Output output = new Output(ref.name() + ".tmp", disks, List.of(disk));
    Pages pages = readingAhead();
    for (long offset : pageOffsets.values()) output.add(pages.get(this, offset).array());
    output.flush();
    Disks.Io io = disks.io();
    io.write(disk, (link, scratch) -> link.directory().rename(output.name, ref.name()));
    io.await();
  }

  private static int padded(int bytes) {
    return Math.ceilDiv(bytes, BufferPool.ALIGNMENT_BYTES) * BufferPool.ALIGNMENT_BYTES;
  }

  /** Appends pages to a new file on several disks. */
  private static final class Output {
    private final String name;
    private final Disks disks;
    private final List<Disk> targets;
    private final ByteArrayOutputStream gathered = new ByteArrayOutputStream();
    private long sizeBytes;

    Output(String name, Disks disks, List<Disk> targets) {
      this.name = name;
      this.disks = disks;
      this.targets = targets;
    }

    void add(byte[] page) throws IOException {
      gathered.writeBytes(Arrays.copyOf(page, padded(page.length)));
      sizeBytes += padded(page.length);
      if (gathered.size() >= WRITE_BYTES) flush();
    }

    void flush() throws IOException {
      byte[] bytes = gathered.toByteArray();
      long offset = sizeBytes - bytes.length;
      gathered.reset();
      Disks.Io io = disks.io();
      for (Disk disk : targets)
        io.write(
            disk,
            (link, scratch) -> {
              try (AppendFile file = link.directory().append(name)) {
                if (offset == 0) file.truncate(0);
                file.append(ByteBuffer.wrap(bytes));
                file.sync();
              }
            });
      io.await();
    }
  }
}
