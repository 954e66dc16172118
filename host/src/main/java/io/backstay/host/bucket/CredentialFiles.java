package io.backstay.host.bucket;

import io.backstay.model.BucketCredentials;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/** Parses the files that give access to an S3 store. Error messages never quote them. */
public final class CredentialFiles {
  private CredentialFiles() {}

  /** Parses the format of ~/.aws/credentials, with a single profile. */
  public static BucketCredentials parseCredentials(String file, String content) {
    Map<String, String> values = new HashMap<>();
    for (String line : content.lines().toList()) {
      String[] parts = line.split("=", 2);
      String name = parts[0].strip().toUpperCase(Locale.ROOT);
      if (parts.length == 2
          && name.startsWith("AWS_")
          && values.put(name, parts[1].strip()) != null)
        throw new IllegalArgumentException(
            "%s has several profiles; put the one for this bucket into a file of its own"
                .formatted(file));
    }
    return fromVariables(values)
        .orElseThrow(() ->
            new IllegalArgumentException(
                "%s needs the lines 'aws_access_key_id = ...' and 'aws_secret_access_key = ...'"
                    .formatted(file)));
  }

  /**
   * The credentials in the environment variables that the AWS tools use; empty if a key is missing.
   */
  public static Optional<BucketCredentials> fromVariables(Map<String, String> variables) {
    String access = variables.get("AWS_ACCESS_KEY_ID");
    String secret = variables.get("AWS_SECRET_ACCESS_KEY");
    if (access == null || secret == null) return Optional.empty();
    return Optional.of(
        new BucketCredentials(
            access,
            secret,
            Optional.ofNullable(variables.get("AWS_SESSION_TOKEN"))
                .filter(token -> !token.isEmpty())));
  }

  public static String requireCertificate(String file, String content) {
    if (content.contains("-----BEGIN CERTIFICATE-----")) return content;
    throw new IllegalArgumentException("%s contains no PEM certificate".formatted(file));
  }
}
