package io.backstay.nbd;

/** A client violated the protocol. Its connection is closed with this reason. */
final class BadClientException extends Exception {
  private static final long serialVersionUID = 1;

  BadClientException(String reason) {
    super(reason);
  }
}
