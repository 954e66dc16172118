package io.backstay.client.status;

import io.backstay.diagnosis.VolumeEvidence;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Asks the storage servers to inspect the paths of volumes that have problems. Each server gets one
 * call, no matter how many of its volumes are affected.
 */
final class PathQueryBatch implements VolumeEvidence.StorageCaller {
  private record QueryKey(String server, Command command) {}

  private final Map<QueryKey, Reply> replies = new ConcurrentHashMap<>();

  /** The calls to make in parallel; none if all volumes are healthy. */
  List<Runnable> queries(List<VolumeEvidence> volumes, VolumeEvidence.StorageCaller servers) {
    Map<String, List<Command>> byStorage = new TreeMap<>();
    for (VolumeEvidence volume : volumes)
      for (Command question : volume.deviceQueries())
        byStorage.computeIfAbsent(volume.record().storage(), _ -> new ArrayList<>()).add(question);
    return byStorage.entrySet().stream()
        .<Runnable>map(value -> () -> call(servers, value.getKey(), value.getValue()))
        .toList();
  }

  private void call(VolumeEvidence.StorageCaller servers, String storage, List<Command> queries) {
    List<Reply> replies =
        servers
            .call(storage, new Command.QueryPaths(queries), Reply.PathReplies.class)
            .map(Reply.PathReplies::replies)
            .orElse(List.of());
    if (replies.size() != queries.size()) return;
    for (int i = 0; i < replies.size(); i++)
      this.replies.put(new QueryKey(storage, queries.get(i)), replies.get(i));
  }

  /** Looks up the response; empty if the storage did not respond in time. */
  @Override
  public <T extends Reply> Optional<T> call(String server, Command command, Class<T> expected) {
    return Optional.ofNullable(replies.get(new QueryKey(server, command)))
        .filter(expected::isInstance)
        .map(expected::cast);
  }
}
