package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonInclude;
import java.time.Instant;
import java.util.Objects;
import java.util.Optional;

/**
 * Progress and result of an operation, as reported by its server. After a restart, the same report
 * is built from the ledger entry.
 *
 * @param operation original run id + "/" + step
 * @param server server name
 * @param step current step in words, such as "sending" or "writing"
 * @param bytesDone bytes that are durable at the receiver, out of {@code bytesTotal}
 * @param bytesSent payload bytes that were sent or written, including repeats
 * @param bytesResent how many of the sent bytes were repeats
 * @param lastProgress time when {@code bytesDone} last increased
 * @param waiting present while the operation makes no progress
 * @param result present if DONE
 * @param error present if REFUSED
 * @param requester the run that most recently started the operation
 * @param obstacle present while retries cannot succeed without manual intervention
 */
public record OperationReport(
    String operation,
    OperationKind kind,
    String volume,
    String server,
    State state,
    String step,
    long bytesDone,
    long bytesTotal,
    long bytesSent,
    long bytesResent,
    Instant started,
    Instant lastProgress,
    Optional<WaitReason> waiting,
    Optional<WorkResult> result,
    Optional<ErrorInfo> error,
    RequestingRun requester,
    @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<AttemptFailure> obstacle) {

  /**
   * @param server the server that refused: the receiving archive, or else the operation's own
   *     server
   * @param error the last attempt's refusal
   */
  public record AttemptFailure(String server, ErrorInfo error) {}

  /** The state of a ledger entry. Only RUNNING is transient. */
  public enum State {
    RUNNING,
    /** Stopped after 30 minutes unwatched. A start command with the same id resumes it. */
    PARKED,
    DONE,
    REFUSED,
    CANCELLED
  }

  public OperationReport {
    Objects.requireNonNull(operation, "operation");
    Objects.requireNonNull(kind, "kind");
    Names.requireValid("volume", volume);
    Objects.requireNonNull(server, "server");
    Objects.requireNonNull(state, "state");
    Objects.requireNonNull(step, "step");
    Objects.requireNonNull(started, "started");
    Objects.requireNonNull(lastProgress, "lastProgress");
    Objects.requireNonNull(requester, "requester");
    if ((state == State.DONE) != result.isPresent()) {
      throw new IllegalArgumentException(
          operation + " is " + state + " but its result is " + result);
    }
    if ((state == State.REFUSED) != error.isPresent()) {
      throw new IllegalArgumentException(
          operation + " is " + state + " but its refusal is " + error);
    }
  }

  /** Whether the entry can still change without a new command. */
  @JsonIgnore
  public boolean isRunning() {
    return state == State.RUNNING;
  }

  /** Whether this is a verification or a drill that found the archive's own data intact. */
  public boolean isSuccessfulVerification() {
    if (kind == OperationKind.BUCKET) return false;
    return switch (result.orElse(null)) {
      case WorkResult.Verified _, WorkResult.Drilled _ -> true;
      case WorkResult.SourceVerified verified -> verified.proven();
      case null, default -> false;
    };
  }
}
