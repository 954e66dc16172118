package io.backstay.storage.log;

/**
 * The log's session is missing from the cuts file. Either the file is truncated, or one of the two
 * (file or log) is an older copy.
 */
final class CutsMismatchException extends LossNotAcceptedException {
  private static final long serialVersionUID = 1;

  private final boolean isLogNewest;

  /**
   * @param isLogNewest whether the log is known to be newer than the cuts file, in which case
   *     nothing is lost
   */
  CutsMismatchException(String message, boolean isLogNewest) {
    super(message);
    this.isLogNewest = isLogNewest;
  }

  boolean isLogNewest() {
    return isLogNewest;
  }
}
