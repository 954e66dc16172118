package io.backstay.cli.command;

import io.backstay.host.bucket.CredentialFiles;
import io.backstay.model.BackstayException;
import io.backstay.model.BucketAddress;
import io.backstay.model.BucketCredentials;
import io.backstay.model.ErrorCode;
import java.io.Console;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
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
    return CredentialFiles.requireCertificate(
        authority.toString(), Files.readString(authority, StandardCharsets.ISO_8859_1));
  }

  /** Empty for a directory. */
  public Optional<BucketCredentials> credentials(CliContext cliContext, BucketAddress address)
      throws IOException, BackstayException {
    if (address.isDirectory()) return Optional.empty();
    if (credentials != null)
      return Optional.of(
          CredentialFiles.parseCredentials(credentials.toString(), Files.readString(credentials)));
    Optional<BucketCredentials> given = CredentialFiles.fromVariables(System.getenv());
    if (given.isPresent()) return given;
    Console console = cliContext.isInteractive() ? System.console() : null;
    String access = console == null ? null : console.readLine("Access key: ");
    char[] secret = access == null ? null : console.readPassword("Secret key: ");
    if (secret != null)
      return Optional.of(
          new BucketCredentials(access.strip(), new String(secret).strip(), Optional.empty()));
    throw ErrorCode.BAD_INPUT
        .exception("no credentials were provided")
        .attempted("connect to " + address)
        .next("add --credentials-file FILE, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  }

  private static Optional<String> variable(String name) {
    return Optional.ofNullable(System.getenv(name)).filter(value -> !value.isEmpty());
  }
}
