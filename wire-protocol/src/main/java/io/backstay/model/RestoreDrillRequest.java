package io.backstay.model;

/**
 * Archive: restore a point to a scratch file, read it back and delete the file. Takes a hold on the
 * point, like {@link Work.Restore}.
 */
public record RestoreDrillRequest(long gid) implements Work.IntegrityWork {
  public RestoreDrillRequest {
    if (gid < 0) throw new IllegalArgumentException("gid is negative: " + gid);
  }

  @Override
  public OperationKind kind() {
    return OperationKind.RESTORE;
  }
}
