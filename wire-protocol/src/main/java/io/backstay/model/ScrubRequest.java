package io.backstay.model;

import java.util.Objects;

/** Archive: read the volume's stored data now, without a rate limit. */
public record ScrubRequest(Scope reading) implements Work.IntegrityWork {
  /** What the archive reads before it reports the volume's damage. */
  public enum Scope {
    /** First the parity of the whole pool, if the archive has one. */
    POOL_AND_VOLUME,
    VOLUME,
    /** Only reports the known damage, for example after a heal. */
    NOTHING
  }

  public ScrubRequest {
    Objects.requireNonNull(reading, "reading");
  }

  @Override
  public OperationKind kind() {
    return OperationKind.VERIFY;
  }
}
