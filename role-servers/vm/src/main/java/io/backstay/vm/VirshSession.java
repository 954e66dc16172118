package io.backstay.vm;

import io.backstay.device.ProgramRunner;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * A {@code virsh} process that stays open, so that frequent commands need no new process. It is
 * started on demand, and replaced after any failure. Not thread-safe.
 */
final class VirshSession implements AutoCloseable {
  /** Shorter than the time after which a {@link CycleGuard} considers the server frozen. */
  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  private final ProgramRunner tools;
  private final Env env;

  /** Delimits the output. It is random, so that no definition can contain it. */
  private final String marker;

  private Optional<Process> process = Optional.empty();

  VirshSession(ProgramRunner tools, Env env) {
    this.tools = tools;
    this.env = env;
    this.marker = "%016x".formatted(env.random().nextLong());
  }

  /**
   * Runs commands that are separated by semicolons, and returns their output.
   *
   * @throws IOException if any of them fails, or libvirt does not respond in time
   */
  String run(String commands) throws IOException {
    if (process.isEmpty())
      process = Optional.of(tools.startWithEnvironment(environment(), Libvirt.PROGRAM));
    Process virsh = process.get();
    WakeSignal finished = env.newSignal();
    env.startVirtualThread("virsh timeout", () -> killAfterTimeout(virsh, finished));
    try {
      virsh
          .getOutputStream()
          .write(
              "echo %1$s;%2$s;echo %1$s\n"
                  .formatted(marker, commands)
                  .getBytes(StandardCharsets.UTF_8));
      virsh.getOutputStream().flush();
      readUntilMarker(virsh); // the prompt, and the echo of the commands
      String output = readUntilMarker(virsh);
      requireNoError(virsh);
      return output;
    } catch (IOException e) {
      close();
      throw e;
    } finally {
      finished.signal();
    }
  }

  private static Map<String, String> environment() {
    // virsh would add our commands to the administrator's history in the cache directory. That
    // directory
    // is also the default place of a session daemon's socket.
    String cache =
        System.getenv().getOrDefault("XDG_CACHE_HOME", System.getProperty("user.home") + "/.cache");
    return Map.of(
        "XDG_RUNTIME_DIR",
        System.getenv().getOrDefault("XDG_RUNTIME_DIR", cache),
        "XDG_CACHE_HOME",
        "/dev/null",
        "LIBVIRT_AUTOSTART",
        "0",
        "LIBVIRT_LOG_OUTPUTS",
        "4:file:/dev/null",
        "INPUTRC",
        "/dev/null",
        "TERM",
        "dumb",
        "LC_ALL",
        "C.UTF-8");
  }

  private static void killAfterTimeout(Process virsh, WakeSignal finished) {
    try {
      if (!finished.await(TIMEOUT)) virsh.toHandle().destroyForcibly();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private String readUntilMarker(Process virsh) throws IOException {
    StringBuilder output = new StringBuilder();
    for (String line;
        (line = virsh.inputReader(StandardCharsets.UTF_8).readLine()) != null;
        output.append(line).append('\n')) if (line.equals(marker)) return output.toString().strip();
    requireNoError(virsh);
    throw new IOException(
        "libvirt or QEMU did not respond within %d s".formatted(TIMEOUT.toSeconds()));
  }

  /** An interactive virsh has no exit codes, so any error output counts as a failure. */
  private static void requireNoError(Process virsh) throws IOException {
    InputStream errors = virsh.getErrorStream();
    String text = new String(errors.readNBytes(errors.available()), StandardCharsets.UTF_8).strip();
    if (!text.isEmpty())
      throw new IOException(
          "virsh failed: " + text.lines().distinct().limit(2).collect(Collectors.joining("; ")));
  }

  @Override
  public void close() {
    process.ifPresent(Process::destroyForcibly);
    process = Optional.empty();
  }
}
