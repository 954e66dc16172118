package io.backstay.host.group;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.client.settings.Settings;
import io.backstay.device.AtomicFiles;
import io.backstay.device.ProgramRunner;
import io.backstay.hook.HookRegistry;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.net.HostPort;
import io.backstay.server.ServerConfig;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * Reads and changes the {@link ServerSettings} in the configuration files of this host's servers.
 */
public final class ServerSettingsStore {
  private final GroupLayout layout;

  public ServerSettingsStore(GroupLayout layout) {
    this.layout = layout;
  }

  /** The settings of a new server. */
  public ServerSettings defaults() {
    var limits = ServerConfig.TransferLimits.DEFAULT;
    return new ServerSettings(
        Settings.NONE,
        List.of(layout.unsignedRestoresDirectory().toString()),
        List.of(),
        limits.buffers(),
        limits.compressors());
  }

  public ServerSettings read(String server) throws IOException {
    return settingsOf(ServerConfig.read(layout.serverConfigFile(server)));
  }

  private static ServerSettings settingsOf(ServerConfig config) {
    return new ServerSettings(
        config.nbdListen().orElse(Settings.NONE),
        config.restoreRoots(),
        config.volumeRoots(),
        config.transfers().buffers(),
        config.transfers().compressors());
  }

  /**
   * Stores a change. The server {@link #needsRestart} from before the write until {@link
   * #markRestarted}.
   *
   * @throws BackstayException {@code bad-input} if the server could not start with these settings
   */
  public void update(String server, ServerSettings change) throws IOException, BackstayException {
    Path file = layout.serverConfigFile(server);
    ServerConfig config = ServerConfig.read(file);
    change.requireApplicableTo(config.role());
    ServerSettings before = settingsOf(config);
    ServerSettings after = Settings.merge(before, change);
    if (after.equals(before)) return;
    Optional<String> listen = Settings.optional(after.nbdListen());
    if (listen.isPresent()) requireBindable(HostPort.parse(listen.get()), config.nbdListen());

    ObjectNode json = Cbor.jsonMapper().valueToTree(config);
    json.put("nbdListen", listen.orElse(null))
        .putPOJO("restoreRoots", after.restoreRoots())
        .putPOJO("volumeRoots", after.volumeRoots())
        .putPOJO(
            "transfers",
            ServerSettings.withLimits(config.transfers(), after.buffers(), after.compressors()));
    new UnfinishedChanges(layout).begin(UnfinishedChanges.Kind.SERVER.markOf(server));
    AtomicFiles.replace(
        file, Cbor.jsonMapper().writerWithDefaultPrettyPrinter().writeValueAsBytes(json));
  }

  private static void requireBindable(HostPort address, Optional<String> current)
      throws BackstayException {
    boolean isOwnPort = current.map(GroupConfigFile::parsePort).equals(Optional.of(address.port()));
    try (ServerSocket socket = new ServerSocket()) {
      socket.bind(new InetSocketAddress(address.host(), isOwnPort ? 0 : address.port()));
    } catch (IOException e) {
      throw ErrorCode.BAD_INPUT
          .exception("cannot listen on " + address)
          .found(e.getMessage())
          .next("choose a free port on an address of this host");
    }
  }

  /** Whether the server may still be running with its previous settings. */
  public boolean needsRestart(String server) throws IOException {
    return new UnfinishedChanges(layout)
        .marks()
        .contains(UnfinishedChanges.Kind.SERVER.markOf(server));
  }

  public void markRestarted(String server) throws IOException {
    new UnfinishedChanges(layout).finish(UnfinishedChanges.Kind.SERVER.markOf(server));
  }

  /** The backup hooks of a storage server's volumes. */
  public HookRegistry hooks(String storage, ProgramRunner programs) throws IOException {
    return HookRegistry.of(
        programs, Path.of(ServerConfig.read(layout.serverConfigFile(storage)).directory()));
  }
}
