package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonInclude;
import java.time.Instant;
import java.util.Objects;
import java.util.Optional;

/**
 * Progress and result of an operation, as reported by its server (rule K4). After a restart, the
 * same report is built from the ledger entry.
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
 * @param refusal present if REFUSED
 * @param asker the run that most recently started the operation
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
    Optional<Waiting> waiting,
    Optional<WorkResult> result,
    Optional<Refusal> refusal,
    RequestingRun asker,
    @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<Obstacle> obstacle) {

  /**
   * @param server the server that refused: the receiving archive, or else the operation's own
   *     server
   * @param refusal the last attempt's refusal
   */
  public record Obstacle(String server, Refusal refusal) {}

  /** The state of a ledger entry. Only RUNNING is transient. */
  public enum State {
    RUNNING,
    /**
     * Stopped after 30 minutes unwatched. A start command with the same id resumes it (rule K3).
     */
    PARKED,
    DONE,
    REFUSED,
    CANCELLED
  }

  public OperationReport {
    Objects.requireNonNull(operation, "operation");
    Objects.requireNonNull(kind, "kind");
    Names.require("volume", volume);
    Objects.requireNonNull(server, "server");
    Objects.requireNonNull(state, "state");
    Objects.requireNonNull(step, "step");
    Objects.requireNonNull(started, "started");
    Objects.requireNonNull(lastProgress, "lastProgress");
    Objects.requireNonNull(asker, "asker");
    if ((state == State.DONE) != result.isPresent()) {
      throw new IllegalArgumentException(
          operation + " is " + state + " but its result is " + result);
    }
    if ((state == State.REFUSED) != refusal.isPresent()) {
      throw new IllegalArgumentException(
          operation + " is " + state + " but its refusal is " + refusal);
    }
  }

  /** Whether the entry can still change without a new command. */
  @JsonIgnore
  public boolean running() {
    return state == State.RUNNING;
  }

  /** Whether this is a verification or a drill that found the archive's own data intact. */
  public boolean proves() {
    if (kind == OperationKind.BUCKET) return false;
    return switch (result.orElse(null)) {
      case WorkResult.Verified _, WorkResult.Drilled _ -> true;
      case WorkResult.SourceVerified verified -> verified.proven();
      case null, default -> false;
    };
  }
}
