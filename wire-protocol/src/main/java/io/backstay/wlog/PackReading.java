package io.backstay.wlog;

/** The result of reading a pack header: a header, the end of the log, or an error. */
public sealed interface PackReading {
  /** A valid header. The data after it has not been checked. */
  record Pack(PackHeader header) implements PackReading {}

  /** A header without records: nothing follows. */
  record End() implements PackReading {}

  /**
   * An invalid header: never written, from an earlier lap or session, torn, or damaged.
   *
   * @param found the check that failed
   */
  record Invalid(String found) implements PackReading {}
}
