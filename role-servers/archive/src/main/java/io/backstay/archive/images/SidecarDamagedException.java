package io.backstay.archive.images;

import java.io.IOException;

final class SidecarDamagedException extends IOException {
  private static final long serialVersionUID = 1L;

  SidecarDamagedException(String message) {
    super(message);
  }
}
