package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonValue;
import java.util.Locale;

/** A process's role, stored in its certificate. It determines the process's rights. */
public enum Role {
  CATALOG,
  STORAGE,
  PROXY,
  ARCHIVE,
  WORKER,
  /** Serves the web console and the HTTP API. May only query, and forward tokens. */
  GATEWAY,
  /** A human operator. May send any command, and signs grants with a second certificate. */
  OPERATOR,
  /** An NBD client. May use only the volumes listed in its certificate. */
  CLIENT;

  @JsonValue
  public String externalName() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** Whether servers with this role hold the data of volumes. */
  public boolean holdsVolumeData() {
    return this == STORAGE || this == PROXY || this == ARCHIVE;
  }

  /** Whether servers with this role store nothing that could be lost, or damaged by a clone. */
  public boolean isStateless() {
    return this == WORKER || this == GATEWAY;
  }
}
