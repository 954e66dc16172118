package io.backstay.workflow.recovery;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.DurationParser;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Repairs what {@code doctor} finds: first servers and disks, then each volume that needs it. */
@WorkflowInterface
public interface RecoverGroupWorkflow {
  String TYPE = "RecoverGroup";

  /**
   * @param volume limits the recovery to the servers and this volume; null or "*" for all volumes
   * @param maxWait as in {@link RecoverWorkflow.Input}
   */
  record Input(String volume, String maxWait) implements RunInput<Result> {
    private static final String ALL = "*";

    public Input {
      if (volume == null) volume = ALL;
      if (!volume.equals(ALL)) Names.requireValid("volume", volume);
      if (maxWait != null) DurationParser.parse(maxWait);
    }

    /** The one volume to recover; empty for all. */
    public Optional<String> singleVolume() {
      return Optional.of(volume).filter(name -> !name.equals(ALL));
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.RECOVER;
    }

    @Override
    public String workflowId() {
      return "recover-group" + singleVolume().map(name -> "/" + name).orElse("");
    }

    @Override
    public String summary() {
      return "recover " + singleVolume().map(name -> "the servers and " + name).orElse("the group");
    }
  }

  /**
   * @param steps what was done, in order. For several volumes, each one's own run has its steps
   * @param recovered the volumes that are protected again
   * @param lost describes the data that could not be recovered
   * @param gid the point that was compared with the source, if exactly one volume was repaired
   * @param proven whether that point fully matches the source
   * @param warnings problems that do not affect the protection of a recovered volume
   * @param failed repairs of disks that have failed
   * @param remaining findings that need an operator
   */
  @JsonInclude(JsonInclude.Include.NON_NULL)
  record Result(
      List<String> steps,
      List<String> recovered,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> lost,
      @Nullable Long gid,
      @Nullable Boolean proven,
      List<String> warnings,
      List<String> failed,
      List<String> remaining) {
    public Result {
      lost = lost == null ? List.of() : List.copyOf(lost);
    }

    /** The result if only servers were repaired. */
    public static Result ofServerRepairsOnly(List<String> steps) {
      return new Result(steps, List.of(), List.of(), null, null, List.of(), List.of(), List.of());
    }

    public Result withRemainingProblems(List<String> findings) {
      return new Result(steps, recovered, lost, gid, proven, warnings, failed, findings);
    }

    /** Whether an operator has more to do. */
    public boolean needsOperator() {
      return !failed.isEmpty() || !remaining.isEmpty();
    }
  }

  /** Fails if the recovery of a volume fails. */
  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
