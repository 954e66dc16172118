package io.backstay.planning;

import io.backstay.activity.RefusalFailure;
import io.backstay.activity.ServerCalls;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.planning.PointLookup.IfUnreachable;
import io.backstay.policy.ArchiveChoice;
import io.backstay.policy.Plan;
import io.backstay.seam.Time;
import io.backstay.workflow.core.WhichPoint;
import java.util.Optional;
import java.util.function.BooleanSupplier;

/**
 * What all planning activities share.
 *
 * @param searchable whether the search attributes are registered now
 */
public record PlanContext(ServerCalls calls, BooleanSupplier searchable, Time time) {
  interface Choice<T> {
    T make() throws RefusedException;
  }

  /** Turns a refusal into a failure that Temporal does not retry. */
  static <T> T chosen(Choice<T> choice) {
    try {
      return choice.make();
    } catch (RefusedException e) {
      throw RefusalFailure.of(e.refusal());
    }
  }

  Plan.Head head() {
    return new Plan.Head(searchable.getAsBoolean());
  }

  /** The record of a volume whose source the run needs. */
  ProtectionRecord active(String volume) {
    ProtectionRecord record = calls.volume(volume);
    return chosen(() -> {
      record.requireActive();
      return record;
    });
  }

  BucketPlanner buckets() {
    return new BucketPlanner(calls, head());
  }

  PointLookup.Found found(
      ProtectionRecord record, String named, WhichPoint which, IfUnreachable away) {
    return new PointLookup(calls).find(record, archive(record, named), named != null, which, away);
  }

  String archive(ProtectionRecord record, String named) {
    return chosen(
        () -> ArchiveChoice.of(calls.catalog(), record, Optional.ofNullable(named)).name());
  }
}
