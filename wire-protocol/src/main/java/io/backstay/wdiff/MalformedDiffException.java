package io.backstay.wdiff;

import java.io.IOException;

/** A damaged or invalid wdiff. The message gives the position and what was found and expected. */
public final class MalformedDiffException extends IOException {
  private static final long serialVersionUID = 1L;

  public MalformedDiffException(String message) {
    super(message);
  }
}
