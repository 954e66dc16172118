package io.backstay.worker;

import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogView;
import io.backstay.wire.ReplicaReplacementInfo;
import io.backstay.workflow.placement.NewCopyPolicy;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * How long servers have not answered this worker. A restarted worker counts from zero, so a group
 * that was switched off does not mistake a slowly starting archive for a lost one.
 */
final class DowntimeTracker {
  private record LastContact(Role role, long nanos, Optional<Instant> seen) {}

  private final Env env;
  private final Map<String, LastContact> last = new TreeMap<>();
  private Set<String> up = Set.of();

  DowntimeTracker(Env env) {
    this.env = env;
  }

  /** Records which of the group's storage servers, proxies and archives have just answered. */
  void recordReachable(CatalogView view, Set<String> reachable) {
    up = Set.copyOf(reachable);
    last.keySet().removeIf(name -> view.findServer(name).isEmpty());
    for (ServerRecord server : view.servers())
      if (up.contains(server.name()))
        last.put(
            server.name(), new LastContact(server.role(), env.nanoTime(), Optional.of(env.now())));
      else if (server.role().holdsVolumeData())
        last.putIfAbsent(
            server.name(), new LastContact(server.role(), env.nanoTime(), Optional.empty()));
  }

  /** How long each server that did not answer last time has been silent. */
  Map<String, Duration> downtimes() {
    Map<String, Duration> silent = new TreeMap<>();
    last.forEach((server, contact) -> {
      if (!up.contains(server))
        silent.put(server, Duration.ofNanos(env.nanoTime() - contact.nanos()));
    });
    return silent;
  }

  List<ReplicaReplacementInfo.DownServer> downServers() {
    return downtimes().entrySet().stream()
        .filter(entry -> entry.getValue().compareTo(NewCopyPolicy.DOWN_AFTER) >= 0)
        .map(Map.Entry::getKey)
        .map(server ->
            new ReplicaReplacementInfo.DownServer(
                server, last.get(server).role(), last.get(server).seen()))
        .toList();
  }
}
