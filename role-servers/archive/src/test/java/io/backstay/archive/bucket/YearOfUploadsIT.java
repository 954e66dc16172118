package io.backstay.archive.bucket;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.retention.RetentionEvaluator;
import io.backstay.bucket.BucketEncryptionKey;
import io.backstay.bucket.MemoryObjectStore;
import io.backstay.bucket.PieceUploader;
import io.backstay.bucket.StoredPoint;
import io.backstay.model.PointRemovalDecision;
import io.backstay.model.RetentionPolicy;
import java.time.Duration;
import java.time.ZoneOffset;
import java.util.DoubleSummaryStatistics;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * A year of uploads, retention and daily checks, at a small scale (rules Q4, Q10, Q11). The volume
 * has 1,200 blocks, of which 24 change each day, at random. If a block stands for 870 MiB, that is
 * 1 TiB with 20 GiB of changes a day. The printed figures are the basis of the costs in the manual,
 * where a block counts as 54 pieces.
 */
@Tag("campaign")
class YearOfUploadsIT {
  private static final int BLOCKS = 1200;
  private static final int BLOCK_BYTES = 16 << 10;
  private static final int CHANGES_A_DAY = 24;
  private static final int UPLOADS_A_DAY = 4;

  /**
   * A full image and its diffs take about two volumes and cover 50 days. Thirty days of points and
   * forty of locks overlap at most three of them; monthly points add about seven volumes.
   */
  @ParameterizedTest
  @CsvSource({"0, 7", "12, 14"})
  void theStoredDataStopsGrowing(int monthly, int volumesMax) throws Exception {
    TimeSkippingEnv time = new TimeSkippingEnv(1);
    Random random = new Random(1);
    MemoryObjectStore store = new MemoryObjectStore(time::now);
    ModelVolume volume = new ModelVolume(BLOCKS, BLOCK_BYTES, 0);
    ModelArchive archive =
        new ModelArchive(
            store, BucketEncryptionKey.generate(), Duration.ofDays(30), "00000001", volume, time);
    archive.limits = new PieceUploader.Limits(0, 128);
    var policy = new RetentionPolicy(0, Duration.ofDays(2), 0, 30, 0, monthly, 0, ZoneOffset.UTC);
    archive.setRetention(policy);
    for (int block = 0; block < BLOCKS; block++) volume.write(block, block + 1);
    Map<String, Long> requests = new TreeMap<>();
    store.faults =
        (request, name) -> {
          if (!request.startsWith("after"))
            requests.merge(request + " " + name.split("[/-]")[0], 1L, Long::sum);
        };
    DoubleSummaryStatistics stored = new DoubleSummaryStatistics();
    for (int day = 0; day < 365; day++) {
      archive.withObjectStore(objects -> {
        for (int upload = 0; upload < UPLOADS_A_DAY; upload++) {
          for (int i = 0; i < CHANGES_A_DAY / UPLOADS_A_DAY; i++)
            volume.write(random.nextInt(BLOCKS), random.nextInt() | 1);
          volume.cut(time.now(), true);
          archive.upload(objects);
          time.sleep(Duration.ofDays(1).dividedBy(UPLOADS_A_DAY));
        }
        objects.renewLocks(objects.writer().retention(time.now()).retainedIds());
        objects.applyRetention(time.now());
      });
      Set<Long> kept = new HashSet<>();
      for (PointRemovalDecision decision :
          RetentionEvaluator.decide(policy, volume.pointsFrom(0), _ -> false))
        if (decision.isRetained()) kept.add(decision.gid());
      volume.remove(point -> !kept.contains(point.gid()));
      SeriesMetadataStore.Summary summary = archive.series().summary();
      stored.accept(
          (summary.neededBytes() + summary.expiredBytes()) / (double) (BLOCKS * BLOCK_BYTES));
    }
    List<StoredPoint> points = archive.listPoints();
    double download =
        points.stream().mapToLong(StoredPoint::downloadBytes).max().orElseThrow()
            / (double) (BLOCKS * BLOCK_BYTES);
    System.out.printf(
        "%d monthly points: %.2f volumes stored on average, %.2f at most; a restore downloads at most %.2f; requests: %s%n",
        monthly, stored.getAverage(), stored.getMax(), download, requests);
    assertThat(stored.getMax()).isLessThan(volumesMax);
    assertThat(download).isLessThan(2.1);
    archive.assertRestores(points.getFirst());
    archive.assertRestores(points.getLast());
  }
}
