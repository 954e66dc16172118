package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonValue;
import java.util.Locale;

/** The runs that an {@link AccessToken} can start. None of them deletes or overwrites data. */
public enum TokenPermittedRun {
  BACKUP,
  /** Without a label. */
  SNAPSHOT,
  VERIFY,
  /** A restore drill. */
  REHEARSAL,
  /** To a new file in the archive's restore directory. */
  RESTORE;

  @JsonValue
  public String externalName() {
    return name().toLowerCase(Locale.ROOT);
  }
}
