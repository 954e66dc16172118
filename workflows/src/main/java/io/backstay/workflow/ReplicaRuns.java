package io.backstay.workflow;

import java.util.List;

/**
 * Starts replications to the replicas of a volume after a backup. After a new session starts, a
 * replica cannot be updated until it has that session's image.
 */
final class ReplicaRuns {
  private ReplicaRuns() {}

  /**
   * Starts a separate run for each replica, and does not wait for it (rule H7).
   *
   * @param archive the archive with the new point
   */
  static void renew(String volume, String archive, List<String> replicas, RunNotes notes) {
    for (String replica : replicas) {
      // If a replication is already running, it continues until it has copied the newest point.
      boolean begun = LaterRun.begin(new Replicate.Input(volume, replica, archive, null, null));
      notes.did(
          begun
              ? "started replicating the volume to " + replica
              : "the volume is already being replicated to %s".formatted(replica));
    }
  }
}
