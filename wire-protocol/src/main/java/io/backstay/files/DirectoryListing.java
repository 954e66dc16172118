package io.backstay.files;

import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.PriorityQueue;

/**
 * The first entries of a directory: subdirectories first, then by name. A guest decides how many
 * there are and how long their names are, so both their number and their size are limited.
 */
public final class DirectoryListing {
  /** The average length of a name and its link's target that is allowed for. */
  private static final int CHARACTERS_PER_ENTRY = 128;

  private static final Comparator<FileEntry> ORDER =
      Comparator.comparing((FileEntry entry) -> entry.kind() != FileEntry.Kind.DIRECTORY)
          .thenComparing(FileEntry::path);

  private final int entriesMax;
  private final long charactersMax;

  /** The last entry comes first, because it is the one to drop. */
  private final PriorityQueue<FileEntry> entries = new PriorityQueue<>(ORDER.reversed());

  private long characters;
  private Optional<FileEntry> firstDropped = Optional.empty();

  /**
   * @param entriesMax at least 1. The size limit always leaves room for one entry
   */
  public DirectoryListing(int entriesMax) {
    this.entriesMax = entriesMax;
    this.charactersMax = (long) entriesMax * CHARACTERS_PER_ENTRY + 4L * GuestPaths.CHARACTERS_MAX;
  }

  public void add(FileEntry entry) {
    if (firstDropped.filter(dropped -> ORDER.compare(dropped, entry) < 0).isPresent()) return;
    entries.add(entry);
    characters += size(entry);
    while (entries.size() > entriesMax || characters > charactersMax) {
      firstDropped = Optional.of(entries.remove());
      characters -= size(firstDropped.get());
    }
  }

  private static long size(FileEntry entry) {
    return (long) entry.path().length() + entry.link().orElse("").length();
  }

  public List<FileEntry> entries() {
    return entries.stream().sorted(ORDER).toList();
  }

  /** Whether entries were left out. */
  public boolean isTruncated() {
    return firstDropped.isPresent();
  }
}
