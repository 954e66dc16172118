package io.backstay.bucket;

import io.backstay.model.BucketAddress;
import io.backstay.model.BucketCredentials;
import io.backstay.platform.Env;
import io.backstay.wire.Payload;
import java.io.EOFException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.Base64;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.regex.Pattern;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.AwsCredentials;
import software.amazon.awssdk.auth.credentials.AwsSessionCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.core.checksums.RequestChecksumCalculation;
import software.amazon.awssdk.core.checksums.ResponseChecksumValidation;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;
import software.amazon.awssdk.profiles.ProfileFile;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.LegacyMd5Plugin;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.S3ClientBuilder;
import software.amazon.awssdk.services.s3.model.DeleteMarkerEntry;
import software.amazon.awssdk.services.s3.model.ExpirationStatus;
import software.amazon.awssdk.services.s3.model.LifecycleRule;
import software.amazon.awssdk.services.s3.model.ObjectLockMode;
import software.amazon.awssdk.services.s3.model.ObjectLockRetention;
import software.amazon.awssdk.services.s3.model.ObjectLockRetentionMode;
import software.amazon.awssdk.services.s3.model.ObjectVersion;
import software.amazon.awssdk.services.s3.model.PutObjectRequest;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Object;

/**
 * Objects in an S3 bucket, through the AWS SDK. The SDK's trailing checksums and chunked encoding
 * are turned off, because some stores keep them as part of the data. Each upload carries a
 * Content-MD5 instead.
 */
final class S3ObjectStore implements ObjectStore {
  /** For requests that transfer no object. A store could otherwise send one byte at a time. */
  private static final Duration REQUEST_TIMEOUT = Duration.ofMinutes(2);

  /** A store could otherwise send pages forever. This allows for 1.5 PiB of pieces. */
  private static final int PAGES_MAX = 100_000;

  /**
   * A socket has no timeout for writing, so a transfer is given up if it is slower than this. Four
   * uploads share the link, which must therefore carry about 1 Mbit/s.
   */
  private static final int BYTES_PER_SECOND_MIN = 32 << 10;

  private static final int RULES_MAX = 20;
  private static final int RULE_CHARACTERS_MAX = 255;

  private static final Set<String> COLD_CLASSES = Set.of("GLACIER", "DEEP_ARCHIVE");
  private static final int NOT_IMPLEMENTED = 501;
  private static final Pattern SEAWEED_VERSION = Pattern.compile("[4-7]\\p{XDigit}{31}");

  /** What S3 calls the version of an object that was stored while versioning was off. */
  private static final String NO_VERSION = "null";

  private final S3Client client;
  private final S3ErrorTranslator errors;
  private final String bucket;
  private final String prefix;
  private final Env env;

  /**
   * Whether the store can list versions; empty until the first listing. A store that cannot, such
   * as Garage, still returns version ids, which must be ignored.
   */
  private volatile Optional<Boolean> hasVersions = Optional.empty();

  S3ObjectStore(BucketAddress address, BucketCredentials credentials, Env env) {
    this.bucket = address.s3BucketName();
    this.prefix = address.prefix();
    this.errors = new S3ErrorTranslator(address, credentials);
    this.env = env;
    S3ClientBuilder builder =
        S3Client.builder()
            .httpClient(
                UrlConnectionHttpClient.create(
                    new S3ConnectionFactory(address.authority(), System.getenv())))
            .region(address.region().map(Region::of).orElse(Region.US_EAST_1))
            .credentialsProvider(StaticCredentialsProvider.create(keys(credentials)))
            // The settings must mean the same on every host, whatever is in ~/.aws.
            .overrideConfiguration(all ->
                all.defaultProfileFile(ProfileFile.aggregator().build())
                    .apiCallAttemptTimeout(REQUEST_TIMEOUT)
                    .addExecutionInterceptor(new ResponseSizeLimit()))
            .requestChecksumCalculation(RequestChecksumCalculation.WHEN_REQUIRED)
            .responseChecksumValidation(ResponseChecksumValidation.WHEN_REQUIRED)
            .addPlugin(LegacyMd5Plugin.create())
            .serviceConfiguration(s3 -> s3.chunkedEncodingEnabled(false));
    address
        .endpoint()
        .ifPresent(url -> builder.endpointOverride(URI.create(url)).forcePathStyle(true));
    this.client = builder.build();
  }

  private static AwsCredentials keys(BucketCredentials given) {
    return given
        .sessionToken()
        .<AwsCredentials>map(
            token -> AwsSessionCredentials.create(given.accessKey(), given.secretKey(), token))
        .orElseGet(() -> AwsBasicCredentials.create(given.accessKey(), given.secretKey()));
  }

  @Override
  public ObjectRef put(String name, ByteBuffer content, Optional<Instant> lockedUntil)
      throws IOException {
    int bytes = content.remaining();
    PutObjectRequest.Builder request =
        PutObjectRequest.builder()
            .bucket(bucket)
            .key(prefix + name)
            .contentMD5(md5(content))
            .overrideConfiguration(
                builder -> builder.apiCallAttemptTimeout(transferTimeout(bytes)));
    lockedUntil.ifPresent(until ->
        request.objectLockMode(ObjectLockMode.COMPLIANCE).objectLockRetainUntilDate(until));
    var body =
        RequestBody.fromContentProvider(
            () -> BufferAdapters.inputStream(content), bytes, "application/octet-stream");
    try {
      boolean isVersioned = hasVersions();
      String version = client.putObject(request.build(), body).versionId();
      return new ObjectRef(name, isVersioned ? fromS3Version(version) : "", bytes);
    } catch (SdkException | UncheckedIOException e) {
      throw errors.bucketError("upload " + name, e);
    }
  }

  private static String md5(ByteBuffer content) {
    try {
      MessageDigest digest = MessageDigest.getInstance("MD5");
      digest.update(content.duplicate());
      return Base64.getEncoder().encodeToString(digest.digest());
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every JDK has MD5", e);
    }
  }

  private static Duration transferTimeout(long bytes) {
    return S3ConnectionFactory.READ_TIMEOUT.plusSeconds(bytes / BYTES_PER_SECOND_MIN);
  }

  private interface ObjectVersionAction {
    void run(ObjectRef version) throws IOException;
  }

  /**
   * Sends a request for the given version, or else for the oldest. Returns the one that was used.
   */
  private ObjectRef onVersion(String verb, ObjectRef object, ObjectVersionAction request)
      throws IOException {
    try {
      ObjectRef wanted = hasVersions() ? object : new ObjectRef(object.name(), "", object.bytes());
      try {
        request.run(wanted);
        return wanted;
      } catch (S3Exception e) {
        if (!hasVersions() || !S3ErrorTranslator.isMissing(e)) throw e;
        ObjectRef copy = oldestVersion(object).orElseThrow(() -> e);
        request.run(copy);
        return copy;
      }
    } catch (BucketException e) {
      throw e;
    } catch (SdkException | IOException | UncheckedIOException e) {
      throw errors.objectError(verb, object, e);
    }
  }

  private Optional<ObjectRef> oldestVersion(ObjectRef object) throws IOException {
    AtomicReference<ObjectRef> oldest = new AtomicReference<>();
    list(
        object.name(),
        entry -> {
          if (entry.kind() != EntryKind.DELETE_MARKER
              && entry.object().name().equals(object.name()))
            oldest.set(new ObjectRef(object.name(), entry.object().version(), object.bytes()));
        });
    return Optional.ofNullable(oldest.get());
  }

  @Override
  public void get(ObjectRef object, ByteBuffer into) throws IOException {
    onVersion("download", object, version -> download(version, into));
  }

  private void download(ObjectRef object, ByteBuffer into) throws IOException {
    String version = toS3Version(object);
    long deadline = env.nanoTime() + transferTimeout(object.bytes()).toNanos();
    try (var body =
        client.getObject(builder -> builder.bucket(bucket).key(key(object)).versionId(version))) {
      Long bytes = body.response().contentLength();
      if (bytes != null && bytes != object.bytes()) {
        body.abort();
        throw BucketException.sizeMismatch(object, bytes);
      }
      byte[] chunk = new byte[Payload.CHECKSUM_BLOCK];
      for (long left = object.bytes(); left > 0; ) {
        int count = body.read(chunk, 0, (int) Math.min(chunk.length, left));
        if (count < 0) throw new EOFException("the connection ended in the middle of the object");
        if (env.nanoTime() - deadline > 0) throw new IOException("the download is too slow");
        into.put(chunk, 0, count);
        left -= count;
      }
    }
  }

  @Override
  public ObjectRef requireExists(ObjectRef object) throws IOException {
    return onVersion(
        "look up",
        object,
        found -> {
          String version = toS3Version(found);
          Long bytes =
              client
                  .headObject(builder -> builder.bucket(bucket).key(key(found)).versionId(version))
                  .contentLength();
          if (bytes != null && bytes != object.bytes())
            throw BucketException.sizeMismatch(object, bytes);
        });
  }

  @Override
  public void list(String start, Visitor visitor) throws IOException {
    try {
      if (hasVersions()) listVersions(prefix + start, visitor);
      else listObjects(prefix + start, visitor);
    } catch (SdkException | UncheckedIOException e) {
      throw errors.bucketError("list the objects", e);
    }
  }

  private void listObjects(String start, Visitor visitor) throws IOException {
    int pages = 0;
    for (var page : client.listObjectsV2Paginator(all -> all.bucket(bucket).prefix(start))) {
      requireWithinLimit(++pages);
      for (S3Object object : page.contents())
        visitor.visit(
            entry(
                object.key(),
                null,
                object.size(),
                kind(object.storageClassAsString()),
                object.lastModified()));
    }
  }

  private void listVersions(String start, Visitor visitor) throws IOException {
    int pages = 0;
    for (var page : client.listObjectVersionsPaginator(all -> all.bucket(bucket).prefix(start))) {
      requireWithinLimit(++pages);
      boolean isSeaweed =
          page.sdkHttpResponse()
              .firstMatchingHeader("Server")
              .filter(name -> name.startsWith("SeaweedFS"))
              .isPresent();
      for (ObjectVersion version : page.versions())
        visitor.visit(
            entry(
                version.key(),
                version.versionId(),
                version.size(),
                kind(version.storageClassAsString()),
                isSeaweed ? receivedBySeaweed(version) : version.lastModified()));
      for (DeleteMarkerEntry marker : page.deleteMarkers())
        visitor.visit(
            entry(
                marker.key(),
                marker.versionId(),
                0L,
                EntryKind.DELETE_MARKER,
                marker.lastModified()));
    }
  }

  private static void requireWithinLimit(int pages) throws BucketException {
    if (pages > PAGES_MAX)
      throw BucketException.invalidListing("it has more than %d pages".formatted(PAGES_MAX));
  }

  /**
   * SeaweedFS 4.18 resets a version's modification time whenever its lock is extended, so an old
   * point would look like a recent forgery. Its version ids start with the real time: the number of
   * nanoseconds since 1970, subtracted from the largest long.
   */
  private static Instant receivedBySeaweed(ObjectVersion version) {
    if (version.versionId() == null
        || version.lastModified() == null
        || !SEAWEED_VERSION.matcher(version.versionId()).matches()) return version.lastModified();
    long nanos = Long.MAX_VALUE - HexFormat.fromHexDigitsToLong(version.versionId(), 0, 16);
    return Collections.min(
        List.of(Instant.EPOCH.plusNanos(nanos), version.lastModified().plusSeconds(1)));
  }

  private Entry entry(String key, String version, Long bytes, EntryKind kind, Instant received)
      throws BucketException {
    if (key == null || !key.startsWith(prefix) || bytes == null || bytes < 0 || received == null)
      throw BucketException.invalidListing("an entry has no valid name, size or time");
    return new Entry(
        new ObjectRef(key.substring(prefix.length()), fromS3Version(version), bytes),
        kind,
        received);
  }

  private static EntryKind kind(String storageClass) {
    return storageClass != null && COLD_CLASSES.contains(storageClass)
        ? EntryKind.COLD
        : EntryKind.DATA;
  }

  private boolean hasVersions() throws BucketException {
    if (hasVersions.isPresent()) return hasVersions.get();
    try {
      client.listObjectVersions(
          all -> all.bucket(bucket).prefix(prefix + EncryptedBucket.MARKER).maxKeys(1));
      hasVersions = Optional.of(true);
    } catch (SdkException | UncheckedIOException e) {
      if (!(e instanceof S3Exception refused) || refused.statusCode() != NOT_IMPLEMENTED)
        throw errors.bucketError("list the objects", e);
      hasVersions = Optional.of(false);
    }
    return hasVersions.get();
  }

  @Override
  public boolean delete(ObjectRef object) throws IOException {
    String version = toS3Version(object);
    try {
      client.deleteObject(builder -> builder.bucket(bucket).key(key(object)).versionId(version));
      return true;
    } catch (SdkException | UncheckedIOException e) {
      if (S3ErrorTranslator.isDenied(e)) return false;
      BucketException failure = errors.objectError("delete", object, e);
      if (failure.isDamage()) return true;
      throw failure;
    }
  }

  @Override
  public void lockVersionUntil(ObjectRef object, Instant until) throws IOException {
    onVersion(
        "lock",
        object,
        found -> {
          String version = toS3Version(found);
          try {
            client.putObjectRetention(builder ->
                builder
                    .bucket(bucket)
                    .key(key(found))
                    .versionId(version)
                    .retention(lock ->
                        lock.mode(ObjectLockRetentionMode.COMPLIANCE).retainUntilDate(until)));
          } catch (SdkException e) {
            // The store refuses to shorten a lock with the same error as a missing permission.
            if (!S3ErrorTranslator.isDenied(e) || !isLocked(found, until)) throw e;
          }
        });
  }

  private boolean isLocked(ObjectRef object, Instant until) throws BucketException {
    String version = toS3Version(object);
    try {
      ObjectLockRetention lock =
          client
              .getObjectRetention(
                  builder -> builder.bucket(bucket).key(key(object)).versionId(version))
              .retention();
      return lock.mode() == ObjectLockRetentionMode.COMPLIANCE
          && !lock.retainUntilDate().isBefore(until);
    } catch (SdkException e) {
      return false;
    }
  }

  @Override
  public Optional<Instant> fetchServerTime() throws IOException {
    try {
      return client
          .headBucket(builder -> builder.bucket(bucket))
          .sdkHttpResponse()
          .firstMatchingHeader("Date")
          .map(date -> DateTimeFormatter.RFC_1123_DATE_TIME.parse(date, Instant::from));
    } catch (SdkException | UncheckedIOException | DateTimeParseException e) {
      throw errors.bucketError("read the store's clock", e);
    }
  }

  @Override
  public Optional<List<String>> findHarmfulLifecycleRules() throws IOException {
    try {
      return Optional.of(
          client.getBucketLifecycleConfiguration(builder -> builder.bucket(bucket)).rules().stream()
              .filter(this::isHarmful)
              .limit(RULES_MAX)
              .map(rule -> Objects.requireNonNullElse(rule.id(), "(no name)"))
              .map(id -> id.substring(0, Math.min(id.length(), RULE_CHARACTERS_MAX)))
              .toList());
    } catch (S3Exception e) {
      boolean hasNone = e.statusCode() == 404 || e.statusCode() == NOT_IMPLEMENTED;
      return hasNone ? Optional.of(List.of()) : Optional.empty();
    } catch (SdkException | UncheckedIOException e) {
      throw errors.bucketError("read the lifecycle rules", e);
    }
  }

  @SuppressWarnings("deprecation") // Older rules still carry their prefix outside the filter.
  private boolean isHarmful(LifecycleRule rule) {
    var filter = Optional.ofNullable(rule.filter());
    String start =
        filter
            .map(ruleFilter ->
                ruleFilter.and() == null ? ruleFilter.prefix() : ruleFilter.and().prefix())
            .orElse(Objects.requireNonNullElse(rule.prefix(), ""));
    boolean needsTags =
        filter
            .filter(ruleFilter ->
                ruleFilter.tag() != null
                    || ruleFilter.and() != null && !ruleFilter.and().tags().isEmpty())
            .isPresent();
    boolean expires =
        Optional.ofNullable(rule.expiration())
            .filter(expiration ->
                expiration.date() != null || expiration.days() != null && expiration.days() > 0)
            .isPresent();
    boolean freezes =
        rule.transitions().stream()
            .anyMatch(transition -> kind(transition.storageClassAsString()) == EntryKind.COLD);
    return rule.status() == ExpirationStatus.ENABLED
        && !needsTags
        && (prefix.startsWith(start) || start.startsWith(prefix))
        && (expires || freezes);
  }

  private String key(ObjectRef object) {
    return prefix + object.name();
  }

  private static String fromS3Version(String version) {
    return version == null || version.equals(NO_VERSION) ? "" : version;
  }

  /** The version for a request; null if the store has no versions. */
  private String toS3Version(ObjectRef object) throws BucketException {
    if (!hasVersions()) return null;
    return object.version().isEmpty() ? NO_VERSION : object.version();
  }

  @Override
  public void close() {
    client.close();
  }
}
