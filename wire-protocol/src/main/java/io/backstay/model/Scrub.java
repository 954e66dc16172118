package io.backstay.model;

import java.util.Objects;

/** Archive: read the volume's stored data now, without a rate limit (rule Q1). */
public record Scrub(Reading reading) implements Work.Checking {
  /** What the archive reads before it reports the volume's damage. */
  public enum Reading {
    /** First the parity of the whole pool, if the archive has one. */
    POOL_AND_VOLUME,
    VOLUME,
    /** Only reports the known damage, for example after a heal. */
    NOTHING
  }

  public Scrub {
    Objects.requireNonNull(reading, "reading");
  }

  @Override
  public OperationKind kind() {
    return OperationKind.VERIFY;
  }
}
