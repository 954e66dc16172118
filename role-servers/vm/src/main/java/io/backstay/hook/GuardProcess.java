package io.backstay.hook;

import io.backstay.device.Tools;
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
 * guests and databases when a server is killed (rules V5 and V7).
 */
public record GuardProcess(Process process) {
  private static final Logger LOG = LoggerFactory.getLogger(GuardProcess.class);

  /** Appears among the guard's arguments. */
  public static final String NAME = "backstay-guard";

  private static final String READY = "ready";

  /**
   * @param script prints "ready" or an error, and cleans up when its input is closed
   * @throws IOException with the error that the script printed
   */
  public static GuardProcess start(Tools tools, String script, List<String> arguments)
      throws IOException {
    List<String> line = new ArrayList<>(List.of("sh", "-c", script, NAME));
    line.addAll(arguments);
    Process process = tools.start("setsid", line.toArray(String[]::new));
    String said = process.inputReader().readLine();
    if (READY.equals(said)) return new GuardProcess(process);
    throw new IOException("%s does not start: %s".formatted(NAME, said));
  }

  /** Sends a line to the script. */
  public void tell(String line) throws IOException {
    process.getOutputStream().write((line + "\n").getBytes(StandardCharsets.UTF_8));
    process.getOutputStream().flush();
  }

  /** The next line that the script has printed, if any. Does not wait. */
  public Optional<String> said() throws IOException {
    BufferedReader output = process.inputReader();
    return output.ready() ? Optional.ofNullable(output.readLine()) : Optional.empty();
  }

  /** Returns once the cleanup is complete. */
  public void end() {
    try {
      process.getOutputStream().close();
      int code = process.waitFor();
      if (code != 0) LOG.warn("{} exited with code {}", NAME, code);
    } catch (IOException e) {
      LOG.warn("{} has ended already: {}", NAME, e.toString());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the guard finishes on its own
    }
  }
}
