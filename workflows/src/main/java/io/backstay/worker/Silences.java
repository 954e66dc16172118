package io.backstay.worker;

import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Time;
import io.backstay.wire.CatalogView;
import io.backstay.wire.NewCopyFacts;
import io.backstay.workflow.placement.NewCopyChoice;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * How long servers have not answered this worker. A restarted worker counts from zero, so a group
 * that was switched off does not mistake a slowly starting archive for a lost one (rule Q12).
 */
final class Silences {
  private record Sign(Role role, long nanos, Optional<Instant> seen) {}

  private final Time time;
  private final Map<String, Sign> last = new TreeMap<>();
  private Set<String> up = Set.of();

  Silences(Time time) {
    this.time = time;
  }

  /** Records which of the group's storage servers, proxies and archives have just answered. */
  void saw(CatalogView view, Set<String> answering) {
    up = Set.copyOf(answering);
    last.keySet().removeIf(name -> view.server(name).isEmpty());
    for (ServerRecord server : view.servers())
      if (up.contains(server.name()))
        last.put(server.name(), new Sign(server.role(), time.nanos(), Optional.of(time.now())));
      else if (server.role().storesVolumes())
        last.putIfAbsent(server.name(), new Sign(server.role(), time.nanos(), Optional.empty()));
  }

  /** How long each server that did not answer last time has been silent. */
  Map<String, Duration> silent() {
    Map<String, Duration> silent = new TreeMap<>();
    last.forEach((server, sign) -> {
      if (!up.contains(server)) silent.put(server, Duration.ofNanos(time.nanos() - sign.nanos()));
    });
    return silent;
  }

  List<NewCopyFacts.Down> down() {
    return silent().entrySet().stream()
        .filter(one -> one.getValue().compareTo(NewCopyChoice.DOWN_AFTER) >= 0)
        .map(Map.Entry::getKey)
        .map(server ->
            new NewCopyFacts.Down(server, last.get(server).role(), last.get(server).seen()))
        .toList();
  }
}
