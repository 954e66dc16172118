package io.backstay.pool;

import io.backstay.platform.CloseableLock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The directories and files of the pool, kept in the {@link MirroredMetadataStore}. Shard files are
 * named by id, so a rename changes only that store.
 *
 * <pre>
 *   "n" DIRECTORY-ID NAME  ->  1 byte: 1 for a directory, 0 for a file | 8 its id
 *   "f" FILE-ID            ->  the {@link Inode}
 *   "l" FILE-ID            ->  4 bytes: its link count; absent if the file has one name
 * </pre>
 *
 * Ids are 16 hexadecimal digits, and are never used twice. A name and its file's link count change
 * in one journal record, and a file is deleted with its last name. The shards of a deleted file are
 * removed only after its deletion is durable.
 */
final class PoolNamespace {
  private static final String INODES = "f";
  static final long ROOT = 0;

  /** The store is read in parts of this many entries, of up to 64 KiB each. */
  private static final int SCAN_ENTRIES = 64;

  private static final int GARBAGE_MAX = 1024;

  /** What a name refers to. */
  record DirEntry(long id, boolean isDirectory) {
    byte[] encode() {
      return ByteBuffer.allocate(9).put((byte) (isDirectory ? 1 : 0)).putLong(id).array();
    }

    static DirEntry decode(byte[] value) {
      return new DirEntry(ByteBuffer.wrap(value).getLong(1), value[0] == 1);
    }
  }

  /** Receives the files of a walk. Returns false to end it. */
  interface Visitor<E extends Exception> {
    boolean visit(String path, long file) throws IOException, E;
  }

  private static final class OpenFile {
    private final PoolFile file;
    private final AtomicInteger users = new AtomicInteger();
    private boolean deleted;

    OpenFile(PoolFile file) {
      this.file = file;
    }
  }

  private final PoolContext context;
  private final MirroredMetadataStore names;
  private final LongSupplier ids;
  private final FileCountsByLayout shardCounts = new FileCountsByLayout();
  private final CloseableLock lock = new CloseableLock();
  private final CloseableLock collectLock = new CloseableLock();
  private final Map<Long, OpenFile> opened = new ConcurrentHashMap<>();
  private final Map<List<String>, Long> directories = new HashMap<>();
  private final AtomicLong linkChanges = new AtomicLong();
  private final Queue<Long> garbage = new LinkedBlockingQueue<>();

  /** Reads every inode once, for the census. */
  PoolNamespace(PoolContext context, LongSupplier ids) throws IOException {
    this.context = context;
    this.names = context.names();
    this.ids = ids;
    names.forEach(
        INODES, value -> shardCounts.replace(Optional.empty(), Optional.of(Inode.decode(value))));
  }

  FileCountsByLayout shardCounts() {
    return shardCounts;
  }

  /** Increases when a file gains or loses a link, which {@link #shardCounts} does not reflect. */
  long linkChanges() {
    return linkChanges.get();
  }

  private static String inodeKey(long file) {
    return INODES + Shard.name(file);
  }

  private static String linkCountKey(long file) {
    return "l" + Shard.name(file);
  }

  private static String nameKey(long directory, String name) {
    return "n" + Shard.name(directory) + name;
  }

  /** The next few inodes, from this id on. */
  SortedMap<Long, Inode> inodesFrom(long file) throws IOException {
    SortedMap<Long, Inode> found = new TreeMap<>();
    for (Map.Entry<String, byte[]> entry : names.scan(INODES, inodeKey(file), SCAN_ENTRIES))
      found.put(
          HexFormat.fromHexDigitsToLong(entry.getKey().substring(1)),
          Inode.decode(entry.getValue()));
    return found;
  }

  Optional<Inode> inode(long file) throws IOException {
    return names.get(inodeKey(file)).map(Inode::decode);
  }

  private long directory(List<String> path) throws IOException {
    if (path.isEmpty()) return ROOT;
    if (!directories.containsKey(path)) {
      DirEntry dirEntry = require(path.subList(0, path.size() - 1), path.getLast());
      if (!dirEntry.isDirectory()) throw new NotDirectoryException(String.join("/", path));
      directories.put(List.copyOf(path), dirEntry.id());
    }
    return directories.get(path);
  }

  Optional<DirEntry> find(List<String> path, String name) throws IOException {
    try (var _ = lock.acquire()) {
      return names.get(nameKey(directory(path), name)).map(DirEntry::decode);
    } catch (NoSuchFileException directoryIsGone) {
      return Optional.empty();
    }
  }

  private DirEntry require(List<String> path, String name) throws IOException {
    return find(path, name).orElseThrow(() -> new NoSuchFileException(formatPath(path, name)));
  }

  private long requireFile(List<String> path, String name) throws IOException {
    DirEntry dirEntry = require(path, name);
    if (dirEntry.isDirectory()) throw new IOException(formatPath(path, name) + " is a directory");
    return dirEntry.id();
  }

  static String formatPath(List<String> path, String name) {
    return Stream.concat(path.stream(), Stream.of(name)).collect(Collectors.joining("/"));
  }

  /** The next few names in a directory, in order, after the given one; "" for the first. */
  SortedMap<String, DirEntry> namesAfter(List<String> path, String after) throws IOException {
    try (var _ = lock.acquire()) {
      return namesAfter(directory(path), after);
    }
  }

  private SortedMap<String, DirEntry> namesAfter(long directory, String after) throws IOException {
    String prefix = nameKey(directory, "");
    SortedMap<String, DirEntry> found = new TreeMap<>();
    for (Map.Entry<String, byte[]> entry : names.scan(prefix, prefix + after + '\0', SCAN_ENTRIES))
      found.put(entry.getKey().substring(prefix.length()), DirEntry.decode(entry.getValue()));
    return found;
  }

  /**
   * Visits the files below a directory in the order of their names, once for each name. A file that
   * is renamed meanwhile may be missed.
   *
   * @param after the walk begins after this path, which is relative to the directory
   * @return false if the visitor has ended the walk
   */
  <E extends Exception> boolean walk(
      long directory, String prefix, List<String> after, Visitor<E> visitor) throws IOException, E {
    String name = after.isEmpty() ? "" : after.getFirst();
    if (after.size() > 1) {
      Optional<DirEntry> begun = names.get(nameKey(directory, name)).map(DirEntry::decode);
      List<String> rest = after.subList(1, after.size());
      if (begun.isPresent() && !walk(begun.get().id(), prefix + name + "/", rest, visitor))
        return false;
    }
    for (var part = namesAfter(directory, name);
        !part.isEmpty();
        part = namesAfter(directory, part.lastKey()))
      for (Map.Entry<String, DirEntry> entry : part.entrySet()) {
        DirEntry dirEntry = entry.getValue();
        String path = prefix + entry.getKey();
        if (!(dirEntry.isDirectory()
            ? walk(dirEntry.id(), path + "/", List.of(), visitor)
            : visitor.visit(path, dirEntry.id()))) return false;
      }
    return true;
  }

  <E extends Exception> void walkAll(Visitor<E> visitor) throws IOException, E {
    walk(ROOT, "", List.of(), visitor);
  }

  void makeDirectory(List<String> path, String name) throws IOException {
    try (var _ = lock.acquire()) {
      Optional<DirEntry> dirEntry = find(path, name);
      if (dirEntry.isEmpty())
        names.apply(
            Map.of(nameKey(directory(path), name), new DirEntry(ids.getAsLong(), true).encode()));
      else if (!dirEntry.get().isDirectory())
        throw new NotDirectoryException(formatPath(path, name));
    }
  }

  /** Opens a file; the caller must {@link #release} it. Empty if the file has been deleted. */
  private Optional<PoolFile> open(long file) throws IOException {
    try (var _ = lock.acquire()) {
      if (!opened.containsKey(file)) {
        Optional<Inode> inode = inode(file);
        if (inode.isEmpty()) return Optional.empty();
        opened.put(file, new OpenFile(new PoolFile(file, inode.get(), this, context)));
      }
      opened.get(file).users.incrementAndGet();
      return Optional.of(opened.get(file).file);
    }
  }

  PoolFile open(List<String> path, String name) throws IOException {
    try (var _ = lock.acquire()) {
      return open(requireFile(path, name)).orElseThrow();
    }
  }

  PoolFile openOrCreate(List<String> path, String name) throws IOException {
    try (var _ = lock.acquire()) {
      return find(path, name).isPresent() ? open(path, name) : create(path, name, 0);
    }
  }

  /** Creates and opens a file of zeroes, replacing any file with that name. */
  PoolFile create(List<String> path, String name, long sizeBytes) throws IOException {
    try (var _ = lock.acquire()) {
      long file = ids.getAsLong();
      Inode inode = sizeBytes == 0 ? Inode.small(new byte[0]) : chooseDisks(file, sizeBytes);
      bind(path, name, new DirEntry(file, false), Map.of(inodeKey(file), inode.encode()));
      shardCounts.replace(Optional.empty(), Optional.of(inode));
      return open(file).orElseThrow();
    }
  }

  /** Chooses the disks for a new file: those with the most room, and missing ones only in need. */
  Inode chooseDisks(long file, long sizeBytes) {
    List<Integer> chosen =
        context.disks().all().stream()
            .filter(disk -> disk.status != DiskLabel.MemberStatus.FAILED)
            .map(DiskCandidate::of)
            .sorted()
            .map(DiskCandidate::id)
            .limit(context.disks().scheme().shardCount())
            .collect(Collectors.toCollection(ArrayList::new));
    while (chosen.size() < context.disks().scheme().shardCount()) chosen.add(PoolDisk.NONE);
    // Reads use only data shards, so these must not always be on the same disks.
    Collections.sort(chosen);
    Collections.rotate(chosen, (int) (file % chosen.size()));
    return Inode.striped(sizeBytes, 0, chosen, 0, Inode.Health.FINE);
  }

  /** A disk's merits at one moment, so that they do not change while disks are sorted. */
  private record DiskCandidate(int id, int rank, long usableBytes)
      implements Comparable<DiskCandidate> {
    static DiskCandidate of(PoolDisk disk) {
      int rank = disk.isWritable() ? 0 : disk.isPresent() ? 1 : 2;
      return new DiskCandidate(disk.id, rank, disk.space.usableBytes());
    }

    @Override
    public int compareTo(DiskCandidate other) {
      return rank != other.rank()
          ? rank - other.rank()
          : Long.compare(other.usableBytes(), usableBytes);
    }
  }

  void rename(List<String> path, String from, String to) throws IOException {
    try (var _ = lock.acquire()) {
      DirEntry dirEntry = require(path, from);
      if (find(path, to).equals(Optional.of(dirEntry))) return;
      bind(
          path,
          to,
          dirEntry,
          Map.of(nameKey(directory(path), from), MirroredMetadataStore.DELETED));
      if (dirEntry.isDirectory()) directories.clear();
    }
  }

  void link(List<String> path, String name, List<String> sourcePath, String sourceName)
      throws IOException {
    try (var _ = lock.acquire()) {
      long file = requireFile(sourcePath, sourceName);
      if (find(path, name).isPresent())
        throw new FileAlreadyExistsException(formatPath(path, name));
      byte[] count = encodeLinkCount(Math.incrementExact(linkCount(file)));
      bind(path, name, new DirEntry(file, false), Map.of(linkCountKey(file), count));
      linkChanges.incrementAndGet();
    }
  }

  int linkCount(List<String> path, String name) throws IOException {
    try (var _ = lock.acquire()) {
      return linkCount(requireFile(path, name));
    }
  }

  private int linkCount(long file) throws IOException {
    return names.get(linkCountKey(file)).map(value -> ByteBuffer.wrap(value).getInt()).orElse(1);
  }

  private static byte[] encodeLinkCount(int count) {
    return count == 1
        ? MirroredMetadataStore.DELETED
        : ByteBuffer.allocate(Integer.BYTES).putInt(count).array();
  }

  /** Gives a name to a node, unlinks the file that had it, and makes other changes, atomically. */
  private void bind(List<String> path, String name, DirEntry dirEntry, Map<String, byte[]> others)
      throws IOException {
    Optional<DirEntry> former = find(path, name);
    if (former.filter(DirEntry::isDirectory).isPresent())
      throw new FileAlreadyExistsException(formatPath(path, name), null, "it is a directory");
    Map<String, byte[]> changes = new TreeMap<>(others);
    changes.put(nameKey(directory(path), name), dirEntry.encode());
    if (former.isPresent()) unlink(former.get().id(), changes);
    else names.apply(changes);
  }

  /** Applies changes that remove one name of a file. Deletes the file if that was its last. */
  private void unlink(long file, Map<String, byte[]> others) throws IOException {
    Map<String, byte[]> changes = new TreeMap<>(others);
    int remaining = linkCount(file) - 1;
    if (remaining > 0) {
      changes.put(linkCountKey(file), encodeLinkCount(remaining));
      names.apply(changes);
      linkChanges.incrementAndGet();
      return;
    }
    Optional<Inode> inode = inode(file);
    changes.put(inodeKey(file), MirroredMetadataStore.DELETED);
    names.apply(changes);
    shardCounts.replace(inode, Optional.empty());
    if (opened.containsKey(file)) opened.get(file).deleted = true;
    else if (!inode.orElseThrow().isSmall()) garbage.add(file);
  }

  /** Deletes a file, or a directory with its content. */
  void delete(List<String> path, String name) throws IOException {
    List<String> inner = Stream.concat(path.stream(), Stream.of(name)).toList();
    while (!deleteIfEmpty(path, name))
      for (var part = namesAfter(inner, "");
          !part.isEmpty();
          part = namesAfter(inner, part.lastKey()))
        for (String child : part.keySet()) delete(inner, child);
    if (garbage.size() >= GARBAGE_MAX) collectGarbage();
  }

  /** Returns false, and deletes nothing, for a directory that has content. */
  private boolean deleteIfEmpty(List<String> path, String name) throws IOException {
    try (var _ = lock.acquire()) {
      Optional<DirEntry> dirEntry = find(path, name);
      if (dirEntry.isEmpty()) return true;
      Map<String, byte[]> change =
          Map.of(nameKey(directory(path), name), MirroredMetadataStore.DELETED);
      if (!dirEntry.get().isDirectory()) {
        unlink(dirEntry.get().id(), change);
        return true;
      }
      if (!namesAfter(dirEntry.get().id(), "").isEmpty()) return false;
      names.apply(change);
      directories.clear();
      return true;
    }
  }

  /** Records an open file's new inode, unless the file has been deleted. */
  void saveInode(long file, Inode inode) throws IOException {
    try (var _ = lock.acquire()) {
      if (opened.get(file).deleted) return;
      Optional<Inode> before = inode(file);
      names.apply(Map.of(inodeKey(file), inode.encode()));
      shardCounts.replace(before, Optional.of(inode));
    }
  }

  /** Work on an open file. */
  interface FileAction<T, E extends Exception> {
    T apply(PoolFile file) throws IOException, E;
  }

  /** Opens a file for the duration of some work. Empty if the file has been deleted. */
  <T, E extends Exception> Optional<T> withFile(long id, FileAction<T, E> action)
      throws IOException, E {
    Optional<PoolFile> file = open(id);
    if (file.isEmpty()) return Optional.empty();
    try {
      return Optional.of(action.apply(file.get()));
    } finally {
      release(file.get());
    }
  }

  /** Keeps a file open during a call, even if its handle is closed. False if it is too late. */
  boolean retain(PoolFile file) {
    OpenFile entry = opened.get(file.id);
    return entry != null
        && entry.file.equals(file)
        && entry.users.getAndUpdate(users -> users > 0 ? users + 1 : 0) > 0;
  }

  void release(PoolFile file) {
    OpenFile entry = opened.get(file.id);
    if (entry.users.getAndUpdate(users -> Math.max(1, users - 1)) > 1) return;
    try (var _ = lock.acquire()) {
      if (entry.users.decrementAndGet() > 0) return;
      opened.remove(file.id);
      file.close();
      if (entry.deleted && file.shards().isPresent()) garbage.add(file.id);
    }
  }

  boolean isDeleted(PoolFile file) {
    try (var _ = lock.acquire()) {
      return opened.get(file.id).deleted;
    }
  }

  /** The striped files that are open. */
  List<ShardSet> openedShardSets() {
    return opened.values().stream().flatMap(entry -> entry.file.shards().stream()).toList();
  }

  /**
   * Commits, and then removes the shards of deleted files. Returns whether anything had changed.
   */
  boolean collectGarbage() throws IOException {
    try (var _ = collectLock.acquire()) {
      List<Long> files = List.copyOf(garbage);
      boolean changed = names.commit();
      // One file at a time, because a large file takes long to delete.
      for (long file : files) {
        context.disks().writeAll((handle, scratch) -> Shard.delete(handle, file));
        garbage.remove();
      }
      return changed || !files.isEmpty();
    }
  }

  /** Whether no file has, or will ever have, a shard in the folder of this id. */
  boolean isShardFolderUnused(long first) throws IOException {
    try (var _ = lock.acquire()) {
      return Stream.of(List.of(ids.getAsLong()), opened.keySet(), inodesFrom(first).keySet())
          .flatMap(Collection::stream)
          .noneMatch(file -> Shard.folderName(file).equals(Shard.name(first)));
    }
  }

  /** Whether a shard file on this disk belongs to no file. Holds only after a commit. */
  boolean isOrphan(long file, PoolDisk disk) throws IOException {
    try (var _ = lock.acquire()) {
      return !opened.containsKey(file)
          && inode(file).filter(inode -> inode.disks().contains(disk.id)).isEmpty();
    }
  }
}
