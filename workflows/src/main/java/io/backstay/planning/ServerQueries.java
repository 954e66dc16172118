package io.backstay.planning;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeRecord;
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

final class ServerQueries {
  private final ActivityRpcClient calls;

  ServerQueries(ActivityRpcClient calls) {
    this.calls = calls;
  }

  /** The volume's facts from each listed server that has the volume. All servers must respond. */
  Map<String, Reply.VolumeInfo> volumeInfo(String volume, List<String> servers) {
    Map<String, Reply.VolumeInfo> info = new TreeMap<>();
    for (String server : servers) {
      var volumes = calls.call(server, new Command.ListVolumes(volume), Reply.Volumes.class);
      ActivityRpcClient.existingVolume(volumes, volume).ifPresent(known -> info.put(server, known));
    }
    return info;
  }

  /**
   * The file or device at a path on a storage server.
   *
   * @param volume volume that should own the device; empty if the device must be unused
   */
  Reply.DeviceFound inspectDevice(String storage, String path, Optional<String> volume) {
    return calls.call(storage, new Command.ExamineDevice(path, volume), Reply.DeviceFound.class);
  }

  private static List<String> archives(CatalogView view) {
    return view.servers(Role.ARCHIVE).stream().map(ServerRecord::name).toList();
  }

  Map<String, Reply.Volumes> listVolumes(Collection<String> servers) {
    return calls.callAllReachable(servers, new Command.ListVolumes(), Reply.Volumes.class);
  }

  /** One volume's facts from the reachable servers; empty for a server that does not have it. */
  Map<String, Optional<Reply.VolumeInfo>> volumeInfoIfReachable(
      String volume, Collection<String> servers) {
    Map<String, Optional<Reply.VolumeInfo>> replies = new HashMap<>();
    queryVolume(volume, servers)
        .forEach((server, reply) ->
            replies.put(server, ActivityRpcClient.existingVolume(reply, volume)));
    return replies;
  }

  Map<String, Reply.Volumes> queryVolume(String volume, Collection<String> servers) {
    return calls.callAllReachable(servers, new Command.ListVolumes(volume), Reply.Volumes.class);
  }

  /** The archives of the group that do not respond to a query about this volume. */
  Set<String> unreachableArchives(CatalogView view, String volume) {
    Set<String> unreachable = new HashSet<>(archives(view));
    unreachable.removeAll(queryVolume(volume, archives(view)).keySet());
    return unreachable;
  }

  /**
   * Former archives that still have a copy of the volume. A copy that predates the volume's first
   * record belongs to an earlier volume.
   */
  List<String> formerArchives(CatalogView view, VolumeRecord record) {
    List<String> others =
        archives(view).stream().filter(name -> !record.allArchives().contains(name)).toList();
    return queryVolume(record.volume(), others).entrySet().stream()
        .filter(reply ->
            ActivityRpcClient.existingVolume(reply.getValue(), record.volume())
                .filter(info -> info.recordVersion() >= record.createdVersion().orElse(0L))
                .isPresent())
        .map(Map.Entry::getKey)
        .sorted()
        .toList();
  }
}
