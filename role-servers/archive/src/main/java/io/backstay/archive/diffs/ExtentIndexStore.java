package io.backstay.archive.diffs;

import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The stored indexes of a volume's diffs. An index merges the headers of a <em>group</em> of
 * consecutive diffs, and maps each address to its newest data.
 *
 * <p><b>Groups.</b> The diffs of a chain are grouped by their last gid, in aligned ranges of 1, 32,
 * 1,024, 32,768 gids and so on. A group thus stays the same when the chain grows or its oldest
 * diffs are applied. Each end of a chain needs at most 31 groups of each size. The index of a group
 * is built from the indexes of its subgroups, so the headers of a diff are read once.
 *
 * <p><b>Names.</b> The file name {@code extents-FIRST-LAST-IDENTITY} contains the end gids of the
 * group's first and last diffs, and a hash of the cuts and contents of all its diffs. After a merge
 * or an apply, or on another branch, the group has a different name, so an outdated index is never
 * found.
 *
 * <p><b>Damage.</b> An index that is missing or damaged is rebuilt by the reader that needs it.
 * Thread-safe.
 */
final class ExtentIndexStore {
  private static final Logger LOG = LoggerFactory.getLogger(ExtentIndexStore.class);
  private static final Pattern NAME = Pattern.compile("extents-(\\d{1,18})-(\\d{1,18})-\\w+");

  /** A group has up to 32 subgroups. */
  private static final int LEVEL_BITS = 5;

  /** Groups with at least this many diffs or bytes are indexed; others are scanned on demand. */
  private static final int DIFFS_MIN = 8;

  private static final long BYTES_MIN = 256 << 20;

  /** Each diff that is scanned needs memory for the header of one pack. */
  private static final int SCAN_BATCH = 128;

  /** Maximum amount indexed in one background step, unless a single diff is larger. */
  private static final int STEP_DIFFS = 1024;

  private static final long STEP_BYTES = 1L << 30;

  /** Stored indexes must leave this much space free for new diffs. */
  private static final long FREE_BYTES_MIN = 16 << 20;

  private final Directory directory;
  private final Directory scratch;
  private final UnaryOperator<String> temporaryName;
  private final ChainReadCache chainCache;

  /**
   * @param scratch directory for temporary indexes; leftovers are deleted after a restart
   * @param temporaryName makes a name unique
   */
  ExtentIndexStore(
      Directory directory,
      Directory scratch,
      UnaryOperator<String> temporaryName,
      ChainReadCache chainCache) {
    this.directory = directory;
    this.scratch = scratch;
    this.temporaryName = temporaryName;
    this.chainCache = chainCache;
  }

  enum IndexLifetime {
    STORED,
    /** Built from the diffs themselves, for a single reader. */
    TEMPORARY
  }

  // ---- groups

  /** The groups that cover a chain, oldest first. Groups get smaller towards the end. */
  private static List<DiffList> groups(DiffList chain) {
    List<DiffList> groups = new ArrayList<>(List.of(chain));
    while (groups.getLast().size() > 1) groups.addAll(subgroups(groups.removeLast()));
    return groups;
  }

  /** Splits diffs at the highest level at which they fall into more than one group. */
  private static List<DiffList> subgroups(DiffList diffs) {
    long differing = diffs.getFirst().toGid() ^ diffs.getLast().toGid();
    int shift = (Long.SIZE - 1 - Long.numberOfLeadingZeros(differing)) / LEVEL_BITS * LEVEL_BITS;
    List<DiffList> groups = new ArrayList<>();
    for (int from = 0, to; from < diffs.size(); from = to) {
      to = diffs.countEndingUpTo(diffs.get(from).toGid() | (1L << shift) - 1);
      groups.add(diffs.subList(from, to));
    }
    return groups;
  }

  private static boolean isIndexed(DiffList group) {
    return group.size() >= DIFFS_MIN || group.bytes() >= BYTES_MIN;
  }

  /** Whether a volume with these diffs may have indexes. */
  boolean needsIndex(DiffList all) {
    return isIndexed(all);
  }

  private static String name(DiffList group) {
    return "extents-%d-%d-%016x"
        .formatted(group.getFirst().toGid(), group.getLast().toGid(), group.fingerprint());
  }

  // ---- reading

  /** Opens indexes that cover a chain, oldest first. */
  List<OpenIndex> openCovering(DiffStore.Pin pin, DiffList chain, IndexLifetime indexLifetime)
      throws IOException {
    List<OpenIndex> parts = new ArrayList<>();
    try {
      int begin = 0;
      int end = 0;
      for (DiffList group : groups(chain)) {
        boolean isIndexed = isIndexed(group);
        if (end > begin && (isIndexed || end - begin >= SCAN_BATCH)) {
          parts.add(new OpenIndex(pin, chain.subList(begin, end), begin, IndexLifetime.TEMPORARY));
          begin = end;
        }
        end += group.size();
        if (!isIndexed) continue;
        parts.add(new OpenIndex(pin, group, begin, indexLifetime));
        begin = end;
      }
      if (end > begin)
        parts.add(new OpenIndex(pin, chain.subList(begin, end), begin, IndexLifetime.TEMPORARY));
      return parts;
    } catch (IOException | RuntimeException e) {
      DiffBlockReader.closeAll(parts);
      throw e;
    }
  }

  /** An open index for part of a chain. The ranks of its extents refer to the whole chain. */
  final class OpenIndex implements Closeable {
    private final DiffStore.Pin pin;
    private final DiffList diffs;
    private final int firstRank;
    private final IndexLifetime indexLifetime;
    private final CloseableLock rebuildLock = new CloseableLock();

    /** Resources to close later. Includes damaged indexes, which other threads may be reading. */
    private final List<Closeable> opened = new ArrayList<>();

    private volatile ExtentIndex index;

    private OpenIndex(DiffStore.Pin pin, DiffList diffs, int firstRank, IndexLifetime indexLifetime)
        throws IOException {
      this.pin = pin;
      this.diffs = diffs;
      this.firstRank = firstRank;
      this.indexLifetime = indexLifetime;
      Optional<ExtentIndex> stored =
          indexLifetime == IndexLifetime.STORED ? stored() : Optional.empty();
      this.index = stored.isPresent() ? stored.get() : build();
    }

    private Optional<ExtentIndex> stored() throws IOException {
      if (!directory.exists(name(diffs))) return Optional.empty();
      try {
        return Optional.of(open(directory, name(diffs)));
      } catch (IOException e) {
        LOG.warn("{}: {} is rebuilt: {}", directory.description(), name(diffs), e.getMessage());
        return Optional.empty();
      }
    }

    private ExtentIndex open(Directory in, String name) throws IOException {
      ExtentIndex found = ExtentIndex.open(in, name, diffs.fingerprint(), chainCache);
      opened.add(found);
      return found;
    }

    private ExtentIndex build() throws IOException {
      boolean stays = indexLifetime == IndexLifetime.STORED && hasSpace();
      Directory in = stays ? directory : scratch;
      String draft = temporaryName.apply("extents");
      write(in, draft);
      try {
        ExtentIndex built = open(in, draft);
        if (stays) in.rename(draft, name(diffs));
        return built;
      } finally {
        in.delete(draft); // The open file stays readable.
      }
    }

    private void write(Directory in, String name) throws IOException {
      List<OpenIndex> subparts = new ArrayList<>();
      try (DiffBlockReader files = new DiffBlockReader(pin, diffs, chainCache)) {
        List<ExtentStream> oldestFirst = new ArrayList<>();
        int rank = 0;
        for (DiffList group : diffs.size() == 1 ? List.of(diffs) : subgroups(diffs)) {
          if (diffs.size() > 1 && isIndexed(group)) {
            subparts.add(new OpenIndex(pin, group, rank, indexLifetime));
            oldestFirst.add(subparts.getLast().stream());
          } else {
            for (int i = 0; i < group.size(); i++)
              oldestFirst.add(new DiffExtentScanner(files, rank + i));
          }
          rank += group.size();
        }
        ExtentIndex.write(in, name, diffs.fingerprint(), new MergingExtentStream(oldestFirst));
      } finally {
        DiffBlockReader.closeAll(subparts);
      }
    }

    List<ChainExtent> extentsWithin(long from, long to) throws IOException {
      List<ChainExtent> found = query(now -> now.extentsWithin(from, to));
      found.replaceAll(extent -> extent.shiftRank(firstRank));
      return found;
    }

    Optional<Long> nextCovered(long from) throws IOException {
      return query(now -> now.nextCovered(from));
    }

    long endOfZeroes(long from, long to) throws IOException {
      return query(now -> now.endOfZeroes(from, to));
    }

    private ExtentStream stream() {
      ExtentStream resuming =
          new ExtentStream() {
            private ExtentIndex source = index;
            private ExtentStream extents = source.stream();
            private long given;

            @Override
            public Optional<ChainExtent> next() throws IOException {
              Optional<ChainExtent> next = query(this::nextOf);
              given++;
              return next;
            }

            private Optional<ChainExtent> nextOf(ExtentIndex now) throws IOException {
              if (!now.equals(source)) {
                source = now;
                extents = now.stream();
                for (long i = 0; i < given; i++) extents.next();
              }
              return extents.next();
            }
          };
      return resuming.withShiftedDiffRanks(firstRank);
    }

    private <T> T query(IndexQuery<T> query) throws IOException {
      ExtentIndex asked = index;
      try {
        return query.apply(asked);
      } catch (ExtentIndex.UnreadableException e) {
        try (var _ = rebuildLock.acquire()) {
          if (index.equals(asked)) {
            LOG.warn("{}: rebuilding an index: {}", directory.description(), e.getMessage());
            index = build();
          }
        }
        return query.apply(index);
      }
    }

    @Override
    public void close() throws IOException {
      DiffBlockReader.closeAll(opened);
    }
  }

  private interface IndexQuery<T> {
    T apply(ExtentIndex index) throws IOException;
  }

  // ---- building in the background

  /**
   * The oldest group whose index is missing and can be built quickly. If a group has an index, its
   * subgroups are not checked.
   */
  Optional<DiffList> nextMissing(DiffList chain) throws IOException {
    return firstMissing(groups(chain));
  }

  private Optional<DiffList> firstMissing(List<DiffList> groups) throws IOException {
    for (DiffList group : groups) {
      if (!isIndexed(group) || directory.exists(name(group))) continue;
      boolean isShort =
          group.size() == 1 || group.size() <= STEP_DIFFS && group.bytes() <= STEP_BYTES;
      return isShort
          ? Optional.of(group)
          : firstMissing(subgroups(group)).or(() -> Optional.of(group));
    }
    return Optional.empty();
  }

  /** Returns false if there is no space for the index. */
  boolean build(DiffStore.Pin pin, DiffList group) throws IOException {
    if (!hasSpace()) return false;
    new OpenIndex(pin, group, 0, IndexLifetime.STORED).close();
    return true;
  }

  private boolean hasSpace() throws IOException {
    return DiffStore.hasSpaceForCacheFile(directory, FREE_BYTES_MIN);
  }

  // ---- deleting

  /** Called at startup. */
  void deleteDrafts() throws IOException {
    deleteIf(name -> name.endsWith(DiffSetLoader.TEMPORARY));
  }

  /** Deleting an index does not affect readers that already have it open. */
  void deleteExcept(List<DiffList> chains) throws IOException {
    deleteIf(name -> {
      Matcher gids = NAME.matcher(name);
      if (!gids.matches()) return false;
      long first = Long.parseLong(gids.group(1));
      long last = Long.parseLong(gids.group(2));
      return chains.stream()
          .map(chain ->
              chain.subList(
                  chain.countEndingUpTo(first - 1), chain.countEndingUpTo(Math.max(first, last))))
          .noneMatch(group -> !group.isEmpty() && name(group).equals(name));
    });
  }

  private void deleteIf(Predicate<String> which) throws IOException {
    directory.scan(name -> {
      if (which.test(name)) directory.delete(name);
    });
  }
}
