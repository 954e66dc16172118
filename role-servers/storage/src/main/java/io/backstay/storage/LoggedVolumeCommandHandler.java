package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.OperationKind;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.OperationExecutor;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.server.DestroyAuthoriser;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.wire.Command;
import io.backstay.wire.Command.ForLoggedVolume;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.util.Optional;

/** Immediate commands for logged volumes. Each runs only if the volume's state allows it. */
final class LoggedVolumeCommandHandler {
  private final VolumeMetadataStore<StorageVolumeMetadata> store;
  private final OperationExecutor<StorageVolumeMetadata> operations;
  private final LoggedVolumeService logged;
  private final DestroyAuthoriser destroyAuthoriser;

  LoggedVolumeCommandHandler(
      VolumeMetadataStore<StorageVolumeMetadata> store,
      OperationExecutor<StorageVolumeMetadata> operations,
      LoggedVolumeService logged,
      DestroyAuthoriser destroyAuthoriser) {
    this.store = store;
    this.operations = operations;
    this.logged = logged;
    this.destroyAuthoriser = destroyAuthoriser;
  }

  /** Describes the volume after the command. */
  interface ReplySupplier {
    Reply.Volumes get() throws IOException, InterruptedException;
  }

  Reply handle(ForLoggedVolume command, ReplySupplier replySupplier)
      throws BackstayException, IOException, InterruptedException {
    if (command instanceof Command.TakeSnapshot take) {
      return new Reply.SnapshotTaken(
          requireServed(take.volume()).takeSnapshot(take.label(), Optional.empty()));
    }
    execute(command);
    return replySupplier.get();
  }

  private void execute(ForLoggedVolume command)
      throws BackstayException, IOException, InterruptedException {
    String volume = command.volume();
    switch (command) {
      case Command.TakeSnapshot _ -> throw new IllegalArgumentException("no change: " + command);
      case Command.StopVolume _ -> {
        change(volume, OperationKind.STOP_VOLUME);
        logged.stopServing(volume);
      }
      case Command.AttachVolume _ -> {
        requireServed(volume);
        logged.attachments().attach(volume);
      }
      case Command.StartVolume _ -> logged.serve(change(volume, OperationKind.START_VOLUME));
      case Command.AcceptLoss _ -> {
        destroyAuthoriser.requireUnreserved(volume, OperationKind.ACCEPT_LOSS);
        logged.serveAcceptingLoss(change(volume, OperationKind.ACCEPT_LOSS));
        // Start a new session, so that points that only other servers have stay restorable.
        if (logged.logInfo(volume).flatMap(Reply.LogInfo::rolledBack).isPresent())
          requireServed(volume).resetToLocalSession();
      }
      case Command.ResetVolumeLog reset -> {
        destroyAuthoriser.requireUnreserved(volume, OperationKind.RESET_VOLUME);
        change(volume, OperationKind.RESET_VOLUME);
        requireServed(volume).resetToLocalSession(reset.session());
      }
    }
  }

  /** Durably applies the transition from the state table. All commands use this. */
  private VolumeRecord change(String volume, OperationKind kind)
      throws BackstayException, IOException {
    return store
        .updateOrRefuse(
            volume,
            before -> {
              VolumeKind of = before.record().map(VolumeRecord::kind).orElse(VolumeKind.LOGGED);
              StorageVolumeMetadata.State to =
                  StorageVolumeMetadata.stateTable(of)
                      .requireAllowedTransition(
                          volume, before.state(), kind, operations.runningKinds(volume))
                      .to();
              return before.withState(to);
            })
        .record()
        .orElseThrow();
  }

  private LoggedVolume requireServed(String volume) throws BackstayException {
    return logged.requireServed(volume, store.get(volume));
  }
}
