package io.backstay.model;

import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Where a bucket is. The address contains no secrets, so it may be shown and logged.
 *
 * @param url {@code s3://BUCKET/PREFIX}, where the prefix is optional, or the absolute path of a
 *     directory
 * @param endpoint URL of the S3 service; empty for AWS
 * @param region empty for {@code us-east-1}, which most other services accept
 * @param authority PEM certificates that the endpoint's certificate must be issued by; empty to
 *     trust the public authorities
 */
public record BucketAddress(
    String url, Optional<String> endpoint, Optional<String> region, Optional<String> authority) {
  private static final Pattern S3 =
      Pattern.compile("s3://([a-z0-9][a-z0-9.-]{1,61}[a-z0-9])((?:/[\\w-][\\w.-]*)*)");
  private static final Pattern ENDPOINT = Pattern.compile("https?://[\\w.:\\[\\]-]+/?");

  /**
   * @throws IllegalArgumentException if the address is invalid. The message does not repeat it,
   *     because a mistaken address may contain a password
   */
  public BucketAddress {
    url = url.replaceFirst("(?<=.)/+$", "");
    if (!url.startsWith("/") && !S3.matcher(url).matches())
      throw new IllegalArgumentException(
          "a bucket's address must be s3://BUCKET/PREFIX or the absolute path of a directory;"
              + " the prefix may contain letters, digits, '.', '-', '_' and '/'");
    if (endpoint.filter(ENDPOINT.asMatchPredicate().negate()).isPresent())
      throw new IllegalArgumentException(
          "the endpoint must look like https://s3.example.com:9000, without credentials or a path");
    if (region.filter(name -> !name.matches("[\\w-]+")).isPresent())
      throw new IllegalArgumentException("the region must be a name such as eu-central-1");
  }

  /** The address of a directory, or of a bucket at AWS in the default region. */
  public static BucketAddress withDefaultEndpoint(String url) {
    return new BucketAddress(url, Optional.empty(), Optional.empty(), Optional.empty());
  }

  public boolean isDirectory() {
    return url.startsWith("/");
  }

  /** The name of the S3 bucket. Not for a directory. */
  public String s3BucketName() {
    return S3.matcher(url).replaceFirst("$1");
  }

  /** The common start of all keys: empty, or ending with a slash. Not for a directory. */
  public String prefix() {
    return (S3.matcher(url).replaceFirst("$2") + "/").substring(1);
  }

  /** Such as "s3://backups/site1 at https://s3.example.com". */
  @Override
  public String toString() {
    return url + endpoint.map(" at "::concat).orElse("");
  }
}
