package io.backstay.cli.demo;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;

/** Demonstrates a schedule that regularly copies both volumes to a second archive. */
record SecondCopyAct(DemoGroup demo) {
  static final String SCHEDULE = "offsite";
  private static final String ARCHIVE = "a1";
  private static final Duration LOOK_EVERY = Duration.ofMillis(200);

  /**
   * The result of this part of the demo.
   *
   * @param gid newest point of the first volume at the second archive; it was read and compared
   * @param seconds duration for all volumes
   */
  record Proof(String schedule, String archive, long gid, double seconds) {}

  Proof run() throws IOException, InterruptedException, RefusedException {
    long begun = demo.time().nanos();
    demo.command(
        "schedule",
        "add",
        SCHEDULE,
        "--run",
        "replicate",
        "--to",
        ARCHIVE,
        "--volumes",
        "vol*",
        "--every",
        "1h");
    demo.command("schedule", "trigger", SCHEDULE);
    Optional<String> outcome = Optional.empty();
    while (outcome.isEmpty() || outcome.get().equals("running")) {
      demo.time().sleep(LOOK_EVERY);
      JsonNode told = demo.answer("schedule", "list").path(0).path("outcome");
      outcome = told.isTextual() ? Optional.of(told.asText()) : Optional.empty();
    }
    if (!outcome.get().equals("completed"))
      throw new RefusedException(RefusalCode.VERIFICATION_FAILED, outcome.get());
    double seconds = (demo.time().nanos() - begun) / 1e9;
    JsonNode verified = demo.command("verify", PlainAct.VOLUME, "--archive", ARCHIVE);
    demo.narration()
        .detail(
            "after %2$.1f s, %1$s has a copy of every volume; from now on, changes are copied every hour"
                .formatted(ARCHIVE, seconds));
    return new Proof(SCHEDULE, ARCHIVE, verified.path("gid").asLong(), seconds);
  }
}
