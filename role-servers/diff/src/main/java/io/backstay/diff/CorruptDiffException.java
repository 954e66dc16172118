package io.backstay.diff;

import io.backstay.platform.DamagedDataException;

/** A stored wdiff is damaged. The message has the position and the actual and expected values. */
public final class CorruptDiffException extends DamagedDataException {
  private static final long serialVersionUID = 1L;

  public CorruptDiffException(String message) {
    super(message);
  }
}
