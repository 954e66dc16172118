package io.backstay.storage;

import java.io.IOException;

final class LogMissingException extends IOException {
  private static final long serialVersionUID = 1;

  LogMissingException(String message) {
    super(message);
  }
}
