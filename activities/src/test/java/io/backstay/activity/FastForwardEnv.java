package io.backstay.activity;

import io.backstay.fake.ManualEnv;
import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import io.backstay.platform.WakeSignal;
import java.time.Duration;
import java.time.Instant;

/** A clock on which a one-second sleep takes a few milliseconds, and which a test can advance. */
public final class FastForwardEnv extends ForwardingEnv {
  private static final Duration REAL_SLEEP = Duration.ofMillis(5);

  private final ManualEnv manual;

  public FastForwardEnv() {
    this(new ManualEnv(Instant.parse("2026-11-21T08:00:00Z"), 1));
  }

  private FastForwardEnv(ManualEnv manual) {
    super(manual);
    this.manual = manual;
  }

  public void advance(Duration duration) {
    manual.advance(duration);
  }

  @Override
  public void sleep(Duration duration) throws InterruptedException {
    Env.system().sleep(REAL_SLEEP);
    manual.advance(duration);
  }

  @Override
  public WakeSignal newSignal() {
    return Env.system().newSignal();
  }
}
