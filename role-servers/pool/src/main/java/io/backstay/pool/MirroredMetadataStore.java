package io.backstay.pool;

import io.backstay.platform.AppendFile;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.NoSpaceException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;

/**
 * A sorted map that every disk of the pool has a copy of. It holds the names, sizes and locations
 * of all files, and the content of small ones.
 *
 * <p>It is a log-structured merge tree, so that millions of files need little memory. Changes go to
 * memory and to a journal. A full journal becomes a {@link SortedTable}, and tables of similar size
 * are merged. The label says which tables and which journal are in use. After a crash, the longest
 * intact journal on a current disk is taken: it has every change that {@link #commit} acknowledged.
 */
final class MirroredMetadataStore {
  /** The value that deletes a key. */
  static final byte[] DELETED = new byte[0];

  /** The journal of a new pool, which has no file. */
  static final long NO_JOURNAL = 0;

  private static final String JOURNAL = "journal-";
  private static final int JOURNAL_BYTES = 1 << 20;

  /** While a full disk prevents a checkpoint, the journal may grow to this size. */
  private static final int JOURNAL_BYTES_MAX = 4 << 20;

  private static final int CACHED_PAGES = 96;

  private record PageKey(long table, long offset) {}

  private final DiskSet disks;

  /** Held while tables are merged or copied. Taken before {@link #writeLock}. */
  private final CloseableLock maintenanceLock = new CloseableLock();

  /** Held while the journal is written or replaced. Taken before {@link #lock}. */
  private final CloseableLock writeLock = new CloseableLock();

  private final CloseableLock lock = new CloseableLock();
  private final TreeMap<String, byte[]> memtable = new TreeMap<>();
  private final LinkedHashMap<PageKey, ByteBuffer> cache = new LinkedHashMap<>(16, 0.75f, true);
  private volatile List<SortedTable> tables = List.of();
  private long journalId;
  private byte[] journal = new byte[0];
  private volatile int journalBytes;
  private int committedBytes;

  /** Loads the store from the present disks. Call {@link #checkpoint} before the first change. */
  MirroredMetadataStore(DiskSet disks) throws IOException {
    this.disks = disks;
    List<SortedTable> loaded = new ArrayList<>();
    for (SortedTable.Ref ref : disks.label().tables()) loaded.add(SortedTable.load(ref, disks));
    tables = List.copyOf(loaded);
    journalId = disks.label().journal();
    if (journalId != NO_JOURNAL) journal = longestJournal();
    journalBytes = walk(journal, entry -> memtable.put(entry.getKey(), entry.getValue()));
  }

  private byte[] longestJournal() throws IOException {
    Optional<byte[]> longest = Optional.empty();
    for (PoolDisk disk : disks.present()) {
      Optional<byte[]> found = journalOn(disk);
      if (found.isEmpty()) continue;
      byte[] intact = Arrays.copyOf(found.get(), walk(found.get(), entry -> {}));
      if (longest.isEmpty() || intact.length > longest.get().length) longest = Optional.of(intact);
    }
    return longest.orElseThrow(() -> new IOException("no disk has the pool's " + journalName()));
  }

  private Optional<byte[]> journalOn(PoolDisk disk) throws IOException {
    AtomicReference<byte[]> bytes = new AtomicReference<>();
    String name = journalName();
    DiskSet.IoBatch io = disks.newIoBatch();
    DiskSet.IoCall call =
        io.read(disk, (handle, scratch) -> bytes.set(handle.directory().read(name)));
    io.await();
    return call.succeeded() ? Optional.of(bytes.get()) : Optional.empty();
  }

  /**
   * Visits the journal's entries up to the first damaged record, and returns that record's offset.
   */
  private int walk(byte[] bytes, Consumer<Map.Entry<String, byte[]>> visitor) {
    for (int at = 0; ; ) {
      ByteBuffer rest = ByteBuffer.wrap(bytes).slice(at, bytes.length - at);
      Optional<ByteBuffer> record = EntryBlockFormat.intactBlock(journalId, at, rest);
      if (record.isEmpty()) return at;
      EntryBlockFormat.decode(record.get()).forEachRemaining(visitor);
      at += record.get().limit();
    }
  }

  private String journalName() {
    return JOURNAL + HexFormat.of().toHexDigits(journalId);
  }

  Optional<byte[]> get(String key) throws IOException {
    disks.requireRunning();
    try (var _ = lock.acquire()) {
      Optional<byte[]> value = Optional.ofNullable(memtable.get(key));
      for (Iterator<SortedTable> older = tables.iterator(); value.isEmpty() && older.hasNext(); )
        value =
            older
                .next()
                .scanFrom(key, this::cachedPage)
                .next()
                .filter(entry -> entry.getKey().equals(key))
                .map(Map.Entry::getValue);
      return value.filter(found -> found.length > 0);
    }
  }

  /** The first entries whose keys are at least {@code from} and have the prefix. */
  List<Map.Entry<String, byte[]>> scan(String prefix, String from, int limit) throws IOException {
    disks.requireRunning();
    try (var _ = lock.acquire()) {
      List<SortedTable.EntryIterator> sources = new ArrayList<>(List.of(memtableFrom(from)));
      for (SortedTable table : tables) sources.add(table.scanFrom(from, this::cachedPage));
      SortedTable.EntryIterator all = merged(sources);
      List<Map.Entry<String, byte[]>> found = new ArrayList<>();
      while (found.size() < limit) {
        Optional<Map.Entry<String, byte[]>> entry = all.next();
        if (entry.isEmpty() || !entry.get().getKey().startsWith(prefix)) break;
        if (entry.get().getValue().length > 0) found.add(entry.get());
      }
      return found;
    }
  }

  /**
   * Visits the values of all keys with the prefix. Every other use of the store waits meanwhile.
   */
  void forEach(String prefix, Consumer<byte[]> visitor) throws IOException {
    try (var _ = lock.acquire()) {
      List<SortedTable.EntryIterator> sources = new ArrayList<>(List.of(memtableFrom(prefix)));
      for (SortedTable table : tables)
        sources.add(table.scanFrom(prefix, SortedTable.readAheadPages()));
      SortedTable.EntryIterator all = withoutDeleted(merged(sources));
      for (var entry = all.next();
          entry.isPresent() && entry.get().getKey().startsWith(prefix);
          entry = all.next()) visitor.accept(entry.get().getValue());
    }
  }

  private SortedTable.EntryIterator memtableFrom(String key) {
    Iterator<Map.Entry<String, byte[]>> entries = memtable.tailMap(key).entrySet().iterator();
    return () ->
        entries.hasNext() ? Optional.of(Map.Entry.copyOf(entries.next())) : Optional.empty();
  }

  private ByteBuffer cachedPage(SortedTable table, long offset) throws IOException {
    PageKey key = new PageKey(table.ref().id(), offset);
    ByteBuffer page = cache.get(key);
    if (page == null) cache.put(key, page = table.readPage(offset));
    if (cache.size() > CACHED_PAGES) cache.pollFirstEntry();
    return page;
  }

  /** Merges sources that are given newest first. Of equal keys, the newest wins. */
  private static SortedTable.EntryIterator merged(List<SortedTable.EntryIterator> sources)
      throws IOException {
    List<Optional<Map.Entry<String, byte[]>>> heads = new ArrayList<>();
    for (SortedTable.EntryIterator entryIterator : sources) heads.add(entryIterator.next());
    return () -> {
      Optional<Map.Entry<String, byte[]>> least = Optional.empty();
      for (Optional<Map.Entry<String, byte[]>> head : heads)
        if (head.isPresent()
            && (least.isEmpty() || head.get().getKey().compareTo(least.get().getKey()) < 0))
          least = head;
      for (int i = 0; i < heads.size(); i++)
        if (heads.get(i).isPresent() && heads.get(i).get().getKey().equals(least.get().getKey()))
          heads.set(i, sources.get(i).next());
      return least;
    };
  }

  /** Makes the changes, all or none of which survive a crash. Durable after {@link #commit}. */
  void apply(Map<String, byte[]> changes) throws IOException {
    disks.requireRunning();
    try {
      if (journalBytes > JOURNAL_BYTES) checkpoint();
    } catch (NoSpaceException e) {
      if (journalBytes > JOURNAL_BYTES_MAX) throw e;
    }
    try (var _ = lock.acquire()) {
      byte[] record = EntryBlockFormat.encode(journalId, journalBytes, changes.entrySet());
      int end = journalBytes + record.length;
      if (end > journal.length) journal = Arrays.copyOf(journal, end + end / 2);
      System.arraycopy(record, 0, journal, journalBytes, record.length);
      journalBytes = end;
      memtable.putAll(changes);
    }
  }

  /** Makes all earlier changes durable on every present disk. Returns whether there were any. */
  boolean commit() throws IOException {
    try (var _ = writeLock.acquire()) {
      disks.requireRunning();
      int end = journalBytes;
      boolean changed = end > committedBytes;
      if (changed) disks.writeAll(completeJournal(end));
      disks.publishLabelIfChanged();
      committedBytes = end;
      return changed;
    }
  }

  /** Appends what a disk's journal lacks. A full disk may have left a part of a record. */
  private DiskSet.DiskTask completeJournal(int end) {
    try (var _ = lock.acquire()) {
      byte[] bytes = journal;
      String name = journalName();
      return (handle, scratch) -> {
        try (AppendFile file = handle.directory().openForAppend(name)) {
          int from = (int) Math.min(end, file.sizeBytes());
          file.append(ByteBuffer.wrap(bytes, from, end - from));
          file.sync();
        }
      };
    }
  }

  /** Moves the journal's changes to a table, and starts a new journal. */
  void checkpoint() throws IOException {
    try (var _ = writeLock.acquire();
        var _ = lock.acquire()) {
      List<SortedTable> next = new ArrayList<>(tables);
      if (!memtable.isEmpty()) next.addFirst(write(memtableFrom("")));
      long nextJournal = newId();
      disks.writeAll((handle, scratch) -> {
        handle.directory().openForAppend(JOURNAL + HexFormat.of().toHexDigits(nextJournal)).close();
        handle.directory().sync();
      });
      // Switch journals before writing the label: a failed write may still reach some disks.
      String oldJournal = journalName();
      journalId = nextJournal;
      journal = new byte[0];
      journalBytes = 0;
      committedBytes = 0;
      memtable.clear();
      use(next);
      disks.writeAll((handle, scratch) -> handle.directory().delete(oldJournal));
    }
  }

  private SortedTable write(SortedTable.EntryIterator entries) throws IOException {
    long id = newId();
    try {
      return SortedTable.write(id, entries, disks);
    } catch (NoSpaceException e) {
      disks.writeAll(
          (handle, scratch) -> handle.directory().delete(new SortedTable.Ref(id, 0).name()));
      throw e;
    }
  }

  private long newId() {
    return disks.env().random().nextLong(NO_JOURNAL + 1, Long.MAX_VALUE);
  }

  private void use(List<SortedTable> next) throws IOException {
    try (var _ = lock.acquire()) {
      tables = List.copyOf(next);
    }
    disks.setNameStoreFiles(tables.stream().map(SortedTable::ref).toList(), journalId);
    disks.publishLabelIfChanged();
  }

  /**
   * Merges the newest tables while together they are at least half as large as the next one. So the
   * number of tables grows only with the logarithm of their size.
   */
  void compact() throws IOException {
    try (var _ = maintenanceLock.acquire()) {
      List<SortedTable> all = tables;
      int count = 0;
      long bytes = 0;
      while (count < all.size() && (count == 0 || 2 * bytes >= all.get(count).ref().sizeBytes()))
        bytes += all.get(count++).ref().sizeBytes();
      if (count < 2) return;
      for (PoolDisk disk : disks.present()) if (disk.space.usableBytes() < 2 * bytes) return;
      List<SortedTable> parts = all.subList(0, count);
      SortedTable.EntryIterator entryIterator =
          merged(parts.stream().map(part -> part.scanFrom("", SortedTable::readPage)).toList());
      SortedTable result =
          write(count == all.size() ? withoutDeleted(entryIterator) : entryIterator);
      try (var _ = writeLock.acquire()) {
        disks.writeAll((handle, scratch) -> handle.directory().sync());
        List<SortedTable> next = new ArrayList<>(tables);
        next.set(next.indexOf(parts.getFirst()), result);
        next.removeAll(parts);
        use(next);
        deleteUnused();
      }
    }
  }

  private static SortedTable.EntryIterator withoutDeleted(SortedTable.EntryIterator entryIterator) {
    return () -> {
      Optional<Map.Entry<String, byte[]>> entry = entryIterator.next();
      while (entry.isPresent() && entry.get().getValue().length == 0) entry = entryIterator.next();
      return entry;
    };
  }

  /** Deletes tables and journals that the label on every present disk has ceased to name. */
  void deleteUnused() throws IOException {
    try (var _ = maintenanceLock.acquire();
        var _ = writeLock.acquire()) {
      disks.publishLabelIfChanged();
      Set<String> used = new HashSet<>(Set.of(journalName()));
      for (SortedTable table : tables) used.add(table.ref().name());
      disks.writeAll((handle, scratch) -> {
        for (String name : handle.directory().list())
          if ((name.startsWith(SortedTable.PREFIX) || name.startsWith(JOURNAL))
              && !used.contains(name)) handle.directory().delete(name);
      });
    }
  }

  /**
   * Copies the store to a connected disk that is new or was missing, and then makes it present. Its
   * label changes last, so until then its own older state stays readable.
   */
  void admitDisk(PoolDisk disk) throws IOException {
    try (var _ = maintenanceLock.acquire()) {
      List<SortedTable> copied = tables;
      for (SortedTable table : copied) table.copyTo(disk);
      try (var _ = writeLock.acquire()) {
        for (SortedTable table : tables) if (!copied.contains(table)) table.copyTo(disk);
        byte[] bytes;
        try (var _ = lock.acquire()) {
          bytes = Arrays.copyOf(journal, journalBytes);
        }
        String name = journalName();
        DiskSet.IoBatch io = disks.newIoBatch();
        DiskSet.IoCall call =
            io.write(disk, (handle, scratch) -> handle.directory().writeAtomically(name, bytes));
        io.await();
        if (!call.succeeded()) throw new IOException(disk.detail);
        disks.markPresent(disk);
      }
    }
  }

  /** See {@link SortedTable#repair}. */
  void repair() throws IOException {
    try (var _ = maintenanceLock.acquire()) {
      for (SortedTable table : tables) table.repair();
    }
  }

  /** Reads every copy of the store and of the label. Returns the number that had to be replaced. */
  int scrub() throws IOException {
    int damaged = 0;
    try (var _ = maintenanceLock.acquire()) {
      for (SortedTable table : tables) damaged += table.scrub();
      try (var _ = writeLock.acquire()) {
        for (PoolDisk disk : disks.present()) if (!hasIntactJournalAndLabel(disk)) damaged++;
        checkpoint();
      }
    }
    return damaged;
  }

  private boolean hasIntactJournalAndLabel(PoolDisk disk) throws IOException {
    Optional<byte[]> bytes = journalOn(disk);
    if (bytes.isEmpty()) return !disk.isPresent();
    boolean isComplete = walk(bytes.get(), entry -> {}) >= committedBytes;
    DiskSet.IoBatch io = disks.newIoBatch();
    DiskSet.IoCall call =
        io.read(
            disk,
            (handle, scratch) -> {
              if (!isComplete) throw new IOException("its journal of names is damaged");
              if (!DiskLabel.isIntact(handle.directory()))
                throw new IOException("a copy of its label is damaged");
            });
    io.await();
    return call.succeeded() || !disk.isPresent();
  }
}
