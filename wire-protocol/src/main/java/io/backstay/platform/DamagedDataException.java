package io.backstay.platform;

import java.io.IOException;

/** Stored data is missing or damaged; the message says which data. Retrying does not help. */
public abstract class DamagedDataException extends IOException {
  private static final long serialVersionUID = 1L;

  protected DamagedDataException(String message) {
    super(message);
  }
}
