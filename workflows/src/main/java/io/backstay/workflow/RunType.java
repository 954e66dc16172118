package io.backstay.workflow;

import java.lang.reflect.ParameterizedType;
import java.util.List;
import java.util.Optional;

/**
 * A workflow type that users and schedules can start.
 *
 * @param input type of its input
 * @param workflow class that a worker runs
 */
public record RunType(Class<? extends RunInput<?>> input, Class<? extends Run> workflow) {
  /** The single, authoritative list of run types. */
  public static final List<RunType> ALL =
      List.of(
          new RunType(AddVolume.Input.class, AddVolumeWorkflow.class),
          new RunType(Apply.Input.class, Apply.Workflow.class),
          new RunType(ChangeDisk.Input.class, ChangeDisk.Workflow.class),
          new RunType(ChangePrimary.Input.class, ChangePrimary.Workflow.class),
          new RunType(ChangeStandby.Input.class, ChangeStandby.Workflow.class),
          new RunType(CheckObjects.Input.class, CheckObjects.Workflow.class),
          new RunType(ClearVolume.Input.class, ClearVolumeWorkflow.class),
          new RunType(CommonSnapshot.Input.class, CommonSnapshot.Workflow.class),
          new RunType(DeletePoint.Input.class, DeletePoint.Workflow.class),
          new RunType(Drain.Input.class, Drain.Workflow.class),
          new RunType(DrainVolume.Input.class, DrainVolume.Workflow.class),
          new RunType(ForEachVolume.Input.class, ForEachVolumeWorkflow.class),
          new RunType(FullBackup.Input.class, FullBackup.Workflow.class),
          new RunType(HashBackup.Input.class, HashBackup.Workflow.class),
          new RunType(Heal.Input.class, Heal.Workflow.class),
          new RunType(MachineDrill.Input.class, MachineDrill.Workflow.class),
          new RunType(Merge.Input.class, Merge.Workflow.class),
          new RunType(NewCopies.Input.class, NewCopies.Workflow.class),
          new RunType(NewCopy.Input.class, NewCopy.Workflow.class),
          new RunType(Recover.Input.class, RecoverWorkflow.class),
          new RunType(RecoverRaft.Input.class, RecoverRaftWorkflow.class),
          new RunType(Replicate.Input.class, Replicate.Workflow.class),
          new RunType(Resize.Input.class, Resize.Workflow.class),
          new RunType(Restore.Input.class, RestoreWorkflow.class),
          new RunType(RestoreDrill.Input.class, RestoreDrill.Workflow.class),
          new RunType(RestoreMachine.Input.class, RestoreMachineWorkflow.class),
          new RunType(RestoreSource.Input.class, RestoreSourceWorkflow.class),
          new RunType(Retain.Input.class, Retain.Workflow.class),
          new RunType(SetRetention.Input.class, SetRetention.Workflow.class),
          new RunType(SetVolume.Input.class, SetVolume.Workflow.class),
          new RunType(Snapshot.Input.class, Snapshot.Workflow.class),
          new RunType(SwitchTarget.Input.class, SwitchTarget.Workflow.class),
          new RunType(Synchronize.Input.class, Synchronize.Workflow.class),
          new RunType(Undelete.Input.class, Undelete.Workflow.class),
          new RunType(VerifyAll.Input.class, VerifyAll.Workflow.class),
          new RunType(VerifyRestore.Input.class, VerifyRestore.Workflow.class),
          new RunType(VerifySource.Input.class, VerifySource.Workflow.class));

  /** The same as {@link RunInput#workflowType}. */
  public String name() {
    return input.getEnclosingClass().getSimpleName();
  }

  public static Optional<RunType> named(String workflowType) {
    return ALL.stream().filter(type -> type.name().equals(workflowType)).findFirst();
  }

  /** The names of all types, sorted. */
  public static List<String> names() {
    return ALL.stream().map(RunType::name).sorted().toList();
  }

  /** The record that a completed run returns. */
  public Class<?> result() {
    return resultOf(input);
  }

  static Class<?> resultOf(Class<?> input) {
    var implemented = (ParameterizedType) input.getGenericInterfaces()[0];
    return (Class<?>) implemented.getActualTypeArguments()[0];
  }
}
