package io.backstay.device;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.util.Optional;

/**
 * Checks that no other user can change or replace files in a directory. The files specify programs
 * and paths that are used with this process's privileges.
 */
public final class DirectoryOwnerCheck {
  private static final int ROOT = 0;
  private static final int STICKY = 01000;
  private static final int LINKS_MAX = 40; // the same limit as in Linux

  private final Path directory;
  private final int user;
  private int links;

  private DirectoryOwnerCheck(Path directory, int user) {
    this.directory = directory;
    this.user = user;
  }

  /**
   * @param directory need not exist; in that case its existing ancestors are checked
   * @throws BackstayException {@code not-authorised}
   */
  public static void requireSecure(Path directory) throws BackstayException, IOException {
    Path absolute = directory.toAbsolutePath().normalize();
    // The link itself belongs to root; its target belongs to the user of this process.
    int user = (int) Files.getAttribute(Path.of("/proc/self"), "unix:uid");
    new DirectoryOwnerCheck(absolute, user).requireSecure();
  }

  private void requireSecure() throws BackstayException, IOException {
    checkAll(directory);
    if (!Files.exists(directory)) return;
    Path real = directory.toRealPath();
    if (uid(real) != user) throw foreignOwnerError(real);
    Optional<String> writers = writers(real);
    if (writers.isPresent()) throw writableError(real, writers.get());
  }

  private void checkAll(Path path) throws BackstayException, IOException {
    Path parent = path.getParent();
    if (parent == null) return; // The owner of "/" controls the host anyway.
    checkAll(parent);
    if (!Files.exists(path, LinkOption.NOFOLLOW_LINKS)) return;
    int owner = uid(path);
    if (owner != user && owner != ROOT) throw foreignOwnerError(path);
    if (Files.isSymbolicLink(path)) {
      if (++links > LINKS_MAX)
        throw insecureError("too many symbolic links in the path " + path, "remove links");
      checkAll(parent.toRealPath().resolve(Files.readSymbolicLink(path)));
    } else if (!isSticky(path)) {
      Optional<String> writers = writers(path);
      if (writers.isPresent()) throw writableError(path, writers.get());
    }
  }

  /** In a sticky directory, users can add files but cannot replace those of other users. */
  private static boolean isSticky(Path path) throws IOException {
    return ((int) Files.getAttribute(path, "unix:mode", LinkOption.NOFOLLOW_LINKS) & STICKY) != 0;
  }

  /** On many systems, each user has a private group with the same name and no other members. */
  private static Optional<String> writers(Path path) throws IOException {
    PosixFileAttributes attributes =
        Files.readAttributes(path, PosixFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
    if (attributes.permissions().contains(PosixFilePermission.OTHERS_WRITE))
      return Optional.of("every user");
    return Optional.of(attributes.group().getName())
        .filter(_ -> attributes.permissions().contains(PosixFilePermission.GROUP_WRITE))
        .filter(group -> !group.equals(attributes.owner().getName()))
        .map(group -> "group " + group);
  }

  private static int uid(Path path) throws IOException {
    return (int) Files.getAttribute(path, "unix:uid", LinkOption.NOFOLLOW_LINKS);
  }

  private BackstayException foreignOwnerError(Path place) throws IOException {
    String owner = Files.getOwner(place, LinkOption.NOFOLLOW_LINKS).getName();
    return insecureError(
        "%s belongs to %s".formatted(place, owner), "run the command as %s".formatted(owner));
  }

  private BackstayException writableError(Path place, String writers) {
    return insecureError(
        "%s can write to %s".formatted(writers, place),
        "if you trust the contents, run: chmod go-w %s".formatted(place));
  }

  private BackstayException insecureError(String found, String next) {
    return ErrorCode.NOT_AUTHORISED
        .exception("another user could modify " + directory)
        .attempted("use the files in " + directory)
        .found(found)
        .next(next + "; or use a directory that only you can modify");
  }
}
