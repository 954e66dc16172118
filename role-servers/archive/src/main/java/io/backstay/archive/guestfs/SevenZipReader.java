package io.backstay.archive.guestfs;

import io.backstay.files.DirectoryListing;
import io.backstay.files.FileEntry;
import io.backstay.files.FileEntry.Kind;
import io.backstay.files.FileSink;
import io.backstay.files.GuestPaths;
import io.backstay.model.BackstayException;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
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
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/** Reads ext2 to ext4, NTFS, FAT and other file systems with 7-Zip. */
final class SevenZipReader implements FileSystemReader {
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

  private static final int COPY_BYTES = 1 << 18;

  /** About a quarter of a minute of printing zeroes. */
  private static final long HOLE_BYTES_MAX = 8L << 30;

  /** A file is sparse if it is this many times larger than its data. Compression achieves less. */
  private static final int SPARSE_RATIO = 100;

  /** Their names must fit on a command line. */
  private static final int SKIPPED_MAX = 200;

  private final ProcessSandbox sandbox;
  private final String program;
  private final Path disk;

  SevenZipReader(ProcessSandbox sandbox, String program, Path disk) {
    this.sandbox = sandbox;
    this.program = program;
    this.disk = disk;
  }

  /** 7-Zip does not recognise the file system. */
  static final class UnreadableException extends IOException {
    private static final long serialVersionUID = 1L;

    UnreadableException(String reason) {
      super("7-Zip cannot read the file system: " + reason);
    }
  }

  @Override
  public Optional<DirectoryListing> list(String path, int entriesMax)
      throws IOException, InterruptedException {
    DirectoryListing entries = new DirectoryListing(entriesMax);
    boolean found = path.isEmpty();
    try (ListingParser listing = new ListingParser(start(List.of("l", "-slt"), path, List.of()))) {
      for (Optional<ListingEntry> item; (item = listing.next()).isPresent(); ) {
        FileEntry entry = item.get().entry();
        Optional<String> below = FileSystemReader.relativize(entry.path(), path);
        found |= below.isPresent();
        if (below.isEmpty() || below.get().contains("/")) continue;
        if (!below.get().isEmpty() || entry.kind() != Kind.DIRECTORY) entries.add(entry);
      }
    }
    return found ? Optional.of(entries) : Optional.empty();
  }

  @Override
  public Optional<String> readLink(String path) throws IOException, InterruptedException {
    return list(path, 1).stream()
        .flatMap(listing -> listing.entries().stream())
        .filter(entry -> entry.path().equals(path))
        .flatMap(entry -> entry.link().stream())
        .findFirst();
  }

  /**
   * The sparse files below a directory that would make its copy too slow. 7-Zip prints every byte
   * of a hole, and a guest's user can create terabytes of holes without using any space.
   */
  List<String> findOverlySparseFiles(String path) throws IOException, InterruptedException {
    List<String> files = new ArrayList<>();
    long holeBytes = 0;
    try (ListingParser listing = new ListingParser(start(List.of("l", "-slt"), path, List.of()))) {
      for (Optional<ListingEntry> item;
          files.size() < SKIPPED_MAX && (item = listing.next()).isPresent(); ) {
        if (holeBytes + item.get().holeBytes() > HOLE_BYTES_MAX)
          files.add(item.get().entry().path());
        else holeBytes += item.get().holeBytes();
      }
    }
    return files;
  }

  /** Starts 7-Zip without wildcards, and without the alternate streams of NTFS. */
  private ProcessSandbox.SandboxedProcess start(
      List<String> action, String path, List<String> without) throws IOException {
    List<String> arguments = new ArrayList<>(action);
    arguments.addAll(List.of("-spd", "-sns-"));
    Stream.concat(OWN.stream(), without.stream()).forEach(name -> arguments.add("-x!" + name));
    arguments.addAll(List.of("--", disk.toString()));
    if (!path.isEmpty()) arguments.add(path);
    return sandbox.start(program, arguments);
  }

  /**
   * One 7-Zip lists the files, and another prints their contents in the same order, with nothing in
   * between. A damaged file can be shorter than listed, which shifts all later files. The total
   * reveals that, and the copy then starts over without the files that 7-Zip complained about.
   */
  @Override
  public Optional<String> copyFileTree(String path, FileSink sink)
      throws BackstayException, IOException, InterruptedException {
    return copyFileTree(path, List.of(), sink);
  }

  /** Like {@link #copyFileTree(String, FileSink)}, but leaves out some files. */
  Optional<String> copyFileTree(String path, List<String> without, FileSink sink)
      throws BackstayException, IOException, InterruptedException {
    ExtractResult first = tryExtract(path, without, sink);
    if (first.isAligned()) return first.problem();
    List<String> damaged =
        first
            .exitStatus()
            .stderr()
            .lines()
            .filter(line -> line.startsWith("ERROR: ") && line.contains(" : "))
            .map(line -> line.substring(line.indexOf(" : ") + 3))
            .toList();
    if (!damaged.isEmpty()) {
      sink.discardAllAndRestart();
      if (tryExtract(path, Stream.concat(without.stream(), damaged.stream()).toList(), sink)
          .isAligned()) return Optional.of(first.exitStatus().reason());
    }
    throw new IOException(
        "7-Zip could not read all of /%s: %s".formatted(path, first.exitStatus().reason()));
  }

  /**
   * @param isAligned whether the contents had exactly the listed size
   * @param skipped an entry that was not copied because of its name
   */
  private record ExtractResult(
      boolean isAligned, ProcessSandbox.ExitStatus exitStatus, Optional<String> skipped) {
    Optional<String> problem() {
      if (exitStatus.code() != 0) return Optional.of(exitStatus.reason());
      return skipped.map(GuestPaths::skippedMessage);
    }
  }

  private ExtractResult tryExtract(String path, List<String> without, FileSink sink)
      throws BackstayException, IOException, InterruptedException {
    try (ListingParser listing = new ListingParser(start(List.of("l", "-slt"), path, without));
        ProcessSandbox.SandboxedProcess contents = start(List.of("x", "-so"), path, without)) {
      InputStream in = contents.stdout();
      byte[] buffer = new byte[COPY_BYTES];
      Optional<String> skipped = Optional.empty();
      try {
        for (Optional<ListingEntry> next; (next = listing.next()).isPresent(); ) {
          ListingEntry listingEntry = next.get();
          Optional<String> below =
              FileSystemReader.relativize(listingEntry.entry().path(), path)
                  .filter(GuestPaths::isNormalized);
          if (below.isEmpty()) skipped = Optional.of(listingEntry.entry().path());
          if (below.isEmpty() || listingEntry.isSpecial())
            in.skipNBytes(listingEntry.contentBytes());
          else send(listingEntry, below.get(), in, buffer, sink);
        }
      } catch (EOFException e) {
        return new ExtractResult(false, contents.awaitExit(), skipped);
      }
      boolean isAligned = in.transferTo(OutputStream.nullOutputStream()) == 0;
      return new ExtractResult(isAligned, contents.awaitExit(), skipped);
    }
  }

  private static void send(
      ListingEntry listingEntry, String path, InputStream in, byte[] buffer, FileSink sink)
      throws BackstayException, IOException, InterruptedException {
    FileEntry entry = listingEntry.entry().withPath(path);
    if (entry.kind() == Kind.LINK) {
      // Unlike the listing, the content has the exact target.
      if (entry.sizeBytes() > GuestPaths.CHARACTERS_MAX)
        throw new IOException("the link ./%s is too long".formatted(path));
      String target = GuestPaths.decode(in.readNBytes((int) entry.sizeBytes()));
      boolean isText =
          listingEntry.mode().startsWith("l") && !target.isEmpty() && target.indexOf(0) < 0;
      sink.beginEntry(
          new FileEntry(
              path,
              Kind.LINK,
              entry.sizeBytes(),
              entry.modified(),
              isText ? Optional.of(target) : entry.link()),
          listingEntry.permissions());
      return;
    }
    if (listingEntry.inode().isPresent())
      sink.beginHardLink(entry, listingEntry.permissions(), listingEntry.inode().get());
    else sink.beginEntry(entry, listingEntry.permissions());
    for (long left = listingEntry.contentBytes(); left > 0; ) {
      int read = in.readNBytes(buffer, 0, (int) Math.min(left, buffer.length));
      if (read == 0) throw new EOFException();
      sink.write(ByteBuffer.wrap(buffer, 0, read));
      left -= read;
    }
  }

  /**
   * @param mode such as "-rw-r--r--"; empty if the file system has none
   * @param inode present for a file with several names
   * @param holeBytes 0 unless the file is sparse
   */
  private record ListingEntry(
      FileEntry entry, String mode, Optional<String> inode, long holeBytes) {
    /** Devices, pipes and sockets. */
    boolean isSpecial() {
      return !mode.isEmpty() && "bcps".indexOf(mode.charAt(0)) >= 0;
    }

    long contentBytes() {
      return entry.kind() == Kind.DIRECTORY ? 0 : entry.sizeBytes();
    }

    int permissions() {
      if (mode.length() != 10) return entry.kind() == Kind.DIRECTORY ? 0755 : 0644;
      return mode.chars()
          .skip(1)
          .reduce(0, (bits, c) -> bits << 1 | ("-ST".indexOf(c) < 0 ? 1 : 0));
    }
  }

  /** Parses the output of {@code 7zz l -slt}, which lists a directory recursively. */
  private static final class ListingParser implements Closeable {
    private static final Set<String> FIELDS =
        Set.of(
            "Path",
            "Folder",
            "Size",
            "Packed Size",
            "Modified",
            "Mode",
            "Symbolic Link",
            "iNode",
            "Links");

    private final ProcessSandbox.SandboxedProcess sandboxedProcess;
    private boolean began;

    ListingParser(ProcessSandbox.SandboxedProcess sandboxedProcess) {
      this.sandboxedProcess = sandboxedProcess;
    }

    Optional<ListingEntry> next() throws IOException, InterruptedException {
      Map<String, String> fields = new HashMap<>();
      for (Optional<String> next; (next = sandboxedProcess.readLine()).isPresent(); ) {
        String line = next.get();
        int equals = line.indexOf(" = ");
        if (!began) began = line.equals(BEGIN);
        else if (line.isEmpty() && fields.containsKey("Path")) return Optional.of(item(fields));
        else if (equals > 0 && FIELDS.contains(line.substring(0, equals)))
          fields.put(line.substring(0, equals), line.substring(equals + 3));
      }
      ProcessSandbox.ExitStatus exitStatus = sandboxedProcess.awaitExit();
      if (exitStatus.code() > 128)
        throw new IOException("7-Zip was killed: " + exitStatus.reason());
      if (!began) throw new UnreadableException(exitStatus.reason());
      return Optional.empty();
    }

    private static ListingEntry item(Map<String, String> fields) {
      Optional<String> link =
          Optional.ofNullable(fields.get("Symbolic Link")).filter(to -> !to.isEmpty());
      Kind kind =
          link.isPresent()
              ? Kind.LINK
              : "+".equals(fields.get("Folder")) ? Kind.DIRECTORY : Kind.FILE;
      long size = size(fields.getOrDefault("Size", ""));
      String packed = fields.getOrDefault("Packed Size", "");
      boolean isSparse =
          kind == Kind.FILE && !packed.isEmpty() && size / SPARSE_RATIO > size(packed);
      return new ListingEntry(
          new FileEntry(
              fields.get("Path"), kind, size, time(fields.getOrDefault("Modified", "")), link),
          fields.getOrDefault("Mode", ""),
          Optional.ofNullable(fields.get("iNode"))
              .filter(inode ->
                  kind == Kind.FILE
                      && size(inode) > 0
                      && size(fields.getOrDefault("Links", "")) > 1),
          isSparse ? size - size(packed) : 0);
    }

    @Override
    public void close() throws IOException {
      sandboxedProcess.close();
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
