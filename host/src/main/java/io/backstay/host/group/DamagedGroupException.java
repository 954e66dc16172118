package io.backstay.host.group;

import java.io.IOException;

/** The file group.json exists, but is not valid. */
public final class DamagedGroupException extends IOException {
  private static final long serialVersionUID = 1L;

  DamagedGroupException(String found, Throwable cause) {
    super(found, cause);
  }
}
