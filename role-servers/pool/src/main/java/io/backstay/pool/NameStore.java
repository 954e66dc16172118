package io.backstay.pool;

import io.backstay.seam.AppendFile;
import io.backstay.seam.Guard;
import io.backstay.seam.NoSpaceException;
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
 * memory and to a journal. A full journal becomes a {@link Table}, and tables of similar size are
 * merged. The label says which tables and which journal are in use. After a crash, the longest
 * intact journal on a current disk is taken: it has every change that {@link #commit} acknowledged.
 */
final class NameStore {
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

  private final Disks disks;

  /** Held while tables are merged or copied. Taken before {@link #writing}. */
  private final Guard upkeep = new Guard();

  /** Held while the journal is written or replaced. Taken before {@link #lock}. */
  private final Guard writing = new Guard();

  private final Guard lock = new Guard();
  private final TreeMap<String, byte[]> recent = new TreeMap<>();
  private final LinkedHashMap<PageKey, ByteBuffer> cache = new LinkedHashMap<>(16, 0.75f, true);
  private volatile List<Table> tables = List.of();
  private long journalId;
  private byte[] journal = new byte[0];
  private volatile int journalBytes;
  private int committedBytes;

  /** Loads the store from the present disks. Call {@link #checkpoint} before the first change. */
  NameStore(Disks disks) throws IOException {
    this.disks = disks;
    List<Table> loaded = new ArrayList<>();
    for (Table.Ref ref : disks.label().tables()) loaded.add(Table.load(ref, disks));
    tables = List.copyOf(loaded);
    journalId = disks.label().journal();
    if (journalId != NO_JOURNAL) journal = longestJournal();
    journalBytes = walk(journal, entry -> recent.put(entry.getKey(), entry.getValue()));
  }

  private byte[] longestJournal() throws IOException {
    Optional<byte[]> longest = Optional.empty();
    for (Disk disk : disks.present()) {
      Optional<byte[]> found = journalOn(disk);
      if (found.isEmpty()) continue;
      byte[] intact = Arrays.copyOf(found.get(), walk(found.get(), entry -> {}));
      if (longest.isEmpty() || intact.length > longest.get().length) longest = Optional.of(intact);
    }
    return longest.orElseThrow(() -> new IOException("no disk has the pool's " + journalName()));
  }

  private Optional<byte[]> journalOn(Disk disk) throws IOException {
    AtomicReference<byte[]> bytes = new AtomicReference<>();
    String name = journalName();
    Disks.Io io = disks.io();
    Disks.Call call = io.read(disk, (link, scratch) -> bytes.set(link.directory().read(name)));
    io.await();
    return call.succeeded() ? Optional.of(bytes.get()) : Optional.empty();
  }

  /**
   * Visits the journal's entries up to the first damaged record, and returns that record's offset.
   */
  private int walk(byte[] bytes, Consumer<Map.Entry<String, byte[]>> visitor) {
    for (int at = 0; ; ) {
      ByteBuffer rest = ByteBuffer.wrap(bytes).slice(at, bytes.length - at);
      Optional<ByteBuffer> record = Entries.intact(journalId, at, rest);
      if (record.isEmpty()) return at;
      Entries.decode(record.get()).forEachRemaining(visitor);
      at += record.get().limit();
    }
  }

  private String journalName() {
    return JOURNAL + HexFormat.of().toHexDigits(journalId);
  }

  Optional<byte[]> get(String key) throws IOException {
    disks.requireRunning();
    try (var _ = lock.hold()) {
      Optional<byte[]> value = Optional.ofNullable(recent.get(key));
      for (Iterator<Table> older = tables.iterator(); value.isEmpty() && older.hasNext(); )
        value =
            older
                .next()
                .from(key, this::cachedPage)
                .next()
                .filter(entry -> entry.getKey().equals(key))
                .map(Map.Entry::getValue);
      return value.filter(found -> found.length > 0);
    }
  }

  /** The first entries whose keys are at least {@code from} and have the prefix. */
  List<Map.Entry<String, byte[]>> scan(String prefix, String from, int limit) throws IOException {
    disks.requireRunning();
    try (var _ = lock.hold()) {
      List<Table.Source> sources = new ArrayList<>(List.of(recentFrom(from)));
      for (Table table : tables) sources.add(table.from(from, this::cachedPage));
      Table.Source all = merged(sources);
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
    try (var _ = lock.hold()) {
      List<Table.Source> sources = new ArrayList<>(List.of(recentFrom(prefix)));
      for (Table table : tables) sources.add(table.from(prefix, Table.readingAhead()));
      Table.Source all = withoutDeleted(merged(sources));
      for (var entry = all.next();
          entry.isPresent() && entry.get().getKey().startsWith(prefix);
          entry = all.next()) visitor.accept(entry.get().getValue());
    }
  }

  private Table.Source recentFrom(String key) {
    Iterator<Map.Entry<String, byte[]>> entries = recent.tailMap(key).entrySet().iterator();
    return () ->
        entries.hasNext() ? Optional.of(Map.Entry.copyOf(entries.next())) : Optional.empty();
  }

  private ByteBuffer cachedPage(Table table, long offset) throws IOException {
    PageKey key = new PageKey(table.ref().id(), offset);
    ByteBuffer page = cache.get(key);
    if (page == null) cache.put(key, page = table.page(offset));
    if (cache.size() > CACHED_PAGES) cache.pollFirstEntry();
    return page;
  }

  /** Merges sources that are given newest first. Of equal keys, the newest wins. */
  private static Table.Source merged(List<Table.Source> sources) throws IOException {
    List<Optional<Map.Entry<String, byte[]>>> heads = new ArrayList<>();
    for (Table.Source source : sources) heads.add(source.next());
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
    try (var _ = lock.hold()) {
      byte[] record = Entries.encode(journalId, journalBytes, changes.entrySet());
      int end = journalBytes + record.length;
      if (end > journal.length) journal = Arrays.copyOf(journal, end + end / 2);
      System.arraycopy(record, 0, journal, journalBytes, record.length);
      journalBytes = end;
      recent.putAll(changes);
    }
  }

  /** Makes all earlier changes durable on every present disk. Returns whether there were any. */
  boolean commit() throws IOException {
    try (var _ = writing.hold()) {
      disks.requireRunning();
      int end = journalBytes;
      boolean changed = end > committedBytes;
      if (changed) disks.writeAll(completeJournal(end));
      disks.publishChanges();
      committedBytes = end;
      return changed;
    }
  }

  /** Appends what a disk's journal lacks. A full disk may have left a part of a record. */
  private Disks.Work completeJournal(int end) {
    try (var _ = lock.hold()) {
      byte[] bytes = journal;
      String name = journalName();
      return (link, scratch) -> {
        try (AppendFile file = link.directory().append(name)) {
          int from = (int) Math.min(end, file.sizeBytes());
          file.append(ByteBuffer.wrap(bytes, from, end - from));
          file.sync();
        }
      };
    }
  }

  /** Moves the journal's changes to a table, and starts a new journal. */
  void checkpoint() throws IOException {
    try (var _ = writing.hold();
        var _ = lock.hold()) {
      List<Table> next = new ArrayList<>(tables);
      if (!recent.isEmpty()) next.addFirst(write(recentFrom("")));
      long nextJournal = newId();
      disks.writeAll((link, scratch) -> {
        link.directory().append(JOURNAL + HexFormat.of().toHexDigits(nextJournal)).close();
        link.directory().sync();
      });
      // Switch first. If the label fails, it may have reached some disks, and commit tries again.
      String oldJournal = journalName();
      journalId = nextJournal;
      journal = new byte[0];
      journalBytes = 0;
      committedBytes = 0;
      recent.clear();
      use(next);
      disks.writeAll((link, scratch) -> link.directory().delete(oldJournal));
    }
  }

  private Table write(Table.Source entries) throws IOException {
    long id = newId();
    try {
      return Table.write(id, entries, disks);
    } catch (NoSpaceException e) {
      disks.writeAll((link, scratch) -> link.directory().delete(new Table.Ref(id, 0).name()));
      throw e;
    }
  }

  private long newId() {
    return disks.time().random().nextLong(NO_JOURNAL + 1, Long.MAX_VALUE);
  }

  private void use(List<Table> next) throws IOException {
    try (var _ = lock.hold()) {
      tables = List.copyOf(next);
    }
    disks.nameFiles(tables.stream().map(Table::ref).toList(), journalId);
    disks.publishChanges();
  }

  /**
   * Merges the newest tables while together they are at least half as large as the next one. So the
   * number of tables grows only with the logarithm of their size.
   */
  void compact() throws IOException {
    try (var _ = upkeep.hold()) {
      List<Table> all = tables;
      int count = 0;
      long bytes = 0;
      while (count < all.size() && (count == 0 || 2 * bytes >= all.get(count).ref().sizeBytes()))
        bytes += all.get(count++).ref().sizeBytes();
      if (count < 2) return;
      for (Disk disk : disks.present()) if (disk.space.usableBytes() < 2 * bytes) return;
      List<Table> parts = all.subList(0, count);
      Table.Source source = merged(parts.stream().map(part -> part.from("", Table::page)).toList());
      Table result = write(count == all.size() ? withoutDeleted(source) : source);
      try (var _ = writing.hold()) {
        disks.writeAll((link, scratch) -> link.directory().sync());
        List<Table> next = new ArrayList<>(tables);
        next.set(next.indexOf(parts.getFirst()), result);
        next.removeAll(parts);
        use(next);
        deleteUnused();
      }
    }
  }

  private static Table.Source withoutDeleted(Table.Source source) {
    return () -> {
      Optional<Map.Entry<String, byte[]>> entry = source.next();
      while (entry.isPresent() && entry.get().getValue().length == 0) entry = source.next();
      return entry;
    };
  }

  /** Deletes tables and journals that the label on every present disk has ceased to name. */
  void deleteUnused() throws IOException {
    try (var _ = upkeep.hold();
        var _ = writing.hold()) {
      disks.publishChanges();
      Set<String> used = new HashSet<>(Set.of(journalName()));
      for (Table table : tables) used.add(table.ref().name());
      disks.writeAll((link, scratch) -> {
        for (String name : link.directory().list())
          if ((name.startsWith(Table.PREFIX) || name.startsWith(JOURNAL)) && !used.contains(name))
            link.directory().delete(name);
      });
    }
  }

  /**
   * Copies the store to a connected disk that is new or was away, and then makes it present. Its
   * label changes last, so until then its own older state stays readable.
   */
  void admit(Disk disk) throws IOException {
    try (var _ = upkeep.hold()) {
      List<Table> copied = tables;
      for (Table table : copied) table.copyTo(disk);
      try (var _ = writing.hold()) {
        for (Table table : tables) if (!copied.contains(table)) table.copyTo(disk);
        byte[] bytes;
        try (var _ = lock.hold()) {
          bytes = Arrays.copyOf(journal, journalBytes);
        }
        String name = journalName();
        Disks.Io io = disks.io();
        Disks.Call call = io.write(disk, (link, scratch) -> link.directory().publish(name, bytes));
        io.await();
        if (!call.succeeded()) throw new IOException(disk.detail);
        disks.enter(disk);
      }
    }
  }

  /** See {@link Table#mend}. */
  void mend() throws IOException {
    try (var _ = upkeep.hold()) {
      for (Table table : tables) table.mend();
    }
  }

  /** Reads every copy of the store and of the label. Returns the number that had to be replaced. */
  int scrub() throws IOException {
    int damaged = 0;
    try (var _ = upkeep.hold()) {
      for (Table table : tables) damaged += table.scrub();
      try (var _ = writing.hold()) {
        for (Disk disk : disks.present()) if (!hasIntactJournalAndLabel(disk)) damaged++;
        checkpoint();
      }
    }
    return damaged;
  }

  private boolean hasIntactJournalAndLabel(Disk disk) throws IOException {
    Optional<byte[]> bytes = journalOn(disk);
    if (bytes.isEmpty()) return !disk.isPresent();
    boolean isComplete = walk(bytes.get(), entry -> {}) >= committedBytes;
    Disks.Io io = disks.io();
    Disks.Call call =
        io.read(
            disk,
            (link, scratch) -> {
              if (!isComplete) throw new IOException("its journal of names is damaged");
              if (!Label.isIntact(link.directory()))
                throw new IOException("a copy of its label is damaged");
            });
    io.await();
    return call.succeeded() || !disk.isPresent();
  }
}
