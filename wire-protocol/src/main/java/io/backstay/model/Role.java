package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonValue;
import java.util.Locale;

/** A process's role, stored in its certificate. It determines the process's rights (rule K5). */
public enum Role {
  CATALOG,
  STORAGE,
  PROXY,
  ARCHIVE,
  WORKER,
  /** A human operator. May send any command, and signs grants with a second certificate. */
  OPERATOR,
  /** An NBD client. May use only the volumes listed in its certificate. */
  CLIENT;

  @JsonValue
  public String word() {
    return name().toLowerCase(Locale.ROOT);
  }
}
