package io.backstay.device;

import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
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
import java.util.regex.Pattern;

/** Atomically replaces small files. By default, only their owner can read them. */
public final class AtomicFiles {
  private static final Set<StandardOpenOption> NEW =
      Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE);
  private static final FileAttribute<Set<PosixFilePermission>> OWNER_ONLY =
      PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));

  private static final int BYTES_MAX = 64 << 20;

  /** The infix names Backstay because other programs write to some of the same directories. */
  private static final String TEMPORARY_INFIX = ".tmp-backstay-";

  private static final Pattern TEMPORARY_NAME =
      Pattern.compile(".+" + Pattern.quote(TEMPORARY_INFIX) + "[0-9]+-[0-9]+");

  /**
   * A temporary file of this age is considered abandoned. If its writer was only stalled, its
   * rename fails and the target keeps its content.
   */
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
    return file.getFileName() + TEMPORARY_INFIX + ProcessHandle.current().pid() + "-" + thread;
  }

  /**
   * Deletes the temporary files that killed writers left in the directory. Failures are ignored: a
   * file may belong to another user, or another writer may delete it first.
   *
   * @param now the file system's time, which on a network share may differ from this host's
   */
  private static void deleteAbandonedFiles(Path directory, FileTime now) {
    long cutoffMillis = now.toMillis() - ABANDONED_AFTER.toMillis();
    File[] temporaries =
        directory.toFile().listFiles((parent, name) -> TEMPORARY_NAME.matcher(name).matches());
    if (temporaries == null) return;
    for (File temporary : temporaries) {
      // 0 means that the file is gone. Its writer may reuse the name at any moment.
      long modifiedMillis = temporary.lastModified();
      if (modifiedMillis != 0 && modifiedMillis < cutoffMillis) temporary.delete();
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
    try {
      try (FileChannel channel = FileChannel.open(fresh, NEW, OWNER_ONLY)) {
        deleteAbandonedFiles(directory, Files.getLastModifiedTime(fresh));
        // The directory's owner could swap the file for a symbolic link, which chmod would follow.
        // So chmod is used only when the file needs other permissions.
        if (!mode.equals(OWNER_ONLY.value())) Files.setPosixFilePermissions(fresh, mode);
        write(channel, content);
      }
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
