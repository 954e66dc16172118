package io.backstay.pool;

import java.io.IOException;

/**
 * So many disks of a pool are missing that new data would have no parity. Large writes must wait
 * until a disk returns, or an operator gives it up.
 */
public final class NoRedundancyException extends IOException {
  private static final long serialVersionUID = 1L;

  NoRedundancyException(String message) {
    super(message);
  }
}
