package io.backstay.cli.process;

import io.backstay.authority.Pem;
import io.backstay.gateway.Gateway;
import io.backstay.model.BackstayException;
import io.backstay.model.ConsoleEndpoint;
import io.backstay.platform.Env;
import io.backstay.server.CommandAuthoriser;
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

  GatewayService(ServerConfig config, ServerProcess process, Env env) throws IOException {
    ConsoleEndpoint address =
        config
            .web()
            .orElseThrow(() ->
                new IllegalArgumentException(
                    "the configuration of %s has no 'web' section, which is required for a gateway"
                        .formatted(config.name())));
    KeyPair key =
        new KeyPair(
            Pem.parseCertificate(
                    Files.readAllBytes(Path.of(config.certificateFile())), config.certificateFile())
                .getPublicKey(),
            Pem.parsePrivateKey(Files.readAllBytes(Path.of(config.keyFile())), config.keyFile()));
    this.gateway =
        new Gateway(
            new Gateway.Context(
                config.group(),
                config.catalog(),
                address,
                process.serverClient(),
                process.verifier().signatureVerifier(),
                key,
                process.metrics(),
                env));
  }

  @Override
  public void start() throws IOException, InterruptedException {
    gateway.start();
  }

  @Override
  public Reply handle(Peer peer, Command command)
      throws BackstayException, IOException, InterruptedException {
    CommandAuthoriser.requireRole(peer, command);
    return gateway.handle(peer, command);
  }

  /** The only state that a gateway stores is its copy of the catalog. */
  @Override
  public void beforeHistorySwitch(CatalogView view) {}

  @Override
  public void stop() {
    gateway.close();
  }
}
