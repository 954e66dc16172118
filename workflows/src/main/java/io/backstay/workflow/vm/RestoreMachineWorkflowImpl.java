package io.backstay.workflow.vm;

import io.backstay.activity.OperationActivities;
import io.backstay.activity.RefusalFailure;
import io.backstay.model.MachineOrder;
import io.backstay.model.MachinePreview;
import io.backstay.model.MachineVolumes;
import io.backstay.model.OperationKind;
import io.backstay.model.RefusalCode;
import io.backstay.model.Reservation;
import io.backstay.model.VmDisk;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.ChildRun;
import io.backstay.workflow.core.ChildRuns;
import io.backstay.workflow.core.RoundActivities;
import io.backstay.workflow.core.RunStatus;
import io.backstay.workflow.core.RunSteps;
import io.backstay.workflow.volume.SetVolumePlan;
import io.backstay.workflow.volume.SetVolumeWorkflow;
import io.backstay.workflow.volume.VolumeSettings;
import io.temporal.failure.ApplicationFailure;
import io.temporal.workflow.Async;
import io.temporal.workflow.Workflow;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * Prepares the restore at the storage server, copies the disks unless the VM starts at once,
 * launches the VM, and moves its volumes if it has changed hosts. The points are held meanwhile.
 */
public final class RestoreMachineWorkflowImpl implements RestoreMachineWorkflow {
  private static final int MOVE_TRIES = 6;
  private static final Duration MOVE_AGAIN_AFTER = Duration.ofSeconds(10);

  /**
   * Kinds of run that are terminated when a VM moves to another host. They could otherwise wait for
   * the old host indefinitely, and ending them loses no data.
   */
  private static final Set<OperationKind> OBSOLETE =
      Set.of(
          OperationKind.FULL_BACKUP,
          OperationKind.HASH_BACKUP,
          OperationKind.RETAIN,
          OperationKind.SET_VOLUME);

  private final RunSteps steps = new RunSteps(OperationKind.RESTORE);

  private final List<String> warnings = new ArrayList<>();
  private MachineOrder order;
  private MachinePlan plan;
  private MachineSteps machine;

  @Override
  public Result run(Input input) {
    order = steps.begin(input).order();
    steps.awaitGrant();
    Result result =
        steps.once(() -> {
          plan =
              steps.plan(
                  VmPlanActivities.class,
                  planner -> planner.planMachine(order.volume(), order.storage()));
          machine = new MachineSteps(steps, plan);
          return machine.prepared(order, input.grant(), this::restore);
        });
    steps.notes().over();
    return result;
  }

  private Result restore(MachinePreview preview) {
    warnings.addAll(preview.warnings());
    long totalBytes = preview.disks().stream().mapToLong(MachinePreview.Disk::sizeBytes).sum();
    holding(
        preview.disks(),
        () -> {
          if (!order.start()) copy(preview.disks(), totalBytes);
          // From here on, the run cannot be cancelled: a guest may be writing to the new disks.
          steps.runDetached(() -> launch(preview, totalBytes));
        });
    Map<String, String> disks = new TreeMap<>();
    preview.disks().forEach(disk -> disks.put(disk.target(), disk.path()));
    return new Result(
        preview.vm(),
        plan.host(),
        order.purpose() == MachineOrder.Purpose.COPY,
        order.start(),
        preview.time(),
        disks,
        preview.former().orElse(null),
        warnings);
  }

  private void launch(MachinePreview preview, long totalBytes) {
    String running = "%s is running on %s; copying its data".formatted(preview.vm(), plan.host());
    machine.launch(preview.vm(), running, totalBytes);
    steps.notes().share(null);
    if (order.purpose() == MachineOrder.Purpose.ORIGINAL) moveVolumes(preview);
  }

  /** Holds all points at once, so that retention cannot remove one while another is copied. */
  private void holding(List<MachinePreview.Disk> disks, Runnable work) {
    if (disks.isEmpty()) work.run();
    else
      steps.holding(
          restoreOf(disks.getFirst()),
          () -> {
            holding(disks.subList(1, disks.size()), work);
            return null;
          });
  }

  private void copy(List<MachinePreview.Disk> disks, long totalBytes) {
    long doneBytes = 0;
    for (MachinePreview.Disk disk : disks) {
      steps.notes().share(new RunStatus.Share(doneBytes, disk.sizeBytes(), totalBytes));
      String doing = "writing %s to %s".formatted(disk.volume(), plan.host());
      steps.carryOut(restoreOf(disk), doing, WorkResult.Restored.class);
      doneBytes += disk.sizeBytes();
    }
    steps.notes().share(null);
  }

  /**
   * The storage server writes the file even on the archive's host, because it approved the path.
   */
  private OperationActivities.Order restoreOf(MachinePreview.Disk disk) {
    MachinePreview.Copy from = disk.copies().getFirst();
    var work =
        new Work.Restore(
            from.gid(),
            plan.host(),
            Optional.of(new Work.Receiver(plan.storage(), plan.address())),
            disk.staging(),
            Work.Overwrite.ONLY_EMPTY,
            0,
            Optional.empty());
    return steps.orderHolding(
        disk.volume(), from.archive(), "restore-" + disk.target(), from.gid(), work);
  }

  /** The definition moves first, because it decides where the VM is backed up from. */
  private void moveVolumes(MachinePreview preview) {
    move(preview, VmDisk.DEFINITION);
    ChildRuns.awaitAll(
        preview.disks().stream()
            .map(disk -> Async.procedure(this::move, preview, disk.target()))
            .toList());
  }

  /** A failure is only a warning: the VM has been restored, and the next backup tries again. */
  private void move(MachinePreview preview, String target) {
    String volume = MachineVolumes.volume(order.prefix(), target);
    if (!plan.elsewhere().contains(volume)) return;
    SetVolumeWorkflow.Input input =
        MachineRuns.move(volume, plan.host(), new VmDisk(preview.uuid(), target));
    for (int tries = 1; ; tries++)
      try {
        SetVolumeWorkflow.Result moved =
            ChildRun.run(steps.notes(), input.workflowId(), input, SetVolumeWorkflow.Result.class);
        for (VolumeSettings.Change change : moved.changes())
          if (change.setting().equals(SetVolumePlan.PRIMARY))
            warnings.add(
                "%s is now the primary archive of %s, instead of %s"
                    .formatted(change.to(), volume, change.from()));
        return;
      } catch (ApplicationFailure e) {
        if (tries == MOVE_TRIES || !RefusalFailure.isOf(e, RefusalCode.ALREADY_RUNNING)) {
          warnings.add(
              "%s is not yet backed up from %s: %s. To try again: backstay volume set %1$s --device %s"
                  .formatted(volume, plan.host(), ChildRuns.reason(e), input.device()));
          return;
        }
        makeWay(RefusalFailure.holder(e));
      }
  }

  /** A scheduled backup may be waiting for the lost host. It could not even be cancelled. */
  private void makeWay(Optional<Reservation> holder) {
    Optional<String> obsolete =
        holder.filter(one -> OBSOLETE.contains(one.operation())).map(Reservation::workflowId);
    if (obsolete.isEmpty()) Workflow.sleep(MOVE_AGAIN_AFTER);
    else
      steps.call(
          RoundActivities.class,
          "terminate " + obsolete.get(),
          all -> all.terminate(obsolete.get(), "the VM has moved to " + plan.host()));
  }
}
