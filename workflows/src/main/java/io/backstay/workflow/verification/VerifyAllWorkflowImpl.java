package io.backstay.workflow.verification;

import io.backstay.activity.OperationActivities.Order;
import io.backstay.activity.RefusalFailure;
import io.backstay.model.Heal;
import io.backstay.model.OperationKind;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.Scrub;
import io.backstay.model.Scrub.Reading;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.ChildRuns;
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
    steps.begin(input);
    long began = Workflow.currentTimeMillis();
    ScrubPlan plan =
        steps.plan(VerificationPlanActivities.class, planner -> planner.planScrub(input));
    int number = 0;
    long totalBytes = plan.totalBytes();
    long doneBytes = 0;
    for (ScrubPlan.Copy copy : plan.copies()) {
      boolean withPool = input.coversAll() && !archivesRead.contains(copy.archive());
      long poolBytes = withPool ? plan.poolBytes(copy.archive()) : 0;
      steps.notes().share(new RunStatus.Share(doneBytes, copy.bytes() + poolBytes, totalBytes));
      doneBytes += copy.bytes();
      String doing = "scrubbing %s (%d of %d)".formatted(copy, ++number, plan.copies().size());
      try {
        var work = new Scrub(withPool ? Reading.POOL_AND_VOLUME : Reading.VOLUME);
        var read = carryOut(copy, "scrub", work, doing, WorkResult.Scrubbed.class);
        doneBytes += poolBytes;
        steps.notes().share(new RunStatus.Share(doneBytes, 0, totalBytes));
        settle(copy, read);
      } catch (ApplicationFailure e) {

        // A volume without a backup is in the wrong state, and has nothing to read.
        if (!RefusalFailure.isOf(e, RefusalCode.WRONG_STATE))
          failed.add(copy + ": " + ChildRuns.reason(e));
      }
    }
    if (!damaged.isEmpty() || !failed.isEmpty()) throw RefusalFailure.of(refusal(input));
    steps.notes().over();
    double seconds = (Workflow.currentTimeMillis() - began) / 1000.0;
    return new Result(input.volume(), copies, bytesRead, repaired, healed, seconds);
  }

  /** Counts what was read, and heals the damage. */
  private void settle(ScrubPlan.Copy copy, WorkResult.Scrubbed read) {
    archivesRead.add(copy.archive());
    copies++;
    bytesRead += read.bytesRead();
    repaired += read.repaired();
    List<String> left = read.damage();
    for (String other : copy.others())
      if (read.invitesHeal() && !left.isEmpty()) left = heal(copy, other);
    for (String one : read.damage()) if (!left.contains(one)) healed.add(copy + ": " + one);
    for (String one : left) damaged.add(copy + ": " + one);
    if (read.lostStripes() > 0)
      damaged.add(
          "the pool of %s had too few shards for %d stripes"
              .formatted(copy.archive(), read.lostStripes()));
  }

  /** Returns the damage that remains. */
  private List<String> heal(ScrubPlan.Copy copy, String from) {
    String doing = "healing %s with data from %s".formatted(copy, from);
    try {
      carryOut(copy, "heal/" + from, new Heal(from), doing, WorkResult.class);
    } catch (ApplicationFailure e) {
      steps.notes().did("%s: %s".formatted(doing, ChildRuns.reason(e)));
    }
    Scrub ask = new Scrub(Reading.NOTHING);
    return carryOut(copy, "left/" + from, ask, "checking " + copy, WorkResult.Scrubbed.class)
        .damage();
  }

  private <T extends WorkResult> T carryOut(
      ScrubPlan.Copy copy, String step, Work work, String doing, Class<T> type) {
    String operation = String.join("/", steps.originalRun(), copy.volume(), copy.archive(), step);
    Order order = new Order(copy.archive(), operation, copy.volume(), 0, work, Optional.empty());
    return steps.carryOut(order, doing, type);
  }

  private Refusal refusal(Input input) {
    Refusal refusal =
        damaged.isEmpty()
            ? Refusal.of(RefusalCode.PARTIAL_FAILURE, "some copies could not be read")
            : Refusal.of(RefusalCode.CORRUPT, "some data is still damaged");
    List<String> all = Stream.concat(damaged.stream(), failed.stream()).toList();
    int more = all.size() - NAMED_MAX;
    return refusal
        .attempted(input.summary())
        .found(
            more > 0
                ? "%s; and %d more".formatted(String.join("; ", all.subList(0, NAMED_MAX)), more)
                : String.join("; ", all))
        .next("backstay doctor");
  }
}
