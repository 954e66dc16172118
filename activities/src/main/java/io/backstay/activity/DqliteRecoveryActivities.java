package io.backstay.activity;

import io.backstay.wire.DqliteDirectorySwap;
import io.backstay.wire.DqliteNodeLocation;
import io.temporal.activity.ActivityInterface;
import io.temporal.activity.ActivityMethod;
import java.util.List;

/**
 * Recovers a dqlite cluster in place, on its own hosts. All steps are idempotent. Steps that change
 * directories return the number of nodes.
 */
@ActivityInterface
public interface DqliteRecoveryActivities {
  /**
   * @param run becomes part of the names of the new and old directories
   */
  record ClusterSpec(String cluster, String run, List<DqliteNodeLocation> places) {
    public ClusterSpec {
      places = List.copyOf(places);
    }
  }

  /**
   * The new directories, created next to the ones in use.
   *
   * @param finding state of the nodes, shown to the approver
   * @param loses data that would be lost, shown to the approver
   * @param isComplete whether the new directories contain all acknowledged changes
   */
  record PreparedRecovery(
      DqliteDirectorySwap exchange, String finding, String loses, boolean isComplete) {}

  /** Copies the nodes' directories, finds the newest state, and gives each node a new directory. */
  @ActivityMethod(name = "PrepareDqlite")
  PreparedRecovery prepare(ClusterSpec clusterSpec);

  /** Uses the run's grant to rename the old directories of all nodes. */
  @ActivityMethod(name = "QuarantineDqlite")
  int quarantine(DqliteDirectorySwap exchange, String originalRunId);

  /** Moves the new directories into place. Retries until every node is done. */
  @ActivityMethod(name = "InstallDqlite")
  int install(DqliteDirectorySwap exchange);

  /** Restores the old directories of all nodes, and deletes the new ones. */
  @ActivityMethod(name = "RollBackDqlite")
  int rollBack(ClusterSpec clusterSpec);
}
