package io.backstay.activity;

import io.backstay.model.SignedContent;
import io.backstay.model.VmRestorePreview;
import io.backstay.model.VmRestoreRequest;
import io.backstay.wire.Reply;
import io.temporal.activity.ActivityInterface;
import io.temporal.activity.ActivityMethod;

/**
 * The steps of a VM's restore or rehearsal at its storage server: see {@link
 * io.backstay.wire.VmCommand}.
 */
@ActivityInterface
public interface VmRestoreActivities {
  /**
   * Fetches the run's grant from the catalog, so that it never enters the workflow history.
   *
   * @param run original run id
   */
  @ActivityMethod(name = "PrepareVmRestore")
  VmRestorePreview prepareVm(String run, VmRestoreRequest request, SignedContent access);

  @ActivityMethod(name = "LaunchVm")
  Reply.VmRestoreProgress launchVm(String run, String storage);

  @ActivityMethod(name = "AbortVmRestore")
  Reply.Done abandonVm(String run, String storage);

  @ActivityMethod(name = "CheckVmStandby")
  VmRestorePreview checkStandby(String storage, String volume, SignedContent access);
}
