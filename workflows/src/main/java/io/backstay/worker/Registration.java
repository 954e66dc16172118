package io.backstay.worker;

import io.backstay.activity.CommonSnapshotActivitiesImpl;
import io.backstay.activity.ComparisonActivitiesImpl;
import io.backstay.activity.DqliteActivitiesImpl;
import io.backstay.activity.Holders;
import io.backstay.activity.MachineActivitiesImpl;
import io.backstay.activity.OperationActivitiesImpl;
import io.backstay.activity.PointActivitiesImpl;
import io.backstay.activity.ReservationActivitiesImpl;
import io.backstay.activity.ServerCalls;
import io.backstay.activity.StallAlarms;
import io.backstay.planning.BackupPlanActivitiesImpl;
import io.backstay.planning.BatchPlanActivitiesImpl;
import io.backstay.planning.DqlitePlanActivitiesImpl;
import io.backstay.planning.GroupDiagnoser;
import io.backstay.planning.GroupRecoveryActivitiesImpl;
import io.backstay.planning.PlacementPlanActivitiesImpl;
import io.backstay.planning.PlanContext;
import io.backstay.planning.PointPlanActivitiesImpl;
import io.backstay.planning.RecoveryActivitiesImpl;
import io.backstay.planning.ReplicationPlanActivitiesImpl;
import io.backstay.planning.RestorePlanActivitiesImpl;
import io.backstay.planning.StandbyPlanActivitiesImpl;
import io.backstay.planning.VerificationPlanActivitiesImpl;
import io.backstay.planning.VmPlanActivitiesImpl;
import io.backstay.planning.VolumePlanActivitiesImpl;
import io.backstay.seam.Time;
import io.backstay.wire.Servers;
import io.backstay.workflow.RunType;
import io.backstay.workflow.UnknownWorkflow;
import io.micrometer.core.instrument.MeterRegistry;
import io.temporal.common.converter.DataConverterException;
import io.temporal.worker.Worker;
import io.temporal.worker.WorkflowImplementationOptions;
import java.util.function.BooleanSupplier;

final class Registration {
  /**
   * Unreadable input fails the run. Any other exception in workflow code is a Backstay bug. It does
   * not fail the run, so a long backup can resume once the worker is fixed.
   */
  private static final WorkflowImplementationOptions OPTIONS =
      WorkflowImplementationOptions.newBuilder()
          .setFailWorkflowExceptionTypes(DataConverterException.class)
          .build();

  private Registration() {}

  static void workflows(Worker worker) {
    for (RunType type : RunType.ALL)
      worker.registerWorkflowImplementationTypes(OPTIONS, type.workflow());
    worker.registerWorkflowImplementationTypes(OPTIONS, UnknownWorkflow.class);
  }

  static void activities(
      Worker worker,
      Servers servers,
      Holders holders,
      GroupDiagnoser diagnoser,
      BooleanSupplier searchable,
      MeterRegistry metrics,
      Time time) {
    ServerCalls calls = new ServerCalls(servers, time);
    PlanContext plans = new PlanContext(calls, searchable, time);
    worker.registerActivitiesImplementations(
        new ReservationActivitiesImpl(calls, holders),
        new OperationActivitiesImpl(calls, time, new StallAlarms(metrics, time), holders),
        new PointActivitiesImpl(calls, time),
        new CommonSnapshotActivitiesImpl(calls, time),
        new ComparisonActivitiesImpl(calls, time),
        new DqliteActivitiesImpl(calls, time),
        new MachineActivitiesImpl(calls),
        new PointPlanActivitiesImpl(plans),
        new BatchPlanActivitiesImpl(plans),
        new VmPlanActivitiesImpl(plans),
        new PlacementPlanActivitiesImpl(plans),
        new RecoveryActivitiesImpl(plans),
        new DqlitePlanActivitiesImpl(plans),
        new BackupPlanActivitiesImpl(plans),
        new ReplicationPlanActivitiesImpl(plans),
        new StandbyPlanActivitiesImpl(plans),
        new RestorePlanActivitiesImpl(plans),
        new VerificationPlanActivitiesImpl(plans),
        new VolumePlanActivitiesImpl(plans),
        new GroupRecoveryActivitiesImpl(calls, diagnoser, time),
        new RoundActivitiesImpl(time));
  }
}
