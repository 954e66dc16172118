package io.backstay.workflow;

import io.backstay.model.PathPermission;
import io.backstay.model.VmDisk;
import io.backstay.model.VolumeKind;
import io.backstay.policy.MachineChanges;
import java.util.List;

/** The runs that carry out a {@link MachineChanges.Change}. */
public final class MachineRuns {
  private MachineRuns() {}

  public static RunInput<?> of(MachineChanges.Change change) {
    if (!change.isNew()) return move(change.volume(), change.storage().node(), change.disk());
    List<String> archives = change.archives().isEmpty() ? null : change.archives();
    return new AddVolume.Input(
        change.volume(),
        VolumeKind.PLAIN,
        change.disk().path(),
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
  static SetVolume.Input move(String volume, String host, VmDisk disk) {
    return new SetVolume.Input(
        volume, null, null, null, null, null, null, null, PathPermission.place(host, disk.path()));
  }
}
