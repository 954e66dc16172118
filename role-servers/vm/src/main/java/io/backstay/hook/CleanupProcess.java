package io.backstay.hook;

import io.backstay.device.ProgramRunner;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A guard: a child process that cleans up as soon as its parent dies or releases it. This protects
 * guests and databases when a server is killed.
 */
public final class CleanupProcess {
  private static final Logger LOG = LoggerFactory.getLogger(CleanupProcess.class);

  /** Appears among the guard's arguments. */
  public static final String NAME = "backstay-guard";

  private static final String READY = "ready";

  private final Process process;

  public CleanupProcess(Process process) {
    this.process = process;
  }

  /**
   * @param script prints "ready" or an error, and cleans up when its input is closed
   * @throws IOException with the error that the script printed
   */
  public static CleanupProcess start(
      ProgramRunner programRunner, String script, List<String> arguments) throws IOException {
    return start(programRunner, "sh", script, arguments);
  }

  /** For a script that needs a particular shell. */
  public static CleanupProcess start(
      ProgramRunner programRunner, String shell, String script, List<String> arguments)
      throws IOException {
    List<String> line = new ArrayList<>(List.of(shell, "-c", script, NAME));
    line.addAll(arguments);
    Process process = programRunner.start("setsid", line.toArray(String[]::new));
    String reply = process.inputReader().readLine();
    if (READY.equals(reply)) return new CleanupProcess(process);
    throw new IOException("%s does not start: %s".formatted(NAME, reply));
  }

  /** Sends a line to the script. */
  public void sendLine(String line) throws IOException {
    process.getOutputStream().write((line + "\n").getBytes(StandardCharsets.UTF_8));
    process.getOutputStream().flush();
  }

  /** The next line that the script has printed, if any. Does not wait. */
  public Optional<String> pollLine() throws IOException {
    BufferedReader output = process.inputReader();
    return output.ready() ? Optional.ofNullable(output.readLine()) : Optional.empty();
  }

  /** Ends the guard without any cleanup. */
  public void kill() {
    process.destroyForcibly();
  }

  /** Starts the cleanup. Does not wait. */
  public void triggerCleanup() {
    try {
      process.getOutputStream().close();
    } catch (IOException e) {
      LOG.warn("{} has ended already: {}", NAME, e.toString());
    }
  }

  /** Returns once the cleanup is complete. */
  public void triggerCleanupAndWait() {
    triggerCleanup();
    try {
      int code = process.waitFor();
      if (code != 0) LOG.warn("{} exited with code {}", NAME, code);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the guard finishes on its own
    }
  }
}
