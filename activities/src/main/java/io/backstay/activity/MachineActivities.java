package io.backstay.activity;

import io.backstay.model.MachineOrder;
import io.backstay.model.MachinePreview;
import io.backstay.model.Signed;
import io.backstay.wire.Reply;
import io.temporal.activity.ActivityInterface;
import io.temporal.activity.ActivityMethod;

/** The steps of a VM's restore or rehearsal at its storage server: see {@link MachineCommand}. */
@ActivityInterface
public interface MachineActivities {
  /**
   * Fetches the run's grant from the catalog, so that it never enters the workflow history.
   *
   * @param run original run id
   */
  @ActivityMethod(name = "PrepareMachine")
  MachinePreview prepareMachine(String run, MachineOrder order, Signed access);

  @ActivityMethod(name = "LaunchMachine")
  Reply.MachineProgress launchMachine(String run, String storage);

  @ActivityMethod(name = "AbandonMachine")
  Reply.Done abandonMachine(String run, String storage);
}
