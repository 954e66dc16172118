package io.backstay.catalog;

import io.backstay.model.Bytes;
import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.wire.Command;
import io.backstay.wire.Membership;
import io.backstay.wire.Reply;
import io.backstay.wire.UnreachableException;
import java.time.Duration;
import java.util.Optional;

/** What a catalog node needs from its process and its host. */
public interface NodeSite {

  /** Who does what, from the node's own state or from its copy of the catalog. */
  Membership membership();

  /** Sends a command to one particular server. */
  Reply ask(ServerRecord server, Command command, Duration limit)
      throws RefusedException, UnreachableException, InterruptedException;

  /** Whether {@code notify set} was run on this host. */
  boolean notifies();

  /** The number of operators that this node accepts. */
  int operators();

  /** The certificate of the Temporal server on this host, in PEM; empty if there is none. */
  Optional<Bytes> temporalCertificate();
}
