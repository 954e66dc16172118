package io.backstay.host.supervisor;

import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Optional;
import java.util.Set;

/** A lock on a directory, released when the holding process exits, even if it is killed. */
public final class DirectoryLock implements Closeable {
  /** The file that a running server locks in its directory. */
  public static final String SERVER_FILE = "process.lock";

  /** Only the owner may open the file, because anyone who can open it can hold the lock forever. */
  private static final FileAttribute<?> OWNER_ONLY =
      PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));

  private final FileChannel channel;

  private DirectoryLock(FileChannel channel) {
    this.channel = channel;
  }

  /** Empty if another process holds the lock. */
  public static Optional<DirectoryLock> tryAcquire(Path file) throws IOException {
    FileChannel channel = open(file);
    try {
      FileLock lock = channel.tryLock();
      if (lock != null) return Optional.of(new DirectoryLock(channel));
    } catch (OverlappingFileLockException e) {
      // Another thread of this process holds the lock; treat it like another process.
    } catch (IOException e) {
      channel.close();
      throw e;
    }
    channel.close();
    return Optional.empty();
  }

  private static FileChannel open(Path file) throws IOException {
    return FileChannel.open(
        file, Set.of(StandardOpenOption.CREATE, StandardOpenOption.WRITE), OWNER_ONLY);
  }

  @Override
  public void close() throws IOException {
    channel.close();
  }
}
