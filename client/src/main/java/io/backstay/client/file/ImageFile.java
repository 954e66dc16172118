package io.backstay.client.file;

import io.backstay.device.PathHandle;
import io.backstay.files.FileEntry;
import io.backstay.files.FileSink;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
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
public final class ImageFile implements Closeable {
  /** What to do if the file exists. */
  public enum Existing {
    REFUSE,
    REPLACE
  }

  private final Path path;
  private final PathHandle directory;
  private final Path partial;
  private final Existing existing;
  private final SparseFile file;
  private boolean isClosed;

  private ImageFile(Path path, Existing existing) throws IOException {
    this.path = path;
    this.existing = existing;
    this.directory = PathHandle.directory(path.getParent());
    this.partial = directory.path().resolve(partial(path).getFileName());
    try {
      this.file = new SparseFile(partial);
    } catch (IOException e) {
      directory.close();
      throw e instanceof AccessDeniedException
          ? new AccessDeniedException(partial(path).toString())
          : e;
    }
  }

  /**
   * @param path absolute
   * @throws RefusedException if the path is an {@link #obstacle}, or exists and must not be
   *     replaced
   */
  public static ImageFile create(Path path, Existing existing)
      throws RefusedException, IOException {
    Optional<Refusal> obstacle = obstacle(path);
    if (obstacle.isPresent()) throw new RefusedException(obstacle.get());
    requireFree(path, existing);
    return new ImageFile(path, existing);
  }

  /** Why nothing can be restored to this path, even if an existing file may be replaced. */
  public static Optional<Refusal> obstacle(Path path) {
    Optional<Refusal> found = Optional.empty();
    if (Files.exists(path, LinkOption.NOFOLLOW_LINKS)
        && !Files.isRegularFile(path, LinkOption.NOFOLLOW_LINKS))
      found =
          Optional.of(
              Refusal.of(
                      RefusalCode.UNUSABLE_PATH,
                      "without a server, the target must be a regular file")
                  .next(
                      "choose a file; with an operator's key, you can also restore to HOST:/path"));
    else if (!Files.isDirectory(path.getParent()))
      found =
          Optional.of(
              Refusal.of(RefusalCode.UNUSABLE_PATH, "the directory does not exist")
                  .next("create " + path.getParent()));
    else if (Files.exists(partial(path), LinkOption.NOFOLLOW_LINKS))
      found =
          Optional.of(
              Refusal.of(
                      RefusalCode.ALREADY_EXISTS,
                      "another restore to this file is running, or was killed")
                  .found(partial(path) + " exists")
                  .next("if no restore is running, delete that file"));
    return found.map(refusal -> refusal.attempted("restore to " + path));
  }

  private static Path partial(Path path) {
    return path.resolveSibling(path.getFileName() + ".partial");
  }

  private static void requireFree(Path path, Existing existing) throws RefusedException {
    if (existing == Existing.REPLACE || !Files.exists(path, LinkOption.NOFOLLOW_LINKS)) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.NOT_EMPTY, "the file already exists")
            .attempted("restore to " + path)
            .next("choose another file, or add --overwrite"));
  }

  /** Writes the point, gives the file its name, and returns the number of bytes received. */
  long receive(Incoming incoming, long sizeBytes, LongConsumer progress)
      throws RefusedException, IOException, InterruptedException {
    Writer writer = new Writer(sizeBytes, progress);
    Optional<String> problem = incoming.copy(writer);
    if (problem.isPresent() || file.position() != sizeBytes)
      throw new IOException(
          "the archive did not send the whole point" + problem.map(": %s"::formatted).orElse(""));
    file.finish();
    file.sync();
    requireFree(path, existing);
    directory.rename(partial.getFileName().toString(), path.getFileName().toString());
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
    public void begin(FileEntry entry, int mode) throws IOException {
      if (file.position() > 0 || entry.sizeBytes() != sizeBytes)
        throw new IOException(
            "the archive sent %d bytes for a point of %d".formatted(entry.sizeBytes(), sizeBytes));
    }

    @Override
    public void bytes(ByteBuffer bytes) throws IOException {
      received += bytes.remaining();
      file.write(bytes);
      progress.accept(file.position());
    }

    @Override
    public void zeroes(long lengthBytes) {
      file.skip(lengthBytes);
      progress.accept(file.position());
    }

    @Override
    public void startOver() throws IOException {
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
      Files.deleteIfExists(partial);
    }
  }
}
