package io.backstay.proxy;

import io.backstay.model.BackstayException;
import io.backstay.model.OperationKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.operation.GrantRedeemer;
import io.backstay.operation.OperationHandler;
import io.backstay.operation.OperationTask;
import io.backstay.operation.OperationTask.BoundTask;
import io.backstay.operation.RunningOperation;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.server.ServerContext;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.Collection;

/** The proxy's operations. The only one is removing a volume. */
final class ProxyOperationHandler
    implements OperationHandler<ProxyVolumeMetadata>,
        OperationTask<ProxyVolumeMetadata, Work.DeleteVolume> {
  private final ServerContext context;
  private final VolumeMetadataStore<ProxyVolumeMetadata> store;
  private final ProxyVolumeRegistry volumes;
  private final WlogIngestRegistry ingests;

  ProxyOperationHandler(
      ServerContext context,
      VolumeMetadataStore<ProxyVolumeMetadata> store,
      ProxyVolumeRegistry volumes,
      WlogIngestRegistry ingests) {
    this.context = context;
    this.store = store;
    this.volumes = volumes;
    this.ingests = ingests;
  }

  @Override
  public BoundTask<ProxyVolumeMetadata, ?> taskFor(Work work) throws BackstayException {
    if (work instanceof Work.DeleteVolume deletion) return new BoundTask<>(this, deletion);
    throw OperationHandler.unsupportedError("a proxy", work);
  }

  @Override
  public ProxyVolumeMetadata admit(
      ProxyVolumeMetadata before, Command.StartOperation start, Collection<OperationKind> running)
      throws BackstayException, IOException {
    BoundTask<ProxyVolumeMetadata, ?> boundTask = taskFor(start.work());
    ProxyVolumeMetadata.TABLE.requireAllowedTransition(
        start.volume(), before.state(), start.work().kind(), running);
    return boundTask.admit(before, start);
  }

  @Override
  public ProxyVolumeMetadata admit(
      ProxyVolumeMetadata before, Command.StartOperation start, Work.DeleteVolume deletion)
      throws BackstayException {
    boolean holdsDiffs =
        volumes.find(start.volume()).map(volume -> volume.spool().count() > 0).orElse(false);
    return holdsDiffs ? new GrantRedeemer(context).redeem(before, start, deletion) : before;
  }

  @Override
  public Completion<ProxyVolumeMetadata> attempt(
      RunningOperation operation, Work.DeleteVolume deletion)
      throws IOException, InterruptedException {
    String volume = operation.volume();
    ingests.stopTransfers(volume);
    long bytes = volumes.find(volume).map(forwarder -> forwarder.spool().bytes()).orElse(0L);
    // Clear the record first, so that a late request cannot reopen the volume.
    store.update(volume, ProxyVolumeMetadata::clear);
    volumes.remove(volume);
    return new Completion<>(new WorkResult.VolumeDeleted(0, bytes), ProxyVolumeMetadata::clear);
  }
}
