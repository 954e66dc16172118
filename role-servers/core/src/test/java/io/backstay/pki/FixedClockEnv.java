package io.backstay.pki;

import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import java.time.Instant;

/** A stopped wall clock. Everything else uses the system's time. */
public final class FixedClockEnv extends ForwardingEnv {
  private final Instant now;

  public FixedClockEnv(Instant now) {
    super(Env.system());
    this.now = now;
  }

  @Override
  public Instant now() {
    return now;
  }
}
