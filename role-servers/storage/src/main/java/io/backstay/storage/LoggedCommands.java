package io.backstay.storage;

import io.backstay.model.OperationKind;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.VolumeKind;
import io.backstay.server.DestroyCheck;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.volume.Operations;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Command;
import io.backstay.wire.Command.ForLoggedVolume;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.util.Optional;

/** Immediate commands for logged volumes. Each runs only if the volume's state allows it. */
record LoggedCommands(
    VolumeStore<StorageVolume> store,
    Operations<StorageVolume> operations,
    LoggedVolumes logged,
    DestroyCheck destroying) {

  /** Describes the volume after the command. */
  interface Report {
    Reply.Volumes get() throws IOException, InterruptedException;
  }

  Reply answer(ForLoggedVolume command, Report report)
      throws RefusedException, IOException, InterruptedException {
    if (command instanceof Command.TakeSnapshot take) {
      return new Reply.SnapshotTaken(
          served(take.volume()).snapshot(take.label(), Optional.empty()));
    }
    carryOut(command);
    return report.get();
  }

  private void carryOut(ForLoggedVolume command)
      throws RefusedException, IOException, InterruptedException {
    String volume = command.volume();
    switch (command) {
      case Command.TakeSnapshot _ -> throw new IllegalArgumentException("no change: " + command);
      case Command.StopVolume _ -> {
        change(volume, OperationKind.STOP_VOLUME);
        logged.withdraw(volume);
      }
      case Command.AttachVolume _ -> {
        served(volume);
        logged.attachments().attach(volume);
      }
      case Command.StartVolume _ -> logged.serve(change(volume, OperationKind.START_VOLUME));
      case Command.AcceptLoss _ -> {
        destroying.requireUnheld(volume, OperationKind.ACCEPT_LOSS);
        logged.serveWithLoss(change(volume, OperationKind.ACCEPT_LOSS));
        // Start a new session, so that points that only other servers have stay restorable (rule
        // P3).
        if (logged.facts(volume).flatMap(Reply.LogFacts::putBack).isPresent())
          served(volume).reset();
      }
      case Command.ResetVolume reset -> {
        destroying.requireUnheld(volume, OperationKind.RESET_VOLUME);
        change(volume, OperationKind.RESET_VOLUME);
        served(volume).reset(reset.session());
      }
    }
  }

  /** Durably applies the transition from the state table. All commands use this. */
  private ProtectionRecord change(String volume, OperationKind kind)
      throws RefusedException, IOException {
    return store
        .change(
            volume,
            before -> {
              VolumeKind of = before.record().map(ProtectionRecord::kind).orElse(VolumeKind.LOGGED);
              StorageVolume.State to =
                  StorageVolume.table(of)
                      .admit(volume, before.state(), kind, operations.kindsRunning(volume))
                      .to();
              return before.in(to);
            })
        .record()
        .orElseThrow();
  }

  private LoggedVolume served(String volume) throws RefusedException {
    return logged.served(volume, store.get(volume));
  }
}
