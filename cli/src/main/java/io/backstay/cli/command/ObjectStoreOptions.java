package io.backstay.cli.command;

import io.backstay.model.BackstayException;
import io.backstay.model.BucketAddress;
import io.backstay.model.BucketCredentials;
import io.backstay.model.ErrorCode;
import java.io.Console;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import picocli.CommandLine.Option;

/**
 * How a command reaches an S3 store. There is no option for the keys themselves, because other
 * users can see a command's arguments, and the group logs them.
 */
public final class ObjectStoreOptions {
  @Option(
      names = "--endpoint",
      paramLabel = "URL",
      description =
          "The S3 service, such as https://s3.example.com. Default: $AWS_ENDPOINT_URL, or AWS.")
  private String endpoint;

  @Option(
      names = "--region",
      paramLabel = "NAME",
      description = "The bucket's region. Default: $AWS_REGION, or us-east-1.")
  private String region;

  @Option(
      names = "--ca-file",
      paramLabel = "FILE",
      description = "PEM file of the private authority that issued the endpoint's certificate.")
  private Path authority;

  @Option(
      names = "--credentials-file",
      paramLabel = "FILE",
      description =
          "File with the lines 'aws_access_key_id = ...' and 'aws_secret_access_key = ...'. Default: $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY, or a prompt.")
  private Path credentials;

  /** Whether the text is the address of a bucket, rather than the name of a file. */
  public static boolean isBucketUrl(String text) {
    return text.contains("://") || Files.isDirectory(Path.of(text));
  }

  /**
   * @param url {@code s3://BUCKET/PREFIX}, or a directory
   */
  public BucketAddress parseAddress(String url) throws IOException {
    if (!url.contains("://"))
      return BucketAddress.withDefaultEndpoint(
          Path.of(url).toAbsolutePath().normalize().toString());
    return new BucketAddress(
        url,
        Optional.ofNullable(endpoint).or(() -> variable("AWS_ENDPOINT_URL")),
        Optional.ofNullable(region).or(() -> variable("AWS_REGION")),
        authority == null ? Optional.empty() : Optional.of(certificates()));
  }

  private String certificates() throws IOException {
    String pem = Files.readString(authority, StandardCharsets.ISO_8859_1);
    if (pem.contains("-----BEGIN CERTIFICATE-----")) return pem;
    throw new IllegalArgumentException("%s contains no PEM certificate".formatted(authority));
  }

  /** Empty for a directory. */
  public Optional<BucketCredentials> credentials(CliContext cliContext, BucketAddress address)
      throws IOException, BackstayException {
    if (address.isDirectory()) return Optional.empty();
    Map<String, String> given = credentials == null ? System.getenv() : lines();
    Optional<String> access = Optional.ofNullable(given.get("AWS_ACCESS_KEY_ID"));
    Optional<String> secret = Optional.ofNullable(given.get("AWS_SECRET_ACCESS_KEY"));
    Console console =
        credentials == null && secret.isEmpty() && cliContext.isInteractive()
            ? System.console()
            : null;
    if (console != null) {
      access = Optional.ofNullable(console.readLine("Access key: ")).map(String::strip);
      secret =
          Optional.ofNullable(console.readPassword("Secret key: "))
              .map(String::new)
              .map(String::strip);
    }
    if (access.isPresent() && secret.isPresent())
      return Optional.of(
          new BucketCredentials(
              access.get(),
              secret.get(),
              Optional.ofNullable(given.get("AWS_SESSION_TOKEN"))
                  .filter(token -> !token.isEmpty())));
    throw ErrorCode.BAD_INPUT
        .exception("no credentials were provided")
        .attempted("connect to " + address)
        .next(
            credentials == null
                ? "add --credentials-file FILE, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
                : "put the lines 'aws_access_key_id = ...' and 'aws_secret_access_key = ...' into "
                    + credentials);
  }

  /** The file's settings, under the names of the matching environment variables. */
  private Map<String, String> lines() throws IOException {
    Map<String, String> values = new HashMap<>();
    for (String line : Files.readAllLines(credentials)) {
      String[] parts = line.split("=", 2);
      String name = parts[0].strip().toUpperCase(Locale.ROOT);
      if (parts.length == 2
          && name.startsWith("AWS_")
          && values.put(name, parts[1].strip()) != null)
        throw new IllegalArgumentException(
            "%s has several profiles; put the one for this bucket into a file of its own"
                .formatted(credentials));
    }
    return values;
  }

  private static Optional<String> variable(String name) {
    return Optional.ofNullable(System.getenv(name)).filter(value -> !value.isEmpty());
  }
}
