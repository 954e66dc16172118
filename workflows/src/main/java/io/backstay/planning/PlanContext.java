package io.backstay.planning;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.activity.ApplicationFailures;
import io.backstay.model.BackstayException;
import io.backstay.model.VolumeRecord;
import io.backstay.planning.PointLookup.UnreachablePolicy;
import io.backstay.platform.Env;
import io.backstay.policy.ArchiveSelector;
import io.backstay.policy.Plan;
import io.backstay.workflow.core.PointSelector;
import java.util.Optional;
import java.util.function.BooleanSupplier;

/**
 * What all planning activities share.
 *
 * @param searchable whether the search attributes are registered now
 */
public record PlanContext(ActivityRpcClient calls, BooleanSupplier searchable, Env env) {
  interface PlanSupplier<T> {
    T get() throws BackstayException;
  }

  /** Turns a refusal into a failure that Temporal does not retry. */
  static <T> T planOrFail(PlanSupplier<T> planSupplier) {
    try {
      return planSupplier.get();
    } catch (BackstayException e) {
      throw ApplicationFailures.of(e.error());
    }
  }

  Plan.Head head() {
    return new Plan.Head(searchable.getAsBoolean());
  }

  /** The record of a volume whose source the run needs. */
  VolumeRecord requireActiveVolume(String volume) {
    VolumeRecord record = calls.lookUpVolume(volume);
    return planOrFail(() -> {
      record.requireNotRetired();
      return record;
    });
  }

  BucketPlanner bucketPlanner() {
    return new BucketPlanner(calls, head());
  }

  PointLookup.Result resolvePoint(
      VolumeRecord record, String named, PointSelector which, UnreachablePolicy unreachable) {
    return new PointLookup(calls)
        .resolve(record, chooseArchive(record, named), named != null, which, unreachable);
  }

  String chooseArchive(VolumeRecord record, String named) {
    return planOrFail(() ->
        ArchiveSelector.select(calls.fetchCatalog(), record, Optional.ofNullable(named)).name());
  }
}
