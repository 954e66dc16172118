package io.backstay.dqlite;

import io.backstay.dqlite.Damage.Kind;
import io.backstay.dqlite.Segment.End;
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
public final class CopyReader {
  private static final Pattern QUARANTINED =
      Pattern.compile(DqliteFile.QUARANTINE_PREFIX + "(\\d{1,19})-(.*)");

  /** Files quarantined during the same startup have timestamps at most this far apart. */
  private static final long ONE_START_NANOS = 10_000_000_000L;

  private static final int OPEN_BYTES = 8 << 20;
  private final Path directory;
  private final List<Damage> damages = new ArrayList<>();
  private final List<EntryRun> runs = new ArrayList<>();

  /** Intact entries that the node itself would not read. They may overlap {@link #runs}. */
  private final List<EntryRun> salvaged = new ArrayList<>();

  private long storedIndex;
  private boolean isEndWhole = true;

  private CopyReader(Path directory) {
    this.directory = directory;
  }

  /**
   * @throws DamagedFileException if the directory contains no node files
   */
  public static NodeCopy read(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) throw new NotDirectoryException(directory.toString());
    return new CopyReader(directory).run();
  }

  private NodeCopy run() throws IOException {
    List<String> names = new ArrayList<>();
    try (Stream<Path> files = Files.list(directory)) {
      files.map(file -> file.getFileName().toString()).sorted().forEach(names::add);
    }
    long term = term(names);
    List<RaftSnapshot> snapshots = snapshots(names);
    closedSegments(names);
    long snapshotIndex = snapshots.isEmpty() ? 0 : snapshots.getLast().index();
    openSegments(names, storedIndex == 0 ? snapshotIndex : storedIndex);
    holes(snapshotIndex);
    for (List<MatchResult> files : quarantines(names)) quarantine(files, snapshotIndex);
    runs.addAll(salvaged);
    Optional<ClusterMember> node = node(names);
    if (runs.isEmpty() && snapshots.isEmpty() && term == 0 && damages.isEmpty() && node.isEmpty())
      throw new DamagedFileException(
          directory + " contains no dqlite or cowsql node files (log, snapshot or metadata)");
    return new NodeCopy(directory, node, term, runs, snapshots, storedIndex, isEndWhole, damages);
  }

  private void damage(Kind kind, String file, String found, Object... arguments) {
    damages.add(new Damage(kind, file, found.formatted(arguments)));
  }

  private long term(List<String> names) throws IOException {
    Metadata newest = new Metadata(0, 0, 0);
    for (String name : DqliteFile.METADATA) {
      if (!names.contains(name)) continue;
      try {
        Metadata read = Metadata.read(Files.readAllBytes(directory.resolve(name)));
        if (read.version() > newest.version()) newest = read;
      } catch (DamagedFileException e) {
        damage(Kind.IDENTITY_UNCLEAR, name, "%s", e.getMessage());
      }
    }
    return newest.term();
  }

  private Optional<ClusterMember> node(List<String> names) throws IOException {
    if (!names.contains(DqliteFile.INFO)) return Optional.empty();
    try {
      String yaml = Files.readString(directory.resolve(DqliteFile.INFO), StandardCharsets.UTF_8);
      List<ClusterMember> read = MembersFile.read(yaml);
      if (read.size() == 1) return Optional.of(read.getFirst());
      damage(
          Kind.IDENTITY_UNCLEAR, DqliteFile.INFO, "it lists %d nodes instead of one", read.size());
    } catch (DamagedFileException | CharacterCodingException e) {
      damage(Kind.IDENTITY_UNCLEAR, DqliteFile.INFO, "%s", e.getMessage());
    }
    return Optional.empty();
  }

  private List<RaftSnapshot> snapshots(List<String> names) throws IOException {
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
        damage(
            isHalf ? Kind.INTERRUPTED_WRITE : Kind.SNAPSHOT_UNUSABLE, file, "%s", e.getMessage());
      }
    }
    usable.sort(
        Comparator.comparingLong(RaftSnapshot::term)
            .thenComparingLong(RaftSnapshot::index)
            .thenComparingLong(RaftSnapshot::timestamp));
    return usable;
  }

  private void closedSegments(List<String> names) throws IOException {
    List<MatchResult> closed = matches(names, DqliteFile.CLOSED);
    closed.sort(Comparator.comparingLong(name -> number(name, 1)));
    for (MatchResult name : closed) {
      long first = number(name, 1);
      long last = number(name, 2);
      Segment segment = Segment.read(directory.resolve(name.group()), first);
      long found = segment.entries().size();
      if (found != last - first + 1) {
        List<RaftEntry> sound = Segment.salvage(segment.file(), first, OptionalLong.of(last));
        salvage(sound, segment, false);
        damage(
            Kind.LOG_ENTRIES_LOST,
            name.group(),
            "only %d of its %d entries can be read",
            sound.size(),
            last - first + 1);
      } else if (segment.end() != End.OF_FILE)
        damage(
            Kind.LOG_ENTRIES_LOST,
            name.group(),
            "its entries are intact, but are followed by extra bytes");
      add(segment.entries(), false);
      storedIndex = Math.max(storedIndex, last);
    }
    isEndWhole = runs.isEmpty() ? storedIndex == 0 : runs.getLast().last() >= storedIndex;
  }

  private void openSegments(List<String> names, long before) throws IOException {
    List<MatchResult> open = matches(names, DqliteFile.OPEN);
    open.sort(Comparator.comparingLong(name -> number(name, 1)));
    long last = before;
    boolean isPositionKnown = true;
    for (MatchResult name : open) {
      Path file = directory.resolve(name.group());
      Segment segment = Segment.read(file, last + 1);
      if (segment.entries().isEmpty() && segment.end() == End.UNUSED) {
        // Spare segments are allocated one after the other, so all but the last must be full size.
        if (Files.size(file) < OPEN_BYTES && !name.group().equals(open.getLast().group())) {
          damage(Kind.LOG_ENTRIES_LOST, name.group(), "its content is missing");
          isPositionKnown = false;
        }
        continue;
      }
      if (!isPositionKnown) {
        damage(Kind.LOG_ENTRIES_LOST, name.group(), "its position in the log is unknown");
        continue;
      }
      add(segment.entries(), true);
      if (segment.end() == End.DAMAGED)
        salvage(Segment.salvage(file, last + 1, OptionalLong.empty()), segment, true);
      last += segment.entries().size();
      isPositionKnown = isWhole(segment, Files.size(file));
    }
    isEndWhole &= isPositionKnown;
    storedIndex = isPositionKnown ? Math.max(storedIndex, last) : NodeCopy.UNKNOWN;
  }

  /** Salvages the intact entries that follow the first damaged part of a segment. */
  private void salvage(List<RaftEntry> sound, Segment segment, boolean isCounted) {
    int read = Math.min(segment.entries().size(), sound.size());
    salvaged.addAll(EntryRun.of(sound.subList(read, sound.size()), isCounted));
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
    List<RaftEntry> entries = new ArrayList<>();
    long next = EntryRun.UNPLACED;
    boolean isWhole = true;
    for (MatchResult name : files) {
      Path file = directory.resolve(name.group());
      Matcher closed = DqliteFile.CLOSED.matcher(name.group(2));
      if (closed.matches()) {
        entries.addAll(
            Segment.salvage(file, number(closed, 1), OptionalLong.of(number(closed, 2))));
        next = number(closed, 2) + 1;
      } else if (isWhole) {
        Segment open = Segment.read(file, next);
        entries.addAll(Segment.salvage(file, next, OptionalLong.empty()));
        next += open.entries().size();
        isWhole = open.end() == End.UNUSED || open.end() == End.INTERRUPTED;
      }
    }
    String file = files.getFirst().group();
    damage(
        Kind.LOG_ENTRIES_LOST,
        file,
        "the node quarantined this segment and all later ones; %d of their entries are intact",
        entries.size());
    long lastTerm = runs.isEmpty() ? 0 : runs.getLast().entries().getLast().term();
    if (!entries.isEmpty() && entries.getFirst().index() > 0) {
      if (!reinstate(file, entries, snapshotIndex)) return;
      storedIndex = isWhole ? Math.max(storedIndex, next - 1) : NodeCopy.UNKNOWN;
      isEndWhole = false;
    } else if (entries.isEmpty() || entries.getLast().term() >= lastTerm) {
      // Older-term entries are not needed: a later leader has resent all acknowledged ones.
      salvaged.addAll(EntryRun.of(entries, true));
      isEndWhole = false;
      storedIndex = NodeCopy.UNKNOWN;
    }
  }

  /**
   * Uses quarantined entries, unless the node has since written other changes at their indexes.
   * Barriers do not count: they change nothing, and a leader writes one whenever it starts.
   *
   * @return whether the entries are used
   */
  private boolean reinstate(String file, List<RaftEntry> entries, long snapshotIndex) {
    long first = entries.getFirst().index();
    List<RaftEntry> later =
        runs.stream()
            .flatMap(run -> run.entries().stream())
            .filter(entry -> entry.index() >= first)
            .toList();
    boolean overlaps = !later.isEmpty() && later.getFirst().index() <= entries.getLast().index();
    if (!overlaps && snapshotIndex >= first)
      return false; // Predates the snapshot: cannot be compared.
    Map<Long, RaftEntry> byIndex = new HashMap<>();
    for (RaftEntry entry : entries) byIndex.put(entry.index(), entry);
    List<RaftEntry> instead =
        later.stream()
            .dropWhile(entry -> byIndex.getOrDefault(entry.index(), entry).isSameAs(entry))
            .toList();
    if (instead.stream().anyMatch(entry -> entry.type() != RaftEntry.BARRIER)) {
      damage(
          Kind.ENTRIES_UNUSABLE,
          file,
          "the node has since made %d other changes, which take precedence. To use the quarantined"
              + " entries, delete this copy's segments and snapshots from entry %d onwards",
          instead.size(),
          first);
      isEndWhole = false;
      storedIndex = NodeCopy.UNKNOWN;
      return false;
    }
    long end = instead.isEmpty() ? Long.MAX_VALUE : instead.getFirst().index();
    List<EntryRun> own = List.copyOf(runs);
    runs.clear();
    for (EntryRun run : own)
      add(run.entries().stream().filter(entry -> entry.index() < end).toList(), run.isCounted());
    salvaged.addAll(EntryRun.of(entries, false));
    return true;
  }

  /** Whether the segment still contains every entry that the node stored in it. */
  private boolean isWhole(Segment segment, long sizeBytes) {
    String name = segment.file().getFileName().toString();
    int entries = segment.entries().size();
    return switch (segment.end()) {
      case OF_FILE, UNUSED -> true;
      case INTERRUPTED, CUT -> {
        boolean isCut = sizeBytes < OPEN_BYTES;
        if (isCut) damage(Kind.LOG_ENTRIES_LOST, name, "it is truncated after %d entries", entries);
        else damage(Kind.INTERRUPTED_WRITE, name, "the last write did not finish");
        yield !isCut;
      }
      case DAMAGED -> {
        damage(Kind.LOG_ENTRIES_LOST, name, "it is damaged after %d entries", entries);
        yield false;
      }
    };
  }

  private void add(List<RaftEntry> entries, boolean isCounted) {
    if (entries.isEmpty()) return;
    EntryRun next = new EntryRun(entries, isCounted);
    boolean follows =
        !runs.isEmpty()
            && runs.getLast().last() + 1 == next.first()
            && runs.getLast().isCounted() == isCounted;
    runs.add(follows ? next.after(runs.removeLast()) : next);
  }

  private void holes(long snapshotIndex) {
    long last = snapshotIndex;
    for (EntryRun run : runs) {
      if (run.first() > last + 1)
        damage(
            Kind.LOG_ENTRIES_LOST,
            run.entries().getFirst().file().getFileName().toString(),
            "the preceding entries %d to %d are missing",
            last + 1,
            run.first() - 1);
      last = Math.max(last, run.last());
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
