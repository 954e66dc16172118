package io.backstay.cli.process;

import io.backstay.catalog.NodeSite;
import io.backstay.host.group.Layout;
import io.backstay.model.Bytes;
import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.server.ServerConfig;
import io.backstay.server.ServerProcess;
import io.backstay.wire.Command;
import io.backstay.wire.Membership;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;

/** Gives a catalog node its process's connections, and the facts about its host. */
record ProcessSite(ServerConfig config, ServerProcess process) implements NodeSite {

  @Override
  public Membership membership() {
    return process.membership();
  }

  @Override
  public Reply ask(ServerRecord server, Command command, Duration limit)
      throws RefusedException, UnreachableException, InterruptedException {
    return process.servers().ask(server, command, limit);
  }

  @Override
  public boolean notifies() {
    return Layout.ofServer(config.directory())
        .map(Layout::notifications)
        .filter(Files::exists)
        .isPresent();
  }

  @Override
  public int operators() {
    return process.operatorCount();
  }

  @Override
  public Optional<Bytes> temporalCertificate() {
    try {
      return Optional.of(
          Bytes.of(
              Files.readAllBytes(
                  Path.of(config.certificateFile()).resolveSibling(Peer.TEMPORAL + ".crt"))));
    } catch (IOException e) {
      return Optional.empty();
    }
  }
}
