package io.backstay.planning;

import static io.backstay.planning.PlanContext.chosen;

import io.backstay.activity.ServerCalls;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.workflow.verification.ScrubPlan;
import io.backstay.workflow.verification.VerificationPlanActivities;
import io.backstay.workflow.verification.VerifyAllWorkflow;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;

/** Queries the servers to choose the copies that a full verification reads. */
public final class VerificationPlanActivitiesImpl implements VerificationPlanActivities {
  private final PlanContext context;
  private final ServerCalls calls;

  public VerificationPlanActivitiesImpl(PlanContext context) {
    this.context = context;
    this.calls = context.calls();
  }

  @Override
  public ScrubPlan planScrub(VerifyAllWorkflow.Input input) {
    Optional<String> archive = Optional.ofNullable(input.archive());
    ScrubPlan plan =
        chosen(() -> ScrubPlan.choose(context.head(), calls.catalog(), input.volume(), archive));
    Set<String> pools = new HashSet<>();
    if (input.coversAll())
      calls
          .askThoseThere(plan.archives(), new Command.Describe(), Reply.ServerFacts.class)
          .forEach((name, facts) -> facts.pool().ifPresent(_ -> pools.add(name)));
    var which =
        input.coversAll() ? new Command.ListVolumes() : new Command.ListVolumes(input.volume());
    return plan.weighed(calls.askThoseThere(plan.archives(), which, Reply.Volumes.class), pools);
  }
}
