package io.backstay.archive.repair;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.points.PointImages;
import io.backstay.archive.points.VolumeHistories;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.VerifySource;
import io.backstay.model.WorkResult;
import io.backstay.server.RoleParts;
import io.backstay.volume.LedgerEntry;
import io.backstay.volume.OperationRole.Conclusion;
import io.backstay.volume.RunningOperation;
import io.backstay.volume.Task;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Command;
import java.io.IOException;

/** Proves that the source has the same data as a point (rule P13). The ledger keeps the result. */
public record SourceProofWork(
    RoleParts parts,
    VolumeStore<ArchiveVolume> store,
    VolumeHistories histories,
    PointImages points)
    implements Task<ArchiveVolume, VerifySource> {
  @Override
  public ArchiveVolume admit(ArchiveVolume before, Command.Start start, VerifySource work)
      throws RefusedException {
    if (before.record().isPresent()) before.record().get().requireActive();
    boolean isFed = !before.isLogged() || !isReplica(before);
    if (isFed) return before;
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "this archive receives points only through replication")
            .attempted("compare %s with its source".formatted(start.volume()))
            .found(
                "the volume's log is sent to "
                    + String.join(", ", before.record().orElseThrow().archives()))
            .next(
                "to compare the source with one of those archives: backstay verify %s --source; to check this copy: backstay verify %s --archive %s"
                    .formatted(start.volume(), start.volume(), parts.config().name())));
  }

  private boolean isReplica(ArchiveVolume volume) {
    return volume.record().orElseThrow().replicas().contains(parts.config().name());
  }

  @Override
  public Conclusion<ArchiveVolume> attempt(RunningOperation operation, VerifySource work)
      throws RefusedException, IOException, InterruptedException {
    WorkResult.SourceVerified proof = new SourceProof(this, operation, work).prove();
    return new Conclusion<>(proof, before -> before.release(operation.operation()));
  }

  @Override
  public ArchiveVolume givenUp(ArchiveVolume before, LedgerEntry entry, VerifySource work) {
    return before.release(entry.operation());
  }
}
