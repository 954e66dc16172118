package io.backstay.bucket;

import io.backstay.device.PathHandle;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.platform.Env;
import io.backstay.platform.UnusablePathException;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Objects as files below a directory, such as a USB disk or an NFS mount. There are no versions and
 * no locks. The directory itself is never created, because its absence usually means that a disk is
 * not mounted.
 *
 * <p>Somebody else may control the directory, so no link in it is followed. Its mount may hang, so
 * each request runs on a {@link FileSystemHangGuard}'s thread.
 */
final class DirectoryObjectStore implements ObjectStore {
  /** Listings include such files, so that a crash's leftovers are deleted with their upload. */
  static final String TEMPORARY = ".tmp";

  /**
   * The depth of the deepest directories. Each belongs to one upload, so once it is empty, no other
   * thread is about to use it.
   */
  private static final int UPLOAD_DEPTH = 4;

  private static final int CHUNK_BYTES = 256 << 10;

  private final Path root;
  private final FileSystemHangGuard guard;
  private volatile boolean hadMarker;

  DirectoryObjectStore(Path root, Env env) {
    this.root = root;
    this.guard = new FileSystemHangGuard(root, env);
  }

  @Override
  public ObjectRef put(String name, ByteBuffer content, Optional<Instant> lockedUntil)
      throws IOException {
    List<String> parts = split(new ObjectRef(name, "", 0));
    String temporary = parts.getLast() + TEMPORARY;
    ByteBuffer rest = content.duplicate();
    int bytes = rest.remaining();
    return request(
        "write " + name,
        caller -> {
          try (PathHandle parent = descend(parents(parts), PathHandle::openOrCreateSubdirectory)) {
            try (FileChannel out = parent.createChildFile(temporary)) {
              write(rest, out, caller);
              out.force(true);
              parent.renameChild(temporary, parts.getLast());
            } catch (IOException e) {
              parent.deleteChild(temporary);
              throw e;
            }
            parent.sync();
          }
          return new ObjectRef(name, "", bytes);
        });
  }

  private static void write(
      ByteBuffer content, FileChannel out, FileSystemHangGuard.CallerBufferGuard caller)
      throws IOException {
    byte[] chunk = new byte[Math.min(CHUNK_BYTES, content.remaining())];
    while (content.hasRemaining()) {
      int length = Math.min(chunk.length, content.remaining());
      caller.access(() -> content.get(chunk, 0, length));
      for (ByteBuffer left = ByteBuffer.wrap(chunk, 0, length); left.hasRemaining(); )
        out.write(left);
    }
  }

  @Override
  public void get(ObjectRef object, ByteBuffer into) throws IOException {
    request(
        "read " + object.name(),
        caller -> {
          try (FileChannel in = open(object)) {
            byte[] chunk = new byte[(int) Math.min(CHUNK_BYTES, object.bytes())];
            for (long left = object.bytes(); left > 0; ) {
              int count = in.read(ByteBuffer.wrap(chunk, 0, (int) Math.min(chunk.length, left)));
              if (count < 0) throw new EOFException("the file has become shorter");
              caller.access(() -> into.put(chunk, 0, count));
              left -= count;
            }
          }
          return into;
        });
  }

  @Override
  public ObjectRef requireExists(ObjectRef object) throws IOException {
    return request(
        "read " + object.name(),
        _ -> {
          open(object).close();
          return new ObjectRef(object.name(), "", object.bytes());
        });
  }

  private FileChannel open(ObjectRef object) throws IOException {
    List<String> parts = split(object);
    try (PathHandle parent = descend(parents(parts), PathHandle::openSubdirectory)) {
      BasicFileAttributes found =
          parent
              .readChildAttributes(parts.getLast())
              .orElseThrow(() -> new NoSuchFileException(object.name()));
      if (!found.isRegularFile()) throw BucketException.damaged(object, "is not a regular file");
      if (found.size() != object.bytes()) throw BucketException.sizeMismatch(object, found.size());
      return parent.openChildFile(parts.getLast());
    } catch (NoSuchFileException e) {
      throw BucketException.damaged(object, "is missing");
    }
  }

  @Override
  public void list(String prefix, Visitor visitor) throws IOException {
    String start = prefix.substring(0, prefix.lastIndexOf('/') + 1);
    List<String> parts = start.isEmpty() ? List.of() : List.of(start.split("/"));
    request(
        "list " + start,
        caller -> {
          try (PathHandle directory = descend(parts, PathHandle::openSubdirectory)) {
            new TreeWalker(prefix, visitor, caller).visit(directory, start, parts.size());
          } catch (NoSuchFileException e) {
            // Nothing has this prefix.
          }
          return visitor;
        });
  }

  /** Skips links and special files, and directories that are deeper than any of ours. */
  private static final class TreeWalker {
    private final String prefix;
    private final Visitor visitor;
    private final FileSystemHangGuard.CallerBufferGuard caller;

    TreeWalker(String prefix, Visitor visitor, FileSystemHangGuard.CallerBufferGuard caller) {
      this.prefix = prefix;
      this.visitor = visitor;
      this.caller = caller;
    }

    void visit(PathHandle directory, String path, int depth) throws IOException {
      directory.forEachChildName(child -> {
        String name = path + child;
        if (!name.startsWith(prefix) || name.equals("lost+found")) return;
        // Another thread or archive may have just renamed or deleted the entry.
        BasicFileAttributes found = directory.readChildAttributes(child).orElse(null);
        if (found == null) return;
        if (found.isRegularFile()) {
          var entry =
              new Entry(
                  new ObjectRef(name, "", found.size()),
                  EntryKind.DATA,
                  found.lastModifiedTime().toInstant());
          caller.access(() -> visitor.visit(entry));
        } else if (found.isDirectory() && depth < UPLOAD_DEPTH) {
          try (PathHandle below = directory.openSubdirectory(child)) {
            visit(below, name + "/", depth + 1);
          } catch (NoSuchFileException e) {
            // The last object of an upload has just been deleted.
          }
        }
      });
    }
  }

  @Override
  public boolean delete(ObjectRef object) throws IOException {
    List<String> parts = split(object);
    return request(
        "delete " + object.name(),
        _ -> {
          try (PathHandle parent = descend(parents(parts), PathHandle::openSubdirectory)) {
            // A record must be gone for good before its pieces are deleted.
            if (parent.deleteChild(parts.getLast())) parent.sync();
            if (parts.size() > UPLOAD_DEPTH) deleteIfEmpty(parents(parts));
          } catch (NoSuchFileException e) {
            // Its directory is gone too.
          }
          return true;
        });
  }

  private void deleteIfEmpty(List<String> directory) throws IOException {
    try (PathHandle parent = descend(parents(directory), PathHandle::openSubdirectory)) {
      parent.deleteChild(directory.getLast());
    } catch (DirectoryNotEmptyException e) {
      // Deleting the last object of this upload will remove the directory.
    }
  }

  @Override
  public void lockVersionUntil(ObjectRef object, Instant until) {
    throw new IllegalStateException("the settings of a directory cannot have a lock");
  }

  @Override
  public Optional<Instant> fetchServerTime() {
    return Optional.empty();
  }

  @Override
  public Optional<List<String>> findHarmfulLifecycleRules() {
    return Optional.of(List.of());
  }

  /** A forged record must not lead to a file outside the directory. */
  private static List<String> split(ObjectRef object) throws BucketException {
    List<String> parts = List.of(object.name().split("/", -1));
    if (parts.size() <= UPLOAD_DEPTH + 1
        && parts.stream().allMatch(part -> part.matches("\\w[\\w.-]{0,127}"))) return parts;
    throw BucketException.damaged(object, "is not the name of an object");
  }

  private static List<String> parents(List<String> parts) {
    return parts.subList(0, parts.size() - 1);
  }

  private PathHandle descend(List<String> names, PathHandle.ChildOpener childOpener)
      throws IOException {
    return PathHandle.descend(openRoot(), names, childOpener);
  }

  /**
   * Fails if the directory is missing, or no longer has a marker although it had one earlier. An
   * unmounted disk leaves an empty mount point, and uploads to that would fill the wrong disk.
   */
  private PathHandle openRoot() throws IOException {
    PathHandle directory;
    try {
      directory = PathHandle.openDirectory(root);
    } catch (NoSuchFileException e) {
      throw new BucketException(
          ErrorInfo.of(ErrorCode.NOT_FOUND, "the directory %s does not exist".formatted(root))
              .next("mount its disk, or create the directory"));
    }
    try {
      requireMarker(directory);
      return directory;
    } catch (IOException e) {
      directory.close();
      throw e;
    }
  }

  private void requireMarker(PathHandle directory) throws IOException {
    AtomicBoolean hasMarker = new AtomicBoolean();
    directory.forEachChildName(
        name -> hasMarker.compareAndSet(false, name.startsWith(EncryptedBucket.MARKER)));
    if (hasMarker.get()) hadMarker = true;
    else if (hadMarker)
      throw new BucketException(
          ErrorInfo.of(ErrorCode.NOT_FOUND, "the copy in %s has disappeared".formatted(root))
              .next("mount its disk; for a new or emptied disk, repeat 'backstay bucket add'"));
  }

  private <T> T request(String attempted, FileSystemHangGuard.GuardedAction<T> guardedAction)
      throws IOException {
    return guard.run(
        attempted,
        caller -> {
          try {
            return guardedAction.run(caller);
          } catch (BucketException e) {
            throw e;
          } catch (IOException e) {
            throw failure(attempted, e);
          }
        });
  }

  private BucketException failure(String attempted, IOException cause) {
    String message = "cannot use the directory " + root;
    ErrorInfo error =
        switch (cause) {
          case AccessDeniedException _ ->
              ErrorInfo.of(ErrorCode.NOT_AUTHORISED, message)
                  .found("permission denied: " + cause.getMessage())
                  .next("give the archive's user read and write access to the directory");
          case UnusablePathException _ ->
              ErrorInfo.of(ErrorCode.UNUSABLE_PATH, message)
                  .found(cause.getMessage())
                  .next(
                      "check that its disk is writable, and that nobody else has changed the directory");
          default ->
              ErrorInfo.of(ErrorCode.SERVER_FAILED, message)
                  .found(String.valueOf(cause.getMessage()))
                  .next("check that its disk is mounted, writable and not full");
        };
    return new BucketException(error.attempted(attempted));
  }
}
