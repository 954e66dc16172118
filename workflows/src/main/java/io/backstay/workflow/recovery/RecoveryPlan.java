package io.backstay.workflow.recovery;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.policy.Plan;
import io.backstay.wire.Cbor;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The next step towards making all copies of a volume healthy (rule P6). It is recomputed after
 * each step, so a new run can resume an interrupted recovery.
 *
 * @param server the server that the step concerns; empty for {@link Step#NOTHING}
 * @param finding one sentence describing the problem; empty if none
 * @param run workflow type for {@link Step#RUN} and {@link Step#ASK}; empty if none is needed
 * @param doing description of the run, such as "hash backup of vol0"; empty if none is needed
 * @param input the run's input as JSON
 * @param loses describes the data that will be lost; empty if none
 * @param provenBy healthy archives that receive the log; used at the end to prove that the backup
 *     works again
 * @param left remaining problems that do not affect the protection of this volume
 */
public record RecoveryPlan(
    Head head,
    ProtectionRecord record,
    Step step,
    String server,
    String finding,
    String run,
    String doing,
    Map<String, Object> input,
    String loses,
    List<String> provenBy,
    List<String> left)
    implements Plan {
  private static final int KEY_CHARACTERS = 12;

  /** The next action of the recovery. */
  public enum Step {
    NOTHING,
    /**
     * Wait to see whether changes in transit reach the archive. If they do, nothing is wrong. If
     * they existed only on a lost proxy, they are lost.
     */
    SETTLE,
    /** Wait for an unreachable server, because the best remedy needs it (rule P7). */
    WAIT,
    /** Wait while a proxy sends the newest changes to an archive, because a restore needs them. */
    RECEIVE,
    /** The storage server or a proxy still has the missing data and must resend it. */
    SEND_AGAIN,
    RUN,
    /** Ask an operator to accept a loss first (rule P10). */
    ASK,
    /** There is no copy from which the volume could be recovered. */
    GIVE_UP
  }

  public RecoveryPlan {
    input = Map.copyOf(input);
    provenBy = List.copyOf(provenBy);
    left = List.copyOf(left);
  }

  @Override
  public String volume() {
    return record.volume();
  }

  /**
   * Identifies a question. The key changes whenever the situation changes, which invalidates
   * earlier approvals (rule P10).
   */
  public String key() {
    return Cbor.hash(Map.of("step", step, "run", run, "input", new TreeMap<>(input)))
        .substring(0, KEY_CHARACTERS);
  }

  /** Whether both plans perform the same step on the same server. */
  public boolean isSameStepAs(RecoveryPlan other) {
    return server.equals(other.server) && key().equals(other.key());
  }

  /** The refusal for a recovery that stops before the volume is protected again. */
  public Refusal unsolved() {
    String next =
        switch (step) {
          case WAIT ->
              "start %s ('backstay doctor' shows how), then rerun the command".formatted(server);
          case ASK -> "to be asked again: backstay recover run %s".formatted(volume());
          case NOTHING, SETTLE, RECEIVE, SEND_AGAIN, RUN, GIVE_UP -> "backstay doctor " + volume();
        };
    return Refusal.of(RefusalCode.WRONG_STATE, volume() + " could not be recovered")
        .attempted("recover " + volume())
        .found(finding)
        .next(next);
  }

  @Override
  public String words() {
    return switch (step) {
      case NOTHING -> "nothing is wrong with %s".formatted(volume());
      case WAIT -> "wait for %s, because %s".formatted(server, finding);
      case SETTLE -> "wait for the newest changes to reach " + server;
      case RECEIVE ->
          "wait for a proxy to finish sending the newest changes to %s, because %s"
              .formatted(server, finding);
      case SEND_AGAIN -> "send again, because " + finding;
      case RUN -> "%s, because %s".formatted(doing, finding);
      case ASK ->
          "%s, because %s"
              .formatted(doing.isEmpty() ? "accept the loss of " + loses : doing, finding);
      case GIVE_UP -> "no copy is left: " + finding;
    };
  }
}
