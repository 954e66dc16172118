package io.backstay.workflow.recovery;

import io.temporal.activity.ActivityInterface;
import java.util.List;

/**
 * The steps that need root on a server's host, or an operator's key. Workers have neither, because
 * anybody with access to Temporal can control them. So {@code backstay recover run} executes this
 * activity, on a task queue of its own.
 */
@ActivityInterface
public interface PrivilegedRepairActivities {
  /**
   * @param commands the equivalent commands
   * @param hasReplacedProxy whether a proxy was started without its files
   * @param diskRuns workflow ids of the runs that were started to add disks
   */
  record RepairResult(List<String> commands, boolean hasReplacedProxy, List<String> diskRuns) {}

  /**
   * Restarts and replaces servers. There are no parameters: the command acts only on its own
   * diagnosis, and on what its user has confirmed.
   */
  RepairResult repairServers();

  static String taskQueue(String workflowId) {
    return "operator/" + workflowId;
  }
}
