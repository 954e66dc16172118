package io.backstay.workflow.recovery;

import io.backstay.workflow.pool.ChangeDiskWorkflow;
import java.util.List;
import java.util.SortedMap;

/**
 * What a diagnosis of the group calls for. Each map leads from a name to the reason.
 *
 * @param unreachable storage servers, proxies and archives that do not respond
 * @param stalled volumes whose failed transfers should be retried now
 * @param fetchSources archives and buckets from which restore points would be copied
 * @param volumes volumes that need a recovery of their own
 * @param losses what those recoveries are expected to lose, by volume
 * @param remaining describes all findings, except those that a disk repair is solving
 */
public record GroupRecoveryPlan(
    SortedMap<String, String> unreachable,
    SortedMap<String, String> stalled,
    List<DiskRepair> disks,
    List<String> fetchSources,
    SortedMap<String, String> volumes,
    SortedMap<String, String> losses,
    List<String> remaining) {
  /**
   * A repair of a pool that only adds: it never gives up, drains or initializes a disk.
   *
   * @param id stays the same as long as the finding lasts
   * @param newDisks initialized disks to add
   * @param isRebuilding whether the pool has shards to rebuild
   * @param heals repairs of files that have lost too many shards
   */
  public record DiskRepair(
      String id,
      String archive,
      String reason,
      List<ChangeDiskWorkflow.Input> newDisks,
      boolean isRebuilding,
      List<HealWorkflow.Input> heals) {}
}
