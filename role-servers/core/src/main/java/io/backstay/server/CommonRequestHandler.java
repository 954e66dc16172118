package io.backstay.server;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.SignedContent;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import java.io.IOException;

/** Answers the requests that do not depend on the server's role. */
public interface CommonRequestHandler {
  Reply.ServerInfo info();

  /**
   * Installs a renewed certificate for the same key.
   *
   * @param certificate PEM
   */
  default void installRenewedCertificate(byte[] certificate) throws BackstayException, IOException {
    throw ErrorCode.UNSUPPORTED.exception("this server has no certificate");
  }

  /** Stores the newest recovery kit of the group. */
  default void storeKit(byte[] kit) throws BackstayException, IOException {
    throw ErrorCode.UNSUPPORTED.exception("this server does not store a recovery kit");
  }

  /** The server's copy of the catalog, in {@link CatalogCopy} format. */
  default byte[] copyOfCatalog() throws BackstayException, IOException {
    throw ErrorCode.UNSUPPORTED.exception("this server has no copy of the catalog");
  }

  /**
   * Replaces the list of accepted operators.
   *
   * @param list an {@link io.backstay.model.OperatorList}
   * @throws BackstayException if no current operator has signed the list
   */
  default void replaceOperators(SignedContent list) throws BackstayException, IOException {
    throw ErrorCode.UNSUPPORTED.exception("this server has no list of operators");
  }

  /** Stores an invitation for this host's supervisor. */
  default void storeInvitation(String line) throws BackstayException, IOException {
    throw ErrorCode.UNSUPPORTED.exception("this server has no supervisor");
  }

  /** The commands that users ran. */
  default AuditLog auditLog() {
    return AuditLog.NONE;
  }

  /**
   * Handles a heartbeat from a server on another host.
   *
   * @param address the address of that host
   */
  default Reply handleCloneHeartbeat(
      Peer server, Command.CloneDetectionHeartbeat heartbeat, String address) {
    return new Reply.Done();
  }

  /**
   * Switches to the catalog's current group history.
   *
   * @param history the catalog's current history
   */
  default void adoptGroupHistory(String history)
      throws BackstayException, IOException, InterruptedException {
    throw ErrorCode.UNSUPPORTED
        .exception("this server does not track a catalog")
        .attempted("follow history " + history);
  }
}
