package io.backstay.workflow;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.policy.NewCopiesPlan;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/**
 * Makes one new copy of each volume that lacks one because an archive is unreachable (rule Q12): a
 * few at a time, and those with the fewest copies first. If one volume fails, the others continue.
 */
@WorkflowInterface
public interface NewCopies extends Run {
  /**
   * @param volumes names; null or empty for all volumes
   * @param automatic true if no operator has asked for the run, which then makes no copy while most
   *     archives are unreachable; null for false
   */
  record Input(List<String> volumes, Boolean automatic) implements RunInput<Result> {
    public Input {
      volumes = volumes == null ? List.of() : volumes;
      volumes.forEach(volume -> Names.require("volume", volume));
      volumes = List.copyOf(volumes);
      automatic = Objects.requireNonNullElse(automatic, false);
    }

    /** The affected volumes are only determined later. */
    @Override
    public String volume() {
      return "*";
    }

    @Override
    public OperationKind kindOfRun() {
      return OperationKind.FOR_EACH_VOLUME;
    }

    @Override
    public String workflowId() {
      return automatic ? "repair/automatic" : "repair/now";
    }

    @Override
    public String summary() {
      return "replace the copies on unreachable archives";
    }
  }

  /**
   * @param copied volumes that got a new copy
   * @param waiting volumes that cannot get one now, with the reasons
   * @param failed volumes whose copy failed, with the reasons
   */
  record Result(List<String> copied, Map<String, String> waiting, Map<String, String> failed) {}

  @WorkflowMethod(name = "NewCopies")
  Result run(Input input);

  /** Starts one {@link NewCopy} per volume: see {@link ChildRuns}. */
  final class Workflow extends StepwiseRun implements NewCopies {
    public Workflow() {
      super(OperationKind.FOR_EACH_VOLUME);
    }

    @Override
    public Result run(Input input) {
      steps.begin(input);
      NewCopiesPlan plan = steps.plan(choices -> choices.newCopies(input));
      var runs = new ChildRuns<>(steps.notes(), NewCopy.Result.class, NewCopy.Result::copied);
      runs.run(plan.copies());
      Map<String, String> waiting = new TreeMap<>(plan.waiting());
      for (NewCopy.Result one : runs.results().values())
        if (one.waiting() != null) waiting.put(one.volume(), one.waiting());
      steps.notes().over();
      return new Result(runs.done(), waiting, runs.failed());
    }
  }
}
