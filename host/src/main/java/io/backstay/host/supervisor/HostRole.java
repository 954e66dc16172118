package io.backstay.host.supervisor;

import io.backstay.host.group.ActiveRole;
import io.backstay.host.group.CatalogCopies;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.Layout;
import io.backstay.host.group.Member;
import io.backstay.host.group.Setup;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Time;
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
 * host has the keys or a new address (rules N6, C16), or this host's node was removed (rule C7).
 * Servers and commands find the catalog and Temporal without it.
 */
record HostRole(Layout layout, Stop stop, Time time) {

  static final Duration LOOK_EVERY = Duration.ofSeconds(10);
  private static final Logger LOG = LoggerFactory.getLogger(HostRole.class);

  void look() throws IOException, InterruptedException {
    try (DirectoryLock change = DirectoryLock.tryTake(layout.changeLock()).orElse(null)) {
      if (change == null) return;
      GroupFile group = GroupFile.read(layout);
      if (group.isOfFirstHost() && ActiveRole.read(layout, group).active().isEmpty()) return;
      Instant written = Files.getLastModifiedTime(layout.groupFile()).toInstant();
      Optional<CatalogCopies.Found> copy =
          new CatalogCopies(layout, group.group())
              .newestProven()
              .filter(found -> found.confirmed().isAfter(written));
      if (copy.isPresent()) follow(group, copy.get().copy().records().membership());
    }
  }

  private void follow(GroupFile group, Membership known) throws IOException, InterruptedException {
    Optional<ServerRecord> first =
        known
            .first()
            .filter(node -> !group.has(node.name()))
            .filter(node ->
                !node.name().equals(group.catalog().name())
                    || !node.address().equals(group.catalog().address()));
    // Wait until the server record is deleted too, because Raft needs the node until then.
    Optional<String> removed =
        group
            .ownNode()
            .map(ServerRecord::name)
            .filter(node -> known.hasRetired(node) && known.server(node).isEmpty());
    if (first.isPresent()) {
      LOG.info("the first host is now {}, at {}", first.get().node(), first.get().address());
      try (Setup setup = new Setup(layout, time)) {
        setup.follow(group, first.get());
      }
    } else if (removed.isPresent()) {
      // The supervisor does not restart a server that has no configuration.
      Files.deleteIfExists(layout.config(removed.get()));
      stop.inOrder(List.of(removed.get(), Member.TEMPORAL), LOG::info);
      group
          .with(group.servers().stream().filter(server -> server.role() != Role.CATALOG).toList())
          .with(group.temporal().elsewhere())
          .write(layout);
      LOG.info("{} is no longer a node of the catalog", removed.get());
    }
  }
}
