package io.backstay.worker;

import io.backstay.activity.CommonSnapshotCalls;
import io.backstay.activity.Comparisons;
import io.backstay.activity.DqliteRecoveries;
import io.backstay.activity.Holders;
import io.backstay.activity.MachineCalls;
import io.backstay.activity.OperationCalls;
import io.backstay.activity.PointCalls;
import io.backstay.activity.Reservations;
import io.backstay.activity.ServerCalls;
import io.backstay.activity.StallAlarms;
import io.backstay.planning.Planner;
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
      BooleanSupplier searchable,
      MeterRegistry metrics,
      Time time) {
    ServerCalls calls = new ServerCalls(servers, time);
    worker.registerActivitiesImplementations(
        new Reservations(calls, holders),
        new OperationCalls(calls, time, new StallAlarms(metrics, time), holders),
        new PointCalls(calls, time),
        new CommonSnapshotCalls(calls, time),
        new Comparisons(calls, time),
        new DqliteRecoveries(calls, time),
        new MachineCalls(calls),
        new Planner(calls, searchable, time),
        new Rounds(time));
  }
}
