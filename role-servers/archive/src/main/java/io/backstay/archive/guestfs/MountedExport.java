package io.backstay.archive.guestfs;

import io.backstay.device.Tools;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Time;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;

/**
 * Exposes an NBD export, or parts of it, as local files. nbdfuse provides the files, and nbdkit
 * selects a part. Both stop when this process exits, even if it is killed.
 */
final class MountedExport implements Closeable {
  static final String PACKAGES = "nbdfuse nbdkit fuse3";

  private static final Duration LOOK_EVERY = Duration.ofMillis(10);
  private static final int LOOKS_MAX = 1500;

  private final Tools tools;
  private final Time time;
  private final UnprivilegedUser sandboxUser;
  private final String nbdUri;
  private final Path directory;
  private final List<Process> serving = new CopyOnWriteArrayList<>();

  MountedExport(
      Tools tools, Time time, UnprivilegedUser sandboxUser, String nbdUri, Path directory) {
    this.tools = tools;
    this.time = time;
    this.sandboxUser = sandboxUser;
    this.nbdUri = nbdUri;
    this.directory = directory;
  }

  Path whole() throws IOException, InterruptedException, RefusedException {
    return show("disk", List.of(nbdUri));
  }

  Path part(String name, long offset, long length)
      throws IOException, InterruptedException, RefusedException {
    return show(
        name,
        List.of(
            "[",
            tools.path("nbdkit"),
            "--exit-with-parent",
            "--filter=offset",
            "nbd",
            "uri=" + nbdUri,
            "offset=" + offset,
            "range=" + length,
            "]"));
  }

  private Path show(String name, List<String> source)
      throws IOException, InterruptedException, RefusedException {
    Path mount = Files.createTempDirectory(directory, name);
    Path file = mount.resolve("disk");
    // Only this mount modifies the export, so kernel caching is safe.
    List<String> command =
        new ArrayList<>(
            List.of(
                tools.path("setpriv"),
                "--pdeathsig",
                "TERM",
                tools.path("nbdfuse"),
                "-o",
                "kernel_cache"));
    if (sandboxUser.isAnotherUser()) command.addAll(List.of("-o", "allow_other"));
    command.add(file.toString());
    command.addAll(source);
    Path errors = directory.resolve(name + ".stderr");
    Process process =
        UnprivilegedUser.startLasting(
            time,
            new ProcessBuilder(command)
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .redirectError(errors.toFile()));
    serving.add(process);
    for (int i = 0; !Files.exists(file); i++) {
      if (i == LOOKS_MAX || !process.isAlive())
        throw new RefusedException(
            Refusal.of(RefusalCode.OTHER, "the point cannot be mounted as a file")
                .attempted("show %s with nbdfuse".formatted(nbdUri))
                .found(Files.readString(errors).strip())
                .next("give the archive's user access to /dev/fuse and fusermount3"));
      time.sleep(LOOK_EVERY);
    }
    return file;
  }

  /** Kills nbdfuse, which could ignore a gentler signal while its file is open. */
  @Override
  public void close() throws IOException {
    try {
      for (Process process : serving) process.destroyForcibly().waitFor();
      remove(tools, directory);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Unmounts and deletes everything in the directory, and then the directory itself. */
  static void remove(Tools tools, Path directory) throws IOException, InterruptedException {
    // Unlike a walk in Java, 'rm' cannot be led astray by a directory that is replaced by a link.
    Path scratch = directory.resolve(UnprivilegedUser.SCRATCH);
    if (Files.exists(scratch))
      tools.run("rm", "-rf", "--one-file-system", "--", scratch.toString());
    try (Stream<Path> all = Files.list(directory)) {
      for (Path one : all.toList()) {
        if (!one.toString().endsWith(".stderr"))
          tools.succeeds("fusermount3", "-uz", one.toString());
        Files.deleteIfExists(one);
      }
    }
    Files.delete(directory);
  }
}
