package io.backstay.server;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.RequestingRun;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.time.Instant;
import java.util.Optional;

/**
 * Immediately before a server destroys data, asks the catalog whether the run still has permission.
 * Checking the server's or Temporal's state is not enough: restoring an older copy of Temporal's
 * database may have revived a cancelled run.
 */
public final class DestroyAuthoriser {
  private final ServerRpc serverRpc;

  public DestroyAuthoriser(ServerRpc serverRpc) {
    this.serverRpc = serverRpc;
  }

  public ServerRpc serverRpc() {
    return serverRpc;
  }

  /**
   * Returns normally if the catalog allows the step.
   *
   * @param operation original run id + "/" + step
   * @param granted the time of the operator's approval, if approval was required
   * @throws BackstayException of class fenced: this run is permanently barred from destroying data
   * @throws IOException if the catalog is unavailable; nothing may be destroyed until the catalog
   *     responds
   */
  public void authorise(
      String volume, OperationKind kind, String operation, long epoch, Optional<Instant> granted)
      throws BackstayException, IOException, InterruptedException {
    String run = Command.StartOperation.runIdOf(operation);
    // A quarantined copy has no reservations of its own.
    String reserved = Names.nameBeforeQuarantine(volume);
    authorise(new Command.CheckDestroyAllowed(reserved, kind, run, epoch, granted.orElse(null)));
  }

  /**
   * Checks that the volume is not reserved. Used for operator commands that have no run.
   *
   * @throws BackstayException {@code wrong-state} if a run has reserved the volume
   */
  public void requireUnreserved(String volume, OperationKind kind)
      throws BackstayException, IOException, InterruptedException {
    authorise(new Command.CheckDestroyAllowed(volume, kind, "", 0, null));
  }

  /** Checks that expired points may be deleted. The catalog also checks our clock. */
  public void authoriseExpiry(String volume, String operation, Instant clock)
      throws BackstayException, IOException, InterruptedException {
    String run = Command.StartOperation.runIdOf(operation);
    authorise(new Command.CheckDestroyAllowed(volume, OperationKind.RETAIN, run, 0, null, clock));
  }

  /**
   * Whether the run cancelled this operation while the server was down. False if the catalog is
   * unavailable.
   */
  public boolean isOperationCancelled(String operation, RequestingRun requester)
      throws InterruptedException {
    if (requester.workflowId().isEmpty()) return false;
    try {
      queryCatalog(serverRpc, new Command.CheckResumeAllowed(operation, requester.runId()));
      return false;
    } catch (BackstayException e) {
      return e.error().code() == ErrorCode.CANCELLED;
    } catch (IOException e) {
      return false;
    }
  }

  private void authorise(Command.CheckDestroyAllowed ask)
      throws BackstayException, IOException, InterruptedException {
    Reply reply;
    try {
      reply = queryCatalog(serverRpc, ask);
    } catch (UnreachableException e) {
      throw new IOException(
          "cannot destroy data without the catalog's approval: " + e.getMessage(), e);
    }
    if (!(reply instanceof Reply.Done))
      throw new IOException("the catalog replied with %s".formatted(reply.description()));
  }

  /**
   * Sends a query to the catalog. Reads the catalog's records first, which lets the catalog detect
   * whether it was rolled back to an older copy.
   *
   * @throws BackstayException if the catalog refuses
   */
  static Reply queryCatalog(ServerRpc serverRpc, Command.ForCatalogLeader query)
      throws BackstayException, IOException, InterruptedException {
    serverRpc.fetchCatalog();
    Reply reply = serverRpc.call(ServerRpc.CATALOG, query);
    if (reply instanceof Reply.Refused refused) throw new BackstayException(refused.error());
    return reply;
  }
}
