package io.backstay.client.schedule;

/** The kinds of run that a schedule can start, with their command-line names. */
public enum ScheduledRunKind {
  SNAPSHOT("snapshot", "Snapshot"),

  BACKUP("backup", "FullBackup"),
  BACKUP_HASH("backup-hash", "HashBackup"),
  REPLICATE("replicate", "Replicate"),
  RETAIN("retain", "Retain"),
  VERIFY("verify", "VerifyRestore"),
  VERIFY_SOURCE("verify-source", "VerifySource"),
  DRILL("drill", "RestoreDrill"),
  DRILL_VM("drill-vm", "VmDrill"),
  MULTI_VOLUME_SNAPSHOT("multi-volume-snapshot", "MultiVolumeSnapshot");

  private final String externalName;

  /** The workflow type. */
  public final String workflow;

  ScheduledRunKind(String externalName, String workflow) {
    this.externalName = externalName;
    this.workflow = workflow;
  }

  static String externalName(String workflow) {
    for (ScheduledRunKind kind : values())
      if (kind.workflow.equals(workflow)) return kind.externalName;
    return workflow;
  }

  @Override
  public String toString() {
    return externalName;
  }
}
