package io.backstay.activity;

import io.backstay.model.SignedContent;
import io.backstay.model.VmRestorePreview;
import io.backstay.model.VmRestoreRequest;
import io.backstay.wire.Reply;
import io.backstay.wire.VmCommand;
import java.util.Optional;

/** Implements {@link VmRestoreActivities} with one command each. */
public final class VmRestoreActivitiesImpl implements VmRestoreActivities {
  private final ActivityRpcClient calls;

  public VmRestoreActivitiesImpl(ActivityRpcClient calls) {
    this.calls = calls;
  }

  @Override
  public VmRestorePreview prepareVm(String run, VmRestoreRequest request, SignedContent access) {
    Optional<SignedContent> grant =
        request.purpose() == VmRestoreRequest.Purpose.REHEARSAL
            ? Optional.empty()
            : calls.findGrant(run);
    var prepare = new VmCommand.PrepareVmRestore(run, request, access, grant);
    return calls.call(request.storage(), prepare, Reply.VmRestorePlanned.class).preview();
  }

  @Override
  public Reply.VmRestoreProgress launchVm(String run, String storage) {
    return calls.call(storage, new VmCommand.LaunchVm(run), Reply.VmRestoreProgress.class);
  }

  @Override
  public Reply.Done abandonVm(String run, String storage) {
    return calls.call(storage, new VmCommand.AbortVmRestore(run), Reply.Done.class);
  }

  @Override
  public VmRestorePreview checkStandby(String storage, String volume, SignedContent access) {
    return calls
        .call(storage, new VmCommand.CheckStandby(volume, access), Reply.VmRestorePlanned.class)
        .preview();
  }
}
