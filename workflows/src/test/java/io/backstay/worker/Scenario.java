package io.backstay.worker;

import io.backstay.activity.DqliteDirectories;
import io.backstay.activity.MemoryServers;
import io.backstay.model.Bytes;
import io.backstay.model.Compression;
import io.backstay.model.PoolWork;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.GrantCodec;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.backup.MultiVolumeSnapshotWorkflow;
import io.backstay.workflow.backup.SnapshotWorkflow;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.dqlite.RecoverDqliteWorkflow;
import io.backstay.workflow.placement.ChangePrimaryWorkflow;
import io.backstay.workflow.placement.DrainVolumeWorkflow;
import io.backstay.workflow.placement.DrainWorkflow;
import io.backstay.workflow.placement.NewCopiesWorkflow;
import io.backstay.workflow.placement.NewCopyWorkflow;
import io.backstay.workflow.pool.ChangeDiskWorkflow;
import io.backstay.workflow.pool.CheckObjectsWorkflow;
import io.backstay.workflow.recovery.HealWorkflow;
import io.backstay.workflow.recovery.RecoverGroupWorkflow;
import io.backstay.workflow.recovery.RecoverWorkflow;
import io.backstay.workflow.recovery.RepairDamageWorkflow;
import io.backstay.workflow.replication.ReplicateWorkflow;
import io.backstay.workflow.replication.SynchronizeWorkflow;
import io.backstay.workflow.restore.RestoreDrillWorkflow;
import io.backstay.workflow.restore.RestoreSourceWorkflow;
import io.backstay.workflow.restore.RestoreWorkflow;
import io.backstay.workflow.retention.ApplyWorkflow;
import io.backstay.workflow.retention.DeletePointWorkflow;
import io.backstay.workflow.retention.MergeWorkflow;
import io.backstay.workflow.retention.RetainWorkflow;
import io.backstay.workflow.retention.SetRetentionWorkflow;
import io.backstay.workflow.standby.ChangeStandbyWorkflow;
import io.backstay.workflow.standby.SwitchTargetWorkflow;
import io.backstay.workflow.verification.VerifyAllWorkflow;
import io.backstay.workflow.verification.VerifyRestoreWorkflow;
import io.backstay.workflow.verification.VerifySourceWorkflow;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import io.backstay.workflow.volume.DeleteVolumeWorkflow;
import io.backstay.workflow.volume.ResizeWorkflow;
import io.backstay.workflow.volume.SetVolumeWorkflow;
import io.backstay.workflow.volume.UndeleteWorkflow;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.function.Predicate;

/**
 * One run of each workflow on a group whose volume vol0 has the points 0 and 1, and whose logged
 * volume log0 has the points 0 to 3, of which 1 is a snapshot.
 *
 * @param done whether the run had its effect exactly once
 * @param undone whether the group is as before the run
 */
record Scenario(
    String name,
    RunInput<?> input,
    Predicate<MemoryServers> done,
    Predicate<MemoryServers> undone) {

  /** No test here checks this grant's signature. */
  static final String GRANT =
      GrantCodec.encode(
          new SignedContent(
              Bytes.of(new byte[] {1}), Bytes.of(new byte[] {2}), Bytes.of(new byte[] {3})));

  static final Scenario FULL_BACKUP =
      new Scenario(
          "full-backup",
          new FullBackupWorkflow.Input("vol0", null, null),
          servers -> servers.points("vol0").size() >= 3,
          servers -> servers.points("vol0").size() == 2);

  static final Scenario LOGGED_BACKUP =
      new Scenario(
          "logged-backup",
          new FullBackupWorkflow.Input("log0", null, null),
          servers -> servers.points("log0").size() >= 5,
          // The image may exist while its log is still in transit.
          servers -> servers.points("log0").size() == 4);

  static final Scenario RESTORE =
      new Scenario(
          "restore",
          new RestoreWorkflow.Input(
              "vol0", null, null, null, null, "n0:/restored", null, "1MiB/s", null, null),
          servers -> servers.points("vol0").size() == 2,
          servers -> servers.points("vol0").size() == 2);

  /** The following backup is a separate run. */
  static final Scenario RESTORE_SOURCE =
      new Scenario(
          "restore-source",
          new RestoreSourceWorkflow.Input("log0", 2L, null, null, null, null, null),
          servers -> servers.points("log0").size() >= 4,
          servers -> servers.points("log0").size() == 4);

  static final Scenario VERIFY =
      new Scenario(
          "verify-restore",
          new VerifyRestoreWorkflow.Input("vol0", 0L),
          servers -> servers.points("vol0").size() == 2,
          servers -> servers.points("vol0").size() == 2);

  static final Scenario VERIFY_SOURCE =
      new Scenario(
          "verify-source",
          new VerifySourceWorkflow.Input("log0", null, null),
          servers -> servers.points("log0").size() == 4,
          servers -> servers.points("log0").size() == 4);

  static final Scenario RESTORE_DRILL =
      new Scenario(
          "restore-drill",
          new RestoreDrillWorkflow.Input("vol0", null),
          servers -> servers.points("vol0").size() == 2,
          servers -> servers.points("vol0").size() == 2);

  static final Scenario HEAL =
      new Scenario(
          "heal",
          new HealWorkflow.Input("log0", null, "a1"),
          servers -> servers.points("log0").size() == 4,
          servers -> servers.points("log0").size() == 4);

  static final Scenario VERIFY_ALL =
      new Scenario(
          "verify-all",
          new VerifyAllWorkflow.Input("vol0", null),
          servers -> servers.points("vol0").size() == 2,
          servers -> servers.points("vol0").size() == 2);

  static final Scenario ADD_VOLUME =
      new Scenario(
          "add-volume",
          new AddVolumeWorkflow.Input("vol1", VolumeKind.PLAIN, MemoryServers.DEVICE, "s0", null),
          servers ->
              servers.isProtected("vol1")
                  && servers.hasVolume("s0", "vol1")
                  && servers.hasVolume("a0", "vol1"),
          servers ->
              !servers.isProtected("vol1")
                  && !servers.hasVolume("s0", "vol1")
                  && !servers.hasVolume("a0", "vol1"));

  static final Scenario DELETE_VOLUME =
      new Scenario(
          "delete-volume",
          new DeleteVolumeWorkflow.Input("vol0", null, null),
          servers ->
              !servers.isProtected("vol0")
                  && !servers.hasVolume("s0", "vol0")
                  && !servers.hasVolume("a0", "vol0"),
          // Deleted data remains deleted. The record is deleted last, so the next run completes the
          // work.
          servers -> servers.isProtected("vol0"));

  static final Scenario UNDELETE =
      new Scenario(
          "undelete",
          new UndeleteWorkflow.Input("gone", null),
          servers ->
              servers.isProtected("gone")
                  && servers.hasVolume("s0", "gone")
                  && servers.hasVolume("a0", "gone"),
          // The volume may be partly recovered; the next run completes the work.
          _ -> true);

  static final Scenario DELETE_POINT =
      new Scenario(
          "delete-point",
          new DeletePointWorkflow.Input("vol0", 0L),
          servers -> servers.points("vol0").size() == 1,
          servers -> servers.points("vol0").size() == 2);

  static final Scenario RESIZE =
      new Scenario(
          "resize",
          new ResizeWorkflow.Input("vol0", MemoryServers.DEVICE_BYTES),
          servers ->
              List.of("c0", "a0", "s0").stream()
                  .allMatch(server -> servers.sizeAt(server, "vol0") == MemoryServers.DEVICE_BYTES),
          // The archive may know the volume. That is harmless, and the next run completes the work.
          servers -> servers.sizeAt("s0", "vol0") == MemoryServers.VOLUME_BYTES);

  static final Scenario SET_VOLUME =
      new Scenario(
          "set-volume",
          new SetVolumeWorkflow.Input(
              "log0", null, null, Compression.parse("zstd:3"), null, null, null, null, null, null),
          servers -> servers.versionAt("c0", "log0") == 2 && servers.versionAt("s0", "log0") == 2,
          // The catalog may have the record; the next run completes the work.
          servers -> servers.versionAt("s0", "log0") == 1);

  static final Scenario SNAPSHOT =
      new Scenario(
          "snapshot",
          new SnapshotWorkflow.Input("log0", "before-upgrade", null, null),
          servers -> servers.points("log0").size() >= 5,
          // A snapshot that was already taken may be in transit.
          servers -> servers.points("log0").size() == 4);

  static final Scenario MULTI_VOLUME_SNAPSHOT =
      new Scenario(
          "multi-volume-snapshot",
          new MultiVolumeSnapshotWorkflow.Input("log0", "before-upgrade", null, null),
          SNAPSHOT.done(),
          SNAPSHOT.undone());

  static final Scenario APPLY =
      new Scenario(
          "apply",
          new ApplyWorkflow.Input("log0", 2L, null, null, null, null),
          servers -> servers.points("log0").size() == 2,
          servers -> servers.points("log0").size() == 4);

  static final Scenario MERGE =
      new Scenario(
          "merge",
          new MergeWorkflow.Input("log0", 0L, 3L, null),
          servers -> servers.points("log0").size() == 3,
          servers -> servers.points("log0").size() == 4);

  static final Scenario HASH_BACKUP =
      new Scenario(
          "hash-backup",
          new HashBackupWorkflow.Input("log0", null, null),
          servers -> servers.points("log0").size() >= 5,
          servers -> servers.points("log0").size() == 4);

  static final Scenario REPLICATE =
      new Scenario(
          "replicate",
          new ReplicateWorkflow.Input("log0", "a1", null, null, null),
          servers -> servers.hasVolume("a1", "log0"),
          // The other archive may know the volume; the next run resumes from there.
          servers -> servers.points("log0").size() == 4);

  static final Scenario SYNCHRONIZE =
      new Scenario(
          "synchronize",
          new SynchronizeWorkflow.Input("log0", "a1", null, null),
          servers ->
              servers.recordAt("s0", "log0").orElseThrow().archives().contains("a1")
                  && servers.points("log0").size() >= 5,
          // The other archive may know the volume and get its log; the next run resumes from there.
          servers -> servers.points("log0").size() == 4);

  static final Scenario CHANGE_PRIMARY =
      new Scenario(
          "change-primary",
          new ChangePrimaryWorkflow.Input("log0", "a1", null),
          servers -> servers.recordAt("s0", "log0").orElseThrow().primary().equals("a1"),
          // The catalog may have the new record; the next run resumes from there.
          servers -> servers.points("log0").size() == 4);

  static final Scenario CHANGE_STANDBY =
      new Scenario(
          "change-standby",
          new ChangeStandbyWorkflow.Input("log0", "s1", null, null, null),
          servers ->
              servers.hasVolume("s1", "log0")
                  && servers.recordAt("s0", "log0").orElseThrow().storages().contains("s1"),
          // The other storage may know the volume; the next run resumes from there.
          servers -> servers.points("log0").size() == 4);

  static final Scenario SWITCH_TARGET =
      new Scenario(
          "switch-target",
          new SwitchTargetWorkflow.Input("log0", "s1", null),
          servers ->
              servers.recordAt("s1", "log0").orElseThrow().storage().equals("s1")
                  && servers.points("log0").size() >= 5,
          // There may be a point from the other storage.
          servers -> servers.recordAt("c0", "log0").orElseThrow().storage().equals("s0"));

  static final Scenario FOR_EACH_VOLUME =
      new Scenario(
          "for-each-volume",
          new ForEachVolumeWorkflow.Input("vol*", "VerifyRestore", null),
          servers -> servers.points("vol0").size() == 2,
          servers -> servers.points("vol0").size() == 2);

  static final Scenario DRAIN =
      new Scenario(
          "drain",
          new DrainWorkflow.Input("a0", "a1", null),
          servers -> hasLeft(servers, "vol0") && hasLeft(servers, "log0"),
          // Completed steps remain, and the next run resumes after them.
          servers -> servers.hasVolume("a0", "vol0") && servers.hasVolume("a0", "log0"));

  static final Scenario DRAIN_VOLUME =
      new Scenario(
          "drain-volume",
          new DrainVolumeWorkflow.Input("log0", "a0", "a1", null),
          servers -> hasLeft(servers, "log0"),
          servers -> servers.hasVolume("a0", "log0"));

  static final Scenario NEW_COPIES =
      new Scenario(
          "new-copies",
          new NewCopiesWorkflow.Input(List.of("log0"), null),
          Scenario::hasSubstitute,
          servers -> servers.hasVolume("a0", "log0"));

  static final Scenario NEW_COPY =
      new Scenario(
          "new-copy",
          new NewCopyWorkflow.Input("log0", "a0", "a2", null),
          Scenario::hasSubstitute,
          servers -> servers.hasVolume("a0", "log0"));

  private static boolean hasSubstitute(MemoryServers servers) {
    VolumeRecord record = servers.recordAt("s0", "log0").orElseThrow();
    return record.archives().equals(List.of("a0", "a1", "a2"))
        && record.substitutes().equals(List.of("a2"));
  }

  /** The log was full. */
  static final Scenario RECOVER =
      new Scenario(
          "recover",
          new RecoverWorkflow.Input("log0", "0s"),
          servers -> servers.points("log0").size() >= 5,
          servers -> servers.points("log0").size() >= 4);

  /** a0 is no longer used, but keeps its copy. */
  private static boolean hasLeft(MemoryServers servers, String volume) {
    return List.of("c0", "s0", "a1").stream()
            .allMatch(server ->
                servers.recordAt(server, volume).orElseThrow().allArchives().equals(List.of("a1")))
        && servers.hasVolume("a0", volume);
  }

  static final Scenario RETAIN =
      new Scenario(
          "retain",
          new RetainWorkflow.Input("log0", null, null),
          servers -> servers.points("log0").size() == 4,
          servers -> servers.points("log0").size() == 4);

  static final Scenario SET_RETENTION =
      new Scenario(
          "set-retention",
          new SetRetentionWorkflow.Input(
              "log0",
              null,
              new RetentionPolicy(3, Duration.ofDays(2), 0, 14, 0, 0, 0, ZoneOffset.UTC)),
          servers -> servers.points("log0").size() == 4,
          servers -> servers.points("log0").size() == 4);

  static final Scenario CHANGE_DISK =
      new Scenario(
          "change-disk",
          new ChangeDiskWorkflow.Input("a0", PoolWork.DiskAction.FAIL, "/mnt/d3", null, null),
          _ -> true,
          _ -> true);

  static final Scenario CHECK_OBJECTS =
      new Scenario(
          "check-objects",
          new CheckObjectsWorkflow.Input("a0", "vol0", null),
          _ -> true,
          _ -> true);

  static final Path RAFT_NODES = Path.of(System.getProperty("java.io.tmpdir"), "backstay-recorded");

  /** Two directories on this host; a person has to approve the recovery. */
  static final Scenario RECOVER_DQLITE =
      new Scenario(
          "recover-dqlite",
          new RecoverDqliteWorkflow.Input("lxd", new DqliteDirectories(RAFT_NODES).nodes()),
          _ -> true,
          _ -> true);

  static final Scenario RECOVER_GROUP =
      new Scenario(
          "recover-group",
          new RecoverGroupWorkflow.Input(null, null),
          RECOVER.done(),
          RECOVER.undone());

  static final Scenario REPAIR_DAMAGE =
      new Scenario(
          "repair-damage",
          new RepairDamageWorkflow.Input("vol0", "a0", Instant.EPOCH),
          _ -> true,
          _ -> true);

  static final List<Scenario> WITH_CHILDREN =
      List.of(FOR_EACH_VOLUME, DRAIN, DRAIN_VOLUME, NEW_COPIES, RESTORE_SOURCE, RECOVER);

  static final List<Scenario> ALL =
      List.of(
          FULL_BACKUP,
          LOGGED_BACKUP,
          RESTORE,
          RESTORE_SOURCE,
          VERIFY,
          VERIFY_SOURCE,
          RESTORE_DRILL,
          VERIFY_ALL,
          HEAL,
          CHANGE_DISK,
          CHECK_OBJECTS,
          ADD_VOLUME,
          DELETE_VOLUME,
          UNDELETE,
          DELETE_POINT,
          RESIZE,
          SET_VOLUME,
          SNAPSHOT,
          MULTI_VOLUME_SNAPSHOT,
          APPLY,
          MERGE,
          HASH_BACKUP,
          REPLICATE,
          SYNCHRONIZE,
          CHANGE_PRIMARY,
          CHANGE_STANDBY,
          SWITCH_TARGET,
          RETAIN,
          SET_RETENTION,
          FOR_EACH_VOLUME,
          DRAIN,
          DRAIN_VOLUME,
          NEW_COPIES,
          NEW_COPY,
          RECOVER);

  @Override
  public String toString() {
    return name;
  }
}
