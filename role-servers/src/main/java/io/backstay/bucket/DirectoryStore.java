package io.backstay.bucket;

import io.backstay.device.FileDirectory;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Objects as files below a directory, such as a USB disk or an NFS mount. There are no versions and
 * no locks. The directory itself is never created, because its absence usually means that a disk is
 * not mounted.
 */
final class DirectoryStore implements ObjectStore {
  /** Listings include such files, so that a crash's leftovers are deleted with their upload. */
  private static final String TEMPORARY = ".tmp";

  /**
   * Empty directories at this depth belong to one upload, so no other thread is about to use them.
   */
  private static final int UPLOAD_DEPTH = 4;

  private final Path root;
  private volatile boolean hadMarker;

  DirectoryStore(Path root) {
    this.root = root;
  }

  @Override
  public ObjectRef put(String name, ByteBuffer content, Optional<Instant> lockedUntil)
      throws IOException {
    requireRoot();
    Path file = path(name);
    Path temporary = path(name + TEMPORARY);
    try {
      FileDirectory parent = FileDirectory.at(file.getParent());
      try (FileChannel out =
          FileChannel.open(temporary, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
        for (ByteBuffer rest = content.duplicate(); rest.hasRemaining(); ) out.write(rest);
        out.force(true);
      }
      Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE);
      parent.sync();
      return new ObjectRef(name, "", content.remaining());
    } catch (IOException e) {
      temporary.toFile().delete();
      throw failure("write " + name, e);
    }
  }

  @Override
  public void get(ObjectRef object, ByteBuffer into) throws IOException {
    require(object);
    ByteBuffer content = into.slice(into.position(), (int) object.bytes());
    try (FileChannel in = FileChannel.open(path(object.name()))) {
      while (content.hasRemaining())
        if (in.read(content) < 0) throw new EOFException("the file has become shorter");
    } catch (IOException e) {
      throw failure("read " + object.name(), e);
    }
    into.position(into.position() + content.position());
  }

  @Override
  public void require(ObjectRef object) throws IOException {
    Path file = path(object.name());
    long bytes;
    try {
      bytes = Files.size(file);
    } catch (NoSuchFileException e) {
      requireRoot();
      throw BucketException.damaged(object, "is missing");
    } catch (IOException e) {
      throw failure("read " + object.name(), e);
    }
    if (bytes != object.bytes()) throw BucketException.ofOtherSize(object, bytes);
  }

  @Override
  public void list(String prefix, Visitor visitor) throws IOException {
    requireRoot();
    list(prefix.substring(0, prefix.lastIndexOf('/') + 1), prefix, visitor);
  }

  private void list(String directory, String prefix, Visitor visitor) throws IOException {
    for (String child : children(directory)) {
      String name = directory + child;
      if (!name.startsWith(prefix) || name.equals("lost+found")) continue;
      BasicFileAttributes found;
      try {
        found =
            Files.readAttributes(path(name), BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
      } catch (NoSuchFileException e) {
        continue; // Another thread or archive has just renamed or deleted it.
      }
      if (found.isDirectory()) list(name + "/", prefix, visitor);
      else
        visitor.visit(
            new Entry(
                new ObjectRef(name, "", found.size()),
                Kind.DATA,
                found.lastModifiedTime().toInstant()));
    }
  }

  private List<String> children(String directory) throws IOException {
    try (Stream<Path> all = Files.list(path(directory))) {
      return all.map(one -> one.getFileName().toString()).sorted().toList();
    } catch (NoSuchFileException e) {
      return List.of();
    } catch (IOException e) {
      throw failure("list " + directory, e);
    }
  }

  @Override
  public boolean delete(ObjectRef object) throws IOException {
    Path file = path(object.name());
    try {
      // A record must be gone for good before its pieces are deleted.
      if (Files.deleteIfExists(file)) FileDirectory.at(file.getParent()).sync();
    } catch (IOException e) {
      throw failure("delete " + object.name(), e);
    }
    if (root.relativize(file).getNameCount() > UPLOAD_DEPTH)
      file.getParent().toFile().delete(); // Has no effect unless the directory is empty.
    return true;
  }

  @Override
  public void lock(ObjectRef object, Instant until) {
    throw new IllegalStateException("the settings of a directory cannot have a lock");
  }

  @Override
  public Optional<Instant> clock() {
    return Optional.empty();
  }

  @Override
  public Optional<List<String>> harmfulRules() {
    return Optional.of(List.of());
  }

  /** A forged record must not lead to a file outside the directory. */
  private Path path(String name) throws BucketException {
    Path path = root.resolve(name).normalize();
    if (path.startsWith(root.normalize())) return path;
    throw BucketException.damaged(new ObjectRef(name, "", 0), "is not the name of an object");
  }

  /**
   * Fails if the directory is missing, or no longer has the marker file that was seen earlier. An
   * unmounted disk leaves an empty mount point, and uploads to that would fill the wrong disk.
   */
  private void requireRoot() throws IOException {
    if (!Files.isDirectory(root))
      throw new BucketException(
          Refusal.of(RefusalCode.NOT_FOUND, "the directory %s does not exist".formatted(root))
              .next("mount its disk, or create the directory"));
    if (children("").stream().anyMatch(name -> name.startsWith(Bucket.MARKER))) hadMarker = true;
    else if (hadMarker)
      throw new BucketException(
          Refusal.of(RefusalCode.NOT_FOUND, "the copy in %s has disappeared".formatted(root))
              .next("mount its disk; if the directory was emptied, repeat 'backstay bucket add'"));
  }

  private BucketException failure(String attempted, IOException cause) {
    boolean isDenied = cause instanceof AccessDeniedException;
    return new BucketException(
        Refusal.of(
                isDenied ? RefusalCode.NOT_AUTHORISED : RefusalCode.SERVER_FAILED,
                "cannot use the directory " + root)
            .attempted(attempted)
            .found(isDenied ? "permission denied: " + cause.getMessage() : cause.getMessage())
            .next(
                isDenied
                    ? "give the archive's user read and write access to the directory"
                    : "check that its disk is mounted, writable and not full"));
  }
}
