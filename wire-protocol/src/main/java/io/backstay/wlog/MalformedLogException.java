package io.backstay.wlog;

import java.io.IOException;

/** A write log is damaged or invalid. The message says where, and what was found and expected. */
public final class MalformedLogException extends IOException {
  private static final long serialVersionUID = 1L;

  public MalformedLogException(String message) {
    super(message);
  }
}
