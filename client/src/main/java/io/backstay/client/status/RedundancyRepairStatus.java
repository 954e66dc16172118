package io.backstay.client.status;

import io.backstay.client.connection.PartialResult;
import io.backstay.model.Role;
import io.backstay.wire.ReplicaReplacementInfo;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * All repairs that restore redundancy.
 *
 * @param newCopies the copies that replace those on lost archives; empty if no worker can tell
 * @param pools the archives that have a pool of disks
 */
public record RedundancyRepairStatus(
    Optional<ReplicaReplacementInfo> newCopies, List<PoolStatus> pools) {
  /** An archive that does not answer is not a missing answer: it is the subject of the report. */
  static PartialResult<RedundancyRepairStatus> of(StatusReport report) {
    Map<String, String> missing = new TreeMap<>();
    if (report.newCopies().isEmpty())
      for (StatusReport.Server server : report.servers())
        if (server.role() == Role.WORKER)
          missing.put(
              server.name(),
              server
                  .error()
                  .orElse("it has just started, or cannot reach the catalog or Temporal"));
    return new PartialResult<>(
        new RedundancyRepairStatus(report.newCopies(), PoolStatus.of(report.servers())), missing);
  }
}
