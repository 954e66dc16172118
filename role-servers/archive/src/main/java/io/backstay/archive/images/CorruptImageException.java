package io.backstay.archive.images;

import io.backstay.platform.DamagedDataException;

/** Thrown when an image's data does not match its checksums. */
public final class CorruptImageException extends DamagedDataException {
  private static final long serialVersionUID = 1L;
  private final long offset;

  public CorruptImageException(long offset, String detail) {
    super("the image is damaged at offset %d: %s".formatted(offset, detail));
    this.offset = offset;
  }

  /** Offset of the damaged range or block. */
  public long offset() {
    return offset;
  }
}
