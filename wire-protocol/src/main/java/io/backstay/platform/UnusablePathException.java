package io.backstay.platform;

import java.io.IOException;

/**
 * The path that a user specified cannot be used, and retrying does not help: it is a directory
 * instead of a file or block device, one of its parent components is a file, or its file system is
 * read-only or does not support files of that size.
 */
public final class UnusablePathException extends IOException {
  private static final long serialVersionUID = 1L;

  public UnusablePathException(String message) {
    super(message);
  }

  public UnusablePathException(String message, Throwable cause) {
    super(message, cause);
  }
}
