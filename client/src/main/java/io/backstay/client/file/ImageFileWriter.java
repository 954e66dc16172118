package io.backstay.client.file;

import io.backstay.device.PathHandle;
import io.backstay.files.FileEntry;
import io.backstay.files.FileSink;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.LongConsumer;

/**
 * A whole point as a sparse file on this host. It is named {@code NAME.partial} until it is
 * complete and durable, so a file that it replaces stays intact until then.
 */
public final class ImageFileWriter implements Closeable {
  /** What to do if the file exists. */
  public enum OverwritePolicy {
    REFUSE,
    REPLACE
  }

  private final Path path;
  private final PathHandle directory;
  private final Path partialPath;
  private final OverwritePolicy overwritePolicy;
  private final SparseFileWriter file;
  private boolean isClosed;

  private ImageFileWriter(Path path, OverwritePolicy overwritePolicy) throws IOException {
    this.path = path;
    this.overwritePolicy = overwritePolicy;
    this.directory = PathHandle.openDirectory(path.getParent());
    this.partialPath = directory.descriptorPath().resolve(partialPath(path).getFileName());
    try {
      this.file = new SparseFileWriter(partialPath);
    } catch (IOException e) {
      directory.close();
      throw e instanceof AccessDeniedException
          ? new AccessDeniedException(partialPath(path).toString())
          : e;
    }
  }

  /**
   * @param path absolute
   * @throws BackstayException if the path is an {@link #findPathError}, or exists and must not be
   *     replaced
   */
  public static ImageFileWriter create(Path path, OverwritePolicy overwritePolicy)
      throws BackstayException, IOException {
    Optional<ErrorInfo> obstacle = findPathError(path);
    if (obstacle.isPresent()) throw new BackstayException(obstacle.get());
    requireFree(path, overwritePolicy);
    return new ImageFileWriter(path, overwritePolicy);
  }

  /** Why nothing can be restored to this path, even if an existing file may be replaced. */
  public static Optional<ErrorInfo> findPathError(Path path) {
    Optional<ErrorInfo> found = Optional.empty();
    if (Files.exists(path, LinkOption.NOFOLLOW_LINKS)
        && !Files.isRegularFile(path, LinkOption.NOFOLLOW_LINKS))
      found =
          Optional.of(
              ErrorInfo.of(
                      ErrorCode.UNUSABLE_PATH,
                      "without a server, the target must be a regular file")
                  .next(
                      "choose a file; with an operator's key, you can also restore to HOST:/path"));
    else if (!Files.isDirectory(path.getParent()))
      found =
          Optional.of(
              ErrorInfo.of(ErrorCode.UNUSABLE_PATH, "the directory does not exist")
                  .next("create " + path.getParent()));
    else if (Files.exists(partialPath(path), LinkOption.NOFOLLOW_LINKS))
      found =
          Optional.of(
              ErrorInfo.of(
                      ErrorCode.ALREADY_EXISTS,
                      "another restore to this file is running, or was killed")
                  .found(partialPath(path) + " exists")
                  .next("if no restore is running, delete that file"));
    return found.map(error -> error.attempted("restore to " + path));
  }

  private static Path partialPath(Path path) {
    return path.resolveSibling(path.getFileName() + ".partial");
  }

  private static void requireFree(Path path, OverwritePolicy overwritePolicy)
      throws BackstayException {
    if (overwritePolicy == OverwritePolicy.REPLACE
        || !Files.exists(path, LinkOption.NOFOLLOW_LINKS)) return;
    throw ErrorCode.NOT_EMPTY
        .exception("the file already exists")
        .attempted("restore to " + path)
        .next("choose another file, or add --overwrite");
  }

  /** Writes the point, gives the file its name, and returns the number of bytes received. */
  long receive(FileStreamReader streamReader, long sizeBytes, LongConsumer progress)
      throws BackstayException, IOException, InterruptedException {
    Writer writer = new Writer(sizeBytes, progress);
    Optional<String> problem = streamReader.copyTo(writer);
    if (problem.isPresent() || file.position() != sizeBytes)
      throw new IOException(
          "the archive did not send the whole point" + problem.map(": %s"::formatted).orElse(""));
    file.finish();
    file.sync();
    requireFree(path, overwritePolicy);
    directory.renameChild(partialPath.getFileName().toString(), path.getFileName().toString());
    directory.sync();
    return writer.received;
  }

  private final class Writer implements FileSink {
    private final long sizeBytes;
    private final LongConsumer progress;
    private long received;

    Writer(long sizeBytes, LongConsumer progress) {
      this.sizeBytes = sizeBytes;
      this.progress = progress;
    }

    @Override
    public void beginEntry(FileEntry entry, int mode) throws IOException {
      if (file.position() > 0 || entry.sizeBytes() != sizeBytes)
        throw new IOException(
            "the archive sent %d bytes for a point of %d".formatted(entry.sizeBytes(), sizeBytes));
    }

    @Override
    public void write(ByteBuffer bytes) throws IOException {
      received += bytes.remaining();
      file.write(bytes);
      progress.accept(file.position());
    }

    @Override
    public void writeZeroes(long lengthBytes) {
      file.skip(lengthBytes);
      progress.accept(file.position());
    }

    @Override
    public void discardAllAndRestart() throws IOException {
      throw new IOException("the archive did not send the whole point");
    }
  }

  /** Deletes the file unless it is complete. Any thread may call this. */
  @Override
  public synchronized void close() throws IOException {
    if (isClosed) return;
    isClosed = true;
    try (directory) {
      file.close();
      Files.deleteIfExists(partialPath);
    }
  }
}
