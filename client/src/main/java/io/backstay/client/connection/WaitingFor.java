package io.backstay.client.connection;

import io.backstay.activity.RefusalFailure.Unanswered;
import io.backstay.model.Waiting;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.RunDescription;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;

/**
 * Why a run is not making progress.
 *
 * @param text one human-readable line: "a0 since 2026-11-21T02:13:07Z: connection refused"
 * @param cause the reason alone, possibly on several lines
 */
public record WaitingFor(String text, String cause) {
  /** The wait reason that a server reports for an operation. */
  public static WaitingFor of(Waiting waiting) {
    return of(waiting.server().orElse("the server") + since(waiting.since()), waiting.cause(), "");
  }

  /** The wait reason that Temporal reports for a failed activity. */
  public static WaitingFor of(RunDescription.Waiting waiting) {
    var server = waiting.unanswered();
    return of(
        server.map(Unanswered::server).orElse(waiting.activity()) + since(waiting.since()),
        server.map(Unanswered::reason).orElse(waiting.cause()),
        " (attempt %d)".formatted(waiting.attempt()));
  }

  /** The wait reason when a server has just failed to respond. */
  public static WaitingFor answerOf(String server, IOException failure) {
    return of(server, UnreachableException.reasonOf(failure), "");
  }

  /** The same reason, attributed to a child run. */
  public WaitingFor in(String workflowId) {
    return new WaitingFor("%s (in run %s)".formatted(text, workflowId), cause);
  }

  private static WaitingFor of(String subject, String cause, String more) {
    String line = cause.replaceAll("\\s*\\R\\s*", " ").strip();
    return new WaitingFor("%s: %s%s".formatted(subject, line, more), cause);
  }

  private static String since(Instant time) {
    return " since " + time.truncatedTo(ChronoUnit.SECONDS);
  }
}
