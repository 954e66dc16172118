package io.backstay.archive;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.points.PointImages;
import io.backstay.archive.points.VolumeHistories;
import io.backstay.archive.retention.DeletedVolumes;
import io.backstay.archive.retention.RemovalCheck;
import io.backstay.model.Names;
import io.backstay.model.RefusedException;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.server.RoleParts;
import io.backstay.volume.Deletion;
import io.backstay.volume.GrantUse;
import io.backstay.volume.OperationRole.Conclusion;
import io.backstay.volume.RunningOperation;
import io.backstay.volume.Task;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Command;
import io.backstay.wire.ConnectedClients;
import java.io.IOException;
import java.util.Optional;

/**
 * Removes a volume and all its points from this archive. The points stay recoverable for a few days
 * (rule U13). If the volume is already quarantined, its points are deleted permanently.
 */
record ClearWork(
    RoleParts parts,
    VolumeStore<ArchiveVolume> store,
    VolumeHistories histories,
    PointImages points,
    RemovalCheck admission,
    DeletedVolumes deleted)
    implements Task<ArchiveVolume, Work.ClearVolume> {
  @Override
  public ArchiveVolume admit(ArchiveVolume before, Command.Start start, Work.ClearVolume clear)
      throws RefusedException {
    admission.refuseHeld(RemovalCheck.withoutReplicas(before), start, gid -> true);
    deleted.refuseTooSoon(before);
    return before.images().isEmpty() ? before : new GrantUse(parts).use(before, start, clear);
  }

  @Override
  public Conclusion<ArchiveVolume> attempt(RunningOperation operation, Work.ClearVolume clear)
      throws RefusedException, IOException, InterruptedException {
    ArchiveVolume volume = store.get(operation.volume());
    // Check again: clients may have connected while this operation was waiting to run.
    if (!volume.images().isEmpty() && !Names.isSetAside(volume.volume()))
      for (String storage : volume.record().get().storages())
        ConnectedClients.requireNone(parts.servers(), storage, volume.volume());
    boolean isForGood = volume.images().isEmpty() || Names.isSetAside(volume.volume());
    Optional<ArchiveVolume> kept =
        isForGood
            ? deleted.keptBy(operation.operation())
            : Optional.of(deleted.keep(volume.volume(), operation.operation()));
    return new Conclusion<>(
        result(kept.orElse(volume), kept),
        before -> {
          admission.requireFree(RemovalCheck.withoutReplicas(before), gid -> true);
          return before.clear();
        },
        () -> {
          histories.tidy(operation.volume());
          deleted.makeRoom();
        });
  }

  private WorkResult.VolumeCleared result(ArchiveVolume volume, Optional<ArchiveVolume> kept)
      throws IOException {
    long images = volume.images().stream().mapToLong(image -> image.point().storedBytes()).sum();
    long diffs = histories.of(volume.volume()).all().bytes();
    return new WorkResult.VolumeCleared(
        points.of(volume).points().size(),
        images + diffs,
        Optional.empty(),
        kept.flatMap(ArchiveVolume::deletion).map(Deletion::until));
  }
}
