package io.backstay.platform;

import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.random.RandomGenerator;

/** An {@link Env} that delegates to another one, except for methods that a subclass overrides. */
public abstract class ForwardingEnv implements Env {
  protected final Env delegate;

  protected ForwardingEnv(Env delegate) {
    this.delegate = delegate;
  }

  @Override
  public Instant now() {
    return delegate.now();
  }

  @Override
  public long nanoTime() {
    return delegate.nanoTime();
  }

  @Override
  public void sleep(Duration duration) throws InterruptedException {
    delegate.sleep(duration);
  }

  @Override
  public WakeSignal newSignal() {
    return delegate.newSignal();
  }

  @Override
  public Thread startVirtualThread(String name, Runnable body) {
    return delegate.startVirtualThread(name, body);
  }

  @Override
  public Optional<TaskFailureMonitor> taskMonitor() {
    return delegate.taskMonitor();
  }

  @Override
  public RandomGenerator random() {
    return delegate.random();
  }
}
