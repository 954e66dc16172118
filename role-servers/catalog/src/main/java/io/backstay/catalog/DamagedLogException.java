package io.backstay.catalog;

import java.io.IOException;

/**
 * Thrown when the catalog's files have damage that an interrupted write cannot explain. The catalog
 * does not start and changes nothing.
 */
final class DamagedLogException extends IOException {
  private static final long serialVersionUID = 1L;

  DamagedLogException(String found) {
    super(found);
  }

  DamagedLogException(String found, Throwable cause) {
    super(found, cause);
  }
}
