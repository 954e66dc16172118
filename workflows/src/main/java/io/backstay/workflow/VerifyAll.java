package io.backstay.workflow;

import io.backstay.activity.OperationActivities.Order;
import io.backstay.activity.RefusalFailure;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.Scrub;
import io.backstay.model.Scrub.Reading;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.policy.ScrubPlan;
import io.temporal.failure.ApplicationFailure;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Scrubs now (rules Q1 and Q2): reads everything that the archives store, one copy after the other,
 * and heals damage from other archives. Fails with {@code corrupt} if damage remains.
 */
@WorkflowInterface
public interface VerifyAll extends Run {
  /**
   * @param volume null or {@code *} for all volumes, and for the parity of pools
   * @param archive server name; null for all archives
   */
  record Input(String volume, String archive) implements RunInput<Result> {
    private static final String ALL = "*";

    public Input {
      volume = Objects.requireNonNullElse(volume, ALL);
      if (!volume.equals(ALL)) Names.require("volume", volume);
      if (archive != null) Names.require("server", archive);
    }

    public boolean coversAll() {
      return volume.equals(ALL);
    }

    @Override
    public OperationKind kindOfRun() {
      return OperationKind.VERIFY;
    }

    @Override
    public String workflowId() {
      return "verify-all/" + volume + (archive == null ? "" : "/" + archive);
    }

    @Override
    public String summary() {
      return "scrub %s%s"
          .formatted(coversAll() ? "all volumes" : volume, archive == null ? "" : " on " + archive);
    }
  }

  /**
   * @param copies number of copies that were read; a volume without a backup has none
   * @param repaired number of places that were rewritten from a second copy or from parity
   * @param healed the damage that was repaired with data from another archive
   */
  record Result(
      String volume,
      int copies,
      long bytesRead,
      long repaired,
      List<String> healed,
      double seconds) {}

  @WorkflowMethod(name = "VerifyAll")
  Result run(Input input);

  /** Continues with the other copies if one is damaged or fails. */
  final class Workflow extends StepwiseRun implements VerifyAll {
    private static final int NAMED_MAX = 20;

    private final List<String> healed = new ArrayList<>();
    private final List<String> damaged = new ArrayList<>();
    private final List<String> failed = new ArrayList<>();
    private final Set<String> archivesRead = new HashSet<>();
    private int copies;
    private long bytesRead;
    private long repaired;

    public Workflow() {
      super(OperationKind.VERIFY);
    }

    @Override
    public Result run(Input input) {
      steps.begin(input);
      long began = io.temporal.workflow.Workflow.currentTimeMillis();
      ScrubPlan plan = steps.plan(choices -> choices.scrub(input));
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
      double seconds = (io.temporal.workflow.Workflow.currentTimeMillis() - began) / 1000.0;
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
        carryOut(copy, "heal/" + from, new io.backstay.model.Heal(from), doing, WorkResult.class);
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
              ? Refusal.of(RefusalCode.SOME_FAILED, "some copies could not be read")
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
}
