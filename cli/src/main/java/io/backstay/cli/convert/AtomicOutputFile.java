package io.backstay.cli.convert;

import io.backstay.diff.DiffOutput;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;

/**
 * A new file that appears atomically and never replaces an existing one. It is written as {@code
 * NAME.tmp} and gets its final name once it is durable.
 */
final class AtomicOutputFile implements Closeable {
  private final Path path;
  private final Path temporary;
  private final FileChannel channel;
  private boolean published;

  private AtomicOutputFile(Path path, Path temporary, FileChannel channel) {
    this.path = path;
    this.temporary = temporary;
    this.channel = channel;
  }

  /**
   * @throws BackstayException if the name is already taken, or the directory does not exist
   */
  static AtomicOutputFile create(Path path) throws IOException, BackstayException {
    requireAbsent(path);
    Path temporary = path.resolveSibling(path.getFileName() + ".tmp");
    return new AtomicOutputFile(path, temporary, createChannel(path, temporary));
  }

  private static FileChannel createChannel(Path path, Path temporary)
      throws IOException, BackstayException {
    try {
      return FileChannel.open(temporary, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE);
    } catch (FileAlreadyExistsException e) {
      throw alreadyExistsError(
          temporary,
          "another command may be writing this file; if not, delete the file and try again");
    } catch (NoSuchFileException e) {
      throw ErrorCode.NOT_FOUND
          .exception("the directory does not exist")
          .found("nothing at " + path.toAbsolutePath().getParent())
          .next("create the directory, or choose another one");
    }
  }

  private static void requireAbsent(Path path) throws BackstayException {
    if (Files.exists(path, LinkOption.NOFOLLOW_LINKS))
      throw alreadyExistsError(
          path, "choose a new file name; existing files are never overwritten");
  }

  private static BackstayException alreadyExistsError(Path path, String next) {
    return ErrorCode.NOT_EMPTY
        .exception("the file already exists")
        .found(path.toAbsolutePath() + " exists")
        .next(next);
  }

  DiffOutput output() {
    return DiffOutput.to(channel);
  }

  /** Creates an unnamed file in the same directory. It disappears on close or process exit. */
  FileChannel createTempFile() throws IOException {
    Path nameless =
        Files.createTempFile(path.toAbsolutePath().getParent(), path.getFileName() + ".", ".tmp");
    try {
      return FileChannel.open(nameless, StandardOpenOption.READ, StandardOpenOption.WRITE);
    } finally {
      Files.delete(nameless);
    }
  }

  /**
   * Syncs the content, gives the file its final name, and syncs the directory. Afterwards the file
   * is durable.
   *
   * @throws BackstayException if another file has taken the name in the meantime
   */
  void publish() throws IOException, BackstayException {
    channel.force(true);
    try {
      // Unlike a rename, a hard link never replaces an existing file.
      Files.createLink(path, temporary);
      Files.delete(temporary);
    } catch (FileAlreadyExistsException e) {
      throw alreadyExistsError(
          path,
          "something else created the file while this command was running; choose another name");
    } catch (UnsupportedOperationException | FileSystemException e) {
      requireAbsent(path);
      Files.move(temporary, path, StandardCopyOption.ATOMIC_MOVE);
    }
    published = true;
    try (FileChannel directory = FileChannel.open(path.toAbsolutePath().getParent())) {
      directory.force(true);
    }
  }

  @Override
  public void close() throws IOException {
    channel.close();
    if (!published) Files.deleteIfExists(temporary);
  }
}
