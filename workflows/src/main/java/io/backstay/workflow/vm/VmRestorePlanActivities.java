package io.backstay.workflow.vm;

import io.temporal.activity.ActivityInterface;

/**
 * Chooses the host on which a virtual machine is restored. The choice is recorded in the run's
 * history, so a replay does not repeat it.
 */
@ActivityInterface
public interface VmRestorePlanActivities {
  /**
   * @param volume the volume of a VM's definition
   * @param storage server name; null for the one that backs up the VM
   */
  VmRestorePlan planVm(String volume, String storage);
}
