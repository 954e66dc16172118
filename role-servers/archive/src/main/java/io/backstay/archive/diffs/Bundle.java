package io.backstay.archive.diffs;

import io.backstay.chain.BundleName;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Directory;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;

/**
 * A bundle file, with the edits that have not been saved yet. Its table lives in a shared cache.
 * Any thread may read; {@link BundleSet} serialises changes.
 */
final class Bundle {
  private final Directory directory;
  private final BundleName name;
  private final ChainReadCache memory;

  /** By index in the table. Replaced on each change, so that readers need no lock. */
  private volatile BitSet dropped = new BitSet();

  private volatile BitSet toggled = new BitSet();
  private volatile boolean isEmpty;
  private volatile long fileBytes;
  private final AtomicLong wdiffBytes = new AtomicLong();
  private volatile Optional<String> failure = Optional.empty();

  /** A member that has not been dropped, under its current name. */
  record Entry(Bundle bundle, BundleTable table, int index, BundleTable.Member member) {
    BlockDevice openWdiff() throws IOException {
      int[] positions = table.positionsOf(index);
      // The read error that hid the frames may have been temporary.
      if (BundleTable.hasMissingFrames(positions)) {
        bundle.evictTable();
        positions = bundle.table().positionsOf(index);
      }
      return bundle.open().asWdiff(member, positions);
    }
  }

  Bundle(Directory directory, BundleName name, ChainReadCache memory) {
    this.directory = directory;
    this.name = name;
    this.memory = memory;
  }

  BundleName name() {
    return name;
  }

  BundleReader open() throws IOException {
    return new BundleReader(directory.openDevice(name.fileName()), memory);
  }

  private BundleTable table() throws IOException {
    return memory.bundleTables.get(this, this::readTable);
  }

  private BundleTable readTable() throws IOException {
    try (BundleReader reader = open()) {
      fileBytes = reader.sizeBytes();
      return reader.readTable();
    }
  }

  void evictTable() {
    memory.bundleTables.invalidateIf(this::equals);
  }

  Optional<Entry> find(long fromGid, long toGid) throws IOException {
    if (isEmpty || !name.covers(fromGid, toGid)) return Optional.empty();
    BundleTable table = table();
    List<BundleTable.Member> members = table.members();
    int index = BinarySearch.firstMatch(members.size(), i -> members.get(i).toGid() >= toGid);
    boolean isFound =
        index < members.size()
            && !dropped.get(index)
            && members.get(index).fromGid() == fromGid
            && members.get(index).toGid() == toGid;
    return isFound ? Optional.of(entry(table, index)) : Optional.empty();
  }

  /** Whether the cached table shows that this bundle has the newest copy of a diff. */
  boolean isKnownToHold(long fromGid, long toGid) {
    try {
      return name.covers(fromGid, toGid)
          && failure.isEmpty()
          && memory.bundleTables.isCached(this)
          && find(fromGid, toGid).isPresent();
    } catch (IOException e) {
      return false;
    }
  }

  /** Bypasses the cache, so that it notices damage and evicts no reader's table. */
  List<Entry> readEntries() throws IOException {
    if (isEmpty) return List.of();
    BundleTable table = readTable();
    return IntStream.range(0, table.members().size())
        .filter(index -> !dropped.get(index))
        .mapToObj(index -> entry(table, index))
        .toList();
  }

  private Entry entry(BundleTable table, int index) {
    BundleTable.Member member = table.members().get(index);
    return new Entry(
        this, table, index, toggled.get(index) ? member.withMergeableToggled() : member);
  }

  boolean isFirst(Entry entry) {
    return entry.index == dropped.nextClearBit(0);
  }

  // ---- edits

  void drop(Entry entry) {
    if (dropped.get(entry.index)) return;
    BitSet next = flip(dropped, entry.index);
    dropped = next;
    wdiffBytes.updateAndGet(bytes -> Math.max(0, bytes - entry.member.wdiffBytes()));
    isEmpty = next.cardinality() == entry.table.members().size();
  }

  void dropAll() {
    isEmpty = true;
    wdiffBytes.set(0);
  }

  void toggleMergeable(Entry entry) {
    BitSet next = flip(toggled, entry.index);
    toggled = next;
  }

  private static BitSet flip(BitSet bits, int index) {
    BitSet copy = BitSet.valueOf(bits.toLongArray());
    copy.flip(index);
    return copy;
  }

  boolean isEmpty() {
    return isEmpty;
  }

  boolean hasEdits() {
    return isEmpty || !dropped.isEmpty() || hasRenames();
  }

  boolean hasRenames() {
    return !toggled.isEmpty();
  }

  // ---- state

  void onWritten(BundleDraft draft) {
    fileBytes = draft.sizeBytes();
    onLoaded(draft.members());
  }

  void onLoaded(List<BundleTable.Member> members) {
    wdiffBytes.set(members.stream().mapToLong(BundleTable.Member::wdiffBytes).sum());
    failure = Optional.empty();
  }

  void onUnreadable(IOException cause) {
    failure =
        Optional.of(
            cause instanceof NoSuchFileException
                ? "it is missing"
                : String.valueOf(cause.getMessage()));
    wdiffBytes.set(0);
    evictTable();
  }

  /** Present if a listing or an edit had to skip this bundle, until it has been loaded again. */
  Optional<String> failure() {
    return isEmpty ? Optional.empty() : failure;
  }

  long fileBytes() {
    return fileBytes;
  }

  /** The original size of the members' wdiffs. */
  long wdiffBytes() {
    return wdiffBytes.get();
  }
}
