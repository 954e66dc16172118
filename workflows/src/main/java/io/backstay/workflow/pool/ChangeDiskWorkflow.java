package io.backstay.workflow.pool;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.PoolPathSyntax;
import io.backstay.model.PoolWork;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.Objects;
import java.util.Optional;

/**
 * Adds a disk to an archive's pool, gives one up or drains one. Then follows the pool's repair
 * until all shards that have a disk to go to are rebuilt.
 */
@WorkflowInterface
public interface ChangeDiskWorkflow {
  String TYPE = "ChangeDisk";

  /**
   * @param path the disk's mount point on the archive's host
   * @param acceptLoss whether to give up a disk although files become unreadable; null for false
   * @param healthy whether to give up a disk although it works; null for false
   */
  record Input(
      String archive, PoolWork.DiskAction change, String path, Boolean acceptLoss, Boolean healthy)
      implements RunInput<Result> {
    public Input {
      Names.requireValid("server", archive);
      if (change == null)
        throw new IllegalArgumentException("'change' is missing: specify add, fail or drain");
      path = PoolPathSyntax.normalizeMountPoint(path);
      acceptLoss = Objects.requireNonNullElse(acceptLoss, false);
      healthy = Objects.requireNonNullElse(healthy, false);
      if ((acceptLoss || healthy) && change != PoolWork.DiskAction.FAIL)
        throw new IllegalArgumentException(
            "'acceptLoss' and 'healthy' apply only to giving up a disk");
    }

    public PoolWork.ChangeDisk toWork() {
      return new PoolWork.ChangeDisk(change, path, acceptLoss, healthy, Optional.empty());
    }

    @Override
    public String volume() {
      return archive;
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.POOL;
    }

    @Override
    public boolean needsGrant() {
      return true;
    }

    @Override
    public String workflowId() {
      return "disk-%s/%s%s".formatted(change.externalName(), archive, path);
    }

    @Override
    public String summary() {
      return "%s the disk %s of %s%s"
          .formatted(
              change == PoolWork.DiskAction.FAIL ? "give up" : change.externalName(),
              path,
              archive,
              acceptLoss ? ", even if files are lost" : "");
    }
  }

  /**
   * @param pool the state of the pool afterwards
   */
  record Result(
      String archive, PoolWork.DiskAction change, String path, WorkResult.DiskChanged pool) {
    /** Whether a disk that was to be drained still holds shards. */
    public boolean isDrainIncomplete() {
      return change == PoolWork.DiskAction.DRAIN && pool.listed();
    }
  }

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
