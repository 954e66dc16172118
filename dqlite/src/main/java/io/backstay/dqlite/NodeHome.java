package io.backstay.dqlite;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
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
public final class NodeHome {
  private static final String RECOVERED = ".recovered-";
  private static final String OLD = ".old-";
  private static final Integer ROOT = 0;
  private static final int STICKY = 01000;
  private static final int OTHERS_WRITE = 02;

  /** The files may contain secrets. The old directory's mode is applied only at the end. */
  private static final FileAttribute<Set<PosixFilePermission>> FOR_OWNER =
      PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------"));

  private static final Set<OpenOption> FURTHER =
      Set.of(StandardOpenOption.CREATE, StandardOpenOption.WRITE, LinkOption.NOFOLLOW_LINKS);

  private static final Set<OpenOption> ANEW =
      Set.of(
          StandardOpenOption.CREATE,
          StandardOpenOption.WRITE,
          StandardOpenOption.TRUNCATE_EXISTING,
          LinkOption.NOFOLLOW_LINKS);

  private final Path home;
  private final Users users;

  /** Finds the processes that write to a file. */
  public interface Users {
    /** The process that is writing to the file, such as "process 4711 (lxd)". */
    Optional<String> of(Path file) throws IOException;
  }

  private NodeHome(Path home, Users users) {
    this.home = home;
    this.users = users;
  }

  /**
   * Finds the node's directory. The path may be a link.
   *
   * @throws RefusedException if the directory is missing, or a node is running in it
   */
  public static NodeHome find(Path path, Users users) throws IOException, RefusedException {
    if (!Files.isDirectory(path)) throw missing(path);
    NodeHome found = at(path, users);
    found.requireTrustedParents();
    found.requireUnused(found.home);
    if (found.files().isEmpty())
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_FOUND, "this is not a dqlite node directory")
              .found("%s contains no dqlite files, such as metadata1 or open-1".formatted(path))
              .next("specify the directory that contains these files"));
    return found;
  }

  /** Like {@link #find}, but the directory may be missing, because it may have been quarantined. */
  public static NodeHome at(Path path, Users users) throws IOException {
    Path target =
        Files.isSymbolicLink(path) ? path.resolveSibling(Files.readSymbolicLink(path)) : path;
    Path parent = target.toAbsolutePath().normalize().getParent();
    if (parent == null || !Files.isDirectory(parent)) return new NodeHome(path, users);
    return new NodeHome(parent.toRealPath().resolve(target.getFileName()), users);
  }

  private static RefusedException missing(Path path) throws IOException {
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
    Refusal refusal =
        Refusal.of(RefusalCode.NOT_FOUND, "the directory does not exist")
            .found("nothing at " + path)
            .next("specify the directory that contains the files metadata1 and open-1");
    return new RefusedException(
        old.isEmpty()
            ? refusal
            : refusal
                .found(
                    "an interrupted recovery renamed the directory to: " + String.join(", ", old))
                .next("rename %s to %s, then rerun the command".formatted(old.getLast(), path)));
  }

  public Path path() {
    return home;
  }

  /** The path to which a recovery moves the old directory. */
  public static String old(String path, String run) {
    return path + OLD + run;
  }

  private Path old(String run) {
    return Path.of(old(home.toString(), run));
  }

  private Path recovered(String run) {
    return Path.of(home + RECOVERED + run);
  }

  private void requireUnused(Path directory) throws IOException, RefusedException {
    for (Path file : all(directory)) {
      Optional<String> user = users.of(file);
      if (user.isPresent())
        throw new RefusedException(
            Refusal.of(RefusalCode.IN_USE, "a node is still running in this directory")
                .found("%s writes to %s".formatted(user.get(), file))
                .next("stop the application on every host in the cluster, then rerun the command"));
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
  public List<DqliteFile> files() throws IOException {
    List<DqliteFile> files = new ArrayList<>();
    for (Path file : all(home)) {
      String name = file.getFileName().toString();
      if (DqliteFile.isNodeFile(name)) files.add(new DqliteFile(name, Files.size(file)));
    }
    return files;
  }

  /** A value that changes whenever the node writes or starts. */
  public String state() throws IOException {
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
  public byte[] read(String file, long offset, int bytesMax) throws IOException {
    try (FileChannel in =
        FileChannel.open(
            home.resolve(DqliteFile.checkName(file)),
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
   * #setAside} makes the files durable.
   */
  public void write(String run, String file, long offset, byte[] part)
      throws IOException, RefusedException {
    String name = DqliteFile.checkName(file);
    // The step is not approved yet, so require a real node directory next to the new one (rule U2).
    boolean isNode = Files.isDirectory(home) && !files().isEmpty();
    if (!isNode && !Files.exists(old(run))) throw missing(home);
    Path made = recovered(run);
    requireTrustedParents();
    requireNoLink(made);
    if (!Files.exists(made)) Files.createDirectory(made, FOR_OWNER);
    // Do not follow links: another user could replace the directory at this moment.
    try (DirectoryStream<Path> parent = Files.newDirectoryStream(made.getParent());
        SecureDirectoryStream<Path> directory =
            ((SecureDirectoryStream<Path>) parent)
                .newDirectoryStream(made.getFileName(), LinkOption.NOFOLLOW_LINKS);
        SeekableByteChannel out =
            directory.newByteChannel(Path.of(name), offset == 0 ? ANEW : FURTHER)) {
      out.position(offset);
      ByteBuffer bytes = ByteBuffer.wrap(part);
      while (bytes.hasRemaining()) out.write(bytes);
    }
  }

  /**
   * Refuses to continue if another user can rename entries in a parent directory. That user could
   * redirect the secrets we copy, or feed their own data to the cluster (rule U5).
   */
  private void requireTrustedParents() throws IOException, RefusedException {
    Object user = Files.getAttribute(Path.of("/proc/self"), "unix:uid");
    for (Path at = home.getParent(); at != null; at = at.getParent()) {
      Object owner = Files.getAttribute(at, "unix:uid");
      boolean isOthers = !owner.equals(ROOT) && !owner.equals(user);
      if (!isOthers && !isOpen(at)) continue;
      throw new RefusedException(
          Refusal.of(RefusalCode.UNUSABLE_PATH, "another user could replace this directory")
              .attempted("recover the dqlite node in " + home)
              .found(
                  isOthers
                      ? "%s belongs to %s".formatted(at, Files.getOwner(at).getName())
                      : "all users can write to " + at)
              .next(
                  "copy all node directories to a location that only you can write to, then"
                      + " run 'backstay dqlite recover' without --in-place"));
    }
  }

  /** In a sticky directory such as /tmp, users cannot rename each other's files. */
  private static boolean isOpen(Path directory) throws IOException {
    int mode = (int) Files.getAttribute(directory, "unix:mode");
    return (mode & OTHERS_WRITE) != 0 && (mode & STICKY) == 0;
  }

  /** Refuses a link: another user could have planted it to redirect our writes (rule U5). */
  private static void requireNoLink(Path made) throws RefusedException {
    if (!Files.isSymbolicLink(made)) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.UNUSABLE_PATH, "there is a link where the new directory should be")
            .found(made.toString())
            .next("find out who created the link, remove it, then rerun the command"));
  }

  /**
   * Checks that the new directory is complete, and renames the old one.
   *
   * @param state the old directory's state when it was read
   * @param end the end of the log in the new directory
   */
  public void setAside(String run, String state, Position end)
      throws IOException, RefusedException {
    if (Files.exists(old(run))) return;
    requireNoLink(recovered(run));
    requireUnused(home);
    if (!state().equals(state))
      throw new RefusedException(
          Refusal.of(RefusalCode.VERSION_CONFLICT, "the node has run since its files were read")
              .found("changed files in " + home)
              .next("stop the application on every host in the cluster, then rerun the command"));
    NodeCopy made = CopyReader.read(recovered(run));
    if (!made.damages().isEmpty() || !made.end().equals(end))
      throw new RefusedException(
          Refusal.of(RefusalCode.CORRUPT, "the new directory differs from what was sent")
              .found(
                  "%s ends at %s instead of %s: %s"
                      .formatted(made.directory(), made.end(), end, made.damages()))
              .next("repeat the command"));
    adopt(recovered(run));
    Files.move(home, old(run));
    sync(home.getParent());
    try {
      requireUnused(old(run));
    } catch (RefusedException e) {
      Files.move(old(run), home); // The node was started in the meantime.
      throw e;
    }
  }

  /** Copies certificates and similar files to the new directory, preserving the owner. */
  private void adopt(Path made) throws IOException {
    List<Path> own = all(home);
    for (Path file : own) {
      Path target = made.resolve(file.getFileName());
      if (!Recovery.isOfNode(file.getFileName().toString()))
        Files.copy(
            file, target, StandardCopyOption.REPLACE_EXISTING, StandardCopyOption.COPY_ATTRIBUTES);
    }
    for (Path file : all(made)) {
      Path model = home.resolve(file.getFileName());
      likewise(Files.exists(model) ? model : own.getFirst(), file);
      sync(file);
    }
    likewise(home, made);
    sync(made);
  }

  private static void likewise(Path model, Path file) throws IOException {
    for (String attribute : List.of("unix:uid", "unix:gid", "unix:mode")) {
      Object wanted = Files.getAttribute(model, attribute);
      if (!Files.getAttribute(file, attribute).equals(wanted))
        Files.setAttribute(file, attribute, wanted);
    }
  }

  /** Whether the new directory still needs its final rename. */
  public boolean isToInstall(String run) {
    return Files.exists(recovered(run), LinkOption.NOFOLLOW_LINKS);
  }

  /** Renames the new directory to the old directory's original name. */
  public void install(String run) throws IOException, RefusedException {
    Path made = recovered(run);
    if (!Files.exists(old(run)))
      throw new RefusedException(
          Refusal.of(RefusalCode.WRONG_STATE, "the old directory was not renamed")
              .found("no " + old(run)));
    if (!Files.exists(made)) return;
    if (Files.exists(home))
      throw new RefusedException(
          Refusal.of(RefusalCode.ALREADY_EXISTS, "the application was started too early")
              .found("it has created " + home)
              .next("stop the application and rename that directory"));
    Files.move(made, home);
    sync(home.getParent());
  }

  /** Restores the old directory, and deletes the new one. Does nothing after {@link #install}. */
  public void rollBack(String run) throws IOException {
    if (Files.exists(old(run)) && !Files.exists(home)) Files.move(old(run), home);
    Path made = recovered(run);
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
