package io.backstay.host.file;

import io.backstay.host.file.FileEntry.Kind;
import io.backstay.model.Names;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeFormatterBuilder;
import java.time.format.DateTimeParseException;
import java.time.temporal.ChronoField;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/** Reads ext2 to ext4, NTFS, FAT and other file systems with 7-Zip. */
record SevenZip(UnprivilegedUser sandboxUser, String program, Path disk)
    implements FileSystemReader {
  static final String PACKAGE = "7zip";

  static final Set<String> TYPES =
      Set.of("ext2", "ext3", "ext4", "ntfs", "vfat", "hfs", "hfsplus", "apfs", "squashfs", "udf");

  /**
   * Separates the file system's description from the entries. Each entry ends with an empty line.
   */
  private static final String BEGIN = "----------";

  /** The precision of times depends on the file system. */
  private static final DateTimeFormatter TIME =
      new DateTimeFormatterBuilder()
          .appendPattern("yyyy-MM-dd HH:mm:ss")
          .appendFraction(ChronoField.NANO_OF_SECOND, 0, 9, true)
          .toFormatter(Locale.ROOT);

  /** The names that 7-Zip uses for the file system's own journal and tables. */
  private static final Set<String> OWN = Set.of("[SYS]", "[SYSTEM]");

  @Override
  public Optional<List<FileEntry>> list(String path) throws IOException, InterruptedException {
    Listing listing = listing(path);
    return listing.found ? Optional.of(listing.entries) : Optional.empty();
  }

  private Listing listing(String path) throws IOException, InterruptedException {
    Listing listing = new Listing(path);
    List<String> command = new ArrayList<>(List.of("l", "-slt", "-spd", "--", disk.toString()));
    if (!path.isEmpty()) command.add(path);
    UnprivilegedUser.Ended ended =
        sandboxUser.run(disk.getParent(), listing::line, program, command.toArray(String[]::new));
    if (!listing.began)
      throw new IOException("7-Zip cannot read the file system: " + ended.reason());
    return listing;
  }

  @Override
  public Optional<String> extract(String path, Path into) throws IOException, InterruptedException {
    // 7-Zip refuses links that point through other links, so this method creates the links itself.
    // Creating them last also prevents files from being written through a link.
    Listing listing = listing(path);
    String links = listing.links.isEmpty() ? "-snld" : "-snl-";
    List<String> command = new ArrayList<>(List.of("x", "-y", "-bd", "-bso0", "-spd", links));
    for (String own : OWN) command.add("-x!" + own);
    command.addAll(List.of("--", disk.toString()));
    if (!path.isEmpty()) command.add(path);
    UnprivilegedUser.Ended ended =
        sandboxUser.run(into, _ -> {}, program, command.toArray(String[]::new));
    Path root = into.toRealPath();
    asTheyWere(root);
    List<String> problems =
        new ArrayList<>(ended.exit() == 0 ? List.of() : List.of(ended.reason()));
    for (String special : listing.special) {
      Optional<Path> placeholder = inside(root, special);
      if (placeholder.isPresent()) Files.deleteIfExists(placeholder.get());
    }
    for (Map.Entry<String, String> link : listing.links.entrySet()) {
      Optional<Path> place = inside(root, link.getKey());
      if (place.isEmpty()) problems.add("the link /%s was not created".formatted(link.getKey()));
      else {
        Files.deleteIfExists(place.get());
        Files.createSymbolicLink(place.get(), Path.of(link.getValue()));
      }
    }
    return problems.isEmpty() ? Optional.empty() : Optional.of(Names.some(problems));
  }

  /** An entry's path in the copy, including its parents; empty if it would be outside the copy. */
  private static Optional<Path> inside(Path root, String entry) throws IOException {
    Path at = root;
    for (String name : entry.split("/")) {
      if (name.isEmpty() || name.equals("..") || name.equals(".")) return Optional.empty();
      if (!Files.exists(at, LinkOption.NOFOLLOW_LINKS)) Files.createDirectory(at);
      if (!Files.isDirectory(at, LinkOption.NOFOLLOW_LINKS)) return Optional.empty();
      at = at.resolve(name);
    }
    return Optional.of(at);
  }

  /** Removes the output directory prefix that 7-Zip adds to the targets of absolute links. */
  private static void asTheyWere(Path into) throws IOException {
    try (Stream<Path> all = Files.walk(into)) {
      for (Path link : all.filter(Files::isSymbolicLink).toList()) {
        Path to = Files.readSymbolicLink(link);
        if (!to.startsWith(into)) continue;
        Files.delete(link);
        Files.createSymbolicLink(link, Path.of("/").resolve(into.relativize(to)));
      }
    }
  }

  /** Parses the output of {@code 7zz l -slt}, which lists a directory recursively. */
  private static final class Listing {
    private final String path;
    private final String below;
    private final Map<String, String> fields = new HashMap<>();
    private final List<FileEntry> entries = new ArrayList<>();

    private final Map<String, String> links = new LinkedHashMap<>();

    /** Devices, pipes and sockets at any depth. 7-Zip would extract them as empty files. */
    private final List<String> special = new ArrayList<>();

    private boolean began;
    private boolean found;

    Listing(String path) {
      this.path = path;
      this.below = path.isEmpty() ? "" : path + "/";
      this.found = path.isEmpty();
    }

    void line(String line) {
      if (!began) {
        began = line.equals(BEGIN);
        return;
      }
      int equals = line.indexOf(" = ");
      if (equals > 0) {
        fields.put(line.substring(0, equals), line.substring(equals + 3));
      } else if (line.isEmpty() && !fields.isEmpty()) {
        add(fields.getOrDefault("Path", ""));
        fields.clear();
      }
    }

    private void add(String entry) {
      boolean isItself = entry.equals(path);
      found |= isItself || entry.startsWith(below);
      Optional<String> link =
          Optional.ofNullable(fields.get("Symbolic Link")).filter(to -> !to.isEmpty());
      boolean isDirectory = link.isEmpty() && "+".equals(fields.get("Folder"));
      boolean isListed =
          isItself
              ? !isDirectory
              : entry.startsWith(below) && entry.indexOf('/', below.length()) < 0;
      if (isItself || entry.startsWith(below)) {
        link.ifPresent(to -> links.put(entry, to));
        if (fields.getOrDefault("Mode", "").matches("[bcps].*")) special.add(entry);
      }
      if (!isListed || OWN.contains(entry)) return;
      entries.add(
          new FileEntry(
              entry,
              isDirectory ? Kind.DIRECTORY : link.isPresent() ? Kind.LINK : Kind.FILE,
              size(fields.getOrDefault("Size", "")),
              time(fields.getOrDefault("Modified", "")),
              link));
    }

    private static long size(String text) {
      return text.matches("\\d{1,18}") ? Long.parseLong(text) : 0;
    }

    private static Optional<Instant> time(String text) {
      try {
        return Optional.of(LocalDateTime.parse(text, TIME).toInstant(ZoneOffset.UTC));
      } catch (DateTimeParseException e) {
        return Optional.empty();
      }
    }
  }
}
