package io.backstay.client.run;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.PathPermission;
import io.backstay.model.RestoreInPlaceRequest;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.policy.BucketArchiveSelector;
import io.backstay.wire.CatalogView;
import io.backstay.workflow.core.HostPath;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.restore.RestorePlan;
import io.backstay.workflow.restore.RestoreSourceWorkflow;
import io.backstay.workflow.restore.RestoreWorkflow;
import io.backstay.workflow.retention.ApplyWorkflow;
import io.backstay.workflow.retention.DeletePointWorkflow;
import io.backstay.workflow.retention.MergeWorkflow;
import io.backstay.workflow.retention.SetRetentionWorkflow;
import io.backstay.workflow.standby.ChangeStandbyWorkflow;
import io.backstay.workflow.volume.DeleteVolumeWorkflow;
import java.util.Optional;

/**
 * The data that a run destroys, as its {@link io.backstay.model.Grant} describes it.
 *
 * @param server the only server that may destroy the data; empty to allow any server that has the
 *     target
 */
public record GrantScope(String command, String target, Optional<String> server) {
  static GrantScope of(RunInput<?> input, VolumeRecord record, CatalogView group)
      throws BackstayException {
    return switch (input) {
      case DeleteVolumeWorkflow.Input deletion -> {
        boolean deletesData = Boolean.TRUE.equals(deletion.deleteData());
        // No archive may accept the grant of a volume that keeps its points.
        Optional<String> server =
            Optional.ofNullable(deletion.keepPoints()).map(_ -> record.storage());
        yield new GrantScope("delete-volume", Work.DeleteVolume.grantTarget(deletesData), server);
      }
      case ChangeStandbyWorkflow.Input change ->
          new GrantScope(
              "delete-volume", Work.DeleteVolume.grantTarget(false), Optional.of(change.storage()));
      case DeletePointWorkflow.Input delete ->
          new GrantScope("delete-point", delete.gid().toString(), at(null, record));
      case ApplyWorkflow.Input apply ->
          new GrantScope("apply", gid(apply), at(apply.archive(), record));
      case MergeWorkflow.Input merge ->
          new GrantScope("merge", merge.grantTarget(), at(merge.archive(), record));
      case SetRetentionWorkflow.Input set -> {
        yield BucketArchiveSelector.mayBeBucket(group, set.archive())
            ? new GrantScope(
                "retain", set.bucketWork(set.archive()).grantTarget(), Optional.empty())
            : new GrantScope("retain", set.archiveWork().grantTarget(), at(set.archive(), record));
      }
      case RestoreSourceWorkflow.Input _ ->
          new GrantScope(RestoreInPlaceRequest.COMMAND, "", Optional.of(record.storage()));
      case RestoreWorkflow.Input restore ->
          new GrantScope(
              "restore", target(group, HostPath.parse("target", restore.to())), Optional.empty());
      default -> throw new IllegalArgumentException(input.summary() + " destroys nothing");
    };
  }

  /** The grant's target, in the format used by the server on the target's host. */
  public static String target(CatalogView group, HostPath target) throws BackstayException {
    return PathPermission.formatHostPath(
        RestorePlan.resolveDestinationHost(group, target.host()), target.path());
  }

  private static Optional<String> at(String archive, VolumeRecord record) {
    return Optional.of(archive == null ? record.primary() : archive);
  }

  /** The run must use exactly this point; a lookup by time or label might find a different one. */
  private static String gid(ApplyWorkflow.Input apply) throws BackstayException {
    if (apply.gid() != null) return apply.gid().toString();
    throw ErrorCode.BAD_INPUT
        .exception("a run can be approved only if it specifies the point by gid")
        .attempted("approve " + apply.summary())
        .next("cancel the run, and start it again with a gid from 'backstay point list'");
  }
}
