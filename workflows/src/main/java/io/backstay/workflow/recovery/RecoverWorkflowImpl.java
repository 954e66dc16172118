package io.backstay.workflow.recovery;

import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RunSteps;

/**
 * Diagnoses the volume and runs the procedure that the diagnosis calls for, until nothing is wrong.
 * Then it proves that backups work again.
 *
 * <pre>
 * finding                                 method in RecoveryProcedures
 * storage-, proxy-, archive-unreachable   serverDown
 * log-overflow                            logOverflow
 * storage-lost, -outdated, -damaged       storageDataLost
 * archive-damaged: a gap in the diffs     proxyDataLost
 * archive-lost, -outdated                 replicaDataLost, primaryDataLost or allArchivesLost
 * archive-damaged: bad stored data        damagedData
 * </pre>
 */
public final class RecoverWorkflowImpl implements RecoverWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.RECOVER);
  private final PendingApproval approval = new PendingApproval();

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    RecoverySteps recovery = new RecoverySteps(steps, input, approval);
    RecoveryProcedures procedures = new RecoveryProcedures(recovery::runIfNeeded);
    recovery.diagnose();
    while (!recovery.isHealthy()) procedures.run(recovery.nextProcedure());
    Result result = recovery.verifyBackups();
    steps.progressLog().finish();
    return result;
  }

  @Override
  public ApprovalRequest pendingRequest() {
    return approval.pendingRequest();
  }

  @Override
  public void validateResponse(ApprovalResponse response) {
    approval.validateResponse(response);
  }

  @Override
  public void respond(ApprovalResponse response) {
    approval.recordResponse(response);
  }
}
