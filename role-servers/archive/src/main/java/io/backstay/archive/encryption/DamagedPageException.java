package io.backstay.archive.encryption;

import io.backstay.platform.DamagedDataException;

/** A page of an encrypted scratch file is torn or damaged. The file must be written again. */
public final class DamagedPageException extends DamagedDataException {
  private static final long serialVersionUID = 1L;

  DamagedPageException(String file, long offset) {
    super("the encrypted page at offset %d of %s is damaged".formatted(offset, file));
  }
}
