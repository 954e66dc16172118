package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonEnumDefaultValue;
import com.fasterxml.jackson.annotation.JsonValue;
import java.util.Locale;

/** Which server must have the log before the storage server discards its own copy. */
public enum LogReleasePolicy {
  /** A proxy. If its disk is lost before the diffs reach the archives, a hash backup is needed. */
  @JsonEnumDefaultValue
  PROXY,
  /** An archive. Losing a proxy's disk then loses no data. */
  ARCHIVE;

  @JsonValue
  public String externalName() {
    return name().toLowerCase(Locale.ROOT);
  }
}
