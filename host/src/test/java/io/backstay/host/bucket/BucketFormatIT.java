package io.backstay.host.bucket;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.bucket.PointIndex;
import io.backstay.bucket.StoredPoint;
import io.backstay.model.BucketAddress;
import io.backstay.seam.Time;
import io.backstay.transfer.Transfer;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A bucket that an earlier build wrote must stay readable (rules Q6, Q7). The recorded directory
 * has a full image and a diff of a volume whose 3 MiB are zero, except for the texts below.
 */
class BucketFormatIT {
  private static final char[] PASSPHRASE = "walnut orbit candle fjord".toCharArray();

  @TempDir Path directory;

  private Path recorded() throws Exception {
    return Path.of(getClass().getResource("/recorded-bucket").toURI());
  }

  private LoneBucket open(char[] passphrase) throws Exception {
    return open(recorded(), passphrase);
  }

  private LoneBucket open(Path place, char[] passphrase) throws Exception {
    var access =
        new LoneBucket.Access(
            BucketAddress.of(place.toString()), Optional.empty(), Optional.empty());
    return LoneBucket.open(access, passphrase, Time.system());
  }

  @Test
  void itsPointsAndItsKitAreRestored() throws Exception {
    ByteBuffer expected =
        ByteBuffer.allocate(3 << 20)
            .put(512, "first".getBytes(UTF_8))
            .put(2 << 20, "gone".getBytes(UTF_8));
    try (LoneBucket bucket = open(PASSPHRASE)) {
      List<StoredPoint> points = bucket.points(Optional.empty()).points();
      assertThat(points).hasSize(2);
      bucket.restore(points.getFirst(), directory.resolve("0"), Transfer.UNHEARD, 0);
      assertThat(directory.resolve("0")).hasBinaryContent(expected.array());
      expected.put(1 << 20, "second".getBytes(UTF_8)).put(2 << 20, new byte[4]);
      bucket.restore(points.getLast(), directory.resolve("1"), Transfer.UNHEARD, 0);
      assertThat(directory.resolve("1")).hasBinaryContent(expected.array());
      assertThat(bucket.kit().content().catalog().orElseThrow().records().protections()).hasSize(1);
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
    try (LoneBucket bucket = open(copy, PASSPHRASE)) {
      PointIndex.Listing whole = bucket.points(Optional.empty());
      StoredPoint first = whole.points().getFirst();
      assertThat(bucket.unrecordedUploadAfter(first, whole)).isEmpty();

      Files.delete(copy.resolve(whole.points().getLast().object().name()));
      assertThat(bucket.unrecordedUploadAfter(first, bucket.points(Optional.empty())))
          .contains(received);

      // Data without a record is not reported if it is older than the point being restored.
      // Retention leaves such data for a while, because it deletes an upload's record first.
      Files.setLastModifiedTime(
          copy.resolve(first.object().name()), FileTime.from(received.plusSeconds(1)));
      PointIndex.Listing later = bucket.points(Optional.empty());
      assertThat(bucket.unrecordedUploadAfter(later.points().getFirst(), later)).isEmpty();
    }
  }

  @Test
  void aWrongPassphraseIsRefused() {
    assertThatThrownBy(() -> open("another one".toCharArray()))
        .hasMessageContaining("wrong passphrase");
  }
}
