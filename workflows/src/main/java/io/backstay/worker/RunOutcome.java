package io.backstay.worker;

import com.fasterxml.jackson.core.JacksonException;
import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Reservation;
import io.backstay.wire.Cbor;
import java.util.Optional;

/** The result of a finished run. */
public sealed interface RunOutcome {
  /**
   * The run that had this outcome. It differs from the requested run if {@link
   * TemporalRunClient#await} switched to the run that holds the volume.
   */
  RunKey run();

  /** Exit code of the command line, see docs/reference/command-line.md. */
  int exitCode();

  /**
   * @param result the run's JSON object; its fields are those of the workflow's {@code Result}
   */
  record Completed(RunKey run, JsonNode result) implements RunOutcome {
    /** Converts the result to the record of its workflow: {@code as(FullBackup.Result.class)}. */
    public <T> T resultAs(Class<T> type) {
      try {
        return Cbor.jsonMapper().treeToValue(result, type);
      } catch (JacksonException e) {
        throw new IllegalStateException(
            "result of %s is not a %s: %s".formatted(run, type.getSimpleName(), result), e);
      }
    }

    @Override
    public int exitCode() {
      return 0;
    }
  }

  /**
   * Refused or failed.
   *
   * @param error has the code {@code OTHER} if the failure was not a refusal
   * @param holder present with {@code already-running}: the run that holds the volume
   */
  record Failed(RunKey run, ErrorInfo error, Optional<Reservation> holder) implements RunOutcome {
    @Override
    public int exitCode() {
      return error.code().exitCode();
    }
  }

  /**
   * Cancelled by {@code run cancel} or {@code temporal workflow cancel}. The servers are left in a
   * consistent state. Work done before the cancellation is kept, and may even be complete.
   */
  record Cancelled(RunKey run, String reason) implements RunOutcome {
    @Override
    public int exitCode() {
      return 5;
    }
  }

  /**
   * Ended by {@code temporal workflow terminate}, or by a user-defined timeout. The servers are not
   * notified; the next run of the volume supersedes this one.
   */
  record Terminated(RunKey run, String reason) implements RunOutcome {
    @Override
    public int exitCode() {
      return 5;
    }
  }
}
