package io.backstay.sim;

/** One simulated process, which owns its threads. */
public final class SimulatedProcess {
  private final String name;
  private boolean dead;
  private long pausedUntilNanos;

  public SimulatedProcess(String name) {
    this.name = name;
  }

  public String name() {
    return name;
  }

  public boolean isDead() {
    return dead;
  }

  void markDead() {
    dead = true;
  }

  /**
   * Until this time, none of its threads runs, as after SIGSTOP or a pause by a garbage collector
   * or hypervisor.
   */
  long pausedUntilNanos() {
    return pausedUntilNanos;
  }

  void pauseUntil(long nanos) {
    pausedUntilNanos = nanos;
  }

  @Override
  public String toString() {
    return name;
  }
}
