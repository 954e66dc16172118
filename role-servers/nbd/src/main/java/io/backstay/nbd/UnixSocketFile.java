package io.backstay.nbd;

import io.backstay.platform.Env;
import java.io.IOException;
import java.net.BindException;
import java.net.ConnectException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Objects;

/**
 * The file through which clients find a Unix socket. It is created in a private directory, and
 * renamed into place only once its mode is correct and the server is listening. A file left by a
 * dead server is replaced.
 */
final class UnixSocketFile {
  /** The kernel's limit, without the terminating zero byte. */
  private static final int PATH_BYTES_MAX = 107;

  private final Path path;
  private final Object identity;

  interface Binder {
    void bind(Path path) throws IOException;
  }

  private UnixSocketFile(Path path, Object identity) {
    this.path = path;
    this.identity = identity;
  }

  /**
   * @throws BindException if another server uses the path, or if the path is not a socket
   */
  static UnixSocketFile create(Path wanted, Env env, Binder bind) throws IOException {
    Path path = wanted.toAbsolutePath();
    requireFree(path);
    Path parent = Objects.requireNonNull(path.getParent(), "directory of a socket");
    Path own = parent.resolve(".%06x".formatted(env.random().nextInt(1 << 24)));
    Path bound = own.resolve("s");
    requireShort(path);
    requireShort(bound);
    Files.createDirectory(
        own, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    try {
      bind.bind(bound);
      Files.setPosixFilePermissions(bound, PosixFilePermissions.fromString("rw-------"));
      Object identity = identity(bound);
      Files.move(bound, path, StandardCopyOption.ATOMIC_MOVE);
      return new UnixSocketFile(path, identity);
    } finally {
      Files.deleteIfExists(bound);
      Files.delete(own);
    }
  }

  private static void requireShort(Path path) throws BindException {
    int bytes = path.toString().getBytes(StandardCharsets.UTF_8).length;
    if (bytes <= PATH_BYTES_MAX) return;
    throw new BindException(
        "the socket path %s is %d bytes long, but the limit is %d; choose a directory with a shorter path"
            .formatted(path, bytes, PATH_BYTES_MAX));
  }

  private static void requireFree(Path path) throws IOException {
    if (!Files.exists(path, LinkOption.NOFOLLOW_LINKS)) return;
    if (!Files.readAttributes(path, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS)
        .isOther()) {
      throw new BindException(
          path + " exists and is not a socket: remove it, or choose another path");
    }
    try (SocketChannel living = SocketChannel.open(UnixDomainSocketAddress.of(path))) {
      throw new BindException(
          "another server is already listening on %s: %s"
              .formatted(path, living.getRemoteAddress()));
    } catch (ConnectException nobodyListens) {
      // The file belongs to a dead server and can be replaced.
    }
  }

  private static Object identity(Path path) throws IOException {
    Object key =
        Files.readAttributes(path, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS).fileKey();
    return Objects.requireNonNull(key, "inode of " + path);
  }

  Path path() {
    return path;
  }

  /** Deletes the file, unless another server has replaced it. */
  void delete() throws IOException {
    try {
      if (identity.equals(identity(path))) Files.delete(path);
    } catch (NoSuchFileException goneAlready) {
      // nothing to delete
    }
  }
}
