package io.backstay.planning;

import io.backstay.activity.ServerCalls;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

record ServersAsked(ServerCalls calls) {
  /** The volume's facts from each listed server that has the volume. All servers must respond. */
  Map<String, Reply.VolumeFacts> facts(String volume, List<String> servers) {
    Map<String, Reply.VolumeFacts> facts = new TreeMap<>();
    for (String server : servers) {
      var volumes = calls.ask(server, new Command.ListVolumes(volume), Reply.Volumes.class);
      ServerCalls.known(volumes, volume).ifPresent(known -> facts.put(server, known));
    }
    return facts;
  }

  /**
   * The file or device at a path on a storage server.
   *
   * @param volume volume that should own the device; empty if the device must be unused
   */
  Reply.DeviceFound device(String storage, String path, Optional<String> volume) {
    return calls.ask(storage, new Command.ExamineDevice(path, volume), Reply.DeviceFound.class);
  }

  private static List<String> archives(CatalogView view) {
    return view.servers(Role.ARCHIVE).stream().map(ServerRecord::name).toList();
  }

  Map<String, Reply.Volumes> volumes(Collection<String> servers) {
    return calls.askThoseThere(servers, new Command.ListVolumes(), Reply.Volumes.class);
  }

  /** One volume's facts from the reachable servers; empty for a server that does not have it. */
  Map<String, Optional<Reply.VolumeFacts>> answers(String volume, Collection<String> servers) {
    Map<String, Optional<Reply.VolumeFacts>> answers = new HashMap<>();
    about(volume, servers)
        .forEach((server, answer) -> answers.put(server, ServerCalls.known(answer, volume)));
    return answers;
  }

  Map<String, Reply.Volumes> about(String volume, Collection<String> servers) {
    return calls.askThoseThere(servers, new Command.ListVolumes(volume), Reply.Volumes.class);
  }

  /** The archives of the group that do not respond to a query about this volume. */
  Set<String> away(CatalogView view, String volume) {
    Set<String> unreachable = new HashSet<>(archives(view));
    unreachable.removeAll(about(volume, archives(view)).keySet());
    return unreachable;
  }

  /**
   * Former archives that still have a copy of the volume (rule R9). A copy that predates the
   * volume's first record belongs to an earlier volume (rule R0).
   */
  List<String> left(CatalogView view, ProtectionRecord record) {
    List<String> others =
        archives(view).stream().filter(name -> !record.copies().contains(name)).toList();
    return about(record.volume(), others).entrySet().stream()
        .filter(answer ->
            ServerCalls.known(answer.getValue(), record.volume())
                .filter(facts -> facts.recordVersion() >= record.born().orElse(0L))
                .isPresent())
        .map(Map.Entry::getKey)
        .sorted()
        .toList();
  }
}
