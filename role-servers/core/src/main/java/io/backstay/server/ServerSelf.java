package io.backstay.server;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import java.io.IOException;

/** Answers the requests that do not depend on the server's role. */
public interface ServerSelf {
  Reply.ServerFacts facts();

  /**
   * Installs a renewed certificate for the same key (rule N5).
   *
   * @param certificate PEM
   */
  default void renew(byte[] certificate) throws RefusedException, IOException {
    throw new RefusedException(RefusalCode.UNSUPPORTED, "this server has no certificate");
  }

  /** Stores the newest recovery kit of the group (rule N5). */
  default void keepKit(byte[] kit) throws RefusedException, IOException {
    throw new RefusedException(
        RefusalCode.UNSUPPORTED, "this server does not store a recovery kit");
  }

  /** The server's copy of the catalog, in {@link CatalogCopy} format. */
  default byte[] copyOfCatalog() throws RefusedException, IOException {
    throw new RefusedException(RefusalCode.UNSUPPORTED, "this server has no copy of the catalog");
  }

  /**
   * Replaces the list of accepted operators (rule N4).
   *
   * @param list an {@link io.backstay.model.OperatorList}
   * @throws RefusedException if no current operator has signed the list
   */
  default void changeOperators(Signed list) throws RefusedException, IOException {
    throw new RefusedException(RefusalCode.UNSUPPORTED, "this server has no list of operators");
  }

  /** Stores an invitation for this host's supervisor (rule C7). */
  default void offerInvitation(String line) throws RefusedException, IOException {
    throw new RefusedException(RefusalCode.UNSUPPORTED, "this server has no supervisor");
  }

  /** The commands that users ran (rule N7). */
  default GivenCommands givenCommands() {
    return GivenCommands.NONE;
  }

  /**
   * Handles a heartbeat from a server on another host (rule N6).
   *
   * @param address the address of that host
   */
  default Reply hear(Peer server, Command.SignOfLife sign, String address) {
    return new Reply.Done();
  }

  /**
   * Switches to the catalog's current group history (rule J4).
   *
   * @param history the catalog's current history
   */
  default void rejoin(String history) throws RefusedException, IOException, InterruptedException {
    throw new RefusedException(
        Refusal.of(RefusalCode.UNSUPPORTED, "this server does not track a catalog")
            .attempted("follow history " + history));
  }
}
