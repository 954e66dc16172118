package io.backstay.server;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.wire.Command;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import java.io.IOException;

/**
 * Once a server accepts an epoch, every run with a lower epoch is fenced. A server therefore
 * accepts a new epoch only if the catalog issued it to the requesting run.
 */
public final class EpochValidator {
  private final ServerRpc servers;

  public EpochValidator(ServerRpc servers) {
    this.servers = servers;
  }

  /**
   * Returns normally if the epoch is already known to this server or was issued by the catalog.
   * While the catalog is unreachable, the last copy of its records is used, so existing runs
   * continue and nobody can lock a volume with a forged epoch.
   *
   * @param operation original run id + "/" + step
   * @param seen the highest epoch so far
   * @throws BackstayException {@code fenced} if the run does not have this epoch; {@code
   *     unreachable} if the check needs the catalog and cannot reach it
   */
  public void requireIssued(String volume, String operation, long epoch, long seen)
      throws BackstayException, IOException, InterruptedException {
    if (epoch <= seen) return;
    // A quarantined copy has no reservations of its own.
    String reserved = Names.nameBeforeQuarantine(volume);
    String run = Command.StartOperation.runIdOf(operation);
    try {
      DestroyAuthoriser.queryCatalog(
          servers,
          new Command.CheckDestroyAllowed(reserved, OperationKind.FULL_BACKUP, run, epoch, null));
    } catch (UnreachableException unreachable) {
      boolean isKnown =
          servers.fetchCatalog().reservations().stream()
              .filter(held -> held.volume().equals(reserved) && held.epoch() == epoch)
              .anyMatch(held -> held.originalRunId().equals(run));
      if (isKnown) return;
      throw ErrorCode.UNREACHABLE
          .exception("the catalog cannot be reached")
          .attempted("start epoch %d of %s".formatted(epoch, volume))
          .found(
              "the local copy of the catalog has no run with this epoch: "
                  + unreachable.getMessage())
          .next(
              "no action needed; Backstay retries automatically. To see which servers are"
                  + " reachable: backstay status");
    }
  }
}
