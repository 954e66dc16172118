package io.backstay.archive.repair;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.points.DiffStoreRegistry;
import io.backstay.archive.points.PointResolver;
import io.backstay.archive.scrub.Scrubber;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.HealRequest;
import io.backstay.model.WorkResult;
import io.backstay.operation.OperationHandler.Completion;
import io.backstay.operation.OperationTask;
import io.backstay.operation.RunningOperation;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.server.ServerContext;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.Set;
import java.util.stream.Collectors;

/** Replaces damaged data with data from another archive. */
public final class HealTask implements OperationTask<ArchiveVolumeMetadata, HealRequest> {
  private final ServerContext context;
  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final DiffStoreRegistry diffStores;
  private final PointResolver points;
  private final Scrubber scrubber;

  public HealTask(
      ServerContext context,
      VolumeMetadataStore<ArchiveVolumeMetadata> store,
      DiffStoreRegistry diffStores,
      PointResolver points,
      Scrubber scrubber) {
    this.context = context;
    this.store = store;
    this.diffStores = diffStores;
    this.points = points;
    this.scrubber = scrubber;
  }

  ServerContext context() {
    return context;
  }

  VolumeMetadataStore<ArchiveVolumeMetadata> store() {
    return store;
  }

  DiffStoreRegistry diffStores() {
    return diffStores;
  }

  PointResolver points() {
    return points;
  }

  Scrubber scrubber() {
    return scrubber;
  }

  /** Refuses during an unfinished apply, because no other archive has the same mixture of data. */
  @Override
  public ArchiveVolumeMetadata admit(
      ArchiveVolumeMetadata before, Command.StartOperation start, HealRequest work)
      throws BackstayException {
    if (before.images().stream().allMatch(image -> image.applying().isEmpty())) return before;
    throw ErrorCode.WRONG_STATE
        .exception("an unfinished apply operation has changed part of the image")
        .attempted("heal " + start.volume())
        .next("run the apply operation again; to find it: backstay run list");
  }

  @Override
  public Completion<ArchiveVolumeMetadata> attempt(RunningOperation operation, HealRequest work)
      throws BackstayException, IOException, InterruptedException {
    VolumeHealer run = new VolumeHealer(this, operation, work);
    WorkResult.Healed healed = run.heal();
    if (run.supersededImages().isEmpty()) return new Completion<>(healed, before -> before);
    String volume = operation.volume();
    for (ImageRecord image : run.supersededImages())
      diffStores
          .imageStore()
          .quarantine(volume, store.ensureVolumeDirectory(volume), image.serial());
    Set<Long> gone =
        run.supersededImages().stream().map(ImageRecord::serial).collect(Collectors.toSet());
    return new Completion<>(
        healed,
        before ->
            before.withImages(
                before.images().stream().filter(image -> !gone.contains(image.serial())).toList()));
  }

  boolean isImageSuperseded(String volume, ImageRecord image) {
    Set<Long> lost = points.lostImageTracker().lostImages(volume).keySet();
    return store.get(volume).images().stream()
        .anyMatch(record ->
            record.point().gid() > image.point().gid() && !lost.contains(record.serial()));
  }
}
