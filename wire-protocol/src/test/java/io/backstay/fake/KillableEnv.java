package io.backstay.fake;

import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import io.backstay.platform.WakeSignal;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The time of one simulated process. When the process dies, all of its threads exit, even if they
 * are waiting. Kill its disk and its network first, so that no thread can write anything more.
 */
public final class KillableEnv extends ForwardingEnv {
  private final Set<Thread> threads = ConcurrentHashMap.newKeySet();
  private volatile boolean dead;

  public KillableEnv() {
    this(Env.system());
  }

  /**
   * @param system the time that all processes share
   */
  public KillableEnv(Env system) {
    super(system);
  }

  /** Kills the process, like SIGKILL. A new process needs a new instance. */
  public void killProcess() {
    dead = true;
    threads.forEach(Thread::interrupt);
  }

  private void requireLife() {
    if (dead) throw new ProcessDiedError("the process is dead");
  }

  @Override
  public void sleep(Duration duration) throws InterruptedException {
    requireLife();
    delegate.sleep(duration);
    requireLife();
  }

  @Override
  public WakeSignal newSignal() {
    return new KillableSignal(delegate.newSignal());
  }

  /** A thread that is waiting here when the process dies does not continue. */
  private final class KillableSignal implements WakeSignal {
    private final WakeSignal signal;

    KillableSignal(WakeSignal signal) {
      this.signal = signal;
    }

    @Override
    public void signal() {
      signal.signal();
    }

    @Override
    public boolean await(Duration timeout) throws InterruptedException {
      requireLife();
      boolean opened = signal.await(timeout);
      requireLife();
      return opened;
    }
  }

  @Override
  public Thread startVirtualThread(String name, Runnable body) {
    return delegate.startVirtualThread(name, () -> live(body));
  }

  private void live(Runnable body) {
    Thread self = Thread.currentThread();
    threads.add(self);
    try {
      requireLife();
      body.run();
    } catch (ProcessDiedError e) {
      // Expected: the process has died.
    } finally {
      threads.remove(self);
    }
  }
}
