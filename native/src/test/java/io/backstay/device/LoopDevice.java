package io.backstay.device;

import io.backstay.fake.Await;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/** A loop device for a sparse file, if the test runs as root and the kernel has a free one. */
final class LoopDevice implements AutoCloseable {
  private final String path;

  private LoopDevice(String path) {
    this.path = path;
  }

  /** Empty, with a message, if there is no loop device. */
  static Optional<LoopDevice> attach(Path file, long sizeBytes) throws IOException {
    if (!Files.exists(Path.of("/dev/loop-control")) || !isRoot()) {
      printSkipped("needs root and /dev/loop-control");
      return Optional.empty();
    }
    try (var channel =
        java.nio.channels.FileChannel.open(
            file,
            java.nio.file.StandardOpenOption.CREATE,
            java.nio.file.StandardOpenOption.WRITE)) {
      channel.write(java.nio.ByteBuffer.allocate(1), sizeBytes - 1);
    }
    Result result = run("losetup", "--find", "--show", file.toString());
    if (result.status() != 0) {
      printSkipped("losetup: " + result.output());
      return Optional.empty();
    }
    LoopDevice device = new LoopDevice(result.output());
    // A parallel test's losetup may have lost the race for this device, and still have it open.
    Await.until("no writer of " + device.path, device::hasNoWriter);
    return Optional.of(device);
  }

  private boolean hasNoWriter() {
    try {
      return WriterDetector.findWriter(Path.of(path)).isEmpty();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  String path() {
    return path;
  }

  /** Call this after the backing file has grown. */
  void refreshCapacity() throws IOException {
    Result result = run("losetup", "--set-capacity", path);
    if (result.status() != 0) throw new IOException("losetup: " + result.output());
  }

  @Override
  public void close() throws IOException {
    run("losetup", "--detach", path);
  }

  record Result(int status, String output) {}

  static Result run(String... command) throws IOException {
    Process process;
    try {
      process = new ProcessBuilder(command).redirectErrorStream(true).start();
    } catch (IOException e) {
      return new Result(127, command[0] + " is not installed");
    }
    String output = new String(process.getInputStream().readAllBytes()).strip();
    try {
      if (!process.waitFor(60, TimeUnit.SECONDS))
        throw new IOException(command[0] + " does not end");
      return new Result(process.exitValue(), output);
    } catch (InterruptedException e) {
      throw new IOException("interrupted while " + command[0] + " ran", e);
    }
  }

  static boolean isRoot() throws IOException {
    return (int) Files.getAttribute(Path.of("/proc/self"), "unix:uid") == 0;
  }

  static void printSkipped(String reason) {
    System.err.println("SKIPPED: tests with real block devices: " + reason);
  }
}
