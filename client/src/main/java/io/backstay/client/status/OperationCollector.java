package io.backstay.client.status;

import io.backstay.model.OperationReport;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Collects the operations currently running on volumes. Their kinds are already known; fetching the
 * details takes one more request to each busy server.
 */
final class OperationCollector {

  /** The state of an archive that is receiving an image. The sender reports the operation. */
  private static final String RECEIVING = "receiving";

  private record BusyVolume(String server, String volume, List<String> kinds) {}

  private final List<BusyVolume> busy = new ArrayList<>();
  private final Map<String, Map<String, List<OperationReport>>> details = new ConcurrentHashMap<>();

  OperationCollector(VolumeInfoByServer replies) {

    replies
        .volumes()
        .forEach((server, answer) -> {
          for (Reply.VolumeInfo info : answer.volumes()) {
            List<String> kinds =
                info.running().stream().filter(kind -> !kind.equals(RECEIVING)).toList();
            if (!kinds.isEmpty()) busy.add(new BusyVolume(server, info.volume(), kinds));
          }
        });
  }

  /** The requests to send in parallel; none if no operation is running. */
  List<Runnable> detailQueries(ServerRpc servers) {
    return busy.stream()
        .map(BusyVolume::server)
        .distinct()
        .map(server -> (Runnable) () -> query(servers, server))
        .toList();
  }

  private void query(ServerRpc servers, String server) {
    try {
      Reply reply =
          servers.call(server, new Command.ListOperations(Command.ListOperations.Filter.RUNNING));
      if (reply instanceof Reply.Operations operations)
        details.put(
            server,
            operations.reports().stream().collect(Collectors.groupingBy(OperationReport::volume)));
    } catch (IOException e) {
      // The operation is shown without details.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  List<OperationReport> blocked() {
    return details.values().stream()
        .flatMap(byVolume -> byVolume.values().stream())
        .flatMap(List::stream)
        .filter(report -> report.obstacle().isPresent())
        .sorted(Comparator.comparing(OperationReport::volume))
        .toList();
  }

  List<CurrentOperation> all() {
    return busy.stream()
        .flatMap(this::operationsAt)
        .sorted(
            Comparator.comparing((CurrentOperation operation) -> operation.waiting().isEmpty())
                .thenComparing(CurrentOperation::volume))
        .toList();
  }

  private Stream<CurrentOperation> operationsAt(BusyVolume volume) {
    Map<String, List<OperationReport>> reports = details.get(volume.server());
    return reports == null
        ? volume.kinds().stream()
            .map(kind -> CurrentOperation.withoutDetails(volume.volume(), kind, volume.server()))
        : reports.getOrDefault(volume.volume(), List.of()).stream().map(CurrentOperation::of);
  }
}
