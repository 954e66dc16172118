package io.backstay.workflow.recovery;

import io.temporal.activity.ActivityInterface;
import java.util.List;

/** The steps of {@link RecoverGroupWorkflow} that a worker can take. */
@ActivityInterface
public interface GroupRecoveryActivities {
  /** Queries all servers. Takes up to half a minute if some do not respond. */
  GroupRecoveryPlan diagnoseGroup(RecoverGroupWorkflow.Input input);

  /**
   * Tells the servers of these volumes to retry their failed transfers now.
   *
   * @return the volumes whose servers have all accepted the request
   */
  List<String> resumeTransfers(List<String> volumes);

  /**
   * Lets the archive's pool rebuild its missing shards at full speed.
   *
   * @return empty on success; otherwise why the archive is unreachable or has refused
   */
  String rebuildPool(String archive);

  /**
   * If one of the sources is a bucket and there are several, waits until the archives have listed
   * them all. Only then do they know which has the newest restore point.
   */
  void checkBuckets(List<String> sources);
}
