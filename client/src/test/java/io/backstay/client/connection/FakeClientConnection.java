package io.backstay.client.connection;

import io.backstay.authority.Signer;
import io.backstay.platform.Env;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.TemporalRunClient;

/** A connection to in-memory servers, without Temporal and without a key. */
public record FakeClientConnection(ServerRpc serverRpc) implements ClientConnection {
  @Override
  public String groupId() {
    return "g";
  }

  @Override
  public String firstCatalogNodeName() {
    return "c0";
  }

  @Override
  public TemporalRunClient temporalRunClient() throws UnreachableException {
    throw new UnreachableException("no Temporal", null);
  }

  @Override
  public Signer signer() throws UnreachableException {
    throw new UnreachableException("no key", new NoOperatorKeyException("h1"));
  }

  @Override
  public Env env() {
    return Env.system();
  }
}
