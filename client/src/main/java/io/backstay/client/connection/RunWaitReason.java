package io.backstay.client.connection;

import io.backstay.activity.ApplicationFailures.UnreachableServer;
import io.backstay.model.WaitReason;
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
public record RunWaitReason(String text, String cause) {
  /** The wait reason that a server reports for an operation. */
  public static RunWaitReason of(WaitReason waiting) {
    return of(waiting.server().orElse("the server") + since(waiting.since()), waiting.cause(), "");
  }

  /** The wait reason that Temporal reports for a failed activity. */
  public static RunWaitReason of(RunDescription.RetryingActivity retryingActivity) {
    var server = retryingActivity.unreachableServer();
    return of(
        server.map(UnreachableServer::server).orElse(retryingActivity.activity())
            + since(retryingActivity.since()),
        server.map(UnreachableServer::reason).orElse(retryingActivity.cause()),
        " (attempt %d)".formatted(retryingActivity.attempt()));
  }

  /** The wait reason when a server has just failed to respond. */
  public static RunWaitReason unreachable(String server, IOException failure) {
    return of(server, UnreachableException.reasonOf(failure), "");
  }

  /** The same reason, attributed to a child run. */
  public RunWaitReason inChildRun(String workflowId) {
    return new RunWaitReason("%s (in run %s)".formatted(text, workflowId), cause);
  }

  private static RunWaitReason of(String subject, String cause, String more) {
    String line = cause.replaceAll("\\s*\\R\\s*", " ").strip();
    return new RunWaitReason("%s: %s%s".formatted(subject, line, more), cause);
  }

  private static String since(Instant time) {
    return " since " + time.truncatedTo(ChronoUnit.SECONDS);
  }
}
