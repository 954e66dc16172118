package io.backstay.client.connection;

import io.backstay.authority.Signer;
import io.backstay.seam.Time;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.Runs;

/** A connection to in-memory servers, without Temporal and without a key. */
public record ServersOnly(Servers servers) implements Connection {
  @Override
  public String group() {
    return "g";
  }

  @Override
  public String catalogName() {
    return "c0";
  }

  @Override
  public Runs runs() throws UnreachableException {
    throw new UnreachableException("no Temporal", null);
  }

  @Override
  public Signer signer() throws UnreachableException {
    throw new UnreachableException("no key", new NoOperatorKeyException("h1"));
  }

  @Override
  public Time time() {
    return Time.system();
  }
}
