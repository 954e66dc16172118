package io.backstay.archive.diffs;

import io.backstay.chain.Diff;
import io.backstay.platform.AppendFile;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Directory;
import io.backstay.platform.NoSpaceException;
import io.backstay.wdiff.DiffSidecar;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores segments as {@code list-SERIAL} files in a volume's index directory. These files are only
 * a cache: they are never synced, and an unreadable file is rebuilt from the sidecars of its diffs.
 * Thread-safe.
 */
final class DiffListSegmentStore {
  private static final Logger LOG = LoggerFactory.getLogger(DiffListSegmentStore.class);
  private static final String PREFIX = "list-";
  private static final Pattern NAME = Pattern.compile(PREFIX + "(\\d{1,18})");

  /** On a full disk, leave this much of the reserve for metadata that cannot be rebuilt. */
  private static final long SPARED_BYTES = 2 << 20;

  private final DiffFiles diffs;
  private final Directory index;
  private final ChainReadCache chainCache;
  private final AtomicLong serial = new AtomicLong();

  /** The files that were already unused at the last {@link #deleteUnused}. */
  private Set<String> unused = Set.of();

  DiffListSegmentStore(DiffFiles diffs, Directory index, ChainReadCache chainCache) {
    this.diffs = diffs;
    this.index = index;
    this.chainCache = chainCache;
  }

  /** The segments stored before the last restart, newest first. They may be outdated. */
  List<DiffListSegment> loadExisting() throws IOException {
    List<DiffListSegment> found = new ArrayList<>();
    for (long number : serials().reversed()) {
      serial.accumulateAndGet(number, Math::max);
      String name = PREFIX + number;
      try (BlockDevice file = index.openDevice(name)) {
        int bytes = (int) Math.min(file.sizeBytes(), DiffListSegmentFormat.HEAD_BYTES_MAX);
        found.add(
            segment(
                name, DiffListSegmentFormat.decodeSummary(chainCache.reads.read(file, 0, bytes))));
      } catch (IOException e) {
        LOG.warn("{}: {} is ignored: {}", index.description(), name, e.getMessage());
      }
    }
    return found;
  }

  private List<Long> serials() throws IOException {
    List<Long> serials = new ArrayList<>();
    index.scan(name -> {
      Matcher matcher = NAME.matcher(name);
      if (matcher.matches()) serials.add(Long.parseLong(matcher.group(1)));
    });
    serials.sort(null);
    return serials;
  }

  /** Creates a segment from these diffs. Short segments are not stored. */
  DiffListSegment create(List<StoredDiff> consecutive) {
    if (consecutive.size() < DiffListSegment.STORED_DIFFS_MIN)
      return DiffListSegment.inMemory(consecutive);
    DiffListSegment segment =
        segment(PREFIX + serial.incrementAndGet(), DiffListSegment.Summary.of(consecutive));
    try {
      chainCache.segments.get(segment, () -> write(segment, consecutive));
    } catch (IOException e) {
      throw new IllegalStateException("a segment cannot be encoded", e);
    }
    return segment;
  }

  private DiffListSegment segment(String name, DiffListSegment.Summary summary) {
    return new DiffListSegment(
        summary,
        Optional.of(name),
        segment -> chainCache.segments.get(segment, () -> read(segment)));
  }

  /** A failed write only costs time: the segment is rebuilt after each eviction from the cache. */
  private DiffListSegmentFormat.Entries write(DiffListSegment segment, List<StoredDiff> consecutive)
      throws IOException {
    String name = segment.file().orElseThrow();
    byte[] bytes = DiffListSegmentFormat.encode(segment.summary(), consecutive);
    try {
      index.delete(name);
      if (index.usableMetadataBytes() < SPARED_BYTES + bytes.length)
        throw new NoSpaceException("the disk is full");
      try (AppendFile file = index.openForAppend(name)) {
        file.append(ByteBuffer.wrap(bytes));
      }
    } catch (IOException e) {
      LOG.warn("{}: {} cannot be written: {}", index.description(), name, e.toString());
    }
    return DiffListSegmentFormat.decode(segment.summary(), bytes);
  }

  private DiffListSegmentFormat.Entries read(DiffListSegment segment) throws IOException {
    String name = segment.file().orElseThrow();
    try {
      return DiffListSegmentFormat.decode(segment.summary(), index.read(name));
    } catch (IOException e) {
      LOG.warn("{}: {} is rebuilt: {}", index.description(), name, e.toString());
      return write(segment, fromSidecars(segment));
    }
  }

  private List<StoredDiff> fromSidecars(DiffListSegment segment) throws IOException {
    List<Diff> wdiffs = new ArrayList<>();
    diffs.scan(text -> {
      if (DiffFileNameScanner.ParsedName.parse(text)
          .filter(name -> segment.coversGids(name.fromGid(), name.toGid()))
          .isPresent()) Diff.parseFileName(text).ifPresent(wdiffs::add);
    });
    // Sort shortest first: if a merged diff starts at the same gid, it is newer than the segment.
    wdiffs.sort(
        Comparator.comparingLong((Diff diff) -> diff.from().begin())
            .thenComparingLong(diff -> diff.to().begin()));
    List<StoredDiff> found = new ArrayList<>(List.of(segment.first()));
    for (Diff diff : wdiffs) {
      if (!diff.from().equals(found.getLast().diff().to())) continue;
      String name = DiffSidecar.fileNameOf(segment.first().session().number(), diff);
      found.add(StoredDiff.of(DiffSidecar.decodeFile(name, diffs.readSidecar(name)), diff));
    }
    if (found.size() != segment.size()
        || DiffList.of(found).fingerprint() != segment.summary().fingerprint())
      throw new IOException(
          "the diffs from gid %d to %d in %s have changed since they were listed"
              .formatted(segment.first().fromGid(), segment.last().toGid(), diffs.description()));
    return found;
  }

  /**
   * Deletes the files that have been unused since the previous call. The delay protects requests
   * that still use an earlier list. Must not be called concurrently.
   *
   * @param used called after listing the files, so that its result includes files written in the
   *     meantime
   */
  void deleteUnused(Supplier<Set<String>> used) throws IOException {
    Set<String> names = new HashSet<>();
    for (long number : serials()) names.add(PREFIX + number);
    names.removeAll(used.get());
    for (String name : names) if (unused.contains(name)) index.delete(name);
    unused = names;
  }
}
