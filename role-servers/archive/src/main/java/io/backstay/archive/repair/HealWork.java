package io.backstay.archive.repair;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.images.Image;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.points.PointImages;
import io.backstay.archive.points.VolumeHistories;
import io.backstay.archive.scrub.Scrubber;
import io.backstay.model.Heal;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.WorkResult;
import io.backstay.server.RoleParts;
import io.backstay.volume.OperationRole.Conclusion;
import io.backstay.volume.RunningOperation;
import io.backstay.volume.Task;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.Set;
import java.util.stream.Collectors;

/** Replaces damaged data with data from another archive (rule P19). */
public record HealWork(
    RoleParts parts,
    VolumeStore<ArchiveVolume> store,
    VolumeHistories histories,
    PointImages points,
    Scrubber scrubber)
    implements Task<ArchiveVolume, Heal> {
  /** Refuses during an unfinished apply, because new data may not have its checksums yet. */
  @Override
  public ArchiveVolume admit(ArchiveVolume before, Command.Start start, Heal work)
      throws RefusedException {
    if (before.images().stream().allMatch(image -> image.applying().isEmpty())) return before;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.WRONG_STATE,
                "an unfinished apply operation has changed part of the image")
            .attempted("heal " + start.volume())
            .next("run the apply operation again; to find it: backstay run list"));
  }

  @Override
  public Conclusion<ArchiveVolume> attempt(RunningOperation operation, Heal work)
      throws RefusedException, IOException, InterruptedException {
    HealRun run = new HealRun(this, operation, work);
    WorkResult.Healed healed = run.heal();
    if (run.replaced().isEmpty()) return new Conclusion<>(healed, before -> before);
    String volume = operation.volume();
    for (Image image : run.replaced()) ImageFiles.setAside(store.directory(volume), image.serial());
    Set<Long> gone = run.replaced().stream().map(Image::serial).collect(Collectors.toSet());
    return new Conclusion<>(
        healed,
        before ->
            before.with(
                before.images().stream().filter(one -> !gone.contains(one.serial())).toList()));
  }

  boolean isReplaced(String volume, Image image) {
    Set<Long> lost = points.lost().of(volume).keySet();
    return store.get(volume).images().stream()
        .anyMatch(one -> one.point().gid() > image.point().gid() && !lost.contains(one.serial()));
  }
}
