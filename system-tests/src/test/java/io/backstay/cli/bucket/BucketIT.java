package io.backstay.cli.bucket;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.bucket.LocalS3Server;
import io.backstay.cli.LiveGroup;
import io.backstay.cli.harness.WorkloadVolume;
import io.backstay.device.ProgramRunner;
import io.backstay.fake.Await;
import io.backstay.fake.Prerequisites;
import io.backstay.model.BucketAddress;
import java.io.IOException;
import java.io.InputStream;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.ObjectVersion;
import software.amazon.awssdk.services.s3.model.S3Exception;

/**
 * A real group with a real SeaweedFS, from the first upload to the loss of everything (rules Q3 to
 * Q11).
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Tag("s3")
class BucketIT {
  private static final int MIB = 1 << 20;
  private static final String TEXT = "The quarterly figures are confidential. ";

  private final Random random = new Random(1);

  /** The content of the plain volume at each gid. */
  private final Map<Long, Path> points = new TreeMap<>();

  private Path directory;
  private LocalS3Server store;
  private BucketAddress address;
  private LiveGroup group;
  private Path source;
  private Instant attack;

  @BeforeAll
  void start(@TempDir Path temporary) throws Exception {
    Prerequisites.requireTemporal();
    directory = temporary;
    store = LocalS3Server.startSeaweed(directory.resolve("store"));
    address = store.createLockedBucket("backups");
    keys("keys", LocalS3Server.KEYS.secretKey());
    Files.writeString(directory.resolve("passphrase"), "walnut orbit candle fjord");
    group = LiveGroup.create(directory.resolve("group"));
    source = directory.resolve("vol0.img");
    write(100L * MIB, new byte[512]);
    write(0, noise(40 * MIB));
    write(50L * MIB, TEXT.repeat(10_000).getBytes(UTF_8));
    group.runChecked("volume", "add", "vol0", "--kind", "plain", "--device", source.toString());
    backUp("full");
  }

  @AfterAll
  void stop() throws Exception {
    try (var _ = store;
        var _ = group) {
      // Closes both.
    }
  }

  private Path keys(String name, String secret) throws IOException {
    return Files.writeString(
        directory.resolve(name),
        "[default]\naws_access_key_id = %s\naws_secret_access_key = %s\n"
            .formatted(LocalS3Server.KEYS.accessKey(), secret));
  }

  private byte[] noise(int bytes) {
    byte[] noise = new byte[bytes];
    random.nextBytes(noise);
    return noise;
  }

  private void write(long offset, byte[] bytes) throws IOException {
    try (RandomAccessFile file = new RandomAccessFile(source.toFile(), "rw")) {
      file.seek(offset);
      file.write(bytes);
    }
  }

  private void backUp(String kind) throws IOException {
    long gid = group.runChecked("backup", kind, "vol0").required("gid").asLong();
    points.put(gid, Files.copy(source, directory.resolve("point-" + gid)));
  }

  /** Adds the options that reach the store, unless the command line has them already. */
  private LiveGroup.CommandResult withStore(String... line) {
    List<String> all = new ArrayList<>(List.of(line));
    Map.of(
            "--endpoint", address.endpoint().orElseThrow(),
            "--credentials-file", directory.resolve("keys").toString(),
            "--passphrase-file", directory.resolve("passphrase").toString())
        .forEach((option, value) -> {
          if (!all.contains(option)) all.addAll(List.of(option, value));
        });
    return group.backstay(all.toArray(String[]::new));
  }

  private static void assertRefused(
      LiveGroup.CommandResult commandResult, String code, String words) {
    assertThat(commandResult.error().path("code").asText())
        .as(commandResult.toString())
        .isEqualTo(code);
    assertThat(commandResult.error().toString()).contains(words);
  }

  private List<String> findings() {
    return group.backstay("doctor").json().path("findings").findValuesAsText("kind");
  }

  private long upload(String volume, String bucket) {
    return group
        .backstay("replicate", volume, "--to", bucket)
        .successJson("replicate")
        .required("bytesSent")
        .asLong();
  }

  private void assertStandaloneRestore(String url, long gid, String... more) throws IOException {
    Path file = directory.resolve("restored");
    List<String> line =
        new ArrayList<>(
            List.of("bucket", "restore", url, "vol0", "--gid", "" + gid, "--to", file.toString()));
    line.addAll(List.of(more));
    withStore(line.toArray(String[]::new)).successJson("bucket-restore");
    assertThat(Files.mismatch(file, points.get(gid))).isEqualTo(-1);
    Files.delete(file);
  }

  @Test
  @Order(1)
  @Tag("gate")
  void whatCannotWorkIsRefusedWhenTheBucketIsAdded() throws IOException {
    assertRefused(
        withStore(
            "bucket",
            "add",
            "cloud",
            address.url(),
            "--credentials-file",
            keys("wrong", "wrong").toString()),
        "not-authorised",
        "rejects the credentials");
    assertRefused(
        withStore("bucket", "add", "cloud", "s3://absent/site"), "not-found", "does not exist");
    assertRefused(
        withStore("bucket", "add", "cloud", address.url(), "--endpoint", "http://127.0.0.1:1"),
        "unreachable",
        "is unreachable");
    assertRefused(
        withStore("bucket", "add", "a0", address.url()), "already-exists", "a server is named a0");
    assertThat(group.backstay("bucket", "status").successJson("bucket-status")).isEmpty();
    assertThat(
            withStore("bucket", "add", "cloud", address.url(), "--lock", "30d")
                .successJson("bucket-add")
                .path("writable")
                .asBoolean())
        .isTrue();
    Path other = Files.writeString(directory.resolve("other"), "maple comet lantern river");
    assertRefused(
        withStore("bucket", "add", "cloud", address.url(), "--passphrase-file", other.toString()),
        "not-authorised",
        "not the passphrase");
    assertRefused(
        withStore("bucket", "points", address.url(), "--passphrase-file", other.toString()),
        "not-authorised",
        "wrong passphrase");
  }

  @Test
  @Order(2)
  @Tag("gate")
  void anUploadSurvivesTheDeathOfTheArchiveAndTheWorker() throws Exception {
    var running = group.start("replicate", "vol0", "--to", "cloud", "--rate-limit", "4MiB/s");
    Await.until(
        "a first piece", () -> !versions("site/pieces/").isEmpty() || !running.process().isAlive());
    group.kill("a0");
    group.kill("w0");
    running.await().successJson("replicate");
    assertThat(versions("site/records/")).hasSize(1);
    assertStandaloneRestore(address.url(), 0);
  }

  private List<ObjectVersion> versions(String prefix) {
    return store
        .client()
        .listObjectVersions(all -> all.bucket("backups").prefix(prefix))
        .versions();
  }

  @Test
  @Order(3)
  @Tag("gate")
  void onlyTheChangedBlocksAreUploadedAfterAHashBackupOrAFullBackup() throws IOException {
    // This bucket gets no later point, so the recovery at the end must not choose it.
    group.addDirectoryBucket("attic", directory);
    upload("vol0", "attic");
    for (String kind : List.of("hash", "full")) {
      for (int i = 0; i < 100; i++) write(random.nextInt(25_000) * 4096L, noise(4096));
      write(random.nextInt(30) * (long) MIB, new byte[3 * MIB]);
      backUp(kind);
      assertThat(upload("vol0", "cloud")).isBetween(90 * 4096L, 150 * 4096L);
    }
    assertThat(upload("vol0", "cloud")).isZero();
    JsonNode listed =
        group.backstay("point", "list", "vol0", "--archive", "cloud").successJson("point-list");
    assertThat(listed.findValues("lockedUntil")).hasSize(3);
    group.backstay("verify", "vol0", "--archive", "cloud", "--gid", "1").successJson("verify");
    assertThat(
            group
                .runChecked("drill", "restore", "--volume", "vol0", "--archive", "cloud")
                .required("bytesCompared")
                .asLong())
        .isEqualTo(Files.size(source));
  }

  @Test
  @Order(4)
  void aLoggedVolumeIsUploadedAsMergedDiffs() throws Exception {
    try (WorkloadVolume logged = new WorkloadVolume(group, "log0", 8L * MIB, random)) {
      logged.addToGroup("--size", "8M");
      logged.writer().write(0, 2 * MIB);
      group.runChecked("backup", "full", "log0");
      upload("log0", "cloud");
      logged.writer().write(MIB, 8192);
      group.runChecked("snapshot", "take", "log0");
      logged.writer().write(MIB + 512, 1536);
      group.runChecked("snapshot", "take", "log0");
      upload("log0", "cloud");
      Path file = directory.resolve("log0.img");
      withStore("bucket", "restore", address.url(), "log0", "--to", file.toString())
          .successJson("bucket-restore");
      try (InputStream image = Files.newInputStream(file)) {
        assertThat(logged.writer().findDifference(image)).isEmpty();
      }
    }
  }

  @Test
  @Order(5)
  void aHangingStoreIsReportedAndDoesNotStopLocalBackups() throws Exception {
    LiveGroup.signal("STOP", store.pid());
    try {
      write(0, noise(4096));
      backUp("hash");
      group.runChecked("replicate", "vol0", "--to", "cloud", "--detach");
      write(4096, noise(4096));
      backUp("hash");
      Await.slowlyUntil("a finding", () -> findings().contains("bucket-failing"));
    } finally {
      LiveGroup.signal("CONT", store.pid());
    }
    group.runChecked("run", "wait", "replicate/vol0/cloud");
    upload("vol0", "cloud");
    group.backstay("bucket", "check", "cloud").successJson("bucket-check");
    assertThat(findings()).isEmpty();
  }

  @Test
  @Order(6)
  void aDirectoryIsABucketWithItsOwnPolicyAndADamagedCopyIsRenewed() throws Exception {
    Path usb = Files.createDirectory(directory.resolve("usb"));
    withStore("bucket", "add", "usb", usb.toString()).successJson("bucket-add");
    upload("vol0", "usb");
    group.runChecked("retention", "set", "vol0", "--archive", "usb", "--keep-last", "1");
    Path piece;
    try (Stream<Path> files = Files.walk(usb.resolve("pieces"))) {
      piece = files.max(Comparator.comparingLong(file -> file.toFile().length())).orElseThrow();
    }
    try (RandomAccessFile file = new RandomAccessFile(piece.toFile(), "rw")) {
      file.seek(file.length() / 2);
      file.writeLong(1);
    }
    Path target = directory.resolve("never");
    assertRefused(
        withStore("bucket", "restore", usb.toString(), "vol0", "--to", target.toString()),
        "corrupt",
        "fails authentication");
    assertThat(target).doesNotExist();
    assertRefused(
        group.backstay("verify", "vol0", "--archive", "usb"),
        "corrupt",
        piece.getFileName().toString());
    assertThat(findings())
        .as("the archive's own copy is not in doubt")
        .containsExactly("bucket-damaged");
    upload("vol0", "usb");
    group.runChecked("verify", "vol0", "--archive", "usb");
    assertStandaloneRestore(usb.toString(), Collections.max(points.keySet()));
    assertThat(
            group
                .runChecked("retention", "apply", "vol0", "--archive", "usb")
                .required("removed")
                .asInt())
        .isPositive();
    assertRemovalEndsAnUpload();
    Files.move(usb, directory.resolve("unplugged"));
    assertRefused(
        group.backstay("replicate", "vol0", "--to", "usb"), "not-found", "does not exist");
    group.backstay("bucket", "remove", "usb").successJson("bucket-remove");
    assertStandaloneRestore(
        directory.resolve("unplugged").toString(), Collections.max(points.keySet()));
  }

  private void assertRemovalEndsAnUpload() throws IOException {
    group.addDirectoryBucket("slow", directory);
    group.runChecked("replicate", "vol0", "--to", "slow", "--rate-limit", "64KiB/s", "--detach");
    Await.until(
        "the upload",
        () -> !group.runChecked("bucket", "status", "slow").findValue("volumes").isEmpty());
    group.runChecked("bucket", "remove", "slow");
    assertRefused(
        group.backstay("run", "wait", "replicate/vol0/slow"),
        "unknown-server",
        "does not use a bucket");
  }

  @Test
  @Order(7)
  void neitherTheBucketNorLogsNorHistoriesContainSecrets() throws Exception {
    for (ObjectVersion object : versions("")) {
      byte[] content =
          store
              .client()
              .getObjectAsBytes(builder -> builder.bucket("backups").key(object.key()))
              .asByteArray();
      assertThat(object.key() + new String(content, StandardCharsets.ISO_8859_1))
          .doesNotContain("confidential", "vol0", LocalS3Server.KEYS.secretKey());
    }
    List<String> holders = new ArrayList<>();
    try (Stream<Path> files = Files.walk(group.directory())) {
      for (Path file :
          files
              .filter(Files::isRegularFile)
              .filter(path -> path.toFile().length() < 64 * MIB)
              .toList()) {
        String text = readIfThere(file);
        if (text.contains(LocalS3Server.KEYS.secretKey())
            || text.contains(LocalS3Server.KEYS.accessKey()))
          holders.add(group.directory().relativize(file.getParent()).toString());
      }
    }
    assertThat(holders).containsExactlyInAnyOrder("operator/buckets", "servers/a0/archive/buckets");
    assertThat(
            group.backstay("status").successJson("status").toString()
                + group
                    .temporal("workflow", "show", "-w", "replicate/vol0/cloud", "-o", "json")
                    .out())
        .contains("cloud")
        .doesNotContain(LocalS3Server.KEYS.accessKey(), LocalS3Server.KEYS.secretKey());
  }

  private static String readIfThere(Path file) throws IOException {
    try {
      return Files.readString(file, StandardCharsets.ISO_8859_1);
    } catch (NoSuchFileException e) {
      return ""; // The servers are running, and replace their files.
    }
  }

  /**
   * The intruder controls the archive, so the forged point has the right key and a valid record.
   */
  @Test
  @Order(8)
  void anIntruderWhoDeletesOverwritesAndForgesIsReported() throws Exception {
    // The store reports times in whole seconds.
    attack = Instant.now().truncatedTo(ChronoUnit.SECONDS).plusSeconds(1);
    Await.until("the next second", () -> Instant.now().isAfter(attack));
    write(0, noise(MIB));
    group.runChecked("backup", "hash", "vol0");
    upload("vol0", "cloud");
    S3Client intruder = store.client();
    for (ObjectVersion object : versions("")) {
      if (!object.key().startsWith("site/backstay-"))
        assertThatThrownBy(() ->
                intruder.deleteObject(builder ->
                    builder.bucket("backups").key(object.key()).versionId(object.versionId())))
            .as(object.key())
            .isInstanceOf(S3Exception.class);
      intruder.putObject(
          builder -> builder.bucket("backups").key(object.key()), RequestBody.fromString("pay us"));
      intruder.deleteObject(builder -> builder.bucket("backups").key(object.key()));
    }
    for (String prefix : List.of("kits", "catalogs"))
      intruder.putObject(
          builder -> builder.bucket("backups").key("site/%s/x/0123456789abcdef".formatted(prefix)),
          RequestBody.fromString("pay us"));
    assertThat(group.backstay("bucket", "check", "cloud").exitCode()).isEqualTo(10);
    assertThat(findings()).containsExactly("bucket-tampered");
  }

  @Test
  @Order(9)
  void afterTheLossOfEveryHostTheBucketAloneBringsBackEveryPoint() throws Exception {
    group.close();
    Files.move(group.directory(), directory.resolve("destroyed"));
    Files.delete(source);
    group = new LiveGroup(directory.resolve("group"));
    JsonNode listed =
        withStore("bucket", "points", address.url(), "vol0", "--before", attack.toString())
            .successJson("bucket-points");
    assertThat(listed.findValues("gid"))
        .extracting(JsonNode::asLong)
        .containsExactlyElementsOf(points.keySet());
    for (long gid : points.keySet()) assertStandaloneRestore(address.url(), gid);
  }

  @Test
  @Order(10)
  void theGroupIsRecoveredFromTheBucketAndOnlyReadsItUntilItIsResumed() throws Exception {
    int objects = versions("").size();
    withStore("kit", "restore", address.url(), "--before", attack.toString()).successJson("kit");
    group.up("--replace", "c0,s0,p0,a0");
    LiveGroup.CommandResult recovery = group.start("recover", "run", "--yes").await();
    assertThat(recovery.err()).containsPattern("is a download of .* from cloud");
    assertThat(Files.mismatch(source, points.get(Collections.max(points.keySet()))))
        .as(recovery.toString())
        .isEqualTo(-1);
    group.runChecked("bucket", "remove", "attic");
    assertThat(findings()).containsExactlyInAnyOrder("bucket-read-only", "bucket-tampered");

    group.runChecked("replicate", "vol0", "--archive", "cloud", "--to", "a0", "--gid", "0");
    Path old = directory.resolve("old.img");
    group.runChecked("restore", "vol0", "--gid", "0", "--to", old.toString());
    assertThat(Files.mismatch(old, points.get(0L))).isEqualTo(-1);
    assertRefused(
        group.backstay("replicate", "vol0", "--to", "cloud"), "wrong-state", "bucket resume cloud");
    assertThat(versions("")).hasSize(objects);

    group.backstay("bucket", "resume", "cloud").successJson("bucket-add");
    group.runChecked("replicate", "vol0", "--to", "cloud", "--start-at", "newest");
    group.backstay("bucket", "check", "cloud", "--acknowledge").successJson("bucket-check");
    group.runChecked("verify", "vol0", "--source");
    assertThat(findings()).isEmpty();
    String lost =
        withStore("bucket", "points", address.url(), "vol0")
            .json()
            .findValuesAsText("series")
            .getFirst();
    assertRefused(
        withStore("bucket", "delete", address.url(), "vol0", "--series", lost, "--yes"),
        "locked",
        "locked");
  }

  @Test
  @Order(11)
  void disksThatAreRotatedEachRestoreAlone() throws Exception {
    Path mountPoint = directory.resolve("rotated");
    Map<String, Long> newest = new TreeMap<>();
    for (String disk : List.of("monday", "tuesday", "monday", "tuesday")) {
      if (newest.containsKey(disk)) Files.move(directory.resolve(disk), mountPoint);
      else
        withStore("bucket", "add", "rotated", Files.createDirectory(mountPoint).toString())
            .successJson("bucket-add");
      write(random.nextInt(30) * (long) MIB, noise(4096));
      backUp("hash");
      group.runChecked("replicate", "vol0", "--to", "rotated", "--start-at", "newest");
      newest.put(disk, Collections.max(points.keySet()));
      Files.move(mountPoint, directory.resolve(disk));
    }

    for (String disk : newest.keySet())
      assertStandaloneRestore(directory.resolve(disk).toString(), newest.get(disk));
    group.runChecked("bucket", "remove", "rotated");
  }

  @Test
  @Order(12)
  void aBucketContinuesAfterItWasCopiedToAnotherAddress() throws Exception {
    Path before = Files.createDirectory(directory.resolve("before"));
    Path after = directory.resolve("after");
    withStore("bucket", "add", "moving", before.toString()).successJson("bucket-add");
    upload("vol0", "moving");
    assertRefused(
        withStore("bucket", "add", "moving", Files.createDirectory(after).toString()),
        "already-exists",
        "does not contain its copy");

    new ProgramRunner(System.getenv("PATH")).run("cp", "-r", before + "/.", after.toString());
    withStore("bucket", "add", "moving", after.toString()).successJson("bucket-add");
    write(0, noise(4096));
    backUp("hash");

    assertThat(upload("vol0", "moving")).isLessThan(MIB);
    assertStandaloneRestore(after.toString(), Collections.max(points.keySet()));
    group.runChecked("bucket", "remove", "moving");
  }
}
