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

/** Questions to servers that several planners use. */
record ServersAsked(ServerCalls calls) {
  /**
   * The facts of these servers about the volume, without those that do not have it. All must
   * answer.
   */
  Map<String, Reply.VolumeFacts> facts(String volume, List<String> servers) {
    Map<String, Reply.VolumeFacts> facts = new TreeMap<>();
    for (String server : servers) {
      var volumes = calls.ask(server, new Command.ListVolumes(volume), Reply.Volumes.class);
      ServerCalls.known(volumes, volume).ifPresent(its -> facts.put(server, its));
    }
    return facts;
  }

  /**
   * The file or device at a path of a storage.
   *
   * @param volume volume to which the device should belong; empty if it must not belong to any
   */
  Reply.DeviceFound device(String storage, String path, Optional<String> volume) {
    return calls.ask(storage, new Command.ExamineDevice(path, volume), Reply.DeviceFound.class);
  }

  private static List<String> archives(CatalogView view) {
    return view.servers(Role.ARCHIVE).stream().map(ServerRecord::name).toList();
  }

  /** The facts about all volumes from the servers that are not away. */
  Map<String, Reply.Volumes> volumes(Collection<String> servers) {
    return calls.askThoseThere(servers, new Command.ListVolumes(), Reply.Volumes.class);
  }

  /**
   * The facts about one volume from the servers that are not away; empty for a server that does not
   * have it.
   */
  Map<String, Optional<Reply.VolumeFacts>> answers(String volume, Collection<String> servers) {
    Map<String, Optional<Reply.VolumeFacts>> answers = new HashMap<>();
    about(volume, servers)
        .forEach((server, its) -> answers.put(server, ServerCalls.known(its, volume)));
    return answers;
  }

  /** Like {@link #volumes}, for one volume. */
  Map<String, Reply.Volumes> about(String volume, Collection<String> servers) {
    return calls.askThoseThere(servers, new Command.ListVolumes(volume), Reply.Volumes.class);
  }

  /** The archives of the group that do not answer a question about this volume. */
  Set<String> away(CatalogView view, String volume) {
    Set<String> away = new HashSet<>(archives(view));
    away.removeAll(about(volume, archives(view)).keySet());
    return away;
  }

  /**
   * Former archives of the volume that still have a copy of it (rule R9). A copy that is older than
   * the volume's first record belongs to an earlier volume (rule R0).
   */
  List<String> left(CatalogView view, ProtectionRecord record) {
    List<String> others =
        archives(view).stream().filter(name -> !record.copies().contains(name)).toList();
    return about(record.volume(), others).entrySet().stream()
        .filter(answer ->
            ServerCalls.known(answer.getValue(), record.volume())
                .filter(its -> its.recordVersion() >= record.born().orElse(0L))
                .isPresent())
        .map(Map.Entry::getKey)
        .sorted()
        .toList();
  }
}
