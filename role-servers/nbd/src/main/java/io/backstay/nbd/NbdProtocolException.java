package io.backstay.nbd;

/** A client violated the protocol. Its connection is closed with this reason. */
final class NbdProtocolException extends Exception {
  private static final long serialVersionUID = 1;

  NbdProtocolException(String reason) {
    super(reason);
  }
}
