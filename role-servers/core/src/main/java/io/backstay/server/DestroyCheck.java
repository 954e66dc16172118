package io.backstay.server;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.RequestingRun;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.time.Instant;
import java.util.Optional;

/**
 * Immediately before a server destroys data, asks the catalog whether the run still has permission
 * (rule K11). Checking the server's or Temporal's state is not enough: restoring an older copy of
 * Temporal's database may have revived a cancelled run.
 */
public record DestroyCheck(Servers servers) {
  /**
   * Returns normally if the catalog allows the step.
   *
   * @param operation original run id + "/" + step
   * @param granted the time of the operator's approval, if approval was required
   * @throws RefusedException of class fenced: this run is permanently barred from destroying data
   * @throws IOException if the catalog is unavailable; nothing may be destroyed until the catalog
   *     responds
   */
  public void require(
      String volume, OperationKind kind, String operation, long epoch, Optional<Instant> granted)
      throws RefusedException, IOException, InterruptedException {
    String run = Command.Start.runOf(operation);
    // A quarantined copy has no reservations of its own (rule J4).
    String reserved = Names.volumeOf(volume);
    require(new Command.MayDestroy(reserved, kind, run, epoch, granted.orElse(null)));
  }

  /**
   * Checks that the volume is not reserved. Used for operator commands that have no run.
   *
   * @throws RefusedException {@code wrong-state} if a run has reserved the volume
   */
  public void requireUnheld(String volume, OperationKind kind)
      throws RefusedException, IOException, InterruptedException {
    require(new Command.MayDestroy(volume, kind, "", 0, null));
  }

  /** Checks that expired points may be deleted. The catalog also checks our clock (rule T3). */
  public void requireExpiry(String volume, String operation, Instant clock)
      throws RefusedException, IOException, InterruptedException {
    String run = Command.Start.runOf(operation);
    require(new Command.MayDestroy(volume, OperationKind.RETAIN, run, 0, null, clock));
  }

  /**
   * Whether the run cancelled this operation while the server was down (rule G6). False if the
   * catalog is unavailable.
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
          "cannot destroy data without the catalog's approval: " + e.getMessage(), e);
    }
    if (!(reply instanceof Reply.Done))
      throw new IOException("the catalog replied with %s".formatted(reply.words()));
  }

  /**
   * Sends a query to the catalog. Reads the catalog's records first, which lets the catalog detect
   * whether it was rolled back to an older copy.
   *
   * @throws RefusedException if the catalog refuses
   */
  static Reply ask(Servers servers, Command.ForCatalog question)
      throws RefusedException, IOException, InterruptedException {
    servers.catalog();
    Reply reply = servers.call(Servers.CATALOG, question);
    if (reply instanceof Reply.Refused refused) throw new RefusedException(refused.refusal());
    return reply;
  }
}
