package io.backstay.host.group;

import com.fasterxml.jackson.core.JsonProcessingException;
import io.backstay.device.AtomicFiles;
import io.backstay.model.ActiveTemporalHost;
import io.backstay.server.ServerProcess;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * Whether this is the active host, according to the file that its catalog node keeps. Without that
 * file, the first host is active.
 */
public record ActiveHostStatus(GroupConfigFile group, Optional<ActiveTemporalHost> active) {

  public static ActiveHostStatus read(GroupLayout layout, GroupConfigFile group)
      throws IOException {
    Optional<Path> file =
        group
            .localCatalogNode()
            .map(node -> layout.serverDirectory(node.name()).resolve(ServerProcess.ACTIVE_HOST))
            .filter(Files::exists);
    try {
      return new ActiveHostStatus(
          group,
          file.isPresent()
              ? Optional.of(
                  Cbor.jsonMapper()
                      .readValue(AtomicFiles.readUntrusted(file.get()), ActiveTemporalHost.class))
              : Optional.empty());
    } catch (JsonProcessingException e) {
      return new ActiveHostStatus(
          group, Optional.empty()); // The node writes it again when it starts.
    }
  }

  public boolean isThisHostActive() {
    return active.map(host -> group.hasLocalServer(host.node())).orElse(group.isFirstHost());
  }

  /** Whether this host should be running the group's own Temporal server. */
  public boolean runsTemporal() {
    return group.temporal().embedded()
        && isThisHostActive()
        && active.flatMap(ActiveTemporalHost::external).isEmpty();
  }
}
