package io.backstay.host.bucket;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.bucket.BucketCapabilityProbe;
import io.backstay.bucket.BucketEncryptionKey;
import io.backstay.bucket.EncryptedBucket;
import io.backstay.bucket.ObjectStore;
import io.backstay.bucket.PointIndex;
import io.backstay.bucket.StoredPoint;
import io.backstay.host.group.GroupLayout;
import io.backstay.model.BucketAddress;
import io.backstay.platform.Env;
import io.backstay.transfer.TransferListener;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A bucket that an earlier build wrote must stay readable (rules Q6, Q7). The recorded directory
 * has a full image and a diff of a volume whose 3 MiB are zero, except for the texts below. To
 * record it again, run this test with {@code -Dbackstay.record=bucket}.
 */
class BucketFormatIT {
  private static final char[] PASSPHRASE = "walnut orbit candle fjord".toCharArray();

  @TempDir Path directory;

  @BeforeAll
  static void recordIfRequested(@TempDir Path group) throws Exception {
    if ("bucket".equals(System.getProperty("backstay.record")))
      BucketRecorder.record(recorded(), new GroupLayout(group), PASSPHRASE);
  }

  private static Path recorded() {
    return Path.of("src/test/resources/recorded-bucket").toAbsolutePath();
  }

  private StandaloneBucket open(char[] passphrase) throws Exception {
    return open(recorded(), passphrase);
  }

  private StandaloneBucket open(Path place, char[] passphrase) throws Exception {
    var access =
        new StandaloneBucket.AccessOptions(
            BucketAddress.withDefaultEndpoint(place.toString()),
            Optional.empty(),
            Optional.empty());
    return StandaloneBucket.open(access, passphrase, Env.system());
  }

  @Test
  void itsPointsAndItsKitAreRestored() throws Exception {
    ByteBuffer expected =
        ByteBuffer.allocate(3 << 20)
            .put(512, "first".getBytes(UTF_8))
            .put(2 << 20, "gone".getBytes(UTF_8));
    try (StandaloneBucket bucket = open(PASSPHRASE)) {
      List<StoredPoint> points = bucket.listPoints(Optional.empty()).points();
      assertThat(points).hasSize(2);
      bucket.restorePointToFile(
          points.getFirst(), directory.resolve("0"), TransferListener.NONE, 0);
      assertThat(directory.resolve("0")).hasBinaryContent(expected.array());
      expected.put(1 << 20, "second".getBytes(UTF_8)).put(2 << 20, new byte[4]);
      bucket.restorePointToFile(points.getLast(), directory.resolve("1"), TransferListener.NONE, 0);
      assertThat(directory.resolve("1")).hasBinaryContent(expected.array());
      assertThat(bucket.kit().content().catalogCopy().orElseThrow().records().volumeRecords())
          .hasSize(1);
    }
  }

  @Test
  void theLossOfTheNewestRecordIsNoticed() throws Exception {
    Instant received = Instant.parse("2026-01-01T00:00:00Z");
    Path copy = directory.resolve("bucket");
    try (Stream<Path> files = Files.walk(recorded())) {
      for (Path file : files.toList()) {
        Path copied = Files.copy(file, copy.resolve(recorded().relativize(file)));
        Files.setLastModifiedTime(copied, FileTime.from(received));
      }
    }
    try (StandaloneBucket bucket = open(copy, PASSPHRASE)) {
      PointIndex.Listing whole = bucket.listPoints(Optional.empty());
      StoredPoint first = whole.points().getFirst();
      assertThat(bucket.findUnrecordedUploadAfter(first, whole)).isEmpty();

      Files.delete(copy.resolve(whole.points().getLast().object().name()));
      assertThat(bucket.findUnrecordedUploadAfter(first, bucket.listPoints(Optional.empty())))
          .contains(received);

      // Data without a record is not reported if it is older than the point being restored.
      // Retention leaves such data for a while, because it deletes an upload's record first.
      Files.setLastModifiedTime(
          copy.resolve(first.object().name()), FileTime.from(received.plusSeconds(1)));
      PointIndex.Listing later = bucket.listPoints(Optional.empty());
      assertThat(bucket.findUnrecordedUploadAfter(later.points().getFirst(), later)).isEmpty();
    }
  }

  @Test
  void aWrongPassphraseIsRefused() {
    assertThatThrownBy(() -> open("another one".toCharArray()))
        .hasMessageContaining("wrong passphrase");
  }

  @Test
  void aBucketInAnOlderFormatIsNeitherReadNorTakenOver() throws Exception {
    Path older = Path.of(getClass().getResource("/older-bucket").toURI());
    assertThatThrownBy(() -> open(older, PASSPHRASE))
        .hasMessageContaining("the recovery kit was written by another release");
    try (ObjectStore store =
        ObjectStore.open(
            BucketAddress.withDefaultEndpoint(older.toString()), Optional.empty(), Env.system())) {
      EncryptedBucket bucket =
          new EncryptedBucket(
              store, new BucketEncryptionKey(BucketEncryptionKey.generate()), Env.system());
      assertThatThrownBy(() -> new BucketCapabilityProbe(bucket).probeAndWriteMarker(Duration.ZERO))
          .hasMessageContaining("in an older format");
      assertThatThrownBy(bucket::requireMediumId)
          .hasMessageContaining("does not contain this group's copy");
    }
  }
}
