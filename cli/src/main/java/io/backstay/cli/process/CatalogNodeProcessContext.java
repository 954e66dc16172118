package io.backstay.cli.process;

import io.backstay.catalog.NodeContext;
import io.backstay.host.group.GroupLayout;
import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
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
final class CatalogNodeProcessContext implements NodeContext {
  private final ServerConfig config;
  private final ServerProcess process;

  CatalogNodeProcessContext(ServerConfig config, ServerProcess process) {
    this.config = config;
    this.process = process;
  }

  @Override
  public Membership membership() {
    return process.membership();
  }

  @Override
  public Reply callServer(ServerRecord server, Command command, Duration limit)
      throws BackstayException, UnreachableException, InterruptedException {
    return process.serverClient().callServer(server, command, limit);
  }

  @Override
  public boolean hasNotifySettings() {
    return GroupLayout.findByServerDirectory(config.directory())
        .map(GroupLayout::notifySettingsFile)
        .filter(Files::exists)
        .isPresent();
  }

  @Override
  public int operatorCount() {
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
