package io.backstay.model;

import java.io.IOException;

/**
 * Data has the format of another release. It is not damaged, so it must not be repaired,
 * quarantined or replaced.
 */
public final class UnsupportedFormatException extends IOException implements ErrorInfoProvider {
  private static final long serialVersionUID = 1L;

  private final String subject;
  private final String found;
  private final String advice;

  /**
   * @param subject names the data, for example by its path
   */
  public UnsupportedFormatException(String subject, int version, int supportedVersion) {
    this(
        subject,
        "format version %d, but this release reads only version %d"
            .formatted(version, supportedVersion));
  }

  public UnsupportedFormatException(String subject, String found) {
    this(subject, found, "");
  }

  private UnsupportedFormatException(String subject, String found, String advice) {
    super(
        "%s was written by another release of Backstay: %s. Nothing was changed. Use the release that wrote the file%s"
            .formatted(subject, found, advice));
    this.subject = subject;
    this.found = found;
    this.advice = advice;
  }

  /** The same error, with another sentence about what to do. */
  public UnsupportedFormatException withAdvice(String sentence) {
    return new UnsupportedFormatException(subject, found, ". " + sentence);
  }

  @Override
  public ErrorInfo error() {
    return ErrorInfo.of(
            ErrorCode.UNSUPPORTED, subject + " was written by another release of Backstay")
        .found(found)
        .next("use the release that wrote it; nothing was changed" + advice);
  }
}
