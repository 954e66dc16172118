package io.backstay.host.file;

import io.backstay.files.FileEntry;
import io.backstay.files.FileEntry.Kind;
import io.backstay.files.FileSink;
import io.backstay.files.GuestPaths;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Gatherers;

/**
 * Reads files from XFS. {@code xfs_db} prints the metadata, and this class reads the data from the
 * extents listed there. This class cannot replay the log, so it refuses a file system with pending
 * changes: stale metadata can point to blocks that now belong to another file.
 */
final class Xfs implements FileSystemReader {
  static final String TYPE = "xfs";
  static final String PACKAGE = "xfsprogs";

  /** Number of files per request, because a command line has a maximum length. */
  private static final int FILES_AT_ONCE = 500;

  private static final int COPY_BYTES = 1 << 20;

  /** Matches "12 262273 regular 0x6e7d30e4 5 fstab (good)". */
  private static final Pattern ENTRY =
      Pattern.compile(
          "\\d+\\s+(\\d+)\\s+(\\w+)\\s+0x[0-9a-f]+\\s+(\\d+) (.*) \\(\\w+\\)", Pattern.DOTALL);

  /** Matches "data offset 0 startblock 32778 (1/10) count 1 flag 0". */
  private static final Pattern EXTENT =
      Pattern.compile(
          "data offset (\\d+) startblock \\d+ \\((\\d+)/(\\d+)\\) count (\\d+) flag (\\d)");

  /** Matches "INO: cnt:3 total:3" in the output of {@code xfs_logprint -t}. */
  private static final Pattern LOG_ITEM = Pattern.compile("\\S.*: cnt:\\d+ total:");

  private static final Pattern LOGGED_SUPERBLOCK = Pattern.compile("start blkno:0x0\\s");

  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("EEE MMM d HH:mm:ss yyyy", Locale.US);

  private final UnprivilegedUser sandboxUser;
  private final Path disk;

  private Xfs(UnprivilegedUser sandboxUser, Path disk) {
    this.sandboxUser = sandboxUser;
    this.disk = disk;
  }

  /**
   * @throws RefusedException {@code unsupported} if the log may contain changes to files. After an
   *     unmount or a freeze, the log contains at most copies of the superblock
   */
  static Xfs open(UnprivilegedUser sandboxUser, Path disk)
      throws IOException, InterruptedException, RefusedException {
    AtomicLong changes = new AtomicLong();
    UnprivilegedUser.Ended ended =
        sandboxUser.run(
            line -> {
              if (LOG_ITEM.matcher(line).lookingAt()) changes.incrementAndGet();
              if (LOGGED_SUPERBLOCK.matcher(line).find()) changes.decrementAndGet();
            },
            "xfs_logprint",
            "-t",
            disk.toString());
    if (ended.exit() == 0 && changes.get() == 0) return new Xfs(sandboxUser, disk);
    throw new RefusedException(
        Refusal.of(RefusalCode.UNSUPPORTED, "the XFS log must be replayed before files can be read")
            .attempted("read files from XFS")
            .found(
                ended.exit() == 0
                    ? "the file system was in use when the point was taken"
                    : "the XFS log cannot be read: " + ended.reason())
            .next(
                "restore the point to a file with 'backstay restore', then mount that file so"
                    + " that the kernel replays the log"));
  }

  private record Named(String name, long inode, Kind kind) {}

  /**
   * @param fields values by their {@code xfs_db} names, such as core.size
   */
  private record Inode(Map<String, String> fields, List<Extent> extents) {
    long number(String field) {
      String text = fields.getOrDefault(field, "");
      return text.matches("\\d{1,18}") ? Long.parseLong(text) : 0;
    }

    Optional<Instant> modified() {
      try {
        String text = fields.getOrDefault("core.mtime.sec", "").replaceAll("\\s+", " ");
        return Optional.of(LocalDateTime.parse(text, TIME).toInstant(ZoneOffset.UTC));
      } catch (DateTimeParseException e) {
        return Optional.empty();
      }
    }

    Optional<String> link() {
      return Optional.ofNullable(fields.get("u3.symlink"))
          .map(quoted -> quoted.replaceAll("^\"|\"$", ""))
          // A line break in the target would cut it short.
          .filter(target -> GuestPaths.encode(target).length == number("core.size"));
    }

    int permissions() {
      String octal = fields.getOrDefault("core.mode", "0");
      return octal.matches("[0-7]{1,7}") ? Integer.parseInt(octal, 8) & 0777 : 0;
    }
  }

  /** Offsets and counts are in blocks. */
  private record Extent(long offset, long group, long block, long count, boolean unwritten) {}

  private List<String> ask(List<String> commands) throws IOException, InterruptedException {
    List<String> arguments = new ArrayList<>(List.of("-r", "-f"));
    for (String command : commands) arguments.addAll(List.of("-c", command));
    arguments.add(disk.toString());
    List<String> lines = new ArrayList<>();
    AtomicLong characters = new AtomicLong();
    UnprivilegedUser.Ended ended =
        sandboxUser.run(
            line -> {
              if (lines.size() > 2 * ENTRIES_MAX
                  || characters.addAndGet(line.length()) > 2L * CHARACTERS_MAX)
                throw FileSystemReader.tooManyEntries();
              lines.add(line);
            },
            "xfs_db",
            arguments.toArray(String[]::new));
    if (lines.isEmpty()) throw new IOException("xfs_db reads nothing: " + ended.reason());
    return lines;
  }

  private static void field(String line, Map<String, String> into) {
    int equals = line.indexOf(" = ");
    if (equals > 0) into.put(line.substring(0, equals), line.substring(equals + 3).strip());
  }

  private Inode superblock() throws IOException, InterruptedException {
    Map<String, String> fields = new HashMap<>();
    for (String line : ask(List.of("sb 0", "p rootino agblocks blocksize"))) field(line, fields);
    return new Inode(fields, List.of());
  }

  private List<Named> directory(long inode) throws IOException, InterruptedException {
    return directory(inode, () -> {});
  }

  /**
   * @param skipped called for each entry that cannot be parsed reliably: its type is missing, or
   *     its name contains a line break
   */
  private List<Named> directory(long inode, Runnable skipped)
      throws IOException, InterruptedException {
    List<Named> entries = new ArrayList<>();
    for (String line : ask(List.of("inode " + inode, "ls"))) {
      Matcher entry = ENTRY.matcher(line.strip());
      boolean isExact =
          entry.matches()
              && GuestPaths.encode(entry.group(4)).length == Integer.parseInt(entry.group(3))
              && !entry.group(2).equals("unknown");
      if (!isExact) {
        if (line.matches("\\d+\\s+\\d+\\s.*")) skipped.run();
        continue;
      }
      String name = entry.group(4);
      Optional<Kind> kind =
          switch (entry.group(2)) {
            case "regular" -> Optional.of(Kind.FILE);
            case "directory" -> Optional.of(Kind.DIRECTORY);
            case "symlink" -> Optional.of(Kind.LINK);
            default -> Optional.empty();
          };
      // A guest can put any name in a directory, even one that would escape the target directory.
      boolean isName = !name.isEmpty() && !name.contains("/") && GuestPaths.isNormal(name);
      if (kind.isPresent() && isName)
        entries.add(new Named(name, Long.parseLong(entry.group(1)), kind.get()));
    }
    return entries;
  }

  private List<Inode> inodes(List<Named> entries) throws IOException, InterruptedException {
    List<Inode> found = new ArrayList<>();
    List<String> commands = new ArrayList<>();
    for (Named entry : entries) {
      commands.add("echo ==");
      commands.add("inode " + entry.inode());
      commands.add("p core.size core.mode core.mtime.sec");
      if (entry.kind() == Kind.FILE) commands.add("bmap");
      if (entry.kind() == Kind.LINK) commands.add("p u3.symlink");
    }
    for (String line : ask(commands)) {
      if (line.strip().equals("==")) found.add(new Inode(new HashMap<>(), new ArrayList<>()));
      else if (!found.isEmpty()) {
        field(line, found.getLast().fields());
        Matcher extent = EXTENT.matcher(line.strip());
        if (extent.matches())
          found
              .getLast()
              .extents()
              .add(
                  new Extent(
                      Long.parseLong(extent.group(1)),
                      Long.parseLong(extent.group(2)),
                      Long.parseLong(extent.group(3)),
                      Long.parseLong(extent.group(4)),
                      !extent.group(5).equals("0")));
      }
    }
    if (found.size() != entries.size())
      throw new IOException(
          "xfs_db returned %d of %d files".formatted(found.size(), entries.size()));
    return found;
  }

  private Optional<Named> find(String path) throws IOException, InterruptedException {
    Named at = new Named("", superblock().number("rootino"), Kind.DIRECTORY);
    for (String name : path.isEmpty() ? List.<String>of() : List.of(path.split("/"))) {
      if (at.kind() != Kind.DIRECTORY) return Optional.empty();
      Optional<Named> next =
          directory(at.inode()).stream().filter(entry -> entry.name().equals(name)).findFirst();
      if (next.isEmpty()) return next;
      at = next.get();
    }
    return Optional.of(at);
  }

  @Override
  public Optional<List<FileEntry>> list(String path) throws IOException, InterruptedException {
    Optional<Named> found = find(path);
    if (found.isEmpty()) return Optional.empty();
    boolean isDirectory = found.get().kind() == Kind.DIRECTORY;
    List<Named> names = isDirectory ? directory(found.get().inode()) : List.of(found.get());
    String above = isDirectory ? path : path.substring(0, Math.max(0, path.lastIndexOf('/')));
    List<FileEntry> entries = new ArrayList<>();
    for (List<Named> some : batches(names)) {
      List<Inode> inodes = inodes(some);
      for (int i = 0; i < some.size(); i++)
        entries.add(entry(below(above, some.get(i).name()), some.get(i), inodes.get(i)));
    }
    return Optional.of(entries);
  }

  private static List<List<Named>> batches(List<Named> names) {
    return names.stream().gather(Gatherers.windowFixed(FILES_AT_ONCE)).toList();
  }

  private static String below(String directory, String name) {
    return directory.isEmpty() ? name : directory + "/" + name;
  }

  private static FileEntry entry(String path, Named named, Inode inode) {
    return new FileEntry(
        path, named.kind(), inode.number("core.size"), inode.modified(), inode.link());
  }

  @Override
  public Optional<String> copy(String path, FileSink sink)
      throws RefusedException, IOException, InterruptedException {
    Named found =
        find(path).orElseThrow(() -> new IOException("/%s cannot be found again".formatted(path)));
    try (FileChannel content = FileChannel.open(disk)) {
      Copying copying = new Copying(content, superblock(), sink);
      copying.copy(found, inodes(List.of(found)).getFirst(), "");
      return copying.problems.isEmpty()
          ? Optional.empty()
          : Optional.of(String.join("; ", copying.problems));
    }
  }

  private final class Copying {
    private static final int PROBLEMS_MAX = 10;
    private static final int DEPTH_MAX = 256;

    private final FileChannel content;
    private final long blockBytes;
    private final long groupBlocks;
    private final FileSink sink;
    private final ByteBuffer buffer = ByteBuffer.allocate(COPY_BYTES);
    private final Set<String> problems = new LinkedHashSet<>();

    /** The directories above the current entry, because a damaged file system may have loops. */
    private final Set<Long> above = new HashSet<>();

    Copying(FileChannel content, Inode superblock, FileSink sink) {
      this.content = content;
      this.blockBytes = superblock.number("blocksize");
      this.groupBlocks = superblock.number("agblocks");
      this.sink = sink;
    }

    void copy(Named named, Inode inode, String path)
        throws RefusedException, IOException, InterruptedException {
      if (!GuestPaths.isNormal(path) || above.size() > DEPTH_MAX)
        problem(path, "the path is too long");
      else if (above.contains(named.inode())) problem(path, "a directory that contains itself");
      else if (named.kind() == Kind.LINK && inode.link().isEmpty())
        problem(path, "a link whose target cannot be read");
      else {
        sink.begin(entry(path, named, inode), inode.permissions());
        if (named.kind() == Kind.DIRECTORY) children(named, path);
        if (named.kind() == Kind.FILE) file(inode, path);
      }
    }

    private void problem(String path, String what) {
      if (problems.size() < PROBLEMS_MAX) problems.add("./%s: %s".formatted(path, what));
    }

    private void children(Named named, String path)
        throws RefusedException, IOException, InterruptedException {
      above.add(named.inode());
      for (List<Named> some :
          batches(
              directory(
                  named.inode(),
                  () -> problem(path, "an entry whose name or type cannot be read")))) {
        List<Inode> inodes = inodes(some);
        for (int i = 0; i < some.size(); i++)
          copy(some.get(i), inodes.get(i), below(path, some.get(i).name()));
      }
      above.remove(named.inode());
    }

    /** Sends zeroes for holes, and for data that cannot be read. */
    private void file(Inode inode, String path)
        throws RefusedException, IOException, InterruptedException {
      long size = inode.number("core.size");
      long done = 0;
      for (Extent extent : inode.extents()) {
        long at = extent.offset() * blockBytes;
        if (extent.unwritten() || at >= size) continue;
        if (at < done) {
          problem(path, "its extents overlap");
          continue;
        }
        if (at > done) sink.zeroes(at - done);
        long from = (extent.group() * groupBlocks + extent.block()) * blockBytes;
        done = at + send(from, Math.min(extent.count() * blockBytes, size - at), path);
      }
      if (done < size) sink.zeroes(size - done);
    }

    /** Returns the number of bytes that could be read. */
    private long send(long from, long length, String path)
        throws RefusedException, IOException, InterruptedException {
      long done = 0;
      while (done < length) {
        buffer.clear().limit((int) Math.min(COPY_BYTES, length - done));
        try {
          if (from < 0 || content.read(buffer, from + done) <= 0)
            throw new IOException("the file's data is beyond the end of the disk");
        } catch (IOException e) {
          problem(path, String.valueOf(e.getMessage()));
          break;
        }
        done += buffer.flip().remaining();
        sink.bytes(buffer);
      }
      return done;
    }
  }
}
