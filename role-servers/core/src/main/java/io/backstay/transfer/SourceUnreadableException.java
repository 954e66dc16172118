package io.backstay.transfer;

import java.io.IOException;

/** A part of the source cannot be read. */
public final class SourceUnreadableException extends IOException {
  private static final long serialVersionUID = 1L;
  private final long offset;

  public SourceUnreadableException(long offset, IOException cause) {
    super("cannot read at offset %d: %s".formatted(offset, cause.getMessage()), cause);
    this.offset = offset;
  }

  /** Position of the unreadable part on the device, in bytes. */
  public long offset() {
    return offset;
  }
}
