package io.backstay.cli.convert;

import io.backstay.diff.DiffOutput;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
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
final class NewFile implements Closeable {
  private final Path path;
  private final Path temporary;
  private final FileChannel channel;
  private boolean published;

  private NewFile(Path path, Path temporary, FileChannel channel) {
    this.path = path;
    this.temporary = temporary;
    this.channel = channel;
  }

  /**
   * @throws RefusedException if the name is already taken, or the directory does not exist
   */
  static NewFile create(Path path) throws IOException, RefusedException {
    requireAbsent(path);
    Path temporary = path.resolveSibling(path.getFileName() + ".tmp");
    return new NewFile(path, temporary, make(path, temporary));
  }

  private static FileChannel make(Path path, Path temporary) throws IOException, RefusedException {
    try {
      return FileChannel.open(temporary, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE);
    } catch (FileAlreadyExistsException e) {
      throw exists(
          temporary,
          "another command may be writing this file; if not, delete the file and try again");
    } catch (NoSuchFileException e) {
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_FOUND, "the directory does not exist")
              .found("nothing at " + path.toAbsolutePath().getParent())
              .next("create the directory, or choose another one"));
    }
  }

  private static void requireAbsent(Path path) throws RefusedException {
    if (Files.exists(path, LinkOption.NOFOLLOW_LINKS))
      throw exists(path, "choose a new file name; existing files are never overwritten");
  }

  private static RefusedException exists(Path path, String next) {
    return new RefusedException(
        Refusal.of(RefusalCode.NOT_EMPTY, "the file already exists")
            .found(path.toAbsolutePath() + " exists")
            .next(next));
  }

  DiffOutput output() {
    return DiffOutput.to(channel);
  }

  /** Creates an unnamed file in the same directory. It disappears on close or process exit. */
  FileChannel spool() throws IOException {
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
   * @throws RefusedException if another file has taken the name in the meantime
   */
  void publish() throws IOException, RefusedException {
    channel.force(true);
    try {
      // Unlike a rename, a hard link never replaces an existing file.
      Files.createLink(path, temporary);
      Files.delete(temporary);
    } catch (FileAlreadyExistsException e) {
      throw exists(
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
