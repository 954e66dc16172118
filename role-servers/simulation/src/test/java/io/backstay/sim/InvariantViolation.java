package io.backstay.sim;

/** A condition that must always hold was violated. */
public final class InvariantViolation extends RuntimeException {
  private static final long serialVersionUID = 1L;

  /**
   * @param invariant "3", as in docs/contributing/simulators.md, or a rule
   */
  public InvariantViolation(String invariant, String message) {
    super("invariant " + invariant + ": " + message);
  }
}
