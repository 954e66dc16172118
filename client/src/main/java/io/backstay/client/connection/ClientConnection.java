package io.backstay.client.connection;

import io.backstay.authority.Signer;
import io.backstay.platform.Env;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.TemporalRunClient;
import java.io.IOException;

/**
 * Access to one group: its servers, Temporal and the operator's key. Each is opened lazily, on
 * first use. Thread-safe.
 */
public interface ClientConnection {
  /** The id of the group. */
  String groupId();

  /**
   * The name of the first host's catalog node, for messages. Commands go to {@link
   * ServerRpc#CATALOG}.
   */
  String firstCatalogNodeName();

  ServerRpc serverRpc();

  /** Whether the catalog has several nodes, as far as is known without asking it. */
  default boolean isCatalogReplicated() {
    return false;
  }

  /**
   * @throws UnreachableException if Temporal is not listening, or if there is no operator key
   */
  TemporalRunClient temporalRunClient() throws UnreachableException;

  /**
   * @throws UnreachableException caused by {@link NoOperatorKeyException} if there is no key
   */
  Signer signer() throws IOException;

  Env env();
}
