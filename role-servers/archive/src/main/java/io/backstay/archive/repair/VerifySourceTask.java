package io.backstay.archive.repair;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.points.DiffStoreRegistry;
import io.backstay.archive.points.PointResolver;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.VerifySourceRequest;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WorkResult;
import io.backstay.operation.LedgerEntry;
import io.backstay.operation.OperationHandler.Completion;
import io.backstay.operation.OperationTask;
import io.backstay.operation.RunningOperation;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.server.ServerContext;
import io.backstay.wire.Command;
import java.io.IOException;

/** Proves that the source has the same data as a point. The ledger keeps the result. */
public final class VerifySourceTask
    implements OperationTask<ArchiveVolumeMetadata, VerifySourceRequest> {
  private final ServerContext context;
  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final DiffStoreRegistry diffStores;
  private final PointResolver points;

  public VerifySourceTask(
      ServerContext context,
      VolumeMetadataStore<ArchiveVolumeMetadata> store,
      DiffStoreRegistry diffStores,
      PointResolver points) {
    this.context = context;
    this.store = store;
    this.diffStores = diffStores;
    this.points = points;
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

  @Override
  public ArchiveVolumeMetadata admit(
      ArchiveVolumeMetadata before, Command.StartOperation start, VerifySourceRequest work)
      throws BackstayException {
    if (before.record().isPresent()) before.record().get().requireNotRetired();
    if (!before.record().map(VolumeRecord::hasDevice).orElse(true))
      throw ErrorCode.UNSUPPORTED
          .exception("a virtual machine's disk cannot be compared with its backups")
          .attempted("compare %s with its source".formatted(start.volume()))
          .next("to check the stored data: backstay verify " + start.volume());
    boolean isFed = !before.isLogged() || !isReplica(before);
    if (isFed) return before;
    throw ErrorCode.WRONG_STATE
        .exception("this archive receives points only through replication")
        .attempted("compare %s with its source".formatted(start.volume()))
        .found(
            "the volume's log is sent to "
                + String.join(", ", before.record().orElseThrow().archives()))
        .next(
            "to compare the source with one of those archives: backstay verify %s --source; to check this copy: backstay verify %s --archive %s"
                .formatted(start.volume(), start.volume(), context.config().name()));
  }

  private boolean isReplica(ArchiveVolumeMetadata volume) {
    return volume.record().orElseThrow().replicas().contains(context.config().name());
  }

  @Override
  public Completion<ArchiveVolumeMetadata> attempt(
      RunningOperation operation, VerifySourceRequest work)
      throws BackstayException, IOException, InterruptedException {
    WorkResult.SourceVerified proof = new PointToSourceComparer(this, operation, work).verify();
    return new Completion<>(proof, before -> before.withoutHold(operation.operationId()));
  }

  @Override
  public ArchiveVolumeMetadata metadataAfterAbort(
      ArchiveVolumeMetadata before, LedgerEntry entry, VerifySourceRequest work) {
    return before.withoutHold(entry.operation());
  }
}
