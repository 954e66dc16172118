package io.backstay.fake;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Real file systems in memory, as the disks of a pool. Each is mounted a second time out of sight,
 * so that it keeps its content while it is removed. Skips the test if it may not mount.
 */
public final class TmpfsDisks implements AfterEachCallback {
  private final List<String> paths = new ArrayList<>();
  private Path directory;

  /** Mounts more disks, and returns their mount points. */
  public List<String> mount(int count, int mebibytes) throws IOException {
    if (directory == null) directory = Files.createTempDirectory("backstay-disks-").toRealPath();
    int first = paths.size();
    while (paths.size() < first + count) {
      String path = Files.createDirectory(directory.resolve("d" + paths.size())).toString();
      Files.createDirectory(Path.of(hiddenPath(path)));
      paths.add(path);
      String options = "size=%dm,mode=755".formatted(mebibytes);
      assumeTrue(
          run("mount", "--make-private", "-t", "tmpfs", "-o", options, "tmpfs", hiddenPath(path)),
          "may not mount");
      reinsert(path);
    }
    return List.copyOf(paths.subList(first, paths.size()));
  }

  /** Unmounts a disk, even if it is in use. */
  public void remove(String path) throws IOException {
    if (!run("umount", "--lazy", path)) throw new IOException("cannot unmount " + path);
  }

  public void reinsert(String path) throws IOException {
    if (!run("mount", "--bind", hiddenPath(path), path))
      throw new IOException("cannot mount " + path);
  }

  /** The other mount point of the same file system. */
  public static String hiddenPath(String path) {
    return path + " (hidden)";
  }

  @Override
  public void afterEach(ExtensionContext context) throws IOException {
    for (String path : paths)
      for (String point : List.of(path, hiddenPath(path))) {
        run("umount", "--lazy", point);
        Files.delete(Path.of(point)); // fails if anything was written to the bare mount point
      }
    if (directory != null) Files.delete(directory);
  }

  private static boolean run(String... command) throws IOException {
    Process process =
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .start();
    try {
      // Not onExit(): it needs a thread of the common pool, which a concurrent test may occupy.
      return process.waitFor() == 0;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while running " + command[0]);
    }
  }
}
