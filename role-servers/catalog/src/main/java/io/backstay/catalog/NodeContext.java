package io.backstay.catalog;

import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.ServerRecord;
import io.backstay.wire.Command;
import io.backstay.wire.Membership;
import io.backstay.wire.Reply;
import io.backstay.wire.UnreachableException;
import java.time.Duration;
import java.util.Optional;

/** What a catalog node needs from its process and its host. */
public interface NodeContext {

  /** Who does what, from the node's own state or from its copy of the catalog. */
  Membership membership();

  /** Sends a command to one particular server. */
  Reply callServer(ServerRecord server, Command command, Duration timeout)
      throws BackstayException, UnreachableException, InterruptedException;

  /** Whether {@code notify set} was run on this host. */
  boolean hasNotifySettings();

  /** The number of operators that this node accepts. */
  int operatorCount();

  /** The certificate of the Temporal server on this host, in PEM; empty if there is none. */
  Optional<Bytes> temporalCertificate();
}
