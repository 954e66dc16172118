package io.backstay.platform;

import java.io.IOException;
import java.io.InterruptedIOException;

/** A task that runs in its own thread. The caller can wait for it to finish. */
public final class BackgroundTask {
  private final String name;
  private final Thread thread;
  private Throwable failure;

  public interface Body {
    void run() throws IOException;
  }

  /**
   * Starts the work.
   *
   * @param name describes the work, for messages
   */
  public BackgroundTask(String name, Body body, Env env) {
    this.name = name;
    this.thread = env.startVirtualThread(name, () -> run(body));
  }

  private void run(Body body) {
    try {
      body.run();
    } catch (IOException | RuntimeException | Error e) {
      // The caller must not mistake failed work for completed work.
      failure = e;
    }
  }

  /**
   * Waits for the work to finish.
   *
   * @throws IOException if the work threw an IOException
   * @throws IllegalStateException if the work failed because of a bug or ran out of memory
   */
  public void await() throws IOException {
    try {
      thread.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException(name);
    }
    if (failure instanceof IOException io) throw io;
    if (failure != null) throw new IllegalStateException(name, failure);
  }

  /** Waits until the work has finished, successfully or not. */
  public void awaitQuietly() {
    boolean interrupted = false;
    while (true) {
      try {
        thread.join();
        if (interrupted) Thread.currentThread().interrupt();
        return;
      } catch (InterruptedException e) {
        interrupted = true;
      }
    }
  }
}
