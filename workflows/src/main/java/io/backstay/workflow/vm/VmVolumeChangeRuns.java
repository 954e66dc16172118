package io.backstay.workflow.vm;

import io.backstay.model.PathPermission;
import io.backstay.model.VmDisk;
import io.backstay.model.VolumeKind;
import io.backstay.policy.VmVolumeReconciler;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import io.backstay.workflow.volume.SetVolumeWorkflow;
import java.util.List;

/** The runs that carry out a {@link VmVolumeReconciler.VolumeChange}. */
public final class VmVolumeChangeRuns {
  private VmVolumeChangeRuns() {}

  public static RunInput<?> toRunInput(VmVolumeReconciler.VolumeChange change) {
    if (!change.isNew()) return move(change.volume(), change.storage().host(), change.disk());
    List<String> archives = change.archives().isEmpty() ? null : change.archives();
    return new AddVolumeWorkflow.Input(
        change.volume(),
        VolumeKind.PLAIN,
        change.disk().pseudoPath(),
        change.storage().name(),
        null,
        null,
        null,
        null,
        null,
        null,
        archives,
        null,
        null,
        null,
        null,
        null,
        null,
        null,
        null);
  }

  /** Makes the volume read this disk on this host, and keep its points. */
  static SetVolumeWorkflow.Input move(String volume, String host, VmDisk disk) {
    return new SetVolumeWorkflow.Input(
        volume,
        null,
        null,
        null,
        null,
        null,
        null,
        null,
        PathPermission.formatHostPath(host, disk.pseudoPath()),
        null);
  }
}
