package io.backstay.storage.log;

/** The cuts file cannot be read. The log and the data device are not affected. */
final class DamagedCutsException extends LossNotAcceptedException {
  private static final long serialVersionUID = 1;

  DamagedCutsException(String message) {
    super(message);
  }
}
