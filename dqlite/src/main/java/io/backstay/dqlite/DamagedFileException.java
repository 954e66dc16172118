package io.backstay.dqlite;

import java.io.IOException;

/** A node's file no longer contains what the node wrote. */
public final class DamagedFileException extends IOException {
  private static final long serialVersionUID = 1L;

  public DamagedFileException(String found) {
    super(found);
  }
}
