package io.backstay.bucket;

import io.backstay.fake.Prerequisites;
import io.backstay.model.BucketAddress;
import io.backstay.model.BucketCredentials;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.IntStream;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.core.checksums.RequestChecksumCalculation;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.LegacyMd5Plugin;
import software.amazon.awssdk.services.s3.S3Client;

/** A real S3 server on this host. */
public final class LocalS3Server implements AutoCloseable {
  /** In the form that Garage requires. */
  public static final BucketCredentials KEYS =
      new BucketCredentials(
          "GK0123456789abcdef01234567", "5ec2e7".repeat(10) + "5ec2", Optional.empty());

  private static final Duration START_MAX = Duration.ofMinutes(3);

  /** Above the range from which the kernel picks the ports of outgoing connections. */
  private static final int PORT_MIN = 61_400;

  private static final int PORTS = 10;

  private final Process server;
  private final Path log;
  private final String endpoint;
  private final S3Client client;

  private LocalS3Server(Process server, Path log, int port) {
    this.server = server;
    this.log = log;
    this.endpoint = "http://127.0.0.1:" + port;
    this.client =
        S3Client.builder()
            .endpointOverride(URI.create(endpoint))
            .forcePathStyle(true)
            .region(Region.US_EAST_1)
            .requestChecksumCalculation(RequestChecksumCalculation.WHEN_REQUIRED)
            .addPlugin(LegacyMd5Plugin.create())
            .serviceConfiguration(s3 -> s3.chunkedEncodingEnabled(false))
            .credentialsProvider(
                StaticCredentialsProvider.create(
                    AwsBasicCredentials.create(KEYS.accessKey(), KEYS.secretKey())))
            .build();
  }

  /** Starts SeaweedFS, which keeps versions and enforces locks. */
  public static LocalS3Server startSeaweed(Path directory)
      throws IOException, InterruptedException {
    String program = program("weed");
    int port = freePorts();
    Files.createDirectories(directory.resolve("data"));
    List<String> command =
        new ArrayList<>(
            List.of(
                program,
                "server",
                "-dir=data",
                "-ip=127.0.0.1",
                "-ip.bind=127.0.0.1",
                "-master.telemetry=false",
                "-master.volumeSizeLimitMB=64",
                "-volume.max=200",
                "-volume.preStopSeconds=0",
                "-s3",
                "-s3.port.iceberg=0",
                "-s3.localSocket=s3.sock",
                "-filer.localSocket=filer.sock"));
    int next = port;
    for (String part : List.of("s3", "master", "volume", "filer"))
      command.addAll(
          List.of(
              "-%s.port=%d".formatted(part, next++), "-%s.port.grpc=%d".formatted(part, next++)));
    LocalS3Server store =
        new LocalS3Server(start(directory, command), directory.resolve("log"), port);
    return store.ready();
  }

  /** Starts Garage, which has no versions, and accepts locks without enforcing them. */
  public static LocalS3Server startGarage(Path directory) throws IOException, InterruptedException {
    String program = program("garage");
    int port = freePorts();
    Files.writeString(
        Files.createDirectories(directory).resolve("garage.toml"),
        """
        metadata_dir = "meta"
        data_dir = "data"
        db_engine = "sqlite"
        replication_factor = 1
        rpc_bind_addr = "127.0.0.1:%1$d"
        rpc_public_addr = "127.0.0.1:%1$d"
        rpc_secret = "%2$s"
        [s3_api]
        s3_region = "us-east-1"
        api_bind_addr = "127.0.0.1:%3$d"
        """
            .formatted(port + 1, KEYS.secretKey(), port));
    LocalS3Server store =
        new LocalS3Server(
            start(directory, List.of(program, "-c", "garage.toml", "server")),
            directory.resolve("log"),
            port);
    String setup =
        """
        set -e; g() { "$0" -c garage.toml "$@"; }
        until g status; do kill -0 $3; sleep 0.2; done
        g layout assign -z test -c 1G "$(g node id -q | cut -c1-16)"
        g layout apply --version 1
        g key import --yes "$1" "$2"
        g key allow --create-bucket "$1"
        """;
    start(
            directory,
            List.of(
                "bash",
                "-c",
                setup,
                program,
                KEYS.accessKey(),
                KEYS.secretKey(),
                "" + store.server.pid()))
        .waitFor();
    return store.ready();
  }

  /** The path of "weed" or "garage". */
  public static String program(String name) {
    return Prerequisites.requireObjectStores().resolve(name).toString();
  }

  private static int freePorts() {
    while (true) {
      int first = PORT_MIN + PORTS * ThreadLocalRandom.current().nextInt(400);
      if (IntStream.range(first, first + PORTS).allMatch(LocalS3Server::isFree)) return first;
    }
  }

  private static boolean isFree(int port) {
    try (var _ = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  private static Process start(Path directory, List<String> command) throws IOException {
    ProcessBuilder builder =
        new ProcessBuilder(command)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(directory.resolve("log").toFile()));
    builder
        .environment()
        .putAll(
            Map.of(
                "AWS_ACCESS_KEY_ID", KEYS.accessKey(), "AWS_SECRET_ACCESS_KEY", KEYS.secretKey()));
    return builder.start();
  }

  /**
   * A server answers some seconds before it can store anything, so wait for a successful upload.
   */
  private LocalS3Server ready() throws IOException, InterruptedException {
    Instant end = Instant.now().plus(START_MAX);
    for (boolean hasBucket = false; ; Thread.sleep(200)) {
      try {
        if (!hasBucket) client.createBucket(builder -> builder.bucket("ready"));
        hasBucket = true;
        client.putObject(
            builder -> builder.bucket("ready").key("ready"),
            RequestBody.fromBytes(new byte[1 << 16]));
        return this;
      } catch (SdkException e) {
        if (server.isAlive() && Instant.now().isBefore(end)) continue;
        close();
        throw new IOException("the store did not start:\n" + Files.readString(log), e);
      }
    }
  }

  /** Creates an unversioned bucket, and returns the address of a key prefix inside it. */
  public BucketAddress createPlainBucket(String name) {
    client.createBucket(builder -> builder.bucket(name));
    return address(name);
  }

  /** Like {@link #createPlainBucket}, with Object Lock and therefore with versions. */
  public BucketAddress createLockedBucket(String name) {
    client.createBucket(builder -> builder.bucket(name).objectLockEnabledForBucket(true));
    return address(name);
  }

  public BucketAddress address(String bucket) {
    return new BucketAddress(
        "s3://%s/site".formatted(bucket),
        Optional.of(endpoint),
        Optional.empty(),
        Optional.empty());
  }

  /** An ordinary client with the same credentials, as an administrator or an intruder has. */
  public S3Client client() {
    return client;
  }

  public long pid() {
    return server.pid();
  }

  @Override
  public void close() throws InterruptedException {
    client.close();
    server.destroyForcibly().waitFor();
  }
}
