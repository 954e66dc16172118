package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** A user who only types the commands that {@code backstay doctor} shows. */
final class DoctorRemedyRunner {
  /**
   * Maximum number of rounds: two for a server without files, and more while a server is still
   * starting.
   */
  private static final int STEPS_MAX = 10;

  private DoctorRemedyRunner() {}

  /**
   * Repeats until nothing is wrong.
   *
   * @param accepted the only losses that this user accepts
   * @return the kind of each finding that was handled
   */
  static List<String> heal(LiveGroup group, String... accepted)
      throws IOException, InterruptedException {
    List<String> treated = new ArrayList<>();
    for (int step = 0; step < STEPS_MAX; step++) {
      LiveGroup.CommandResult answer = group.backstay("doctor");
      if (answer.exitCode() == 0) return treated;
      assertThat(answer.exitCode()).as("%s", answer).isEqualTo(10);
      JsonNode finding = answer.json().path("findings").path(0);
      if (finding.path("needsApproval").asBoolean())
        assertThat(accepted).as("%s", finding).anyMatch(finding.path("loses").asText()::endsWith);
      assertThat(finding.hasNonNull("next")).as("%s", finding).isTrue();
      treated.add(finding.path("kind").asText());
      for (String command : finding.path("next").asText().split(" && ")) type(group, command);
    }
    throw new AssertionError("still not healed after %s%s".formatted(treated, group.logs()));
  }

  private static void type(LiveGroup group, String command)
      throws IOException, InterruptedException {
    System.out.println("  " + command);
    String[] words = command.split(" ");
    if (words[0].equals("kill")) {
      LiveGroup.signal(words[1].substring(1), Long.parseLong(words[2]));
      return;
    }
    assertThat(words[0]).isEqualTo("backstay");
    group.runChecked(Arrays.copyOfRange(words, 1, words.length));
  }
}
