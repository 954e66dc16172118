package io.backstay.storage;

import java.io.IOException;

final class LogGoneException extends IOException {
  private static final long serialVersionUID = 1;

  LogGoneException(String message) {
    super(message);
  }
}
