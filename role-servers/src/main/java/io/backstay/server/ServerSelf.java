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
   * Uses the next certificate for the same key (rule N5).
   *
   * @param certificate PEM
   */
  default void renew(byte[] certificate) throws RefusedException, IOException {
    throw new RefusedException(RefusalCode.UNSUPPORTED, "this server has no certificate");
  }

  /** Stores the newest recovery kit of the group (rule N5). */
  default void keepKit(byte[] kit) throws RefusedException, IOException {
    throw new RefusedException(RefusalCode.UNSUPPORTED, "this server stores no recovery kit");
  }

  /** The server's copy of the catalog, as {@link CatalogCopy} stores it. */
  default byte[] copyOfCatalog() throws RefusedException, IOException {
    throw new RefusedException(RefusalCode.UNSUPPORTED, "this server has no copy of the catalog");
  }

  /**
   * Accepts other operators (rule N4).
   *
   * @param list an {@link io.backstay.model.OperatorList}
   * @throws RefusedException if no present operator has signed it
   */
  default void changeOperators(Signed list) throws RefusedException, IOException {
    throw new RefusedException(RefusalCode.UNSUPPORTED, "this server knows no operators");
  }

  /** The commands that people gave (rule N7). */
  default GivenCommands givenCommands() {
    return GivenCommands.NONE;
  }

  /**
   * Hears that a server on another host lives (rule N6).
   *
   * @param address of its machine
   */
  default Reply hear(Peer server, Command.SignOfLife sign, String address) {
    return new Reply.Done();
  }

  /**
   * Changes to the catalog's history of the group (rule J4).
   *
   * @param history the current history of the catalog
   */
  default void rejoin(String history) throws RefusedException, IOException, InterruptedException {
    throw new RefusedException(
        Refusal.of(RefusalCode.UNSUPPORTED, "this server follows no catalog")
            .attempted("follow history " + history));
  }
}
