package io.backstay.metadata;

import java.io.IOException;

/** A metadata file is damaged. Retrying the read will not help. */
public final class DamagedMetadataException extends IOException {
  private static final long serialVersionUID = 1L;

  DamagedMetadataException(String message) {
    super(message);
  }
}
