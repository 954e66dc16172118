package io.backstay.workflow.recovery;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RunSteps;
import io.backstay.workflow.recovery.GroupRecoveryPlan.DiskRepair;
import io.backstay.workflow.recovery.PrivilegedRepairActivities.RepairResult;
import io.backstay.workflow.recovery.RecoverGroupWorkflow.Result;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * Restarts the servers, then diagnoses the group and runs a procedure until none is left to try.
 * Each volume gets its own {@link RecoverWorkflow}. Section names refer to walb-tools' "Recover
 * from errors or failures".
 */
public final class RecoverGroupWorkflowImpl implements RecoverGroupWorkflow {
  /** Longer than a sender's retry delay. Changes that are still missing afterwards are lost. */
  private static final Duration TRANSFER_WAIT = Duration.ofSeconds(20);

  private final RunSteps steps = new RunSteps(OperationKind.RECOVER);

  /** Each volume and finding is treated once, so a repair that does not help ends the run. */
  private final Set<String> resumed = new HashSet<>();

  private final Set<String> repairedDisks = new HashSet<>();
  private final Set<String> recovered = new TreeSet<>();
  private GroupRecoverySteps group;

  @Override
  public Result run(Input input) {
    group = new GroupRecoverySteps(steps, steps.beginRun(input));
    Optional<RepairResult> repairs = group.restartServers();
    group.diagnose();
    if (repairs.filter(RepairResult::hasReplacedProxy).isPresent()) proxyDataLost();
    boolean mayAwaitServers = repairs.isEmpty();
    while (true) {
      GroupRecoveryPlan plan = group.plan();
      List<DiskRepair> disks =
          plan.disks().stream().filter(disk -> repairedDisks.add(disk.id())).toList();
      if (!disks.isEmpty()) disks.forEach(this::failedDisk);
      else if (!resumed.containsAll(plan.stalled().names())) serverRestarted(plan);
      else if (!recovered.containsAll(plan.volumes().names())) recoverVolumes(plan);
      else if (mayAwaitServers && !plan.unreachable().names().isEmpty())
        mayAwaitServers = serverDown(plan);
      else break;
    }
    Result result = group.finish(List.copyOf(recovered));
    steps.progressLog().finish();
    return result;
  }

  /**
   * "Storage server/host down", "Proxy server/host down" and "Archive server/host down", if no
   * command has restarted the servers.
   *
   * @return whether a server has returned
   */
  private boolean serverDown(GroupRecoveryPlan plan) {
    List<String> down = plan.unreachable().names();
    steps
        .progressLog()
        .beginRecoveryProcedure(ProcedureKind.SERVER_DOWN.title(), plan.unreachable().reason());
    steps
        .progressLog()
        .beginStep(
            "waiting for %s: run 'backstay recover run' on its host"
                .formatted(Names.formatFirstFew(down)));
    return group.diagnoseUntil(
        now -> !now.unreachable().names().containsAll(down), group.maxWait());
  }

  /** The same sections, after the restart: transfers that have failed are retried at once. */
  private void serverRestarted(GroupRecoveryPlan plan) {
    steps
        .progressLog()
        .beginRecoveryProcedure(ProcedureKind.SERVER_DOWN.title(), plan.stalled().reason());
    resumed.addAll(plan.stalled().names());
    group.resumeTransfers();
    group.diagnoseUntil(now -> now.stalled().names().isEmpty(), TRANSFER_WAIT);
  }

  /**
   * "Data lost at proxy server": it takes a moment to see which volumes have lost changes. Their
   * own recoveries then close the gaps.
   */
  private void proxyDataLost() {
    steps
        .progressLog()
        .beginRecoveryProcedure(ProcedureKind.PROXY_DATA_LOST.title(), "a proxy was replaced");
    steps.progressLog().beginStep("waiting to see which changes are missing");
    group.diagnoseUntil(now -> !now.volumes().names().isEmpty(), TRANSFER_WAIT);
  }

  /**
   * "Disk Failures" in ObjectIO's "Failure Recovery", once an operator has mounted and initialized
   * the new disk. This can take hours, so it continues beside the other procedures.
   */
  private void failedDisk(DiskRepair repair) {
    steps.progressLog().beginRecoveryProcedure(ProcedureKind.FAILED_DISK.title(), repair.reason());
    repair.newDisks().forEach(group::startInBackground);
    if (repair.isRebuilding()) group.rebuildPool(repair.archive());
    repair.heals().forEach(group::startInBackground);
  }

  private void recoverVolumes(GroupRecoveryPlan plan) {
    List<String> volumes =
        plan.volumes().names().stream().filter(name -> !recovered.contains(name)).toList();
    steps.progressLog().beginRecoveryProcedure("recover each volume", plan.volumes().reason());
    group.awaitBucketListings();
    if (group.recover(volumes)) recovered.addAll(volumes);
    group.diagnose();
  }
}
