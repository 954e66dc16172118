package io.backstay.cli.demo;

import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.ShutdownHook;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.supervisor.GroupController;
import io.backstay.host.supervisor.ProcessTable;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * The directory of a demo or a drill, identified by a marker file. When the demo ends, even in
 * failure, its processes are stopped and the directory is removed. If a demo is killed, the next
 * demo cleans up.
 */
public final class DemoDirectory implements Closeable {
  /** Marks a demo directory. Contains the demo's process id while it runs, or "kept". */
  private static final String MARKER_FILE = "backstay-demo";

  /** The group's directory. Those of further hosts have this name with a suffix. */
  private static final String GROUP = "group";

  private static final String KEEP_MARKER = "kept";
  private static final String PREFIX = "backstay-demo-";
  private static final long BYTES_NEEDED = 2500L << 20;

  private final Path directory;
  private final CliContext cliContext;
  private final boolean keep;
  private final ShutdownHook interrupted;

  private DemoDirectory(CliContext cliContext, Path directory, boolean keep) {
    this.cliContext = cliContext;
    this.directory = directory;
    this.keep = keep;
    this.interrupted = new ShutdownHook("end of the demo", this::clear);
  }

  /**
   * @param wanted a directory that is new, empty or left by an interrupted demo; if absent, a
   *     temporary directory is created
   * @param extraBytes free space that is required in addition to that for a small group
   */
  public static DemoDirectory prepare(
      CliContext cliContext,
      Optional<Path> wanted,
      boolean keep,
      long extraBytes,
      Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    removeLeftovers(cliContext, onProgress);
    Path parent = wanted.isPresent() ? claim(cliContext, wanted.get(), onProgress) : tempRoot();
    requireSpace(parent, BYTES_NEEDED + extraBytes);
    Path directory = wanted.isPresent() ? parent : createTemporary();
    Files.writeString(directory.resolve(MARKER_FILE), Long.toString(ProcessHandle.current().pid()));
    return new DemoDirectory(cliContext, directory, keep);
  }

  /** Whether {@link #prepare} could delete the file with this real path. */
  static boolean wouldDelete(Path file) {
    for (Path parent = file.getParent(); parent != null; parent = parent.getParent())
      if (isLeftoverDemo(parent)) return true;
    return false;
  }

  public GroupLayout layout() {
    return new GroupLayout(directory.resolve(GROUP));
  }

  public Path resolve(String name) {
    return directory.resolve(name);
  }

  Path directory() {
    return directory;
  }

  boolean isRetained() {
    return keep;
  }

  private static Path tempRoot() {
    return Path.of(System.getProperty("java.io.tmpdir"));
  }

  /** The name is short, because it is printed often. */
  private static Path createTemporary() throws IOException {
    FileAttribute<?> closed =
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------"));
    Path wanted = tempRoot().resolve(PREFIX + ProcessHandle.current().pid());
    try {
      return Files.createDirectory(wanted, closed);
    } catch (FileAlreadyExistsException e) {
      return Files.createTempDirectory(tempRoot(), PREFIX, closed);
    }
  }

  private static Path claim(CliContext cliContext, Path wanted, Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    Path directory = wanted.toAbsolutePath().normalize();
    if (Files.exists(directory.resolve(MARKER_FILE))) {
      if (!isLeftoverDemo(directory.toRealPath()))
        throw ErrorCode.NOT_EMPTY
            .exception("the directory belongs to another demo")
            .attempted("run the demo in " + directory)
            .found("a demo that is running, was kept, or belongs to another user")
            .next("choose a new or empty directory");
      onProgress.accept("removing the files left by an interrupted demo in " + directory);
      remove(cliContext, directory);
    }
    Files.createDirectories(directory);
    try (Stream<Path> inside = Files.list(directory)) {
      if (inside.findAny().isEmpty()) return directory;
    }
    throw ErrorCode.NOT_EMPTY
        .exception("the directory contains files that are not from a demo")
        .attempted("run the demo in " + directory)
        .found("files, but no " + MARKER_FILE)
        .next("choose a new or empty directory");
  }

  private static void requireSpace(Path directory, long neededBytes)
      throws IOException, BackstayException {
    long usable = Files.getFileStore(directory).getUsableSpace();
    if (usable >= neededBytes) return;
    throw ErrorCode.NO_SPACE
        .exception("there is not enough space for the demo")
        .attempted("run the demo in " + directory)
        .found(UnitFormat.bytes(usable) + " free, needed " + UnitFormat.bytes(neededBytes))
        .next("choose another directory: backstay demo --dir DIRECTORY");
  }

  /** Removes directories left by this user's finished demos, except those marked "kept". */
  private static void removeLeftovers(CliContext cliContext, Consumer<String> onProgress)
      throws IOException, InterruptedException {
    try (DirectoryStream<Path> demos = Files.newDirectoryStream(tempRoot(), PREFIX + "*")) {
      for (Path demo : demos) {
        if (!isLeftoverDemo(demo)) continue;
        onProgress.accept("removing the files left by an interrupted demo in " + demo);
        remove(cliContext, demo);
      }
    }
  }

  /** Links are not followed: anybody can create one in the temporary directory. */
  static boolean isLeftoverDemo(Path demo) {
    try {
      String user = System.getProperty("user.name");
      if (!Files.isDirectory(demo, LinkOption.NOFOLLOW_LINKS)
          || !Files.getOwner(demo, LinkOption.NOFOLLOW_LINKS).getName().equals(user)) return false;
      String mark = Files.readString(demo.resolve(MARKER_FILE)).strip();
      return !mark.equals(KEEP_MARKER)
          && ProcessTable.ofThisHost().find(Long.parseLong(mark)).isEmpty();
    } catch (IOException | NumberFormatException e) {
      return false;
    }
  }

  private static void remove(CliContext cliContext, Path demo)
      throws IOException, InterruptedException {
    try (DirectoryStream<Path> hosts = Files.newDirectoryStream(demo, GROUP + "*")) {
      for (Path host : hosts)
        new GroupController(new GroupLayout(host), cliContext.launcher(), cliContext.env())
            .killProcess();
    }
    deleteTree(demo);
  }

  static void deleteTree(Path root) throws IOException {
    List<Path> all;
    try (Stream<Path> walk = Files.walk(root)) {
      all = walk.sorted(Comparator.reverseOrder()).toList();
    }
    for (Path file : all) Files.deleteIfExists(file);
  }

  /** Called when the demo ends or is interrupted with Ctrl-C. */
  private synchronized void clear() {
    if (!Files.exists(directory)) return; // Both the interrupted demo and the exit hook get here.
    try {
      remove(cliContext, directory);
    } catch (IOException e) {
      cliContext.err().println("backstay: %s could not be removed: %s".formatted(directory, e));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * With {@code --no-cleanup}, even a failed demo's directory is kept, so that it can be examined.
   */
  @Override
  public void close() throws IOException {
    interrupted.close();
    if (keep) Files.writeString(directory.resolve(MARKER_FILE), KEEP_MARKER);
    else clear();
  }
}
