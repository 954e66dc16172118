package io.backstay.client.schedule;

import com.fasterxml.jackson.annotation.JsonValue;
import java.util.Optional;
import java.util.stream.Stream;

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

  static Optional<ScheduledRunKind> ofWorkflow(String workflow) {
    return Stream.of(values()).filter(kind -> kind.workflow.equals(workflow)).findFirst();
  }

  /**
   * Whether a token may start this workflow's schedules. It must only back up or verify, and need
   * no grant.
   */
  public static boolean isPermittedByToken(String workflow) {
    return ofWorkflow(workflow)
        .filter(kind ->
            switch (kind) {
              case SNAPSHOT,
                  MULTI_VOLUME_SNAPSHOT,
                  BACKUP,
                  BACKUP_HASH,
                  VERIFY,
                  VERIFY_SOURCE,
                  DRILL ->
                  true;
              case REPLICATE, RETAIN, DRILL_VM -> false;
            })
        .isPresent();
  }

  static String externalName(String workflow) {
    return ofWorkflow(workflow).map(ScheduledRunKind::toString).orElse(workflow);
  }

  @JsonValue
  @Override
  public String toString() {
    return externalName;
  }
}
