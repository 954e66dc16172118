package io.backstay.bucket;

import io.backstay.model.BucketAddress;
import io.backstay.model.BucketCredentials;
import io.backstay.wire.Payload;
import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeFormatter;
import java.util.Base64;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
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
import software.amazon.awssdk.services.s3.model.ListObjectVersionsResponse;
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
 * Content-MD5 instead (rule Q5).
 */
final class S3Store implements ObjectStore {
  private static final Duration CONNECT_MAX = Duration.ofSeconds(5);
  private static final Duration SILENCE_MAX = Duration.ofSeconds(30);

  /**
   * A socket has no timeout for writing, so an upload is given up if it is slower than this. Four
   * uploads share the link, which must therefore carry about 1 Mbit/s.
   */
  private static final int BYTES_PER_SECOND_MIN = 32 << 10;

  private static final Set<String> COLD_CLASSES = Set.of("GLACIER", "DEEP_ARCHIVE");
  private static final int NOT_IMPLEMENTED = 501;
  private static final Pattern SEAWEED_VERSION = Pattern.compile("[4-7]\\p{XDigit}{31}");

  /** What S3 calls the version of an object that was stored while versioning was off. */
  private static final String NO_VERSION = "null";

  private final S3Client client;
  private final S3Errors errors;
  private final String bucket;
  private final String prefix;

  /**
   * Whether the store can list versions; empty until the first listing. A store that cannot, such
   * as Garage, still returns version ids, which must be ignored.
   */
  private volatile Optional<Boolean> hasVersions = Optional.empty();

  S3Store(BucketAddress address, BucketCredentials credentials) {
    this.bucket = address.bucket();
    this.prefix = address.prefix();
    this.errors = new S3Errors(address, credentials);
    var http =
        UrlConnectionHttpClient.builder().connectionTimeout(CONNECT_MAX).socketTimeout(SILENCE_MAX);
    address
        .authority()
        .map(S3Store::trusting)
        .ifPresent(trust -> http.tlsTrustManagersProvider(() -> trust));
    S3ClientBuilder builder =
        S3Client.builder()
            .httpClientBuilder(http)
            .region(address.region().map(Region::of).orElse(Region.US_EAST_1))
            .credentialsProvider(StaticCredentialsProvider.create(keys(credentials)))
            // The settings must mean the same on every host, whatever is in ~/.aws.
            .overrideConfiguration(all -> all.defaultProfileFile(ProfileFile.aggregator().build()))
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

  private static TrustManager[] trusting(String pem) {
    try {
      KeyStore trusted = KeyStore.getInstance(KeyStore.getDefaultType());
      trusted.load(null, null);
      var text = new ByteArrayInputStream(pem.getBytes(StandardCharsets.US_ASCII));
      for (Certificate one : CertificateFactory.getInstance("X.509").generateCertificates(text))
        trusted.setCertificateEntry("authority-" + trusted.size(), one);
      var factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      factory.init(trusted);
      return factory.getTrustManagers();
    } catch (GeneralSecurityException | IOException e) {
      throw new IllegalArgumentException("the endpoint's authority is not a PEM certificate", e);
    }
  }

  @Override
  public ObjectRef put(String name, ByteBuffer content, Optional<Instant> lockedUntil)
      throws IOException {
    int bytes = content.remaining();
    Duration patience = SILENCE_MAX.plusSeconds(bytes / BYTES_PER_SECOND_MIN);
    PutObjectRequest.Builder request =
        PutObjectRequest.builder()
            .bucket(bucket)
            .key(prefix + name)
            .contentMD5(md5(content))
            .overrideConfiguration(one -> one.apiCallAttemptTimeout(patience));
    lockedUntil.ifPresent(until ->
        request.objectLockMode(ObjectLockMode.COMPLIANCE).objectLockRetainUntilDate(until));
    var body =
        RequestBody.fromContentProvider(
            () -> Buffers.stream(content), bytes, "application/octet-stream");
    try {
      boolean isVersioned = hasVersions();
      String version = client.putObject(request.build(), body).versionId();
      return new ObjectRef(name, isVersioned ? ours(version) : "", bytes);
    } catch (SdkException | UncheckedIOException e) {
      throw errors.ofBucket("upload " + name, e);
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

  @Override
  public void get(ObjectRef object, ByteBuffer into) throws IOException {
    String version = theirs(object);
    try (var body =
        client.getObject(one -> one.bucket(bucket).key(key(object)).versionId(version))) {
      Long bytes = body.response().contentLength();
      if (bytes != null && bytes != object.bytes()) {
        body.abort();
        throw BucketException.ofOtherSize(object, bytes);
      }
      byte[] chunk = new byte[Payload.CHECKSUM_BLOCK];
      for (long left = object.bytes(); left > 0; ) {
        int count = body.read(chunk, 0, (int) Math.min(chunk.length, left));
        if (count < 0) throw new EOFException("the connection ended in the middle of the object");
        into.put(chunk, 0, count);
        left -= count;
      }
    } catch (BucketException e) {
      throw e;
    } catch (SdkException | IOException | UncheckedIOException e) {
      throw errors.of("download", object, e);
    }
  }

  @Override
  public void require(ObjectRef object) throws IOException {
    String version = theirs(object);
    try {
      long bytes =
          client
              .headObject(one -> one.bucket(bucket).key(key(object)).versionId(version))
              .contentLength();
      if (bytes != object.bytes()) throw BucketException.ofOtherSize(object, bytes);
    } catch (SdkException | UncheckedIOException e) {
      throw errors.of("look up", object, e);
    }
  }

  @Override
  public void list(String start, Visitor visitor) throws IOException {
    try {
      if (!hasVersions()) {
        for (S3Object one :
            client
                .listObjectsV2Paginator(all -> all.bucket(bucket).prefix(prefix + start))
                .contents())
          visitor.visit(
              entry(
                  one.key(),
                  null,
                  one.size(),
                  kind(one.storageClassAsString()),
                  one.lastModified()));
        return;
      }
      for (ListObjectVersionsResponse page :
          client.listObjectVersionsPaginator(all -> all.bucket(bucket).prefix(prefix + start))) {
        boolean isSeaweed =
            page.sdkHttpResponse()
                .firstMatchingHeader("Server")
                .filter(name -> name.startsWith("SeaweedFS"))
                .isPresent();
        for (ObjectVersion one : page.versions())
          visitor.visit(
              entry(
                  one.key(),
                  one.versionId(),
                  one.size(),
                  kind(one.storageClassAsString()),
                  isSeaweed ? receivedBySeaweed(one) : one.lastModified()));
        for (DeleteMarkerEntry one : page.deleteMarkers())
          visitor.visit(
              entry(one.key(), one.versionId(), 0, Kind.DELETE_MARKER, one.lastModified()));
      }
    } catch (SdkException e) {
      throw errors.ofBucket("list the objects", e);
    }
  }

  /**
   * SeaweedFS 4.18 resets a version's modification time whenever its lock is extended, so an old
   * point would look like a recent forgery. Its version ids start with the real time: the number of
   * nanoseconds since 1970, subtracted from the largest long.
   */
  private static Instant receivedBySeaweed(ObjectVersion version) {
    if (version.versionId() == null || !SEAWEED_VERSION.matcher(version.versionId()).matches())
      return version.lastModified();
    long nanos = Long.MAX_VALUE - HexFormat.fromHexDigitsToLong(version.versionId(), 0, 16);
    return Collections.min(
        List.of(Instant.EPOCH.plusNanos(nanos), version.lastModified().plusSeconds(1)));
  }

  private Entry entry(String key, String version, long bytes, Kind kind, Instant received) {
    return new Entry(
        new ObjectRef(key.substring(prefix.length()), ours(version), bytes), kind, received);
  }

  private static Kind kind(String storageClass) {
    return storageClass != null && COLD_CLASSES.contains(storageClass) ? Kind.COLD : Kind.DATA;
  }

  private boolean hasVersions() throws BucketException {
    if (hasVersions.isPresent()) return hasVersions.get();
    try {
      client.listObjectVersions(
          all -> all.bucket(bucket).prefix(prefix + Bucket.MARKER).maxKeys(1));
      hasVersions = Optional.of(true);
    } catch (SdkException e) {
      if (!(e instanceof S3Exception refused) || refused.statusCode() != NOT_IMPLEMENTED)
        throw errors.ofBucket("list the objects", e);
      hasVersions = Optional.of(false);
    }
    return hasVersions.get();
  }

  @Override
  public boolean delete(ObjectRef object) throws IOException {
    String version = theirs(object);
    try {
      client.deleteObject(one -> one.bucket(bucket).key(key(object)).versionId(version));
      return true;
    } catch (SdkException e) {
      if (S3Errors.isDenied(e)) return false;
      BucketException failure = errors.of("delete", object, e);
      if (failure.isDamage()) return true;
      throw failure;
    }
  }

  @Override
  public void lock(ObjectRef object, Instant until) throws IOException {
    String version = theirs(object);
    try {
      client.putObjectRetention(one ->
          one.bucket(bucket)
              .key(key(object))
              .versionId(version)
              .retention(
                  lock -> lock.mode(ObjectLockRetentionMode.COMPLIANCE).retainUntilDate(until)));
    } catch (SdkException e) {
      // The store refuses to shorten a lock with the same error as a missing permission.
      if (!S3Errors.isDenied(e) || !isLocked(object, until)) throw errors.of("lock", object, e);
    }
  }

  private boolean isLocked(ObjectRef object, Instant until) throws BucketException {
    String version = theirs(object);
    try {
      ObjectLockRetention lock =
          client
              .getObjectRetention(one -> one.bucket(bucket).key(key(object)).versionId(version))
              .retention();
      return lock.mode() == ObjectLockRetentionMode.COMPLIANCE
          && !lock.retainUntilDate().isBefore(until);
    } catch (SdkException e) {
      return false;
    }
  }

  @Override
  public Optional<Instant> clock() throws IOException {
    try {
      return client
          .headBucket(one -> one.bucket(bucket))
          .sdkHttpResponse()
          .firstMatchingHeader("Date")
          .map(date -> DateTimeFormatter.RFC_1123_DATE_TIME.parse(date, Instant::from));
    } catch (SdkException e) {
      throw errors.ofBucket("read the store's clock", e);
    }
  }

  @Override
  public Optional<List<String>> harmfulRules() throws IOException {
    try {
      return Optional.of(
          client.getBucketLifecycleConfiguration(one -> one.bucket(bucket)).rules().stream()
              .filter(this::isHarmful)
              .map(rule -> Objects.requireNonNullElse(rule.id(), "(no name)"))
              .toList());
    } catch (S3Exception e) {
      boolean hasNone = e.statusCode() == 404 || e.statusCode() == NOT_IMPLEMENTED;
      return hasNone ? Optional.of(List.of()) : Optional.empty();
    } catch (SdkException e) {
      throw errors.ofBucket("read the lifecycle rules", e);
    }
  }

  @SuppressWarnings("deprecation") // Older rules still carry their prefix outside the filter.
  private boolean isHarmful(LifecycleRule rule) {
    var filter = Optional.ofNullable(rule.filter());
    String start =
        filter
            .map(one -> one.and() == null ? one.prefix() : one.and().prefix())
            .orElse(Objects.requireNonNullElse(rule.prefix(), ""));
    boolean needsTags =
        filter
            .filter(one -> one.tag() != null || one.and() != null && !one.and().tags().isEmpty())
            .isPresent();
    boolean expires =
        Optional.ofNullable(rule.expiration())
            .filter(one -> one.date() != null || one.days() != null && one.days() > 0)
            .isPresent();
    boolean freezes =
        rule.transitions().stream().anyMatch(one -> kind(one.storageClassAsString()) == Kind.COLD);
    return rule.status() == ExpirationStatus.ENABLED
        && !needsTags
        && (prefix.startsWith(start) || start.startsWith(prefix))
        && (expires || freezes);
  }

  private String key(ObjectRef object) {
    return prefix + object.name();
  }

  private static String ours(String version) {
    return version == null || version.equals(NO_VERSION) ? "" : version;
  }

  /** The version for a request; null if the store has no versions. */
  private String theirs(ObjectRef object) throws BucketException {
    if (!hasVersions()) return null;
    return object.version().isEmpty() ? NO_VERSION : object.version();
  }

  @Override
  public void close() {
    client.close();
  }
}
