package io.backstay.cli.command;

/** Runs an action if a signal stops the process while a command is working. */
public final class ShutdownHook implements AutoCloseable {
  private final Thread hook;

  /**
   * @param body must finish within a few seconds, or the process may be killed first
   */
  public ShutdownHook(String name, Runnable body) {
    this.hook = new Thread(body, name);
    Runtime.getRuntime().addShutdownHook(hook);
  }

  /** The command has ended normally, so the action is no longer needed. */
  @Override
  public void close() {
    try {
      Runtime.getRuntime().removeShutdownHook(hook);
    } catch (IllegalStateException e) {
      // The process is already exiting, and the action is running.
    }
  }
}
