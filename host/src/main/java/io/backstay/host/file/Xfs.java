package io.backstay.host.file;

import io.backstay.host.file.FileEntry.Kind;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermission;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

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
      Pattern.compile("\\d+\\s+(\\d+)\\s+(\\w+)\\s+0x[0-9a-f]+\\s+(\\d+) (.*) \\(\\w+\\)");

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
            disk.getParent(),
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
          .map(quoted -> quoted.replaceAll("^\"|\"$", ""));
    }

    Set<PosixFilePermission> permissions() {
      String octal = fields.getOrDefault("core.mode", "0");
      int mode = octal.matches("[0-7]{1,7}") ? Integer.parseInt(octal, 8) : 0;
      Set<PosixFilePermission> permissions = EnumSet.noneOf(PosixFilePermission.class);
      PosixFilePermission[] all = PosixFilePermission.values();
      for (int i = 0; i < all.length; i++)
        if ((mode >> (all.length - 1 - i) & 1) == 1) permissions.add(all[i]);
      return permissions;
    }
  }

  /** Offsets and counts are in blocks. */
  private record Extent(long offset, long group, long block, long count, boolean unwritten) {}

  private List<String> ask(List<String> commands) throws IOException, InterruptedException {
    List<String> arguments = new ArrayList<>(List.of("-r", "-f"));
    for (String command : commands) arguments.addAll(List.of("-c", command));
    arguments.add(disk.toString());
    List<String> lines = new ArrayList<>();
    UnprivilegedUser.Ended ended =
        sandboxUser.run(disk.getParent(), lines::add, "xfs_db", arguments.toArray(String[]::new));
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
   *     its name is not UTF-8 or contains a line break
   */
  private List<Named> directory(long inode, Runnable skipped)
      throws IOException, InterruptedException {
    List<Named> entries = new ArrayList<>();
    for (String line : ask(List.of("inode " + inode, "ls"))) {
      Matcher entry = ENTRY.matcher(line.strip());
      boolean isExact =
          entry.matches()
              && entry.group(4).getBytes(StandardCharsets.UTF_8).length
                  == Integer.parseInt(entry.group(3))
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
      boolean isName = !name.isEmpty() && !name.contains("/") && !Set.of(".", "..").contains(name);
      if (kind.isPresent() && isName)
        entries.add(new Named(name, Long.parseLong(entry.group(1)), kind.get()));
    }
    return entries;
  }

  private List<Inode> inodes(List<Named> entries) throws IOException, InterruptedException {
    List<Inode> found = new ArrayList<>();
    for (int from = 0; from < entries.size(); from += FILES_AT_ONCE) {
      List<String> commands = new ArrayList<>();
      for (Named entry : entries.subList(from, Math.min(entries.size(), from + FILES_AT_ONCE))) {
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
    List<Inode> inodes = inodes(names);
    String above = isDirectory ? path : path.substring(0, Math.max(0, path.lastIndexOf('/')));
    List<FileEntry> entries = new ArrayList<>();
    for (int i = 0; i < names.size(); i++)
      entries.add(
          new FileEntry(
              (above.isEmpty() ? "" : above + "/") + names.get(i).name(),
              names.get(i).kind(),
              inodes.get(i).number("core.size"),
              inodes.get(i).modified(),
              inodes.get(i).link()));
    return Optional.of(entries);
  }

  @Override
  public Optional<String> extract(String path, Path into) throws IOException, InterruptedException {
    Optional<Named> found = find(path);
    if (found.isEmpty()) return Optional.empty();
    Path target = into.resolve(path);
    if (!path.isEmpty()) Files.createDirectories(target.getParent());
    Map<String, String> problems = new LinkedHashMap<>();
    try (FileChannel content = FileChannel.open(disk)) {
      Copying copying = new Copying(content, superblock(), problems, new HashSet<>());
      if (found.get().kind() == Kind.DIRECTORY) copying.directory(found.get(), target);
      else copying.entry(found.get(), inodes(List.of(found.get())).getFirst(), target);
    }
    return problems.isEmpty() ? Optional.empty() : Optional.of(problems.toString());
  }

  /**
   * @param problems the problems found, by path
   * @param seen directories already visited, because a damaged file system may have loops
   */
  private final class Copying {
    private final FileChannel content;
    private final long blockBytes;
    private final long groupBlocks;
    private final Map<String, String> problems;
    private final Set<Long> seen;

    Copying(FileChannel content, Inode superblock, Map<String, String> problems, Set<Long> seen) {
      this.content = content;
      this.blockBytes = superblock.number("blocksize");
      this.groupBlocks = superblock.number("agblocks");
      this.problems = problems;
      this.seen = seen;
    }

    void directory(Named named, Path to) throws IOException, InterruptedException {
      if (!seen.add(named.inode())) {
        problems.put(to.toString(), "a directory that contains itself");
        return;
      }
      if (!Files.isDirectory(to)) Files.createDirectory(to);
      List<Named> entries =
          Xfs.this.directory(
              named.inode(),
              () -> problems.put(to.toString(), "an entry whose name or type cannot be read"));
      List<Inode> inodes = inodes(entries);
      for (int i = 0; i < entries.size(); i++)
        entry(entries.get(i), inodes.get(i), to.resolve(entries.get(i).name()));
    }

    void entry(Named named, Inode inode, Path to) throws IOException, InterruptedException {
      try {
        switch (named.kind()) {
          case DIRECTORY -> directory(named, to);
          case LINK -> {
            if (inode.link().isPresent()) Files.createSymbolicLink(to, Path.of(inode.link().get()));
            else problems.put(to.toString(), "a link whose target cannot be read");
            return;
          }
          case FILE -> file(inode, to);
        }
        if (inode.modified().isPresent())
          Files.setLastModifiedTime(to, FileTime.from(inode.modified().get()));
        Files.setPosixFilePermissions(to, inode.permissions());
      } catch (IOException e) {
        problems.put(to.toString(), String.valueOf(e.getMessage()));
      }
    }

    /** Never writes to an existing file, whether directly or through a link. */
    private void file(Inode inode, Path to) throws IOException {
      long size = inode.number("core.size");
      try (FileChannel file =
          FileChannel.open(
              to,
              StandardOpenOption.CREATE_NEW,
              StandardOpenOption.WRITE,
              StandardOpenOption.SPARSE)) {
        for (Extent extent : inode.extents()) {
          if (extent.unwritten()) continue;
          long from = (extent.group() * groupBlocks + extent.block()) * blockBytes;
          long at = extent.offset() * blockBytes;
          copy(file, from, at, Math.min(extent.count() * blockBytes, size - at));
        }
        if (size > 0 && file.size() < size) file.write(ByteBuffer.allocate(1), size - 1);
      }
    }

    private void copy(FileChannel file, long from, long to, long length) throws IOException {
      ByteBuffer buffer = ByteBuffer.allocate(COPY_BYTES);
      for (long done = 0; done < length; ) {
        buffer.clear().limit((int) Math.min(COPY_BYTES, length - done));
        int read = content.read(buffer, from + done);
        if (read <= 0) throw new IOException("the file's data is beyond the end of the disk");
        buffer.flip();
        while (buffer.hasRemaining()) file.write(buffer, to + done + buffer.position());
        done += read;
      }
    }
  }
}
