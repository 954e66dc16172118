package io.backstay.dqlite;

import io.backstay.dqlite.NodeFileDamage.Kind;
import io.backstay.dqlite.RaftSegment.EndReason;
import io.backstay.wire.DqliteFile;
import java.io.IOException;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Reads the directory of a stopped node, or a copy of it. Changes nothing. */
public final class NodeDirectoryReader {
  private static final Pattern QUARANTINED =
      Pattern.compile(DqliteFile.QUARANTINE_PREFIX + "(\\d{1,19})-(.*)");

  /** Files quarantined during the same startup have timestamps at most this far apart. */
  private static final long ONE_START_NANOS = 10_000_000_000L;

  private static final int OPEN_BYTES = 8 << 20;
  private final Path directory;
  private final List<NodeFileDamage> damages = new ArrayList<>();
  private final List<EntryRange> runs = new ArrayList<>();

  /** Intact entries that the node itself would not read. They may overlap {@link #runs}. */
  private final List<EntryRange> salvaged = new ArrayList<>();

  private long storedIndex;
  private boolean isTailIntact = true;

  private NodeDirectoryReader(Path directory) {
    this.directory = directory;
  }

  /**
   * @throws DamagedFileException if the directory contains no node files
   */
  public static NodeDirectoryCopy read(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) throw new NotDirectoryException(directory.toString());
    return new NodeDirectoryReader(directory).run();
  }

  private NodeDirectoryCopy run() throws IOException {
    List<String> names = new ArrayList<>();
    try (Stream<Path> files = Files.list(directory)) {
      files.map(file -> file.getFileName().toString()).sorted().forEach(names::add);
    }
    long term = readTerm(names);
    List<RaftSnapshot> snapshots = readSnapshots(names);
    readClosedSegments(names);
    long snapshotIndex = snapshots.isEmpty() ? 0 : snapshots.getLast().index();
    readOpenSegments(names, storedIndex == 0 ? snapshotIndex : storedIndex);
    findGaps(snapshotIndex);
    for (List<MatchResult> files : quarantines(names)) quarantine(files, snapshotIndex);
    runs.addAll(salvaged);
    Optional<ClusterMember> node = readNode(names);
    if (runs.isEmpty() && snapshots.isEmpty() && term == 0 && damages.isEmpty() && node.isEmpty())
      throw new DamagedFileException(
          directory + " contains no dqlite or cowsql node files (log, snapshot or metadata)");
    return new NodeDirectoryCopy(
        directory, node, term, runs, snapshots, storedIndex, isTailIntact, damages);
  }

  private void addDamage(Kind kind, String file, String found, Object... arguments) {
    damages.add(new NodeFileDamage(kind, file, found.formatted(arguments)));
  }

  private long readTerm(List<String> names) throws IOException {
    RaftMetadata newest = new RaftMetadata(0, 0, 0);
    for (String name : DqliteFile.METADATA) {
      if (!names.contains(name)) continue;
      try {
        RaftMetadata read = RaftMetadata.read(Files.readAllBytes(directory.resolve(name)));
        if (read.version() > newest.version()) newest = read;
      } catch (DamagedFileException e) {
        addDamage(Kind.IDENTITY_UNCLEAR, name, "%s", e.getMessage());
      }
    }
    return newest.term();
  }

  private Optional<ClusterMember> readNode(List<String> names) throws IOException {
    if (!names.contains(DqliteFile.INFO)) return Optional.empty();
    try {
      String yaml = Files.readString(directory.resolve(DqliteFile.INFO), StandardCharsets.UTF_8);
      List<ClusterMember> read = MembersYaml.parse(yaml);
      if (read.size() == 1) return Optional.of(read.getFirst());
      addDamage(
          Kind.IDENTITY_UNCLEAR, DqliteFile.INFO, "it lists %d nodes instead of one", read.size());
    } catch (DamagedFileException | CharacterCodingException e) {
      addDamage(Kind.IDENTITY_UNCLEAR, DqliteFile.INFO, "%s", e.getMessage());
    }
    return Optional.empty();
  }

  private List<RaftSnapshot> readSnapshots(List<String> names) throws IOException {
    List<RaftSnapshot> usable = new ArrayList<>();
    Set<String> seen = new HashSet<>();
    for (MatchResult name : matches(names, DqliteFile.SNAPSHOT)) {
      String file = name.group().replace(RaftSnapshot.META, "");
      if (!seen.add(file)) continue;
      try {
        usable.add(
            RaftSnapshot.read(
                directory.resolve(file), number(name, 1), number(name, 2), number(name, 3)));
      } catch (DamagedFileException e) {
        boolean isHalf = !names.contains(file) || !names.contains(file + RaftSnapshot.META);
        addDamage(
            isHalf ? Kind.INTERRUPTED_WRITE : Kind.SNAPSHOT_UNUSABLE, file, "%s", e.getMessage());
      }
    }
    usable.sort(
        Comparator.comparingLong(RaftSnapshot::term)
            .thenComparingLong(RaftSnapshot::index)
            .thenComparingLong(RaftSnapshot::timestamp));
    return usable;
  }

  private void readClosedSegments(List<String> names) throws IOException {
    List<MatchResult> closed = matches(names, DqliteFile.CLOSED);
    closed.sort(Comparator.comparingLong(name -> number(name, 1)));
    for (MatchResult name : closed) {
      long first = number(name, 1);
      long last = number(name, 2);
      RaftSegment segment = RaftSegment.read(directory.resolve(name.group()), first);
      long found = segment.entries().size();
      if (found != last - first + 1) {
        List<DqliteLogEntry> sound =
            RaftSegment.salvage(segment.file(), first, OptionalLong.of(last));
        salvage(sound, segment, false);
        addDamage(
            Kind.LOG_ENTRIES_LOST,
            name.group(),
            "only %d of its %d entries can be read",
            sound.size(),
            last - first + 1);
      } else if (segment.end() != EndReason.END_OF_FILE)
        addDamage(
            Kind.LOG_ENTRIES_LOST,
            name.group(),
            "its entries are intact, but are followed by extra bytes");
      add(segment.entries(), false);
      storedIndex = Math.max(storedIndex, last);
    }
    isTailIntact = runs.isEmpty() ? storedIndex == 0 : runs.getLast().lastIndex() >= storedIndex;
  }

  private void readOpenSegments(List<String> names, long before) throws IOException {
    List<MatchResult> open = matches(names, DqliteFile.OPEN);
    open.sort(Comparator.comparingLong(name -> number(name, 1)));
    long last = before;
    boolean isPositionKnown = true;
    for (MatchResult name : open) {
      Path file = directory.resolve(name.group());
      RaftSegment segment = RaftSegment.read(file, last + 1);
      if (segment.entries().isEmpty() && segment.end() == EndReason.UNUSED) {
        // Spare segments are allocated one after the other, so all but the last must be full size.
        if (Files.size(file) < OPEN_BYTES && !name.group().equals(open.getLast().group())) {
          addDamage(Kind.LOG_ENTRIES_LOST, name.group(), "its content is missing");
          isPositionKnown = false;
        }
        continue;
      }
      if (!isPositionKnown) {
        addDamage(Kind.LOG_ENTRIES_LOST, name.group(), "its position in the log is unknown");
        continue;
      }
      add(segment.entries(), true);
      if (segment.end() == EndReason.DAMAGED)
        salvage(RaftSegment.salvage(file, last + 1, OptionalLong.empty()), segment, true);
      last += segment.entries().size();
      isPositionKnown = isWhole(segment, Files.size(file));
    }
    isTailIntact &= isPositionKnown;
    storedIndex = isPositionKnown ? Math.max(storedIndex, last) : NodeDirectoryCopy.UNKNOWN;
  }

  /** Salvages the intact entries that follow the first damaged part of a segment. */
  private void salvage(List<DqliteLogEntry> sound, RaftSegment segment, boolean isIndexInferred) {
    int read = Math.min(segment.entries().size(), sound.size());
    salvaged.addAll(EntryRange.splitAtGaps(sound.subList(read, sound.size()), isIndexInferred));
  }

  /** The segments that the node renamed to corrupt-*, grouped by startup and in log order. */
  private static List<List<MatchResult>> quarantines(List<String> names) {
    List<MatchResult> files = matches(names, QUARANTINED);
    files.sort(Comparator.comparingLong(name -> Long.parseUnsignedLong(name.group(1))));
    List<List<MatchResult>> starts = new ArrayList<>();
    long before = 0;
    for (MatchResult name : files) {
      long nanos = Long.parseUnsignedLong(name.group(1));
      if (starts.isEmpty() || nanos - before > ONE_START_NANOS) starts.add(new ArrayList<>());
      starts.getLast().add(name);
      before = nanos;
    }
    return starts;
  }

  /**
   * When a node cannot load a segment, it renames that segment and all later ones, and continues
   * without them. Their entries are often intact, but only a closed segment's name reveals the
   * entries' indexes.
   */
  private void quarantine(List<MatchResult> files, long snapshotIndex) throws IOException {
    List<DqliteLogEntry> entries = new ArrayList<>();
    long next = EntryRange.UNKNOWN_INDEX;
    boolean isWhole = true;
    for (MatchResult name : files) {
      Path file = directory.resolve(name.group());
      Matcher closed = DqliteFile.CLOSED.matcher(name.group(2));
      if (closed.matches()) {
        entries.addAll(
            RaftSegment.salvage(file, number(closed, 1), OptionalLong.of(number(closed, 2))));
        next = number(closed, 2) + 1;
      } else if (isWhole) {
        RaftSegment open = RaftSegment.read(file, next);
        entries.addAll(RaftSegment.salvage(file, next, OptionalLong.empty()));
        next += open.entries().size();
        isWhole = open.end() == EndReason.UNUSED || open.end() == EndReason.INTERRUPTED;
      }
    }
    String file = files.getFirst().group();
    addDamage(
        Kind.LOG_ENTRIES_LOST,
        file,
        "the node quarantined this segment and all later ones; %d of their entries are intact",
        entries.size());
    long lastTerm = runs.isEmpty() ? 0 : runs.getLast().entries().getLast().term();
    if (!entries.isEmpty() && entries.getFirst().index() > 0) {
      if (!reinstate(file, entries, snapshotIndex)) return;
      storedIndex = isWhole ? Math.max(storedIndex, next - 1) : NodeDirectoryCopy.UNKNOWN;
      isTailIntact = false;
    } else if (entries.isEmpty() || entries.getLast().term() >= lastTerm) {
      // Older-term entries are not needed: a later leader has resent all acknowledged ones.
      salvaged.addAll(EntryRange.splitAtGaps(entries, true));
      isTailIntact = false;
      storedIndex = NodeDirectoryCopy.UNKNOWN;
    }
  }

  /**
   * Uses quarantined entries, unless the node has since written other changes at their indexes.
   * Barriers do not count: they change nothing, and a leader writes one whenever it starts.
   *
   * @return whether the entries are used
   */
  private boolean reinstate(String file, List<DqliteLogEntry> entries, long snapshotIndex) {
    long first = entries.getFirst().index();
    List<DqliteLogEntry> later =
        runs.stream()
            .flatMap(run -> run.entries().stream())
            .filter(entry -> entry.index() >= first)
            .toList();
    boolean overlaps = !later.isEmpty() && later.getFirst().index() <= entries.getLast().index();
    if (!overlaps && snapshotIndex >= first)
      return false; // Predates the snapshot: cannot be compared.
    Map<Long, DqliteLogEntry> byIndex = new HashMap<>();
    for (DqliteLogEntry entry : entries) byIndex.put(entry.index(), entry);
    List<DqliteLogEntry> instead =
        later.stream()
            .dropWhile(entry -> byIndex.getOrDefault(entry.index(), entry).isSameAs(entry))
            .toList();
    if (instead.stream().anyMatch(entry -> entry.type() != DqliteLogEntry.BARRIER)) {
      addDamage(
          Kind.ENTRIES_UNUSABLE,
          file,
          "the node has since made %d other changes, which take precedence. To use the quarantined"
              + " entries, delete this copy's segments and snapshots from entry %d onwards",
          instead.size(),
          first);
      isTailIntact = false;
      storedIndex = NodeDirectoryCopy.UNKNOWN;
      return false;
    }
    long end = instead.isEmpty() ? Long.MAX_VALUE : instead.getFirst().index();
    List<EntryRange> own = List.copyOf(runs);
    runs.clear();
    for (EntryRange run : own)
      add(
          run.entries().stream().filter(entry -> entry.index() < end).toList(),
          run.isIndexInferred());
    salvaged.addAll(EntryRange.splitAtGaps(entries, false));
    return true;
  }

  /** Whether the segment still contains every entry that the node stored in it. */
  private boolean isWhole(RaftSegment segment, long sizeBytes) {
    String name = segment.file().getFileName().toString();
    int entries = segment.entries().size();
    return switch (segment.end()) {
      case END_OF_FILE, UNUSED -> true;
      case INTERRUPTED, TRUNCATED -> {
        boolean isTruncated = sizeBytes < OPEN_BYTES;
        if (isTruncated)
          addDamage(Kind.LOG_ENTRIES_LOST, name, "it is truncated after %d entries", entries);
        else addDamage(Kind.INTERRUPTED_WRITE, name, "the last write did not finish");
        yield !isTruncated;
      }
      case DAMAGED -> {
        addDamage(Kind.LOG_ENTRIES_LOST, name, "it is damaged after %d entries", entries);
        yield false;
      }
    };
  }

  private void add(List<DqliteLogEntry> entries, boolean isIndexInferred) {
    if (entries.isEmpty()) return;
    EntryRange next = new EntryRange(entries, isIndexInferred);
    boolean follows =
        !runs.isEmpty()
            && runs.getLast().lastIndex() + 1 == next.firstIndex()
            && runs.getLast().isIndexInferred() == isIndexInferred;
    runs.add(follows ? next.withPrefix(runs.removeLast()) : next);
  }

  private void findGaps(long snapshotIndex) {
    long last = snapshotIndex;
    for (EntryRange run : runs) {
      if (run.firstIndex() > last + 1)
        addDamage(
            Kind.LOG_ENTRIES_LOST,
            run.entries().getFirst().file().getFileName().toString(),
            "the preceding entries %d to %d are missing",
            last + 1,
            run.firstIndex() - 1);
      last = Math.max(last, run.lastIndex());
    }
  }

  private static List<MatchResult> matches(List<String> names, Pattern pattern) {
    List<MatchResult> matches = new ArrayList<>();
    for (String name : names) {
      Matcher matcher = pattern.matcher(name);
      if (matcher.matches()) matches.add(matcher.toMatchResult());
    }
    return matches;
  }

  private static long number(MatchResult name, int group) {
    return Long.parseLong(name.group(group));
  }
}
