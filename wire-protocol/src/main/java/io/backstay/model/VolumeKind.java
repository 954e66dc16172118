package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonValue;
import java.util.Locale;

/** A volume is plain (programs write to it directly) or logged (clients write through Backstay). */
public enum VolumeKind {
  /**
   * A file or block device that other programs write to directly. It has no log, so only full and
   * hash backups are possible.
   */
  PLAIN,
  /** A block device that Backstay itself serves over NBD, with a write log. */
  LOGGED;

  @JsonValue
  public String externalName() {
    return name().toLowerCase(Locale.ROOT);
  }
}
