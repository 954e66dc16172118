package io.backstay.dqlite;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.wire.DqliteFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.SeekableByteChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.SecureDirectoryStream;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * A node's directory on its own host, and the steps that replace it with a recovered one.
 *
 * <pre>
 *   global                       the files of the node
 *   global.recovered-3f2a91bc    the new ones, until all nodes have theirs
 *   global.old-3f2a91bc          the old ones; never deleted
 * </pre>
 *
 * <p>The old directories of all nodes are quarantined before the first new one is installed.
 * Otherwise, two old nodes that find each other could overwrite the recovered data. Each step is
 * idempotent, because the directory names show which steps are complete.
 */
public final class NodeDirectoryReplacer {
  private static final String RECOVERED = ".recovered-";
  private static final String OLD = ".old-";
  private static final Integer ROOT = 0;
  private static final int STICKY = 01000;
  private static final int OTHERS_WRITE = 02;

  /** The files may contain secrets. The old directory's mode is applied only at the end. */
  private static final FileAttribute<Set<PosixFilePermission>> FOR_OWNER =
      PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------"));

  private static final Set<OpenOption> CONTINUE_OPTIONS =
      Set.of(StandardOpenOption.CREATE, StandardOpenOption.WRITE, LinkOption.NOFOLLOW_LINKS);

  private static final Set<OpenOption> TRUNCATE_OPTIONS =
      Set.of(
          StandardOpenOption.CREATE,
          StandardOpenOption.WRITE,
          StandardOpenOption.TRUNCATE_EXISTING,
          LinkOption.NOFOLLOW_LINKS);

  private final Path home;
  private final WriterLookup writerLookup;

  /** Finds the processes that write to a file. */
  public interface WriterLookup {
    /** The process that is writing to the file, such as "process 4711 (lxd)". */
    Optional<String> findWriter(Path file) throws IOException;
  }

  private NodeDirectoryReplacer(Path home, WriterLookup writerLookup) {
    this.home = home;
    this.writerLookup = writerLookup;
  }

  /**
   * Finds the node's directory. The path may be a link.
   *
   * @throws BackstayException if the directory is missing, or a node is running in it
   */
  public static NodeDirectoryReplacer resolveForStoppedNode(Path path, WriterLookup writerLookup)
      throws IOException, BackstayException {
    if (!Files.isDirectory(path)) throw notFound(path);
    NodeDirectoryReplacer found = resolveAllowingMissing(path, writerLookup);
    found.requireTrustedParents();
    found.requireUnused(found.home);
    if (found.listNodeFiles().isEmpty())
      throw ErrorCode.NOT_FOUND
          .exception("this is not a dqlite node directory")
          .found("%s contains no dqlite files, such as metadata1 or open-1".formatted(path))
          .next("specify the directory that contains these files");
    return found;
  }

  /**
   * Like {@link #resolveForStoppedNode}, but the directory may be missing, because it may have been
   * quarantined.
   */
  public static NodeDirectoryReplacer resolveAllowingMissing(Path path, WriterLookup writerLookup)
      throws IOException {
    Path target =
        Files.isSymbolicLink(path) ? path.resolveSibling(Files.readSymbolicLink(path)) : path;
    Path parent = target.toAbsolutePath().normalize().getParent();
    if (parent == null || !Files.isDirectory(parent))
      return new NodeDirectoryReplacer(path, writerLookup);
    return new NodeDirectoryReplacer(
        parent.toRealPath().resolve(target.getFileName()), writerLookup);
  }

  private static BackstayException notFound(Path path) throws IOException {
    List<String> old = new ArrayList<>();
    Path parent = path.toAbsolutePath().getParent();
    if (parent != null && Files.isDirectory(parent)) {
      try (Stream<Path> beside = Files.list(parent)) {
        beside
            .map(Path::toString)
            .filter(name -> name.startsWith(path + OLD))
            .sorted()
            .forEach(old::add);
      }
    }
    ErrorInfo error =
        ErrorInfo.of(ErrorCode.NOT_FOUND, "the directory does not exist")
            .found("nothing at " + path)
            .next("specify the directory that contains the files metadata1 and open-1");
    return new BackstayException(
        old.isEmpty()
            ? error
            : error
                .found(
                    "an interrupted recovery renamed the directory to: " + String.join(", ", old))
                .next("rename %s to %s, then rerun the command".formatted(old.getLast(), path)));
  }

  public Path path() {
    return home;
  }

  /** The path to which a recovery moves the old directory. */
  public static String oldPath(String path, String run) {
    return path + OLD + run;
  }

  private Path oldPath(String run) {
    return Path.of(oldPath(home.toString(), run));
  }

  private Path recoveredPath(String run) {
    return Path.of(home + RECOVERED + run);
  }

  private void requireUnused(Path directory) throws IOException, BackstayException {
    for (Path file : all(directory)) {
      Optional<String> user = writerLookup.findWriter(file);
      if (user.isPresent())
        throw ErrorCode.IN_USE
            .exception("a node is still running in this directory")
            .found("%s writes to %s".formatted(user.get(), file))
            .next("stop the application on every host in the cluster, then rerun the command");
    }
  }

  private static List<Path> all(Path directory) throws IOException {
    try (Stream<Path> files = Files.list(directory)) {
      return files
          .filter(file -> Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS))
          .sorted()
          .toList();
    }
  }

  /** The files that a recovery reads, sorted by name. */
  public List<DqliteFile> listNodeFiles() throws IOException {
    List<DqliteFile> files = new ArrayList<>();
    for (Path file : all(home)) {
      String name = file.getFileName().toString();
      if (DqliteFile.isNodeFile(name)) files.add(new DqliteFile(name, Files.size(file)));
    }
    return files;
  }

  /** A value that changes whenever the node writes or starts. */
  public String readChangeStamp() throws IOException {
    StringBuilder text = new StringBuilder();
    for (Path file : all(home))
      text.append(file.getFileName())
          .append(' ')
          .append(Files.size(file))
          .append(' ')
          .append(Files.getLastModifiedTime(file).toInstant())
          .append('\n');
    try {
      byte[] hash =
          MessageDigest.getInstance("SHA-256")
              .digest(text.toString().getBytes(StandardCharsets.UTF_8));
      return HexFormat.of().formatHex(hash);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Reads up to {@code bytesMax} bytes of a file, starting at an offset. */
  public byte[] readFileRange(String file, long offset, int bytesMax) throws IOException {
    try (FileChannel in =
        FileChannel.open(
            home.resolve(DqliteFile.requireValidName(file)),
            StandardOpenOption.READ,
            LinkOption.NOFOLLOW_LINKS)) {
      ByteBuffer part =
          ByteBuffer.allocate((int) Math.max(0, Math.min(bytesMax, in.size() - offset)));
      while (part.hasRemaining() && in.read(part, offset + part.position()) >= 0) {}
      part.flip();
      byte[] bytes = new byte[part.remaining()];
      part.get(bytes);
      return bytes;
    }
  }

  /**
   * Writes a part of a file to the new directory. The first part replaces an existing file. {@link
   * #quarantineOld} makes the files durable.
   */
  public void writeRecoveredFilePart(String run, String file, long offset, byte[] part)
      throws IOException, BackstayException {
    String name = DqliteFile.requireValidName(file);
    // The step is not approved yet, so require a real node directory next to the new one.
    boolean isNode = Files.isDirectory(home) && !listNodeFiles().isEmpty();
    if (!isNode && !Files.exists(oldPath(run))) throw notFound(home);
    Path made = recoveredPath(run);
    requireTrustedParents();
    requireNoLink(made);
    if (!Files.exists(made)) Files.createDirectory(made, FOR_OWNER);
    // Do not follow links: another user could replace the directory at this moment.
    try (DirectoryStream<Path> parent = Files.newDirectoryStream(made.getParent());
        SecureDirectoryStream<Path> directory =
            ((SecureDirectoryStream<Path>) parent)
                .newDirectoryStream(made.getFileName(), LinkOption.NOFOLLOW_LINKS);
        SeekableByteChannel out =
            directory.newByteChannel(
                Path.of(name), offset == 0 ? TRUNCATE_OPTIONS : CONTINUE_OPTIONS)) {
      out.position(offset);
      ByteBuffer bytes = ByteBuffer.wrap(part);
      while (bytes.hasRemaining()) out.write(bytes);
    }
  }

  /**
   * Refuses to continue if another user can rename entries in a parent directory. That user could
   * redirect the secrets we copy, or feed their own data to the cluster.
   */
  private void requireTrustedParents() throws IOException, BackstayException {
    Object user = Files.getAttribute(Path.of("/proc/self"), "unix:uid");
    for (Path at = home.getParent(); at != null; at = at.getParent()) {
      Object owner = Files.getAttribute(at, "unix:uid");
      boolean isOthers = !owner.equals(ROOT) && !owner.equals(user);
      if (!isOthers && !isWritableByOthers(at)) continue;
      throw ErrorCode.UNUSABLE_PATH
          .exception("another user could replace this directory")
          .attempted("recover the dqlite node in " + home)
          .found(
              isOthers
                  ? "%s belongs to %s".formatted(at, Files.getOwner(at).getName())
                  : "all users can write to " + at)
          .next(
              "copy all node directories to a location that only you can write to, then"
                  + " run 'backstay dqlite recover' without --in-place");
    }
  }

  /** In a sticky directory such as /tmp, users cannot rename each other's files. */
  private static boolean isWritableByOthers(Path directory) throws IOException {
    int mode = (int) Files.getAttribute(directory, "unix:mode");
    return (mode & OTHERS_WRITE) != 0 && (mode & STICKY) == 0;
  }

  /** Refuses a link: another user could have planted it to redirect our writes. */
  private static void requireNoLink(Path made) throws BackstayException {
    if (!Files.isSymbolicLink(made)) return;
    throw ErrorCode.UNUSABLE_PATH
        .exception("there is a link where the new directory should be")
        .found(made.toString())
        .next("find out who created the link, remove it, then rerun the command");
  }

  /**
   * Checks that the new directory is complete, and renames the old one.
   *
   * @param state the old directory's state when it was read
   * @param end the end of the log in the new directory
   */
  public void quarantineOld(String run, String state, RaftPosition end)
      throws IOException, BackstayException {
    if (Files.exists(oldPath(run))) return;
    requireNoLink(recoveredPath(run));
    requireUnused(home);
    if (!readChangeStamp().equals(state))
      throw ErrorCode.VERSION_CONFLICT
          .exception("the node has run since its files were read")
          .found("changed files in " + home)
          .next("stop the application on every host in the cluster, then rerun the command");
    NodeDirectoryCopy made = NodeDirectoryReader.read(recoveredPath(run));
    if (!made.damages().isEmpty() || !made.endPosition().equals(end))
      throw ErrorCode.CORRUPT
          .exception("the new directory differs from what was sent")
          .found(
              "%s ends at %s instead of %s: %s"
                  .formatted(made.directory(), made.endPosition(), end, made.damages()))
          .next("repeat the command");
    adopt(recoveredPath(run));
    Files.move(home, oldPath(run));
    sync(home.getParent());
    try {
      requireUnused(oldPath(run));
    } catch (BackstayException e) {
      Files.move(oldPath(run), home); // The node was started in the meantime.
      throw e;
    }
  }

  /** Copies certificates and similar files to the new directory, preserving the owner. */
  private void adopt(Path made) throws IOException {
    List<Path> own = all(home);
    for (Path file : own) {
      Path target = made.resolve(file.getFileName());
      if (!ClusterRebuilder.isOldStateFile(file.getFileName().toString()))
        Files.copy(
            file, target, StandardCopyOption.REPLACE_EXISTING, StandardCopyOption.COPY_ATTRIBUTES);
    }
    for (Path file : all(made)) {
      Path model = home.resolve(file.getFileName());
      copyOwnerAndMode(Files.exists(model) ? model : own.getFirst(), file);
      sync(file);
    }
    copyOwnerAndMode(home, made);
    sync(made);
  }

  private static void copyOwnerAndMode(Path model, Path file) throws IOException {
    for (String attribute : List.of("unix:uid", "unix:gid", "unix:mode")) {
      Object wanted = Files.getAttribute(model, attribute);
      if (!Files.getAttribute(file, attribute).equals(wanted))
        Files.setAttribute(file, attribute, wanted);
    }
  }

  /** Whether the new directory still needs its final rename. */
  public boolean isInstallPending(String run) {
    return Files.exists(recoveredPath(run), LinkOption.NOFOLLOW_LINKS);
  }

  /** Renames the new directory to the old directory's original name. */
  public void installRecovered(String run) throws IOException, BackstayException {
    Path made = recoveredPath(run);
    if (!Files.exists(oldPath(run)))
      throw ErrorCode.WRONG_STATE
          .exception("the old directory was not renamed")
          .found("no " + oldPath(run));
    if (!Files.exists(made)) return;
    if (Files.exists(home))
      throw ErrorCode.ALREADY_EXISTS
          .exception("the application was started too early")
          .found("it has created " + home)
          .next("stop the application and rename that directory");
    Files.move(made, home);
    sync(home.getParent());
  }

  /**
   * Restores the old directory, and deletes the new one. Does nothing after {@link
   * #installRecovered}.
   */
  public void rollBack(String run) throws IOException {
    if (Files.exists(oldPath(run)) && !Files.exists(home)) Files.move(oldPath(run), home);
    Path made = recoveredPath(run);
    if (!Files.exists(made)) return;
    try (Stream<Path> files = Files.walk(made)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) Files.delete(file);
    }
    sync(home.getParent());
  }

  private static void sync(Path file) throws IOException {
    try (FileChannel opened = FileChannel.open(file, StandardOpenOption.READ)) {
      opened.force(true);
    }
  }
}
