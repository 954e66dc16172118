package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonInclude;
import java.time.Instant;
import java.util.Objects;
import java.util.Optional;

/**
 * Progress and result of an operation, as its server reports them (rule K4). After a restart, the
 * ledger entry gives the same answer.
 *
 * @param operation original run id + "/" + step
 * @param server server name
 * @param step current step in words, such as "sending" or "writing"
 * @param bytesDone bytes that are durable at the receiver, of {@code bytesTotal}
 * @param bytesSent payload bytes that were sent or written, including repetitions
 * @param bytesResent the repetitions among them
 * @param lastProgress time when {@code bytesDone} last increased
 * @param waiting reason for waiting, such as "a0 since 02:13:07Z: connection refused"
 * @param result present if DONE
 * @param refusal present if REFUSED
 * @param asker the run that started it last
 * @param obstacle present while its retries cannot succeed without a person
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
    Optional<String> waiting,
    Optional<WorkResult> result,
    Optional<Refusal> refusal,
    RequestingRun asker,
    @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<Obstacle> obstacle) {

  /**
   * @param server that refuses: the receiving archive, or else the operation's own server
   * @param refusal of the last attempt
   */
  public record Obstacle(String server, Refusal refusal) {}

  /** Without an obstacle. */
  public OperationReport(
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
      Optional<String> waiting,
      Optional<WorkResult> result,
      Optional<Refusal> refusal,
      RequestingRun asker) {
    this(
        operation,
        kind,
        volume,
        server,
        state,
        step,
        bytesDone,
        bytesTotal,
        bytesSent,
        bytesResent,
        started,
        lastProgress,
        waiting,
        result,
        refusal,
        asker,
        Optional.empty());
  }

  /** The state of a ledger entry. Only RUNNING is transient. */
  public enum State {
    RUNNING,
    /**
     * Nobody watched it for 30 minutes. Its progress is kept, and the same id continues it (rule
     * K3).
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

  /** Whether this is a verification or a drill that found the data intact. */
  public boolean proves() {
    return switch (result.orElse(null)) {
      case WorkResult.Verified _, WorkResult.Drilled _ -> true;
      case WorkResult.SourceVerified its -> its.proven();
      case null, default -> false;
    };
  }
}
