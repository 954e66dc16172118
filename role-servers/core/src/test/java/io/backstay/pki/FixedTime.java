package io.backstay.pki;

import io.backstay.seam.OtherTime;
import io.backstay.seam.Time;
import java.time.Instant;

/** A stopped wall clock. Everything else uses the system's time. */
public final class FixedTime extends OtherTime {
  private final Instant now;

  public FixedTime(Instant now) {
    super(Time.system());
    this.now = now;
  }

  @Override
  public Instant now() {
    return now;
  }
}
