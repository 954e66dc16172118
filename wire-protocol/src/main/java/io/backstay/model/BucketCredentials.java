package io.backstay.model;

import java.util.Optional;

/**
 * The keys that sign S3 requests. They travel only from an operator to an archive, and are never
 * part of a reply, a workflow's input or a log line.
 *
 * @param sessionToken present for temporary credentials
 */
public record BucketCredentials(String accessKey, String secretKey, Optional<String> sessionToken) {
  private static final String REDACTED = "<hidden>";

  public BucketCredentials {
    if (accessKey.isBlank() || secretKey.isBlank())
      throw new IllegalArgumentException("the access key and the secret key must not be empty");
  }

  /** Removes the keys from a text. Some stores repeat the access key in their error messages. */
  public String redact(String text) {
    String withoutToken = sessionToken.map(token -> text.replace(token, REDACTED)).orElse(text);
    return withoutToken.replace(secretKey, REDACTED).replace(accessKey, REDACTED);
  }

  @Override
  public String toString() {
    return REDACTED;
  }
}
