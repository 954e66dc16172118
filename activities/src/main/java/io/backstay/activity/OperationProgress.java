package io.backstay.activity;

import io.backstay.model.OperationReport;
import io.backstay.model.WaitReason;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Locale;

/**
 * The last state that the watcher saw. Each heartbeat includes this record, so that Temporal can
 * show it and the next attempt knows when progress stopped. The record is only a hint: the server's
 * state is authoritative.
 *
 * @param waiting reason why the operation is waiting, or null
 * @param failingSince when the current series of failures began, or null; shown as "waiting since"
 * @param failing reason for these failures, or null
 * @param alarmed whether an alarm is active
 * @param throttle last update that the run received, or null
 */
public record OperationProgress(
    String operation,
    String server,
    String state,
    String step,
    long bytesDone,
    long bytesTotal,
    long bytesSent,
    long bytesResent,
    Instant lastProgress,
    String waiting,
    Instant failingSince,
    String failing,
    boolean alarmed,
    ProgressThrottle throttle) {

  static OperationProgress initial(OperationActivities.OperationRequest request, Instant since) {
    return new OperationProgress(
        request.operation(),
        request.server(),
        "UNKNOWN",
        "",
        0,
        0,
        0,
        0,
        since,
        null,
        null,
        null,
        false,
        null);
  }

  /** The state while waiting for something other than an operation. */
  static OperationProgress waiting(String forWhat, Instant since) {
    return new OperationProgress(
        "", "", "WAITING", "", 0, 0, 0, 0, since, forWhat, null, null, false, null);
  }

  /** The state after the server responded with nothing new. */
  OperationProgress afterReply() {
    return failingSince == null ? this : waiting(waiting, lastProgress).withThrottle(throttle);
  }

  OperationProgress withReport(OperationReport report) {
    return new OperationProgress(
        operation,
        server,
        report.state().name(),
        report.step(),
        report.bytesDone(),
        report.bytesTotal(),
        report.bytesSent(),
        report.bytesResent(),
        report.lastProgress(),
        report.waiting().map(WaitReason::toString).orElse(null),
        null,
        null,
        alarmed,
        throttle);
  }

  OperationProgress withAlarm(boolean raised) {
    return with(failingSince, failing, raised, throttle);
  }

  OperationProgress failing(Instant now, String cause) {
    return with(failingSince == null ? now : failingSince, cause, alarmed, throttle);
  }

  OperationProgress withThrottle(ProgressThrottle newThrottle) {
    return with(failingSince, failing, alarmed, newThrottle);
  }

  private OperationProgress with(
      Instant newSince, String newFailing, boolean raised, ProgressThrottle newThrottle) {
    return new OperationProgress(
        operation,
        server,
        state,
        step,
        bytesDone,
        bytesTotal,
        bytesSent,
        bytesResent,
        lastProgress,
        waiting,
        newSince,
        newFailing,
        raised,
        newThrottle);
  }

  /** The reason for waiting, in the format of server reports; null while there is progress. */
  String waitReason() {
    if (failingSince == null) return operation.isEmpty() ? null : waiting;
    return "since %s: %s".formatted(failingSince.truncatedTo(ChronoUnit.SECONDS), failing);
  }

  /** The progress as text; null if the operation does not count bytes. */
  String formatProgress(Instant now) {
    if (bytesTotal <= 0) return null;
    return "%s of %s (%d %%) at %s"
        .formatted(
            mebibytes(bytesDone),
            mebibytes(bytesTotal),
            (int) (100.0 * bytesDone / bytesTotal),
            now.truncatedTo(ChronoUnit.SECONDS));
  }

  private static String mebibytes(long bytes) {
    return String.format(Locale.ROOT, "%.1f MiB", bytes / (double) (1 << 20));
  }
}
