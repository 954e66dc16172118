package io.backstay.host.supervisor;

import io.backstay.host.group.ActiveHostStatus;
import io.backstay.host.group.CatalogCopyFinder;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.GroupSetup;
import io.backstay.host.group.ProcessSpec;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Env;
import io.backstay.wire.Membership;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Updates this host's group file when the catalog shows that the host's part has changed: another
 * host has the keys or a new address, or this host's node was removed. Servers and commands find
 * the catalog and Temporal without it.
 */
final class GroupConfigUpdater {

  static final Duration POLL_INTERVAL = Duration.ofSeconds(10);
  private static final Logger LOG = LoggerFactory.getLogger(GroupConfigUpdater.class);

  private final GroupLayout layout;
  private final ProcessStopper stopper;
  private final Env env;

  GroupConfigUpdater(GroupLayout layout, ProcessStopper stopper, Env env) {
    this.layout = layout;
    this.stopper = stopper;
    this.env = env;
  }

  void poll() throws IOException, InterruptedException {
    try (DirectoryLock change = DirectoryLock.tryAcquire(layout.startStopLockFile()).orElse(null)) {
      if (change == null) return;
      GroupConfigFile group = GroupConfigFile.read(layout);
      if (group.isFirstHost() && ActiveHostStatus.read(layout, group).active().isEmpty()) return;
      Instant written = Files.getLastModifiedTime(layout.groupFile()).toInstant();
      Optional<CatalogCopyFinder.StoredCopy> copy =
          new CatalogCopyFinder(layout, group.group())
              .findNewestVerified()
              .filter(storedCopy -> storedCopy.confirmedAt().isAfter(written));
      if (copy.isPresent()) follow(group, copy.get().copy().records().membership());
    }
  }

  private void follow(GroupConfigFile group, Membership known)
      throws IOException, InterruptedException {
    Optional<ServerRecord> first =
        known
            .catalogNodeOnFirstHost()
            .filter(node -> !group.hasLocalServer(node.name()))
            .filter(node ->
                !node.name().equals(group.firstHostCatalogNode().name())
                    || !node.address().equals(group.firstHostCatalogNode().address()));
    // Wait until the server record is deleted too, because Raft needs the node until then.
    Optional<String> removed =
        group
            .localCatalogNode()
            .map(ServerRecord::name)
            .filter(node -> known.isRetiredNode(node) && known.findServer(node).isEmpty());
    if (first.isPresent()) {
      LOG.info("the first host is now {}, at {}", first.get().host(), first.get().address());
      try (GroupSetup setup = new GroupSetup(layout, env)) {
        setup.updateFirstHostNode(group, first.get());
      }
    } else if (removed.isPresent()) {
      // The supervisor does not restart a server that has no configuration.
      Files.deleteIfExists(layout.serverConfigFile(removed.get()));
      stopper.stopInOrder(List.of(removed.get(), ProcessSpec.TEMPORAL), LOG::info);
      group
          .with(group.servers().stream().filter(server -> server.role() != Role.CATALOG).toList())
          .with(group.temporal().forRemoteHost())
          .write(layout);
      LOG.info("{} is no longer a node of the catalog", removed.get());
    }
  }
}
