package io.backstay.fake;

/**
 * Thrown in threads of a simulated process that is already dead. It is an Error, so that no code
 * treats it as a disk failure and continues.
 */
public final class ProcessDiedError extends Error {
  private static final long serialVersionUID = 1L;

  public ProcessDiedError(String message) {
    super(message);
  }
}
