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
  private final Decision decision = new Decision();

  @Override
  public Result run(Input input) {
    steps.begin(input);
    RecoverySteps recovery = new RecoverySteps(steps, input, decision);
    RecoveryProcedures procedures = new RecoveryProcedures(recovery::takeIfNeeded);
    recovery.diagnose();
    while (!recovery.isHealthy()) procedures.run(recovery.nextProcedure());
    Result result = recovery.prove();
    steps.notes().over();
    return result;
  }

  @Override
  public Question question() {
    return decision.question();
  }

  @Override
  public void check(Answer answer) {
    decision.check(answer);
  }

  @Override
  public void answer(Answer answer) {
    decision.answer(answer);
  }
}
