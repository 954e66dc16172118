package io.backstay.client.connection;

import io.backstay.authority.Signer;
import io.backstay.seam.Time;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.Runs;
import java.io.IOException;

/**
 * Access to one group: its servers, Temporal and the operator's key. Each is opened lazily, on
 * first use. Thread-safe.
 */
public interface Connection {
  /** The id of the group. */
  String group();

  /**
   * The name of the first host's catalog node, for messages. Commands go to {@link
   * Servers#CATALOG}.
   */
  String catalogName();

  Servers servers();

  /** Whether the catalog has several nodes, as far as is known without asking it. */
  default boolean isReplicated() {
    return false;
  }

  /**
   * @throws UnreachableException if Temporal is not listening, or if there is no operator key
   */
  Runs runs() throws UnreachableException;

  /**
   * @throws UnreachableException caused by {@link NoOperatorKeyException} if there is no key
   */
  Signer signer() throws IOException;

  Time time();
}
