package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.platform.Env;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * A volume as an ordinary disk of this host, without the kernel's nbd module. nbdkit with its nbd
 * plugin and retry filter reconnects after a crash of the storage. nbdfuse exposes its socket as a
 * file, and a loop device makes a disk from the file.
 */
final class NbdDisk implements AutoCloseable {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(20);

  private final Path directory;
  private final List<Process> processes = new ArrayList<>();
  private String loop = "";

  private NbdDisk(Path directory) {
    this.directory = directory;
  }

  /**
   * Starts a reconnecting client with its own socket.
   *
   * @param directory an empty directory
   */
  static NbdDisk reconnecting(Path directory, String nbdUri)
      throws IOException, InterruptedException {
    NbdDisk disk = new NbdDisk(directory);
    disk.start(
        "nbdkit",
        "-f",
        "-U",
        disk.socket().toString(),
        "--filter=retry",
        "nbd",
        "uri=" + nbdUri,
        "retries=120",
        "retry-delay=1",
        "retry-exponential=no");
    disk.awaitServed(disk.socket());
    return disk;
  }

  private Path socket() {
    return directory.resolve("front.sock");
  }

  /** The address for other clients. */
  String uri() {
    return "nbd+unix://?socket=" + socket();
  }

  /** Attaches the volume as a loop device. */
  String attach() throws IOException, InterruptedException {
    Path mount = Files.createDirectory(directory.resolve("m"));
    start("nbdfuse", mount.resolve("disk").toString(), uri());
    awaitServed(mount.resolve("disk"));
    loop = shellOutput("losetup -f --show " + mount.resolve("disk")).strip();
    return loop;
  }

  private void start(String... command) throws IOException {
    processes.add(new ProcessBuilder(command).inheritIO().start());
  }

  private void awaitServed(Path file) throws InterruptedException {
    awaitServed(file, processes.getLast());
  }

  /** Waits for the file or socket that a process creates when it is ready. */
  static void awaitServed(Path file, Process by) throws InterruptedException {
    while (!Files.exists(file)) {
      assertThat(by.isAlive()).as("%s waits for who serves it", file).isTrue();
      Env.system().sleep(POLL_INTERVAL);
    }
  }

  /**
   * Runs a shell command that must succeed, and returns its output. Some commands run as another
   * user, who may not enter the directory of the tests.
   */
  static String shellOutput(String command) throws IOException, InterruptedException {
    Process process =
        new ProcessBuilder("bash", "-c", command)
            .directory(new File("/"))
            .redirectErrorStream(true)
            .start();
    String out =
        new String(
            process.getInputStream().readAllBytes(), java.nio.charset.StandardCharsets.UTF_8);
    assertThat(process.waitFor()).as("%s%n%s", command, out).isZero();
    return out;
  }

  @Override
  public void close() throws IOException, InterruptedException {
    if (!loop.isEmpty()) {
      shellOutput("losetup -d %s; umount %s/m".formatted(loop, directory));
    }
    for (Process process : processes.reversed()) {
      process.destroy();
      if (!process.waitFor(20, TimeUnit.SECONDS)) process.destroyForcibly();
    }
  }
}
