package io.backstay.device;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Set;

/** Atomically replaces small files. By default, only their owner can read them. */
public final class AtomicFiles {
  private static final Set<StandardOpenOption> NEW =
      Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE);
  private static final FileAttribute<Set<PosixFilePermission>> OWNER_ONLY =
      PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));

  private static final int BYTES_MAX = 64 << 20;

  /** Includes our name, because some files are written to directories that other programs use. */
  private static final String TEMPORARY = ".tmp-backstay-";

  /** Far longer than any write takes. A writer that is stalled for longer fails at its rename. */
  private static final Duration ABANDONED_AFTER = Duration.ofHours(1);

  private AtomicFiles() {}

  /**
   * Reads a file of at most 64 MiB in a directory that may belong to another user. Fails on a link,
   * which could point to one of root's secrets, and on a named pipe, which would block.
   */
  public static byte[] readUntrusted(Path file) throws IOException {
    return PathHandle.readSmallFile(file, BYTES_MAX);
  }

  /**
   * Each thread of each process uses its own temporary name, so that concurrent writers cannot mix
   * their content. Also, a killed process leaves its temporary file behind, and in a directory with
   * the sticky bit, other users cannot delete that file to reuse the name.
   */
  private static String temporaryName(Path file) {
    long thread = Thread.currentThread().threadId();
    return file.getFileName() + TEMPORARY + ProcessHandle.current().pid() + "-" + thread;
  }

  /**
   * Deletes the temporary files that killed writers left in the directory.
   *
   * @param now the file system's time, which on a network share may differ from this host's
   */
  private static void deleteAbandonedFiles(Path directory, FileTime now) throws IOException {
    long cutoffMillis = now.toMillis() - ABANDONED_AFTER.toMillis();
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, "*" + TEMPORARY + "*")) {
      // Best effort: the file may belong to another user, or another writer may delete it first.
      for (Path file : files)
        if (file.toFile().lastModified() < cutoffMillis) file.toFile().delete();
    } catch (DirectoryIteratorException e) {
      throw e.getCause();
    }
  }

  private static void write(FileChannel channel, byte[] content) throws IOException {
    ByteBuffer rest = ByteBuffer.wrap(content);
    while (rest.hasRemaining()) channel.write(rest);
    channel.force(true);
  }

  /**
   * Replaces the file atomically: after a crash, it has either the old or the new content. Writes a
   * temporary file, fsyncs it, renames it and fsyncs the directory. If several writers replace the
   * file at once, the last one wins. Also deletes the temporary files that killed writers left in
   * the directory over an hour ago.
   */
  public static void replace(Path file, byte[] content) throws IOException {
    replace(file, content, OWNER_ONLY.value());
  }

  /** Like {@link #replace(Path, byte[])}, but the new file gets the given permissions. */
  public static void replace(Path file, byte[] content, Set<PosixFilePermission> mode)
      throws IOException {
    Path directory = file.toAbsolutePath().getParent();
    Path fresh = file.resolveSibling(temporaryName(file));
    Files.deleteIfExists(fresh); // an existing file could be another user's link
    try (FileChannel channel = FileChannel.open(fresh, NEW, OWNER_ONLY)) {
      deleteAbandonedFiles(directory, Files.getLastModifiedTime(fresh));
      // chmod follows symbolic links, so it is used only when the file needs other permissions.
      if (!mode.equals(OWNER_ONLY.value())) Files.setPosixFilePermissions(fresh, mode);
      write(channel, content);
      Files.move(fresh, file, StandardCopyOption.ATOMIC_MOVE);
    } catch (IOException e) {
      fresh.toFile().delete();
      throw e;
    }
    try (FileChannel channel = FileChannel.open(directory)) {
      channel.force(true);
    }
  }
}
