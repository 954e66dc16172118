package io.backstay.workflow.core;

import io.backstay.policy.ArchivePlan;
import io.backstay.policy.PointPlan;
import io.temporal.activity.ActivityInterface;

/**
 * Chooses the archive and the restore point that a run uses. The choice is recorded in the run's
 * history, so a replay does not repeat it.
 */
@ActivityInterface
public interface PointPlanActivities {
  /**
   * @param archive server name; null for the volume's primary archive
   */
  ArchivePlan planArchive(String volume, String archive);

  /**
   * @param archive server name; null for the volume's primary archive
   */
  PointPlan planPoint(String volume, String archive, PointSelector which);
}
