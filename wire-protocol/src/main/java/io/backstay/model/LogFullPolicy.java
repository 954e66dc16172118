package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonValue;
import java.util.Locale;

/** Setting: what happens when the log of a protected volume is full. */
public enum LogFullPolicy {
  /** The oldest log data is discarded, so the volume needs a new backup. Clients never wait. */
  OVERFLOW,
  /** Writes wait until the oldest log data has reached an archive. */
  BLOCK;

  @JsonValue
  public String externalName() {
    return name().toLowerCase(Locale.ROOT);
  }
}
