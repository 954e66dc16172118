package io.backstay.cli.inspect;

/**
 * An error in the file.
 *
 * @param offsetBytes position in the file
 * @param lsid lsid of the damaged block; null if it has none
 */
record FormatFault(long offsetBytes, Long lsid, String found) {
  @Override
  public String toString() {
    return lsid == null
        ? "byte %d: %s".formatted(offsetBytes, found)
        : "byte %d, lsid %d: %s".formatted(offsetBytes, lsid, found);
  }
}
