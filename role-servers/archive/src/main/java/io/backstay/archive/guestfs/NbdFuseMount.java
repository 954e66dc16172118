package io.backstay.archive.guestfs;

import io.backstay.device.ProgramRunner;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.Env;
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
final class NbdFuseMount implements Closeable {
  static final String PACKAGES = "nbdfuse nbdkit fuse3";

  private static final Duration POLL_INTERVAL = Duration.ofMillis(10);
  private static final int POLLS_MAX = 1500;

  private final ProgramRunner programRunner;
  private final Env env;
  private final ProcessSandbox sandbox;
  private final String nbdUri;
  private final Path directory;
  private final List<Process> serving = new CopyOnWriteArrayList<>();

  NbdFuseMount(
      ProgramRunner programRunner, Env env, ProcessSandbox sandbox, String nbdUri, Path directory) {
    this.programRunner = programRunner;
    this.env = env;
    this.sandbox = sandbox;
    this.nbdUri = nbdUri;
    this.directory = directory;
  }

  Path mountWhole() throws IOException, InterruptedException, BackstayException {
    return mount("disk", List.of(nbdUri));
  }

  Path mountRange(String name, long offset, long length)
      throws IOException, InterruptedException, BackstayException {
    return mount(
        name,
        List.of(
            "[",
            programRunner.resolveExecutable("nbdkit"),
            "--exit-with-parent",
            "--filter=offset",
            "nbd",
            "uri=" + nbdUri,
            "offset=" + offset,
            "range=" + length,
            "]"));
  }

  private Path mount(String name, List<String> source)
      throws IOException, InterruptedException, BackstayException {
    Path mount = Files.createTempDirectory(directory, name);
    Path file = mount.resolve("disk");
    // Only this mount modifies the export, so kernel caching is safe.
    List<String> command =
        new ArrayList<>(
            List.of(
                programRunner.resolveExecutable("setpriv"),
                "--pdeathsig",
                "TERM",
                programRunner.resolveExecutable("nbdfuse"),
                "-o",
                "kernel_cache"));
    if (sandbox.usesSeparateUser()) command.addAll(List.of("-o", "allow_other"));
    command.add(file.toString());
    command.addAll(source);
    Path errors = directory.resolve(name + ".stderr");
    Process process =
        ProcessSandbox.startLongLived(
            env,
            new ProcessBuilder(command)
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .redirectError(errors.toFile()));
    serving.add(process);
    for (int i = 0; !Files.exists(file); i++) {
      if (i == POLLS_MAX || !process.isAlive())
        throw ErrorCode.OTHER
            .exception("the point cannot be mounted as a file")
            .attempted("show %s with nbdfuse".formatted(nbdUri))
            .found(Files.readString(errors).strip())
            .next("give the archive's user access to /dev/fuse and fusermount3");
      env.sleep(POLL_INTERVAL);
    }
    return file;
  }

  /** Kills nbdfuse, which could ignore a gentler signal while its file is open. */
  @Override
  public void close() throws IOException {
    try {
      for (Process process : serving) process.destroyForcibly().waitFor();
      unmountAndDelete(programRunner, directory);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Unmounts and deletes everything in the directory, and then the directory itself. */
  static void unmountAndDelete(ProgramRunner programRunner, Path directory)
      throws IOException, InterruptedException {
    // Unlike a walk in Java, 'rm' cannot be led astray by a directory that is replaced by a link.
    Path scratch = directory.resolve(ProcessSandbox.SCRATCH);
    if (Files.exists(scratch))
      programRunner.run("rm", "-rf", "--one-file-system", "--", scratch.toString());
    try (Stream<Path> all = Files.list(directory)) {
      for (Path path : all.toList()) {
        if (!path.toString().endsWith(".stderr"))
          programRunner.succeeds("fusermount3", "-uz", path.toString());
        Files.deleteIfExists(path);
      }
    }
    Files.delete(directory);
  }
}
