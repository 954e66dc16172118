package io.backstay.workflow.recovery;

import io.backstay.model.Names;
import io.backstay.workflow.pool.ChangeDiskWorkflow;
import java.util.List;

/**
 * What a diagnosis of the group calls for. Every poll records it in the history, so it has only the
 * name of each volume.
 *
 * @param unreachable storage servers, proxies and archives that do not respond
 * @param stalled volumes whose failed transfers should be retried now
 * @param fetchSources archives and buckets from which restore points would be copied
 * @param volumes volumes that need a recovery of their own
 * @param remaining describes all findings, except those that a disk repair is solving
 */
public record GroupRecoveryPlan(
    AffectedSet unreachable,
    AffectedSet stalled,
    List<DiskRepair> disks,
    List<String> fetchSources,
    AffectedSet volumes,
    List<String> remaining) {

  /**
   * The servers or volumes that need the same procedure.
   *
   * @param names sorted
   * @param example the finding for the first name; empty if there are no names
   */
  public record AffectedSet(List<String> names, String example) {
    String reason() {
      return "of %s (%s)".formatted(Names.formatFirstFew(names), example);
    }
  }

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
