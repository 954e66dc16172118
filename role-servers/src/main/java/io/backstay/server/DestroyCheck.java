package io.backstay.server;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.RequestingRun;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.time.Instant;
import java.util.Optional;

/**
 * Asks the catalog, directly before a server destroys data, whether the run may still do this (rule
 * K11). The knowledge of the server or Temporal is not enough: a cancelled run may have come back
 * with an older copy of Temporal's database.
 */
public record DestroyCheck(Servers servers) {
  /**
   * Returns if the catalog allows it.
   *
   * @param operation original run id + "/" + step
   * @param granted time at which an operator allowed it, if that was necessary
   * @throws RefusedException of class fenced: this run is never allowed to destroy again
   * @throws IOException if the catalog cannot be asked now; until then, nothing may be destroyed
   */
  public void require(
      String volume, OperationKind kind, String operation, long epoch, Optional<Instant> granted)
      throws RefusedException, IOException, InterruptedException {
    String run = Command.Start.runOf(operation);
    // A copy that was put aside has no reservations of its own (rule J4).
    String reserved = Names.volumeOf(volume);
    require(new Command.MayDestroy(reserved, kind, run, epoch, granted.orElse(null)));
  }

  /**
   * The same for a command of an operator without a run: no run may have reserved the volume.
   *
   * @throws RefusedException {@code wrong-state} if a run has
   */
  public void requireUnheld(String volume, OperationKind kind)
      throws RefusedException, IOException, InterruptedException {
    require(new Command.MayDestroy(volume, kind, "", 0, null));
  }

  /** The same for expired points. The catalog compares the clock of this server (rule T3). */
  public void requireExpiry(String volume, String operation, Instant clock)
      throws RefusedException, IOException, InterruptedException {
    String run = Command.Start.runOf(operation);
    require(new Command.MayDestroy(volume, OperationKind.RETAIN, run, 0, null, clock));
  }

  /**
   * Whether the run has cancelled this operation while the server was down (rule G6). False if the
   * catalog cannot be asked.
   */
  public boolean isCancelled(String operation, RequestingRun asker) throws InterruptedException {
    if (asker.workflowId().isEmpty()) return false;
    try {
      ask(servers, new Command.MayResume(operation, asker.runId()));
      return false;
    } catch (RefusedException e) {
      return e.refusal().code() == RefusalCode.CANCELLED;
    } catch (IOException e) {
      return false;
    }
  }

  private void require(Command.MayDestroy ask)
      throws RefusedException, IOException, InterruptedException {
    Reply reply;
    try {
      reply = ask(servers, ask);
    } catch (UnreachableException e) {
      throw new IOException(
          "no data are destroyed until the catalog allows it: " + e.getMessage(), e);
    }
    if (!(reply instanceof Reply.Done))
      throw new IOException("the catalog answered %s".formatted(reply.words()));
  }

  /**
   * Asks the catalog. Its records are read first. So a catalog that was replaced by an older copy
   * notices this.
   *
   * @throws RefusedException if the catalog refuses
   */
  static Reply ask(Servers servers, Command.ForCatalog question)
      throws RefusedException, IOException, InterruptedException {
    String catalog =
        servers.catalog().servers(Role.CATALOG).stream()
            .map(ServerRecord::name)
            .findFirst()
            .orElseThrow(() -> new UnreachableException("no catalog is known here yet", null));
    Reply reply = servers.call(catalog, question);
    if (reply instanceof Reply.Refused refused) throw new RefusedException(refused.refusal());
    return reply;
  }
}
