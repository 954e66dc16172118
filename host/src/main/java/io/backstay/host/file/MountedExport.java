package io.backstay.host.file;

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
  private final List<Process> serving = new ArrayList<>();
  private final List<Path> mounts = new ArrayList<>();

  private MountedExport(
      Tools tools, Time time, UnprivilegedUser sandboxUser, String nbdUri, Path directory) {
    this.tools = tools;
    this.time = time;
    this.sandboxUser = sandboxUser;
    this.nbdUri = nbdUri;
    this.directory = directory;
  }

  static MountedExport of(Tools tools, Time time, UnprivilegedUser sandboxUser, String nbdUri)
      throws IOException, RefusedException {
    tools.require(PACKAGES, "nbdfuse", "nbdkit", "fusermount3", "setpriv");
    Path directory = Files.createTempDirectory("backstay-files-");
    sandboxUser.give(directory);
    return new MountedExport(tools, time, sandboxUser, nbdUri, directory);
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
    Path mount = Files.createDirectory(directory.resolve(name));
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
        new ProcessBuilder(command)
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .redirectError(errors.toFile())
            .start();
    serving.add(process);
    mounts.add(mount);
    for (int i = 0; !Files.exists(file); i++) {
      if (i == LOOKS_MAX || !process.isAlive())
        throw new RefusedException(
            Refusal.of(RefusalCode.OTHER, "the point cannot be mounted as a file")
                .attempted("show %s with nbdfuse".formatted(nbdUri))
                .found(Files.readString(errors).strip())
                .next("run the command on the archive's host, as a user with access to /dev/fuse"));
      time.sleep(LOOK_EVERY);
    }
    return file;
  }

  /** nbdfuse unmounts the file on exit. */
  @Override
  public void close() throws IOException {
    try {
      for (Process process : serving) process.destroy();
      for (Process process : serving) process.waitFor();
      for (Path mount : mounts) {
        Files.deleteIfExists(mount);
        Files.deleteIfExists(directory.resolve(mount.getFileName() + ".stderr"));
      }
      Files.delete(directory);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
