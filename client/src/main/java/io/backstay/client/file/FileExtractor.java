package io.backstay.client.file;

import io.backstay.device.PathHandle;
import io.backstay.files.FileEntry;
import io.backstay.files.FileSink;
import io.backstay.files.GuestPaths;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import java.io.Closeable;
import java.io.IOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributeView;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Writes a copy of a file or directory to this host. The copy gets its final name only when it is
 * complete, so an interrupted copy never looks complete.
 *
 * <p>Whatever the archive sends, nothing is written outside the copy: it is built in a private
 * directory, nothing in it is ever replaced, and every parent of an entry must be a real directory.
 */
public final class FileExtractor implements FileSink, Closeable {
  private static final String INCOMPLETE = ".incomplete";

  /** Further files with several names become separate copies. */
  private static final int LINKED_MAX = 200_000;

  /** Linux's limit for a path, less the work directory and the suffix of a repeated name. */
  private static final int PATH_BYTES_MAX = 4000;

  private final Path target;
  private final PathHandle parent;
  private final PathHandle work;
  private final Path top;

  /** Their times and permissions are set last, children first. */
  private final NavigableMap<Path, Attributes> directories = new TreeMap<>();

  /** The first name of each file that has several, by inode. */
  private final Map<String, Path> linked = new HashMap<>();

  /**
   * Whether the content that arrives belongs to a skipped file, or to a link that already has it.
   */
  private boolean isDiscarding;

  private Optional<OpenFile> writing = Optional.empty();
  private Optional<String> renamed = Optional.empty();
  private Optional<String> skipped = Optional.empty();
  private long files;
  private long bytes;

  private record Attributes(Optional<Instant> modified, int mode) {}

  private record OpenFile(SparseFileWriter file, Path path, Attributes attributes) {}

  private FileExtractor(Path target, PathHandle parent, PathHandle work) {
    this.target = target;
    this.parent = parent;
    this.work = work;
    this.top = work.descriptorPath().resolve("copy");
  }

  /**
   * @param directory created if it does not exist
   * @param name name of the file or directory to create in it
   */
  public static FileExtractor create(Path directory, String name)
      throws IOException, BackstayException {
    Path target = directory.resolve(localPath(name));
    if (Files.exists(target, LinkOption.NOFOLLOW_LINKS))
      throw ErrorCode.ALREADY_EXISTS
          .exception("a file or directory with this name already exists")
          .attempted("copy a file to " + target)
          .next("choose another directory, or move %s elsewhere".formatted(target));
    PathHandle parent = PathHandle.createDirectories(directory);
    try {
      return new FileExtractor(target, parent, parent.createPrivateSubdirectory(".backstay-"));
    } catch (IOException e) {
      parent.close();
      throw e;
    }
  }

  /** Only a URI can give a path arbitrary bytes, whatever the locale. */
  private static Path localPath(String path) throws IOException {
    if (path.isEmpty() || path.indexOf(0) >= 0)
      throw new IOException("a link has an invalid target");
    if (path.chars().allMatch(c -> c < 0x80)) return Path.of(path);
    StringBuilder uri = new StringBuilder("file://");
    for (String name : path.split("/"))
      if (!name.isEmpty())
        uri.append('/').append(HexFormat.of().withPrefix("%").formatHex(GuestPaths.encode(name)));
    Path absolute = Path.of(URI.create(uri.toString()));
    return path.startsWith("/") ? absolute : absolute.subpath(0, absolute.getNameCount());
  }

  @Override
  public void beginEntry(FileEntry entry, int mode) throws IOException {
    finishFile();
    if (skip(entry)) return;
    Path path = place(entry.path());
    Attributes attributes = new Attributes(entry.modified(), mode);
    switch (entry.kind()) {
      case DIRECTORY -> directories.put(directory(path), attributes);
      case LINK -> link(entry);
      case FILE -> {
        Path free = unusedPath(entry);
        writing = Optional.of(new OpenFile(new SparseFileWriter(free), free, attributes));
        files++;
        bytes += entry.sizeBytes();
      }
    }
  }

  /** One user's deep tree must not keep the other files from being restored. */
  private boolean skip(FileEntry entry) {
    isDiscarding = GuestPaths.encode(entry.path()).length > PATH_BYTES_MAX;
    if (isDiscarding && skipped.isEmpty())
      skipped = Optional.of(GuestPaths.skippedMessage(entry.path()));
    return isDiscarding;
  }

  private void link(FileEntry entry) throws IOException {
    Path link = Files.createSymbolicLink(unusedPath(entry), localPath(entry.link().orElse("")));
    if (entry.modified().isPresent())
      Files.getFileAttributeView(link, BasicFileAttributeView.class, LinkOption.NOFOLLOW_LINKS)
          .setTimes(FileTime.from(entry.modified().get()), null, null);
  }

  @Override
  public void beginHardLink(FileEntry entry, int mode, String inode) throws IOException {
    finishFile();
    if (skip(entry)) return;
    isDiscarding = linked.containsKey(inode) && tryLink(unusedPath(entry), linked.get(inode));
    if (isDiscarding) {
      files++;
      bytes += entry.sizeBytes();
      return;
    }
    beginEntry(entry, mode);
    if (linked.size() < LINKED_MAX) writing.ifPresent(file -> linked.put(inode, file.path()));
  }

  /** False if the target has no hard links, like FAT, or allows no more of them. */
  private static boolean tryLink(Path link, Path existing) throws IOException {
    try {
      Files.createLink(link, existing);
      return true;
    } catch (FileSystemException e) {
      return false;
    }
  }

  /** Creates the parents of an entry, and returns its path. */
  private Path place(String path) throws IOException {
    if (!GuestPaths.isNormalized(path))
      throw new IOException("'%s' is outside the copy".formatted(path));
    Path at = top;
    if (!path.isEmpty()) for (Path name : localPath(path)) at = directory(at).resolve(name);
    return at;
  }

  private static Path directory(Path path) throws IOException {
    if (Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS)) return path;
    if (Files.exists(path, LinkOption.NOFOLLOW_LINKS))
      throw new IOException(
          "'%s' is not a directory in the restore point".formatted(path.getFileName()));
    return Files.createDirectory(path);
  }

  /** Two names can be equal here: 7-Zip replaces line breaks, and the target may ignore case. */
  private Path unusedPath(FileEntry entry) throws IOException {
    Path path = place(entry.path());
    for (int i = 2; !entry.path().isEmpty() && Files.exists(path, LinkOption.NOFOLLOW_LINKS); i++) {
      path = place(entry.path() + "~" + i);
      renamed =
          Optional.of(
              "several entries have the name '%s'; the later ones got a suffix such as ~2"
                  .formatted(entry.path()));
    }
    return path;
  }

  @Override
  public void write(ByteBuffer data) throws IOException {
    if (!isDiscarding) writing.orElseThrow().file().write(data);
  }

  @Override
  public void writeZeroes(long lengthBytes) {
    if (!isDiscarding) writing.orElseThrow().file().skip(lengthBytes);
  }

  private void finishFile() throws IOException {
    isDiscarding = false;
    if (writing.isEmpty()) return;
    try (SparseFileWriter file = writing.get().file()) {
      file.finish();
      applyAttributes(writing.get().attributes(), writing.get().path());
    } finally {
      writing = Optional.empty();
    }
  }

  /** A copy is never writable for everybody, whatever the guest allowed. */
  private static void applyAttributes(Attributes attributes, Path path) throws IOException {
    if (attributes.modified().isPresent())
      Files.setLastModifiedTime(path, FileTime.from(attributes.modified().get()));
    try {
      Files.setAttribute(path, "unix:mode", attributes.mode() & 0775);
    } catch (FileSystemException e) {
      // The target has no permissions, like FAT.
    }
  }

  @Override
  public void discardAllAndRestart() throws IOException {
    finishFile();
    delete(top);
    directories.clear();
    linked.clear();
    renamed = Optional.empty();
    skipped = Optional.empty();
    files = 0;
    bytes = 0;
  }

  /**
   * @param problem which data is missing or incomplete, if any
   */
  public record CopyResult(Path to, long files, long bytes, Optional<String> problem) {}

  /** Gives the copy its name, which shows whether there was a problem. */
  public CopyResult finish(Optional<String> reported) throws IOException {
    Optional<String> problem = reported.or(() -> skipped).or(() -> renamed);
    finishFile();
    if (!Files.exists(top, LinkOption.NOFOLLOW_LINKS))
      throw new IOException("nothing could be read" + problem.map(": %s"::formatted).orElse(""));
    Optional<Attributes> ofTop = Optional.ofNullable(directories.remove(top));
    for (var directory : directories.descendingMap().entrySet())
      applyAttributes(directory.getValue(), directory.getKey());
    Path to =
        problem.isEmpty()
            ? target
            : target.resolveSibling(localPath(target.getFileName() + INCOMPLETE));
    // A directory can only be moved while it is writable. After the move, its name may be replaced.
    try (PathHandle directory = ofTop.isPresent() ? work.openSubdirectory("copy") : null) {
      Files.move(top, parent.descriptorPath().resolve(to.getFileName()));
      if (directory != null) applyAttributes(ofTop.get(), directory.descriptorPath());
    }
    return new CopyResult(to, files, bytes, problem);
  }

  @Override
  public void close() throws IOException {
    if (writing.isPresent()) writing.get().file().close();
    try (parent;
        work) {
      delete(top);
      parent.deleteChild(Path.of(work.toString()).getFileName().toString());
    }
  }

  private static void delete(Path tree) throws IOException {
    if (!Files.exists(tree, LinkOption.NOFOLLOW_LINKS)) return;
    try (Stream<Path> all = Files.walk(tree)) {
      for (Path path : all.sorted(Comparator.reverseOrder()).toList()) Files.delete(path);
    }
  }
}
