package io.backstay.wlog;

/** The result of reading a pack header: a header, the end of the log, or an error. */
public sealed interface PackReadResult {
  /** A valid header. The data after it has not been checked. */
  record Pack(PackHeader header) implements PackReadResult {}

  /** A header without records: nothing follows. */
  record End() implements PackReadResult {}

  /**
   * An invalid header: never written, from an earlier lap or session, torn, or damaged.
   *
   * @param reason the check that failed
   */
  record Invalid(String reason) implements PackReadResult {}
}
