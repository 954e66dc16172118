package io.backstay.workflow.vm;

import io.backstay.activity.ApplicationFailures;
import io.backstay.activity.OperationActivities;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationKind;
import io.backstay.model.Reservation;
import io.backstay.model.VmDisk;
import io.backstay.model.VmRestorePreview;
import io.backstay.model.VmRestoreRequest;
import io.backstay.model.VmVolumes;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.ChildRunBatch;
import io.backstay.workflow.core.ChildRunner;
import io.backstay.workflow.core.RunControlActivities;
import io.backstay.workflow.core.RunStatus;
import io.backstay.workflow.core.RunSteps;
import io.backstay.workflow.volume.SetVolumePlan;
import io.backstay.workflow.volume.SetVolumeWorkflow;
import io.backstay.workflow.volume.VolumeLogSettings;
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
public final class RestoreVmWorkflowImpl implements RestoreVmWorkflow {
  private static final int MOVE_TRIES = 6;
  private static final Duration MOVE_RETRY_DELAY = Duration.ofSeconds(10);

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
  private VmRestoreRequest request;
  private VmRestorePlan plan;
  private VmRestoreSteps vmSteps;

  @Override
  public Result run(Input input) {
    request = steps.beginRun(input).request();
    steps.awaitGrant();
    Result result =
        steps.withSingleUseGrant(() -> {
          plan =
              steps.runPlanActivity(
                  VmRestorePlanActivities.class,
                  planner -> planner.planVm(request.volume(), request.storage()));
          vmSteps = new VmRestoreSteps(steps, plan);
          return vmSteps.withPreparedVm(request, input.grant(), this::restore);
        });
    steps.progressLog().finish();
    return result;
  }

  private Result restore(VmRestorePreview preview) {
    warnings.addAll(preview.warnings());
    long totalBytes = preview.disks().stream().mapToLong(VmRestorePreview.Disk::sizeBytes).sum();
    withHolds(
        preview.disks(),
        () -> {
          if (!request.start()) copy(preview.disks(), totalBytes);
          // From here on, the run cannot be cancelled: a guest may be writing to the new disks.
          steps.runUncancellable(() -> launch(preview, totalBytes));
        });
    Map<String, String> disks = new TreeMap<>();
    preview.disks().forEach(disk -> disks.put(disk.target(), disk.path()));
    return new Result(
        preview.vm(),
        plan.host(),
        request.purpose() == VmRestoreRequest.Purpose.COPY,
        request.start(),
        preview.time(),
        disks,
        preview.former().orElse(null),
        warnings);
  }

  private void launch(VmRestorePreview preview, long totalBytes) {
    String running = "%s is running on %s; copying its data".formatted(preview.vm(), plan.host());
    vmSteps.launch(preview.vm(), running, totalBytes);
    steps.progressLog().setProgressSlice(null);
    if (request.purpose() == VmRestoreRequest.Purpose.ORIGINAL) moveVolumes(preview);
  }

  /** Holds all points at once, so that retention cannot remove one while another is copied. */
  private void withHolds(List<VmRestorePreview.Disk> disks, Runnable work) {
    if (disks.isEmpty()) work.run();
    else
      steps.withPointHold(
          restoreRequest(disks.getFirst()),
          () -> {
            withHolds(disks.subList(1, disks.size()), work);
            return null;
          });
  }

  private void copy(List<VmRestorePreview.Disk> disks, long totalBytes) {
    long doneBytes = 0;
    for (VmRestorePreview.Disk disk : disks) {
      steps
          .progressLog()
          .setProgressSlice(new RunStatus.ProgressSlice(doneBytes, disk.sizeBytes(), totalBytes));
      String description = "writing %s to %s".formatted(disk.volume(), plan.host());
      steps.executeOperation(restoreRequest(disk), description, WorkResult.Restored.class);
      doneBytes += disk.sizeBytes();
    }
    steps.progressLog().setProgressSlice(null);
  }

  /**
   * The storage server writes the file even on the archive's host, because it approved the path.
   */
  private OperationActivities.OperationRequest restoreRequest(VmRestorePreview.Disk disk) {
    VmRestorePreview.SourcePoint from = disk.copies().getFirst();
    var work =
        new Work.Restore(
            from.gid(),
            plan.host(),
            Optional.of(new Work.RestoreReceiver(plan.storage(), plan.address())),
            disk.staging(),
            Work.OverwriteMode.ONLY_EMPTY,
            0,
            Optional.empty());
    return steps.newRequestWithHold(
        disk.volume(), from.archive(), "restore-" + disk.target(), from.gid(), work);
  }

  /** The definition moves first, because it decides where the VM is backed up from. */
  private void moveVolumes(VmRestorePreview preview) {
    move(preview, VmDisk.DEFINITION);
    ChildRunBatch.awaitAll(
        preview.disks().stream()
            .map(disk -> Async.procedure(this::move, preview, disk.target()))
            .toList());
  }

  /** A failure is only a warning: the VM has been restored, and the next backup tries again. */
  private void move(VmRestorePreview preview, String target) {
    String volume = VmVolumes.volumeName(request.sourceVolumePrefix(), target);
    if (!plan.elsewhere().contains(volume)) return;
    SetVolumeWorkflow.Input input =
        VmVolumeChangeRuns.move(volume, plan.host(), new VmDisk(preview.uuid(), target));
    for (int tries = 1; ; tries++)
      try {
        SetVolumeWorkflow.Result moved =
            ChildRunner.run(
                steps.progressLog(), input.workflowId(), input, SetVolumeWorkflow.Result.class);
        for (VolumeLogSettings.Change change : moved.changes())
          if (change.setting().equals(SetVolumePlan.PRIMARY))
            warnings.add(
                "%s is now the primary archive of %s, instead of %s"
                    .formatted(change.to(), volume, change.from()));
        return;
      } catch (ApplicationFailure e) {
        if (tries == MOVE_TRIES || !ApplicationFailures.hasCode(e, ErrorCode.ALREADY_RUNNING)) {
          warnings.add(
              "%s is not yet backed up from %s: %s. To try again: backstay volume set %1$s --device %s"
                  .formatted(volume, plan.host(), ChildRunBatch.failureReason(e), input.device()));
          return;
        }
        clearBlockingRun(ApplicationFailures.blockingReservation(e));
      }
  }

  /** A scheduled backup may be waiting for the lost host. It could not even be cancelled. */
  private void clearBlockingRun(Optional<Reservation> holder) {
    Optional<String> obsolete =
        holder
            .filter(reservation -> OBSOLETE.contains(reservation.operation()))
            .map(Reservation::workflowId);
    if (obsolete.isEmpty()) Workflow.sleep(MOVE_RETRY_DELAY);
    else
      steps.call(
          RunControlActivities.class,
          "terminate " + obsolete.get(),
          control -> control.terminate(obsolete.get(), "the VM has moved to " + plan.host()));
  }
}
