package io.backstay.archive.bucket;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.bucket.BucketEncryptionKey;
import io.backstay.bucket.BucketException;
import io.backstay.bucket.EncryptedBucket;
import io.backstay.bucket.MemoryObjectStore;
import io.backstay.bucket.ObjectRef;
import io.backstay.bucket.ObjectStore;
import io.backstay.bucket.PointUploads;
import io.backstay.bucket.StoredPoint;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.RetentionPolicy;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** One archive and a fake of the store (rules Q4, Q5, Q6, Q8, Q9, Q10, Q11). */
class SeriesMetadataStoreIT {
  private static final Duration LOCK = Duration.ofDays(30);
  private static final int RANGES = 8;

  private final TimeSkippingEnv time = new TimeSkippingEnv(1);
  private final AtomicReference<Duration> skew = new AtomicReference<>(Duration.ZERO);
  private final MemoryObjectStore store = new MemoryObjectStore(() -> time.now().plus(skew.get()));
  private final ModelVolume volume = new ModelVolume(RANGES, 1024, 0);
  private ModelArchive archive;
  private int seeds;

  private void begin(Duration lock) throws Exception {
    archive =
        new ModelArchive(store, BucketEncryptionKey.generate(), lock, "00000001", volume, time);
    for (int range = 0; range < RANGES; range++) volume.write(range, ++seeds);
    volume.cut(time.now(), true);
  }

  /** Changes one range after this time, and uploads the new point. */
  private void next(Duration after) throws Exception {
    time.sleep(after);
    volume.write(seeds % RANGES, ++seeds);
    volume.cut(time.now(), true);
    archive.upload();
  }

  private static RetentionPolicy keeping(int last, int monthly) {
    return new RetentionPolicy(last, Duration.ZERO, 0, 0, 0, monthly, 0, ZoneOffset.UTC);
  }

  private List<ObjectRef> objects(String prefix) {
    return store.entries(prefix).stream().map(ObjectStore.Entry::object).toList();
  }

  private ObjectRef aPiece() throws IOException {
    try (SeriesMetadataStore.Writer writer = archive.series().tryOpenWriter().orElseThrow()) {
      return writer
          .loadWithPieces(writer.uploads().all().getFirst())
          .record()
          .pieces()
          .latest()
          .getFirst();
    }
  }

  private static BucketException outage() {
    return new BucketException(ErrorInfo.of(ErrorCode.UNREACHABLE, "down"));
  }

  @Test
  void theKitIsStoredBeforeAnyDataAndTheRecordAfterIt() throws Exception {
    begin(LOCK);
    List<String> kinds = new ArrayList<>();
    store.faults =
        (request, name) -> {
          if (request.equals("put")) kinds.add(name.split("/")[0]);
        };
    archive.upload();
    assertThat(kinds.stream().distinct()).containsExactly("kits", "pieces", "records");
    assertThat(kinds.getLast()).isEqualTo("records");
  }

  @Test
  void noDataIsUploadedIfTheKitDoesNotReadBack() throws Exception {
    begin(LOCK);
    store.faults =
        (request, name) -> {
          if (request.equals("after put"))
            store.corrupt(objects(name).getFirst(), content -> content.put(0, (byte) 0));
        };
    assertThatThrownBy(archive::upload).hasMessageContaining("does not return what was uploaded");
    assertThat(objects(EncryptedBucket.PIECES)).isEmpty();
  }

  @Test
  void neitherNamesNorContentsRevealTheVolume() throws Exception {
    begin(LOCK);
    archive.upload();
    byte[] data = new byte[16];
    new SplittableRandom(1).nextBytes(data);
    for (ObjectRef object : objects(""))
      assertThat(object.name() + StandardCharsets.ISO_8859_1.decode(store.content(object)))
          .doesNotContain("vol0", new String(data, StandardCharsets.ISO_8859_1));
  }

  @Test
  void anInterruptedUploadResumesAfterAPowerLoss() throws Exception {
    begin(LOCK);
    AtomicInteger puts = new AtomicInteger();
    uploadAllButTheRecord();
    assertThat(archive.listPoints()).isEmpty();
    archive.disk.powerLoss(new Random(1));
    archive.restart();
    store.faults = (request, _) -> puts.addAndGet(request.equals("put") ? 1 : 0);
    archive.upload();
    assertThat(puts).as("only the record is left to upload").hasValue(1);
    archive.assertRestores(archive.listPoints().getFirst());
  }

  @Test
  void aPieceThatExpiresDuringAnInterruptionIsReportedAndUploadedAgain() throws Exception {
    begin(Duration.ZERO);
    uploadAllButTheRecord();
    store.expire(aPiece());

    assertThatThrownBy(archive::upload).hasMessageContaining("did not keep an uploaded piece");
    assertThat(archive.listPoints()).isEmpty();

    archive.upload();
    archive.assertRestores(archive.listPoints().getFirst());
  }

  private void uploadAllButTheRecord() {
    store.faults =
        (request, name) -> {
          if (request.equals("put") && name.startsWith(EncryptedBucket.RECORDS)) throw outage();
        };
    assertThatThrownBy(archive::upload).hasMessage("down");
    store.faults = (_, _) -> {};
  }

  @Test
  void ofALogOnlySnapshotsAndTheLastPointOfEachDayAreUploaded() throws Exception {
    begin(LOCK);
    for (int hour = 1; hour <= 30; hour++) {
      time.sleep(Duration.ofHours(1));
      volume.write(hour % RANGES, ++seeds);
      volume.cut(time.now(), hour == 5);
    }
    archive.upload();
    assertThat(archive.listPoints())
        .extracting(point -> point.point().gid())
        .containsExactly(0L, 5L, 23L, 30L);
    for (StoredPoint point : archive.listPoints()) archive.assertRestores(point);
  }

  @Test
  void aVmStaysRestorableIfOneDiskMissedTheLastBackupOfAMonth() throws Exception {
    begin(Duration.ZERO);
    archive.setRetention(keeping(1, 12));
    var otherDisk = new ModelVolume(RANGES, 1024, 0);
    otherDisk.cut(time.now(), true);
    for (int day = 1; day <= 45; day++) {
      next(Duration.ofDays(1));
      if (day != 30) otherDisk.cut(time.now(), true);
    }
    archive.uploadSibling(otherDisk);

    time.sleep(Duration.ofDays(10));
    archive.applyRetention();

    assertThat(archive.listPoints())
        .as("30 and 31 January")
        .extracting(point -> point.point().gid())
        .contains(29L, 30L);
  }

  @Test
  void aMonthlyPointOutlivesTheOtherPointsOfItsMonth() throws Exception {
    begin(Duration.ZERO);
    archive.setRetention(keeping(1, 12));
    for (int day = 1; day <= 75; day++) next(Duration.ofDays(1));
    archive.applyRetention();
    List<StoredPoint> beforeMarch =
        archive.listPoints().stream().filter(point -> point.point().gid() < 59).toList();
    assertThat(beforeMarch)
        .as("the first point, 31 January and 28 February")
        .extracting(point -> point.point().gid())
        .containsExactly(0L, 30L, 58L);
    for (StoredPoint point : beforeMarch) archive.assertRestores(point);
  }

  @ParameterizedTest
  @ValueSource(strings = {"missing", "truncated", "flipped", "replaced", "cold"})
  void aDamagedPieceIsFoundAndTheNextPointIsAFullImage(String damage) throws Exception {
    begin(Duration.ZERO);
    next(Duration.ofHours(1));
    ObjectRef piece = aPiece();
    ObjectRef other =
        objects(EncryptedBucket.PIECES).stream()
            .filter(ref -> ref.bytes() == piece.bytes() && !ref.equals(piece))
            .findFirst()
            .orElseThrow();
    ByteBuffer foreign = store.content(other);
    switch (damage) {
      case "missing" -> store.expire(piece);
      case "truncated" -> store.corrupt(piece, content -> content.limit(content.limit() - 1));
      case "flipped" ->
          store.corrupt(piece, content -> content.put(500, (byte) (content.get(500) ^ 1)));
      case "replaced" -> store.corrupt(piece, _ -> foreign);
      default -> store.moveToColdStorage(piece);
    }
    assertThatThrownBy(() -> archive.assertRestores(archive.listPoints().getLast()))
        .isInstanceOf(BucketException.class)
        .hasMessageContaining(piece.name());
    archive.check(1);
    assertThat(archive.series().summary().damage())
        .hasValueSatisfying(found -> assertThat(found.ofNewest()).isTrue());
    archive.check(0);
    assertThat(archive.series().summary().points())
        .as("intact points after a check without a sample")
        .isZero();
    archive.upload();
    List<StoredPoint> all = archive.listPoints();
    StoredPoint damaged =
        all.stream().filter(point -> point.base().isPresent()).findFirst().orElseThrow();
    assertThat(PointUploads.collectForSamePoint(damaged, all).all()).hasSize(2);
    PointUploads.collectForSamePoint(damaged, all).downloadFirstUndamaged(archive::assertRestores);
  }

  @Test
  void nothingIsDeletedWhileTheListingLacksAKnownRecord() throws Exception {
    begin(Duration.ZERO);
    archive.setRetention(keeping(1, 0));
    for (int month = 0; month < 9; month++) {
      next(Duration.ofDays(31));
      volume.expireHolds();
      volume.cut(time.now(), false);
      volume.remove(_ -> true);
    }
    List<ObjectRef> before = objects("");
    store.omits = objects(EncryptedBucket.RECORDS).getFirst()::equals;
    assertThatThrownBy(archive::applyRetention).hasMessageContaining("listing is incomplete");
    assertThat(objects("")).isEqualTo(before);
    store.omits = _ -> false;
    archive.applyRetention();
    assertThat(objects("")).hasSizeLessThan(before.size());
  }

  @Test
  void aLostRecordIsUploadedAgain() throws Exception {
    begin(Duration.ZERO);
    next(Duration.ofHours(1));
    store.expire(archive.listPoints().getFirst().object());
    assertThat(archive.listPoints()).isEmpty();
    archive.check(0);
    archive.assertRestores(archive.listPoints().getLast());
  }

  @Test
  void anIntruderCanNeitherDeleteNorHideNorReplaceAnOldRetainedPoint() throws Exception {
    begin(LOCK);
    next(Duration.ofHours(1));
    for (int day = 0; day < 100; day++) {
      time.sleep(Duration.ofDays(1));
      archive.check(0);
    }
    time.sleep(LOCK.minusHours(1));
    for (ObjectRef object : objects("")) {
      store.delete(object);
      store.put(object.name(), UTF_8.encode("forged"), Optional.empty());
      store.addDeleteMarker(object.name());
    }
    assertThat(archive.listPoints()).hasSize(2);
    for (StoredPoint point : archive.listPoints()) archive.assertRestores(point);
    assertThat(
            EncryptedBucket.downloadRaw(
                store,
                EncryptedBucket.listFirstVersions(store, EncryptedBucket.KITS).getFirst().object()))
        .asString(UTF_8)
        .isEqualTo("a kit");
  }

  @Test
  void locksAreExtendedOncePerStep() throws Exception {
    begin(LOCK);
    archive.upload();
    String piece = aPiece().name();
    AtomicInteger extensions = new AtomicInteger();
    store.faults =
        (request, name) ->
            extensions.addAndGet(request.equals("lock") && name.equals(piece) ? 1 : 0);
    for (int day = 0; day < 35; day++) {
      time.sleep(Duration.ofDays(1));
      archive.check(0);
    }
    assertThat(extensions).hasValue(3);
  }

  @Test
  void noLockIsSetWhileTheClocksDisagree() throws Exception {
    begin(LOCK);
    skew.set(Duration.ofMinutes(-6));
    assertThatThrownBy(archive::upload)
        .hasMessageContaining("clocks of the archive and the store disagree");
    assertThat(objects(EncryptedBucket.PIECES)).isEmpty();
  }

  @Test
  void aReplacedPolicyKeepsItsPointsForAWeek() throws Exception {
    begin(Duration.ZERO);
    archive.setRetention(keeping(100, 0));
    for (int day = 1; day <= 45; day++) next(Duration.ofDays(1));
    archive.setRetention(keeping(1, 0));
    archive.applyRetention();
    assertThat(archive.series().summary().points()).isEqualTo(46);
    time.sleep(Duration.ofDays(8));
    archive.applyRetention();
    assertThat(archive.series().summary().points()).isLessThan(20);
  }

  @Test
  void aDeniedDeletionIsAnErrorAndIsRepeatedLater() throws Exception {
    begin(Duration.ZERO);
    archive.setRetention(keeping(1, 12));
    for (int day = 1; day <= 45; day++) next(Duration.ofDays(1));
    int before = objects(EncryptedBucket.PIECES).size();

    store.allowsDeletion = false;
    assertThatThrownBy(archive::applyRetention).hasMessageContaining("refuses to delete");

    store.allowsDeletion = true;
    archive.check(0);
    archive.applyRetention();
    assertThat(objects(EncryptedBucket.PIECES)).hasSizeLessThan(before);
  }

  @Test
  void aDiffIsNeverBasedOnAPointThatTheStoreHasJustLost() throws Exception {
    begin(Duration.ZERO);
    archive.upload();
    store.expire(aPiece());

    next(Duration.ofHours(1));

    archive.assertRestores(archive.listPoints().getLast());
  }
}
