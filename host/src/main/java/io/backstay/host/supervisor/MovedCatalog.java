package io.backstay.host.supervisor;

import io.backstay.host.group.CatalogCopies;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.Layout;
import io.backstay.host.group.Setup;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Time;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs on a host that has joined the group. If the catalog's address changes or another host takes
 * over, the servers find the catalog by themselves (rules N6, N8). This class then saves the new
 * address on this host, for use by commands and at the next startup.
 */
final class MovedCatalog {
  private static final Duration LOOK_EVERY = Duration.ofSeconds(15);
  private static final Logger LOG = LoggerFactory.getLogger(MovedCatalog.class);

  private final Layout layout;
  private final Stop stop;
  private final Time time;
  private long dueNanos;

  MovedCatalog(Layout layout, Stop stop, Time time) {
    this.layout = layout;
    this.stop = stop;
    this.time = time;
    this.dueNanos = time.nanos();
  }

  void look() throws InterruptedException {
    if (time.nanos() - dueNanos < 0) return;
    dueNanos = time.nanos() + LOOK_EVERY.toNanos();
    try (DirectoryLock change = DirectoryLock.tryTake(layout.changeLock()).orElse(null)) {
      if (change != null) follow();
    } catch (IOException e) {
      LOG.warn("could not check the catalog's address: {}", e.getMessage());
    }
  }

  private void follow() throws IOException, InterruptedException {
    GroupFile group = GroupFile.read(layout);
    var written = Files.getLastModifiedTime(layout.groupFile()).toInstant();
    Optional<ServerRecord> now =
        new CatalogCopies(layout, group.group())
            .newest()
            .filter(found -> found.confirmed().isAfter(written))
            .flatMap(found -> found.copy().records().server(group.catalog().name()))
            .filter(catalog -> !catalog.address().equals(group.catalog().address()));
    if (now.isEmpty()) return;
    LOG.info("the catalog is now at {}", now.get().address());
    try (Setup setup = new Setup(layout, time)) {
      setup.follow(group, now.get());
    }
    // The workers are restarted, and then find the group's Temporal server at its new address.
    stop.inOrder(group.servers(Role.WORKER).stream().map(ServerRecord::name).toList(), LOG::info);
  }
}
