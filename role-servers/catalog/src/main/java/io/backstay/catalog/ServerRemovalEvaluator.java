package io.backstay.catalog;

import io.backstay.catalog.CatalogCommandEvaluator.Decision;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Role;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/** Removes a server from the group if nothing depends on it. */
final class ServerRemovalEvaluator {
  /** Maximum number of volumes named in a refusal: a group may have hundreds. */
  private static final int NAMED_MAX = 5;

  private ServerRemovalEvaluator() {}

  static Decision remove(CatalogState state, Command.RemoveServer remove, Instant now) {
    CatalogState.ServerEntry server =
        remove.name() == null ? null : state.servers().get(remove.name());
    if (server == null) return CatalogCommandEvaluator.unchanged(state, new Reply.Done());
    Optional<ErrorInfo> error = checkRemovable(state, remove.name(), server.record().role());
    if (error.isPresent()) return CatalogCommandEvaluator.refused(state, error.get());
    List<CatalogChange> changes =
        new ArrayList<>(List.of(new CatalogChange.ServerRemoved(remove.name())));
    // A compromised gateway may have seen any token.
    if (server.record().role() == Role.GATEWAY)
      changes.add(new CatalogChange.AllTokensRevoked(now));
    return CatalogCommandEvaluator.changed(state, changes, new Reply.Done());
  }

  /** Removes either all servers of the host or none. */
  static Decision removeHost(CatalogState state, String host, Instant now) {
    List<CatalogChange> changes = new ArrayList<>();
    CatalogState next = state;
    for (CatalogState.ServerEntry server : state.servers().values()) {
      if (!server.record().host().equals(host)) continue;
      Decision decision = remove(next, new Command.RemoveServer(server.record().name()), now);
      if (decision.changes().isEmpty())
        return CatalogCommandEvaluator.unchanged(state, decision.reply());
      changes.addAll(decision.changes());
      next = decision.next();
    }
    return new Decision(List.copyOf(changes), next, new Reply.Done());
  }

  private static Optional<ErrorInfo> checkRemovable(CatalogState state, String server, Role role) {
    if (state.nodes().isListed(server))
      return checkUnneeded(
          server,
          "it is a node of the catalog",
          "backstay catalog remove " + state.servers().get(server).record().host());
    List<String> volumes =
        state.volumes().values().stream()
            .map(CatalogState.VolumeEntry::record)
            .filter(record -> record.dependsOnServer(server))
            .map(VolumeRecord::volume)
            .toList();
    if (!volumes.isEmpty())
      return checkUnneeded(
          server,
          "%d volumes depend on it: %s%s"
              .formatted(
                  volumes.size(),
                  volumes.stream().limit(NAMED_MAX).collect(Collectors.joining(", ")),
                  volumes.size() > NAMED_MAX ? " and others" : ""),
          "run 'backstay server drain %s'; if the server is permanently lost, add --accept-gap"
              .formatted(server));
    Optional<ScheduleRecord> schedule =
        state.schedules().values().stream()
            .filter(record -> record.with().containsValue(server))
            .findFirst();
    if (schedule.isPresent())
      return checkUnneeded(
          server,
          "schedule %s names it".formatted(schedule.get().name()),
          "backstay schedule remove " + schedule.get().name());
    boolean isOnly =
        state.servers().values().stream().filter(entry -> entry.record().role() == role).count()
            == 1;
    return isOnly && role != Role.GATEWAY
        ? checkUnneeded(
            server,
            "it is the only " + role.externalName(),
            "add another server with this role first; see: backstay up --help")
        : Optional.empty();
  }

  private static Optional<ErrorInfo> checkUnneeded(String server, String found, String next) {
    return Optional.of(
        ErrorInfo.of(ErrorCode.WRONG_STATE, server + " is still needed")
            .attempted("remove %s from the group".formatted(server))
            .found(found)
            .next(next));
  }
}
