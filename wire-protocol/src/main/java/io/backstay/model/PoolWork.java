package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonValue;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;

/**
 * Work on an archive's pool of disks. It belongs to no volume, so the commands that start and watch
 * it carry the archive's name in place of a volume's.
 */
public sealed interface PoolWork extends Work.ForPool {
  /** The last part of the id of every operation on a pool. */
  String STEP = "pool";

  @Override
  default OperationKind kind() {
    return OperationKind.POOL;
  }

  /** What happens to a disk. */
  enum DiskAction {
    ADD,
    FAIL,
    DRAIN;

    @JsonValue
    public String externalName() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /**
   * Changes a disk, then lasts until the pool has rebuilt all shards that have a disk to go to.
   * Results in {@link WorkResult.DiskChanged}.
   *
   * @param path the mount point on the archive's host
   * @param acceptLoss whether a disk may be given up although files become unreadable
   * @param healthy whether a disk may be given up although it works
   */
  record ChangeDisk(
      DiskAction change,
      String path,
      boolean acceptLoss,
      boolean healthy,
      Optional<SignedContent> grant)
      implements PoolWork {
    public ChangeDisk {
      Objects.requireNonNull(change, "change");
      path = PoolPathSyntax.normalizeMountPoint(path);
    }

    /** The {@link Grant#command} that permits this work; its target is the path. */
    public String commandNameForGrant() {
      return "disk-" + change.externalName() + (acceptLoss ? "-accepting-loss" : "");
    }

    @Override
    public boolean isDestructive() {
      return true;
    }

    @Override
    public Work withGrant(Optional<SignedContent> given) {
      return new ChangeDisk(change, path, acceptLoss, healthy, given);
    }
  }

  /**
   * Reads every shard of some files. Results in {@link WorkResult.ObjectsChecked}.
   *
   * @param object see {@link PoolPathSyntax#normalizeObject}
   * @param repair whether to rewrite what is damaged or missing
   */
  record CheckObjects(String object, boolean repair) implements PoolWork {
    public CheckObjects {
      object = PoolPathSyntax.normalizeObject(object);
    }
  }
}
