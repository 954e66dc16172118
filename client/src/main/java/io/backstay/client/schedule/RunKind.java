package io.backstay.client.schedule;

/** The kinds of run that a schedule can start, with their command-line names. */
public enum RunKind {
  SNAPSHOT("snapshot", "Snapshot"),

  BACKUP("backup", "FullBackup"),
  BACKUP_HASH("backup-hash", "HashBackup"),
  REPLICATE("replicate", "Replicate"),
  RETAIN("retain", "Retain"),
  VERIFY("verify", "VerifyRestore"),
  VERIFY_SOURCE("verify-source", "VerifySource"),
  DRILL("drill", "RestoreDrill"),
  DRILL_VM("drill-vm", "MachineDrill"),
  COMMON_SNAPSHOT("common-snapshot", "CommonSnapshot");

  private final String word;

  /** The workflow type. */
  public final String workflow;

  RunKind(String word, String workflow) {
    this.word = word;
    this.workflow = workflow;
  }

  static String word(String workflow) {
    for (RunKind kind : values()) if (kind.workflow.equals(workflow)) return kind.word;
    return workflow;
  }

  @Override
  public String toString() {
    return word;
  }
}
