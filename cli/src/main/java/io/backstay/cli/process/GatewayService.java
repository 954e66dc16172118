package io.backstay.cli.process;

import io.backstay.authority.Pem;
import io.backstay.gateway.Gateway;
import io.backstay.model.RefusedException;
import io.backstay.model.WebAddress;
import io.backstay.seam.Time;
import io.backstay.server.CommandRights;
import io.backstay.server.RoleService;
import io.backstay.server.ServerConfig;
import io.backstay.server.ServerProcess;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;

/** The gateway as a server of the group. */
final class GatewayService implements RoleService {
  private final Gateway gateway;

  GatewayService(ServerConfig config, ServerProcess process, Time time) throws IOException {
    WebAddress address =
        config
            .web()
            .orElseThrow(() ->
                new IllegalArgumentException(
                    "the configuration of %s has no 'web' section, which is required for a gateway"
                        .formatted(config.name())));
    KeyPair key =
        new KeyPair(
            Pem.certificate(
                    Files.readAllBytes(Path.of(config.certificateFile())), config.certificateFile())
                .getPublicKey(),
            Pem.privateKey(Files.readAllBytes(Path.of(config.keyFile())), config.keyFile()));
    this.gateway =
        new Gateway(
            new Gateway.Parts(
                config.group(),
                config.catalog(),
                address,
                process.servers(),
                process.authority().authority(),
                key,
                process.metrics(),
                time));
  }

  @Override
  public void start() throws IOException, InterruptedException {
    gateway.start();
  }

  @Override
  public Reply answer(Peer peer, Command command)
      throws RefusedException, IOException, InterruptedException {
    CommandRights.requireRole(peer, command);
    return gateway.answer(peer, command);
  }

  /** The only state that a gateway stores is its copy of the catalog. */
  @Override
  public void leaveFor(CatalogView view) {}

  @Override
  public void stop() {
    gateway.close();
  }
}
