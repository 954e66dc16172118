package io.backstay.workflow.recovery;

/**
 * The names of the recovery procedures. {@link RecoveryProcedures} has the steps of those for a
 * volume, and {@link RecoverGroupWorkflowImpl} the others.
 */
public enum ProcedureKind {
  NONE("none"),
  SERVER_DOWN("storage, proxy or archive down"),
  LOG_OVERFLOW("log overflow"),
  STORAGE_DATA_LOST("data lost at a storage server"),
  PROXY_DATA_LOST("data lost at a proxy"),
  REPLICA_DATA_LOST("data lost at a secondary archive"),
  PRIMARY_DATA_LOST("data lost at the primary archive"),
  ALL_ARCHIVES_LOST("no archive has the data"),
  DAMAGED_DATA("damaged data"),
  SOURCE_GROWN("the source has grown"),
  FAILED_DISK("failed disk");

  private final String title;

  ProcedureKind(String title) {
    this.title = title;
  }

  /** The name in Temporal's web UI. */
  String title() {
    return title;
  }
}
