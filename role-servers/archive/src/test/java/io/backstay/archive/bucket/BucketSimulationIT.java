package io.backstay.archive.bucket;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.bucket.BucketEncryptionKey;
import io.backstay.bucket.BucketException;
import io.backstay.bucket.EncryptedBucket;
import io.backstay.bucket.MemoryObjectStore;
import io.backstay.bucket.ObjectRef;
import io.backstay.bucket.ObjectStore;
import io.backstay.bucket.SeriesName;
import io.backstay.bucket.StoredPoint;
import io.backstay.fake.CaseSampler;
import io.backstay.fake.MemoryDisk;
import io.backstay.fake.ProcessDiedError;
import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.GroupHistory;
import io.backstay.model.Point;
import io.backstay.model.RetentionPolicy;
import java.io.IOException;
import java.time.Duration;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Two histories of a group write to one store for a year. The store loses answers, lists too little
 * and expires objects, and the archives die at any request. No kept point may be lost unnoticed,
 * and no garbage may stay (rules Q4, Q5, Q8, Q10, Q11).
 *
 * <p>Pieces are uploaded by real threads, whose timing decides which request fails and what each
 * object is named. Two runs of one seed can therefore differ. To reproduce a failure, repeat its
 * seed in {@link #seeds}.
 */
@Tag("campaign")
class BucketSimulationIT {
  private static final int RANGES = 6;
  private static final int STEPS = 120;

  static LongStream seeds() {
    return CaseSampler.ofSeeds(1, 2, 300);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void noRetainedPointIsLostUnnoticedAndNoGarbageStays(long seed) throws Exception {
    new World(seed).run();
  }

  private static final class World {
    private final Random random;
    private final TimeSkippingEnv time;
    private final MemoryObjectStore store;
    private final List<ModelArchive> archives = new ArrayList<>();
    private final boolean isLocked;
    private final RetentionPolicy policy;

    /** The names of the objects that the store has expired. */
    private final Set<String> expired = new HashSet<>();

    World(long seed) throws IOException {
      this.random = new Random(seed);
      this.time = new TimeSkippingEnv(seed);
      this.store = new MemoryObjectStore(time::now);
      this.isLocked = seed % 2 == 0;
      this.policy =
          new RetentionPolicy(
              2, Duration.ZERO, 0, random.nextInt(5), 0, random.nextInt(4), 0, ZoneOffset.UTC);
      Bytes key = BucketEncryptionKey.generate();
      for (int i = 0; i < 2; i++) {
        var volume = new ModelVolume(RANGES, 1024, i * GroupHistory.ABOVE_PARENT);
        archives.add(
            new ModelArchive(
                store, key, Duration.ofDays(isLocked ? 30 : 0), "0000000" + i, volume, time));
        archives.get(i).setRetention(policy);
        volume.cut(time.now(), true);
      }
    }

    void run() throws Exception {
      for (int step = 0; step < STEPS; step++) {
        time.sleep(Duration.ofHours(1 + random.nextInt(140)));
        ModelArchive archive = archives.get(random.nextInt(2));
        changeVolume(archive.volume);
        if (!isLocked && random.nextInt(25) == 0) expireSomething();
        actWithFaults(archive);
        if (step % 20 == 19) assertRetainedPointsRestoreOrAreReported(archive);
      }
      for (ModelArchive archive : archives) {
        finishUploading(archive);
        assertRetainedPointsRestoreOrAreReported(archive);
      }
      time.sleep(Duration.ofDays(41));
      for (ModelArchive archive : archives) {
        archive.check(1);
        archive.upload();
        time.sleep(Duration.ofDays(41));
        archive.applyRetention();
        assertThat(archive.series().summary().newest().map(Point::gid))
            .contains(archive.volume.pointsFrom(0).getLast().gid());
        assertRetainedPointsRestoreOrAreReported(archive);
        assertNoGarbage(archive);
      }
    }

    private void changeVolume(ModelVolume volume) {
      for (int points = random.nextInt(3); points > 0; points--) {
        for (int writes = random.nextInt(RANGES); writes > 0; writes--)
          volume.write(random.nextInt(RANGES), random.nextInt(5) == 0 ? 0 : random.nextInt());
        volume.cut(time.now(), random.nextBoolean());
        time.sleep(Duration.ofMinutes(1));
      }
      if (random.nextInt(10) == 0) volume.expireHolds();
      volume.remove(_ -> random.nextInt(12) == 0);
    }

    private void expireSomething() {
      List<ObjectStore.Entry> all =
          store.entries(random.nextBoolean() ? EncryptedBucket.PIECES : EncryptedBucket.RECORDS);
      if (all.isEmpty()) return;
      ObjectRef object = all.get(random.nextInt(all.size())).object();
      store.expire(object);
      expired.add(object.name());
    }

    private void actWithFaults(ModelArchive archive) throws Exception {
      String series = archive.series().name().id();
      MemoryDisk.Mount process = archive.disk.current();
      AtomicInteger untilFault =
          new AtomicInteger(random.nextInt(3) == 0 ? random.nextInt(40) : -1);
      AtomicInteger untilOmission =
          new AtomicInteger(random.nextInt(4) == 0 ? random.nextInt(30) : -1);
      boolean dies = random.nextBoolean();
      Set<String> ownProbes = ConcurrentHashMap.newKeySet();
      store.omits = _ -> untilOmission.getAndDecrement() == 0;
      store.faults =
          (request, name) -> {
            if (request.equals("put") && name.startsWith(EncryptedBucket.PROBES))
              ownProbes.add(name);
            if (request.equals("delete") && !ownProbes.contains(name))
              assertThat(name).as("a deleted object").contains(series);
            if (untilFault.getAndDecrement() != 0) return;
            if (dies) process.die();
            throw new BucketException(ErrorInfo.of(ErrorCode.UNREACHABLE, "the answer was lost"));
          };
      try {
        switch (random.nextInt(4)) {
          case 0 -> archive.applyRetention();
          case 1 -> archive.check(0.1);
          default -> archive.upload();
        }
      } catch (BucketException | BackstayException | ProcessDiedError e) {
        // The next step continues from whatever is durable.
      }
      store.omits = _ -> false;
      store.faults = (_, _) -> {};
      archive.disk.powerLoss(random);
      archive.restart();
    }

    /**
     * Uploads the remaining points. One attempt may fail, but only because the store has deleted an
     * object that belongs to an interrupted upload.
     */
    private void finishUploading(ModelArchive archive) throws Exception {
      try {
        archive.upload();
      } catch (BucketException e) {
        assertThat(expired).as("the cause of %s", e).anyMatch(e.getMessage()::contains);
        archive.upload();
      }
    }

    private void assertRetainedPointsRestoreOrAreReported(ModelArchive archive) throws Exception {
      archive.check(0);
      UploadGraph uploads = archive.series().readUploads();
      Map<String, StoredPoint> listed =
          archive.listPoints().stream()
              .collect(Collectors.toMap(point -> point.record().id(), point -> point));
      for (UploadRecord upload : uploads.inState(UploadRecord.State.STORED)) {
        if (uploads.chainInfos().get(upload.id()).isIntact()) {
          assertThat(listed).containsKey(upload.id());
          archive.assertRestores(listed.get(upload.id()));
        } else {
          assertThat(uploads.chain(upload))
              .as("only the store may cause damage")
              .anyMatch(record ->
                  record
                      .damage()
                      .filter(found -> expired.contains(found.object().name()))
                      .isPresent());
        }
      }
      // A reader may also find records that the archive has not confirmed, but never wrong bytes.
      for (StoredPoint point : listed.values()) {
        try {
          archive.assertRestores(point);
        } catch (BucketException e) {
          assertThat(expired).contains(e.damagedObject().orElseThrow().name());
        }
      }
    }

    private void assertNoGarbage(ModelArchive archive) throws IOException {
      Set<String> wanted = archive.retainedIds();
      assertThat(archive.series().readUploads().all())
          .extracting(UploadRecord::id)
          .containsExactlyInAnyOrderElementsOf(wanted);
      SeriesName name = archive.series().name();
      for (String prefix : List.of(name.piecePrefix(), name.recordPrefix()))
        for (ObjectStore.Entry entry : store.entries(prefix))
          assertThat(wanted)
              .as("the upload of " + entry)
              .contains(entry.object().name().substring(prefix.length()).split("/")[0]);
    }
  }
}
