package io.backstay.workflow.core;

import io.backstay.activity.ApplicationFailures;
import io.backstay.activity.PointActivities;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.temporal.failure.ApplicationFailure;
import java.util.List;
import java.util.Optional;

/** Steps that wait for restore points to reach an archive. For workflow code only. */
public final class AwaitPointSteps {
  private final RunSteps steps;

  public AwaitPointSteps(RunSteps steps) {
    this.steps = steps;
  }

  /**
   * Waits until an archive can restore the point, and returns the name of that archive. Cancelling
   * the run ends the wait but does not affect the point.
   */
  public String awaitRestorable(PointActivities.AwaitedPoint point) {
    String waiting =
        "waiting until %s can restore %s at gid %d"
            .formatted(String.join(" or ", point.archives()), point.volume(), point.gid());
    steps.progressLog().beginStep(waiting);
    String archive =
        steps.callWithHeartbeats(
            PointActivities.class, waiting, points -> points.awaitPoint(point));
    steps
        .progressLog()
        .recordCompletedStep(
            "%s can restore %s at gid %d".formatted(archive, point.volume(), point.gid()));
    return archive;
  }

  /**
   * Takes a snapshot and waits until each of the archives can restore it. This proves that the
   * archives have all earlier writes.
   *
   * <p>A snapshot never becomes restorable if it is taken while a backup is closing a gap in the
   * log. That failure is detected only after the backup has finished, so a single retry is enough.
   *
   * @param step unique name among the operations of this run
   */
  public void snapshotAndAwaitRestorable(VolumeRecord record, List<String> archives, String step) {
    try {
      awaitSnapshot(record, archives, step);
    } catch (ApplicationFailure e) {
      if (!ApplicationFailures.hasCode(e, ErrorCode.NEVER_RESTORABLE)) throw e;
      awaitSnapshot(record, archives, step + "-2");
    }
  }

  private void awaitSnapshot(VolumeRecord record, List<String> archives, String step) {
    String volume = record.volume();
    var request =
        steps.newOperationRequest(record.storage(), step, 0, new Work.Snapshot(Optional.empty()));
    String description = "taking a snapshot of " + volume;
    Cut cut = steps.executeOperation(request, description, WorkResult.SnapshotMade.class).cut();
    for (String archive : archives)
      awaitRestorable(
          new PointActivities.AwaitedPoint(
              volume,
              cut.gid(),
              List.of(archive),
              Optional.of(record.storage()),
              Optional.of(cut.time())));
  }
}
