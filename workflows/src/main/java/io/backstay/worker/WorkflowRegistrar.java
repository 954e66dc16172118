package io.backstay.worker;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.activity.DqliteRecoveryActivitiesImpl;
import io.backstay.activity.MultiVolumeSnapshotActivitiesImpl;
import io.backstay.activity.OperationActivitiesImpl;
import io.backstay.activity.PointActivitiesImpl;
import io.backstay.activity.ReservationActivitiesImpl;
import io.backstay.activity.RunLiveness;
import io.backstay.activity.StallReporter;
import io.backstay.activity.StandbyComparisonActivitiesImpl;
import io.backstay.activity.VmRestoreActivitiesImpl;
import io.backstay.planning.BackupPlanActivitiesImpl;
import io.backstay.planning.DqliteRecoveryPlanActivitiesImpl;
import io.backstay.planning.ForEachVolumePlanActivitiesImpl;
import io.backstay.planning.GroupDiagnoser;
import io.backstay.planning.GroupRecoveryActivitiesImpl;
import io.backstay.planning.PlacementPlanActivitiesImpl;
import io.backstay.planning.PlanContext;
import io.backstay.planning.PointPlanActivitiesImpl;
import io.backstay.planning.RecoveryPlanActivitiesImpl;
import io.backstay.planning.ReplicationPlanActivitiesImpl;
import io.backstay.planning.RestorePlanActivitiesImpl;
import io.backstay.planning.StandbyPlanActivitiesImpl;
import io.backstay.planning.VerificationPlanActivitiesImpl;
import io.backstay.planning.VmRestorePlanActivitiesImpl;
import io.backstay.planning.VolumePlanActivitiesImpl;
import io.backstay.platform.Env;
import io.backstay.wire.ServerRpc;
import io.backstay.workflow.RunType;
import io.backstay.workflow.UnknownWorkflow;
import io.micrometer.core.instrument.MeterRegistry;
import io.temporal.common.converter.DataConverterException;
import io.temporal.worker.Worker;
import io.temporal.worker.WorkflowImplementationOptions;
import java.util.function.BooleanSupplier;

final class WorkflowRegistrar {
  /**
   * Unreadable input fails the run. Any other exception in workflow code is a Backstay bug. It does
   * not fail the run, so a long backup can resume once the worker is fixed.
   */
  private static final WorkflowImplementationOptions OPTIONS =
      WorkflowImplementationOptions.newBuilder()
          .setFailWorkflowExceptionTypes(DataConverterException.class)
          .build();

  private WorkflowRegistrar() {}

  static void registerWorkflows(Worker worker) {
    for (RunType type : RunType.ALL)
      worker.registerWorkflowImplementationTypes(OPTIONS, type.workflow());
    worker.registerWorkflowImplementationTypes(OPTIONS, UnknownWorkflow.class);
  }

  static void registerActivities(
      Worker worker,
      ServerRpc servers,
      RunLiveness liveness,
      GroupDiagnoser diagnoser,
      BooleanSupplier searchable,
      MeterRegistry metrics,
      Env env) {
    ActivityRpcClient calls = new ActivityRpcClient(servers, env);
    PlanContext plans = new PlanContext(calls, searchable, env);
    worker.registerActivitiesImplementations(
        new ReservationActivitiesImpl(calls, liveness),
        new OperationActivitiesImpl(calls, env, new StallReporter(metrics, env), liveness),
        new PointActivitiesImpl(calls, env),
        new MultiVolumeSnapshotActivitiesImpl(calls, env),
        new StandbyComparisonActivitiesImpl(calls, env),
        new DqliteRecoveryActivitiesImpl(calls, env),
        new VmRestoreActivitiesImpl(calls),
        new PointPlanActivitiesImpl(plans),
        new ForEachVolumePlanActivitiesImpl(plans),
        new VmRestorePlanActivitiesImpl(plans),
        new PlacementPlanActivitiesImpl(plans),
        new RecoveryPlanActivitiesImpl(plans),
        new DqliteRecoveryPlanActivitiesImpl(plans),
        new BackupPlanActivitiesImpl(plans),
        new ReplicationPlanActivitiesImpl(plans),
        new StandbyPlanActivitiesImpl(plans),
        new RestorePlanActivitiesImpl(plans),
        new VerificationPlanActivitiesImpl(plans),
        new VolumePlanActivitiesImpl(plans),
        new GroupRecoveryActivitiesImpl(calls, diagnoser, env),
        new RunControlActivitiesImpl(env));
  }
}
