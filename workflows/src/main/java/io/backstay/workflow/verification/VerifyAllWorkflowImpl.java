package io.backstay.workflow.verification;

import io.backstay.activity.ApplicationFailures;
import io.backstay.activity.OperationActivities.OperationRequest;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.HealRequest;
import io.backstay.model.OperationKind;
import io.backstay.model.ScrubRequest;
import io.backstay.model.ScrubRequest.Scope;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.ChildRunBatch;
import io.backstay.workflow.core.RunStatus;
import io.backstay.workflow.core.RunSteps;
import io.temporal.failure.ApplicationFailure;
import io.temporal.workflow.Workflow;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/** Continues with the other copies if one is damaged or fails. */
public final class VerifyAllWorkflowImpl implements VerifyAllWorkflow {
  private static final int NAMED_MAX = 20;

  private final RunSteps steps = new RunSteps(OperationKind.VERIFY);

  private final List<String> healed = new ArrayList<>();
  private final List<String> damaged = new ArrayList<>();
  private final List<String> failed = new ArrayList<>();
  private final Set<String> archivesRead = new HashSet<>();
  private int copies;
  private long bytesRead;
  private long repaired;

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    long began = Workflow.currentTimeMillis();
    ScrubPlan plan =
        steps.runPlanActivity(
            VerificationPlanActivities.class, planner -> planner.planScrub(input));
    int number = 0;
    long totalBytes = plan.totalBytes();
    long doneBytes = 0;
    for (ScrubPlan.Copy copy : plan.copies()) {
      boolean withPool = input.coversAllVolumes() && !archivesRead.contains(copy.archive());
      long poolBytes = withPool ? plan.poolBytes(copy.archive()) : 0;
      steps
          .progressLog()
          .setProgressSlice(
              new RunStatus.ProgressSlice(doneBytes, copy.bytes() + poolBytes, totalBytes));
      doneBytes += copy.bytes();
      String description =
          "scrubbing %s (%d of %d)".formatted(copy, ++number, plan.copies().size());
      try {
        var work = new ScrubRequest(withPool ? Scope.POOL_AND_VOLUME : Scope.VOLUME);
        var read = execute(copy, "scrub", work, description, WorkResult.Scrubbed.class);
        doneBytes += poolBytes;
        steps.progressLog().setProgressSlice(new RunStatus.ProgressSlice(doneBytes, 0, totalBytes));
        processResult(copy, read);
      } catch (ApplicationFailure e) {

        // A volume without a backup is in the wrong state, and has nothing to read.
        if (!ApplicationFailures.hasCode(e, ErrorCode.WRONG_STATE))
          failed.add(copy + ": " + ChildRunBatch.failureReason(e));
      }
    }
    if (!damaged.isEmpty() || !failed.isEmpty()) throw ApplicationFailures.of(error(input));
    steps.progressLog().finish();
    double seconds = (Workflow.currentTimeMillis() - began) / 1000.0;
    return new Result(input.volume(), copies, bytesRead, repaired, healed, seconds);
  }

  /** Counts what was read, and heals the damage. */
  private void processResult(ScrubPlan.Copy copy, WorkResult.Scrubbed read) {
    archivesRead.add(copy.archive());
    copies++;
    bytesRead += read.bytesRead();
    repaired += read.repaired();
    List<String> left = read.damage();
    for (String other : copy.others())
      if (read.healRecommended() && !left.isEmpty()) left = heal(copy, other);
    for (String damage : read.damage())
      if (!left.contains(damage)) healed.add(copy + ": " + damage);
    for (String damage : left) damaged.add(copy + ": " + damage);
    if (read.lostStripes() > 0)
      damaged.add(
          "the pool of %s had too few shards for %d stripes"
              .formatted(copy.archive(), read.lostStripes()));
  }

  /** Returns the damage that remains. */
  private List<String> heal(ScrubPlan.Copy copy, String from) {
    String description = "healing %s with data from %s".formatted(copy, from);
    try {
      execute(copy, "heal/" + from, new HealRequest(from), description, WorkResult.class);
    } catch (ApplicationFailure e) {
      steps
          .progressLog()
          .recordCompletedStep("%s: %s".formatted(description, ChildRunBatch.failureReason(e)));
    }
    ScrubRequest request = new ScrubRequest(Scope.NOTHING);
    return execute(copy, "left/" + from, request, "checking " + copy, WorkResult.Scrubbed.class)
        .damage();
  }

  private <T extends WorkResult> T execute(
      ScrubPlan.Copy copy, String step, Work work, String description, Class<T> type) {
    String operation = String.join("/", steps.originalRunId(), copy.volume(), copy.archive(), step);
    OperationRequest request =
        new OperationRequest(copy.archive(), operation, copy.volume(), 0, work, Optional.empty());
    return steps.executeOperation(request, description, type);
  }

  private ErrorInfo error(Input input) {
    ErrorInfo error =
        damaged.isEmpty()
            ? ErrorInfo.of(ErrorCode.PARTIAL_FAILURE, "some copies could not be read")
            : ErrorInfo.of(ErrorCode.CORRUPT, "some data is still damaged");
    List<String> all = Stream.concat(damaged.stream(), failed.stream()).toList();
    int more = all.size() - NAMED_MAX;
    return error
        .attempted(input.summary())
        .found(
            more > 0
                ? "%s; and %d more".formatted(String.join("; ", all.subList(0, NAMED_MAX)), more)
                : String.join("; ", all))
        .next("backstay doctor");
  }
}
