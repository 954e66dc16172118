package io.backstay.host.file;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Copies a file or directory out of a point. The copy gets its final name in the target directory
 * only when it is complete, so an interrupted copy never looks complete.
 */
public final class Extraction implements Closeable {
  private static final String INCOMPLETE = ".incomplete";

  private final UnprivilegedUser sandboxUser;
  private final Path target;
  private final Path work;

  private Extraction(UnprivilegedUser sandboxUser, Path target, Path work) {
    this.sandboxUser = sandboxUser;
    this.target = target;
    this.work = work;
  }

  /**
   * @param directory created if it does not exist
   * @param name name of the file or directory to create in it
   */
  public static Extraction to(UnprivilegedUser sandboxUser, Path directory, String name)
      throws IOException, RefusedException {
    Path target = directory.resolve(name);
    if (Files.exists(target, LinkOption.NOFOLLOW_LINKS))
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.ALREADY_EXISTS, "a file or directory with this name already exists")
              .attempted("copy a file to " + target)
              .next("choose another directory, or move %s elsewhere".formatted(target)));
    Files.createDirectories(directory);
    Path work = Files.createTempDirectory(directory, ".backstay-");
    sandboxUser.give(work);
    return new Extraction(sandboxUser, target, work);
  }

  /**
   * @param problem which data is missing or incomplete, if any
   */
  public record Copied(Path to, long files, long bytes, Optional<String> problem) {}

  public Copied copy(FileSystemReader reader, String path)
      throws IOException, InterruptedException {
    Optional<String> problem = reader.extract(path, work);
    sandboxUser.takeBack(work);
    Path copied = copied(path);
    long files = 0;
    long bytes = 0;
    try (Stream<Path> all = Files.walk(copied)) {
      for (Path one : (Iterable<Path>) all::iterator)
        if (Files.isRegularFile(one, LinkOption.NOFOLLOW_LINKS)) {
          files++;
          bytes += Files.size(one);
        }
    }
    Path to = problem.isEmpty() ? target : target.resolveSibling(target.getFileName() + INCOMPLETE);
    return new Copied(Files.move(copied, to), files, bytes, problem);
  }

  /** A link in the guest's file system must not point outside the target directory. */
  private Path copied(String path) throws IOException {
    Path at = work;
    for (String name : path.isEmpty() ? List.<String>of() : List.of(path.split("/"))) {
      if (!Files.isDirectory(at, LinkOption.NOFOLLOW_LINKS))
        throw new IOException(
            "%s is not a directory in the restore point".formatted(work.relativize(at)));
      at = at.resolve(name);
    }
    if (!Files.exists(at, LinkOption.NOFOLLOW_LINKS))
      throw new IOException("nothing in /%s could be read".formatted(path));
    return at;
  }

  @Override
  public void close() throws IOException {
    if (!Files.exists(work)) return;
    try (Stream<Path> all = Files.walk(work)) {
      for (Path path : all.sorted(Comparator.reverseOrder()).toList()) Files.delete(path);
    }
  }
}
