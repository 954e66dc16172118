package io.backstay.nbd;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.stream.Stream;

/** Runs third-party NBD clients. */
public final class NbdTools {
  private NbdTools() {}

  /** The result of a command. */
  public record Outcome(int exit, String text) {}

  /** The output of a command, which must succeed. */
  public static String run(String... command) throws IOException, InterruptedException {
    Outcome outcome = runUnchecked(command);
    assertThat(outcome.exit()).as(String.join(" ", command) + "\n" + outcome.text()).isZero();
    return outcome.text();
  }

  public static Outcome runUnchecked(String... command) throws IOException, InterruptedException {
    List<String> all = Stream.concat(Stream.of("timeout", "60"), Stream.of(command)).toList();
    Process process = new ProcessBuilder(all).redirectErrorStream(true).start();
    process.getOutputStream().close();
    String text = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    return new Outcome(process.waitFor(), text);
  }
}
