package io.backstay.archive.points;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.archive.diffs.DiffGenerator;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.CorruptImageException;
import io.backstay.archive.images.ImageCompactor;
import io.backstay.archive.images.ImageCutInterval;
import io.backstay.archive.images.ImageEditor;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.ImageFixture;
import io.backstay.archive.images.ImageInspector;
import io.backstay.archive.images.ImageRef;
import io.backstay.archive.images.ImageStore;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.images.SectionDraft;
import io.backstay.archive.images.SharedSpaceMeter;
import io.backstay.fake.ProcessDiedError;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.Directory;
import io.backstay.transfer.RangeHash;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Similar images share their sections, and stay independent (rules Z5 and Z6). */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class SharingIT {
  private static final int SIZE = (512 << 10) + 512;
  private static final long CAPACITY = 1 << 30;
  private static final byte[] TEMPLATE = ImageFixture.text(SIZE, 1);

  private Instant now = Instant.parse("2026-01-01T00:00:00Z");
  private HistoryFixture fixture;
  private final DiffGenerator history = new DiffGenerator(new Random(1), 8, 1, 0);
  private final Map<String, byte[]> contents = new TreeMap<>();

  SharingIT() throws Exception {
    history.cuts(2, 1);
  }

  private interface Step {
    void run() throws Exception;
  }

  @BeforeEach
  void start() throws Exception {
    contents.clear();
    fixture = new HistoryFixture(() -> now);
    fixture.disk.capacity(CAPACITY);
    fixture.start();
  }

  @AfterEach
  void stop() throws Exception {
    fixture.scrubber.stop();
    fixture.stop();
  }

  @Test
  void clonesTakeLittleMoreSpaceThanOneImageAndTheirSizesAddUp() throws Exception {
    addClones("a");
    long one = usedBytes();
    addClones("b", "c");

    assertContents();
    assertThat(usedBytes()).isLessThan(one * 3 / 2);
    long charged = 0;
    long onDisk = 0;
    for (ArchiveVolumeMetadata volume : fixture.store.all()) {
      assertThat(images().usage(fixture.store, volume).pendingBytes(volume)).isZero();
      charged +=
          images().usage(fixture.store, volume).fileBytes()
              - images().sharedSpace(volume).savedBytes();
      onDisk += directory(volume.volume(), 0).sizeBytes("000000");
    }
    assertThat(charged).isBetween(onDisk - 3, onDisk);
  }

  @Test
  void aCloneFindsItsTemplateAmongUnrelatedVolumes() throws Exception {
    for (int i = 0; i < 10; i++) add("a" + i, ImageFixture.text(SIZE, 100 + i));
    addClones("b", "c");

    assertThat(links("c")).isEqualTo(2);
    assertThat(links("a5")).isEqualTo(1);
  }

  @Test
  void forgedChecksumsShareOnlyEqualBytes() throws Exception {
    add("a", TEMPLATE);
    add("some-pages", withSameChecksums(65_536));
    add("all-pages", withSameChecksums(4096));
    compact();

    assertContents();
    assertThat(links("some-pages")).isEqualTo(2);
    assertThat(links("all-pages")).isEqualTo(1);
  }

  /** Adding the generator polynomial of CRC32C to data does not change its checksum. */
  private static byte[] withSameChecksums(int stride) {
    ByteBuffer forged = ByteBuffer.wrap(TEMPLATE.clone()).order(ByteOrder.LITTLE_ENDIAN);
    for (int at = 0; at < SIZE; at += stride)
      forged.putLong(at, forged.getLong(at) ^ 0x1_05ec_76f1L);
    assertThat(Payload.checksumsOf(forged))
        .isEqualTo(Payload.checksumsOf(ByteBuffer.wrap(TEMPLATE)));
    return forged.array();
  }

  /** Rule Z13. If words cancel XXH3's secret, their upper halves can be swapped. */
  @Test
  void volumesWithCollidingRangeHashesKeepTheirOwnData() throws Exception {
    ByteBuffer first =
        ByteBuffer.wrap(TEMPLATE.clone())
            .order(ByteOrder.LITTLE_ENDIAN)
            .putLong(0, 0x1_396c_feb8L)
            .putLong(64, 0x2_2c81_017cL);
    ByteBuffer second =
        ByteBuffer.wrap(TEMPLATE.clone())
            .order(ByteOrder.LITTLE_ENDIAN)
            .putLong(0, 0x2_396c_feb8L)
            .putLong(64, 0x1_2c81_017cL);
    assertThat(RangeHash.of(first)).isEqualTo(RangeHash.of(second));
    add("a", first.array());
    add("b", second.array());
    compact();

    assertThat(links("b")).isEqualTo(2);
    assertContents();
  }

  @ParameterizedTest
  @ValueSource(strings = {"a", "b"})
  void eitherTheOwnerOrACloneCanOptOutAndBackIn(String volume) throws Exception {
    addClones("a", "b", "c");

    update(volume, record -> record.withSharing(false));
    compact();
    assertThat(links(volume)).isEqualTo(1);
    assertThat(links("c")).isEqualTo(2);
    assertContents();

    update(volume, record -> record.withSharing(true));
    compact();
    assertThat(links(volume)).isEqualTo(3);
    assertContents();
  }

  @Test
  void optingOutWaitsForSpaceAndSaysSo() throws Exception {
    addClones("a", "b");
    update("b", record -> record.withSharing(false));
    fixture.disk.capacity(usedBytes() + SIZE);

    assertThatThrownBy(this::compact).hasMessageContaining("b: it needs its own copy");
    assertThat(directory("b", 0).list()).doesNotContain("editing");
    assertContents();
  }

  @Test
  void aCleanupThatGivesWayToAChangeOfSettingsIsRepeated() throws Exception {
    addClones("a");
    List<String> clean = directory("a", 0).list();
    for (String leftover : List.of("editing", "000000.tmp"))
      directory("a", 0).writeAtomically(leftover, new byte[0]);
    AtomicInteger checks = new AtomicInteger();
    fixture.disk.beforeEachOperation(operation -> {
      if (operation.endsWith("/editing") && checks.getAndIncrement() == 0)
        assertThatCode(() -> update("a", record -> record.withReplica("a1")))
            .doesNotThrowAnyException();
    });

    ImageCompactor compactor = new ImageCompactor(fixture.context, fixture.store, images());
    compactor.compactAll();
    assertThat(directory("a", 0).list()).contains("editing");
    compactor.compactAll();

    assertThat(directory("a", 0).list()).isEqualTo(clean);
  }

  @Test
  void twoImagesOfAVolumeShareABaseOnlyWhileItHasAnotherArchive() throws Exception {
    addClones("a", "b", "b");
    assertThat(links("a")).isEqualTo(2);

    update("b", record -> record.withReplica("a1"));
    addClones("b");
    assertThat(links("b", 0) + links("b", 1) + links("b", 2)).isGreaterThanOrEqualTo(6);

    update("b", record -> record.withoutServer("a1"));
    compact();
    assertThat(List.of(links("b", 0), links("b", 1), links("b", 2)))
        .containsExactlyInAnyOrder(1, 1, 2);
  }

  @Test
  void aPurgedVolumesBaseIsReplaced() throws Exception {
    addClones("a", "b", "c");
    List<String> before = directory("c", 0).list();
    String trashed = fixture.trash.moveToTrash("a", "delete").volume();
    contents.put(trashed, contents.remove("a"));
    compact();
    assertThat(directory("c", 0).list()).isEqualTo(before);

    purge(trashed);
    assertContents();
    compact();

    assertContents();
    assertThat(links("c")).isEqualTo(2);
    assertThat(directory("b", 0).list()).doesNotContain(before.get(1));
    assertThat(directory("c", 0).list()).doesNotContain(before.get(1));
  }

  @Test
  void theOwnerMayBePurgedAtAnyStepOfSharing() throws Exception {
    for (int step = 0; ; step++) {
      addClones("a");
      add("b", clone("b"));
      AtomicInteger left = new AtomicInteger(step);
      fixture.disk.beforeEachOperation(_ -> {
        if (left.getAndDecrement() == 0)
          assertThatCode(() -> purge("a")).doesNotThrowAnyException();
      });
      compact();
      fixture.disarmCrash();
      if (left.get() >= 0) return;

      assertContents();
      compact();
      assertThat(directory("b", 0).list())
          .as("step %d", step)
          .containsExactly("000000", "map-0", "map-0-copy");
      stop();
      start();
    }
  }

  @Test
  void sharingSurvivesAPowerLossAtAnyStep() throws Exception {
    crashAtEachStep(() -> {
      addClones("a");
      add("c", clone("c"));
    });
  }

  @Test
  void replacingABaseSurvivesAPowerLossAtAnyStep() throws Exception {
    crashAtEachStep(() -> {
      addClones("a", "b", "c");
      purge("a");
    });
  }

  private void crashAtEachStep(Step preparation) throws Exception {
    for (int step = 1; ; step++) {
      preparation.run();
      fixture.crashAt(step, Optional.of(new Random(step)));
      try {
        compact();
      } catch (ProcessDiedError expected) {
        // The next process must finish the work.
      }
      if (!fixture.disarmCrash()) return;
      fixture.reopen();

      assertContents();
      compact();
      assertContents();
      assertThat(links("c")).as("step %d", step).isEqualTo(2);
      assertThat(directory("c", 0).list()).as("step %d", step).hasSize(4);
      stop();
      start();
    }
  }

  @Test
  void damageThatOneReaderFindsInABaseIsRecordedForAllVolumesThatNeedIt() throws Exception {
    addClones("a", "b", "c");
    add("other", ImageFixture.text(SIZE, 2));
    String trashed = fixture.trash.moveToTrash("c", "delete").volume();
    fixture.scrubber.start(Optional.empty());
    ImageInspector.flipBit(fixture.disk, "/state/volumes/a/image-000000", 300_000, 1);

    assertThatThrownBy(() -> read("b")).isInstanceOf(CorruptImageException.class);
    while (!images().suspectSections().isEmpty()) Thread.yield();

    fixture.scrubber.stop();
    fixture.reopen();
    assertThat(fixture.store.all())
        .filteredOn(DamageAssessor::hasKnownDamage)
        .map(ArchiveVolumeMetadata::volume)
        .containsExactly("a", "b", trashed);
  }

  @Test
  void anUnreadableSectionDoesNotStopTheCompactionOfLaterOnes() throws Exception {
    long size = ImageRef.SECTION_BYTES + (1 << 20);
    HistoryFixture.add(fixture.store, "a", size);
    TestImages.add(
        fixture.store,
        "a",
        new ImageCutInterval(history.session(), history.cut(0), history.cut(0)),
        size,
        at -> at % ImageRef.SECTION_BYTES == 0 ? ImageFixture.text(1 << 20, 1) : new byte[1 << 20]);
    long uncompressed = directory("a", 0).sizeBytes("000001");
    fixture.disk.failReads("/state/volumes/a/image-000000/000000", 0, Long.MAX_VALUE);

    assertThatThrownBy(this::compact).isInstanceOf(IOException.class).hasMessageStartingWith("a: ");

    assertThat(directory("a", 0).sizeBytes("000001")).isLessThan(uncompressed);
  }

  @Test
  void aNewBackupDoesNotInheritDamage() throws Exception {
    addClones("a");
    ImageInspector.flipBit(fixture.disk, "/state/volumes/a/image-000000", 300_000, 1);
    addClones("b");

    assertThat(read("b")).isEqualTo(contents.get("b"));
  }

  @Test
  void aFullDiskPurgesADeletedCloneLast() throws Exception {
    addClones("a", "b");
    add("other", ImageFixture.text(SIZE, 2));
    String clone = fixture.trash.moveToTrash("b", "first").volume();
    now = now.plusSeconds(60);
    fixture.trash.moveToTrash("other", "second");

    assertThat(fixture.trash.purgeForSpace()).isTrue();

    assertThat(fixture.store.all())
        .filteredOn(ArchiveVolumeMetadata::isDeleted)
        .map(ArchiveVolumeMetadata::volume)
        .containsExactly(clone);
  }

  @Test
  void aSectionStaysFullAtTheLinkLimit() throws Exception {
    fixture.disk.setLinksMax(2);

    addClones("a", "b", "c");

    assertThat(links("b")).isEqualTo(2);
    assertThat(directory("c", 0).list()).containsExactly("000000", "map-0", "map-0-copy");
    assertThat(compactAndListOperations()).noneMatch(operation -> operation.startsWith("create"));
    assertContents();
  }

  @Test
  void anArchiveCopiedWithoutHardLinksIsCorrectButLarger() throws Exception {
    addClones("a", "b", "c");
    for (Directory image : List.of(directory("b", 0), directory("c", 0)))
      for (String name : image.list()) image.writeAtomically(name, image.read(name));
    fixture.reopen();

    compact();
    assertContents();
    assertThat(fixture.store.all())
        .allMatch(volume -> images().sharedSpace(volume).savedBytes() == 0);

    purge("a");
    compact();
    assertContents();
    assertThat(links("c")).isEqualTo(2);
  }

  @Test
  void optingOutAlsoUndoesSharingThatACrashKeptOutOfTheMap() throws Exception {
    addClones("a", "b");
    update("b", record -> record.withSharing(false));
    compact();
    update("b", record -> record.withSharing(true));
    compactUntilTheMapIsWritten();
    assertThat(links("a")).isEqualTo(2);

    update("b", record -> record.withSharing(false));
    compact();

    assertThat(links("a")).isEqualTo(1);
  }

  @Test
  void optingBackInAfterAnInterruptedOptOutSharesAgain() throws Exception {
    addClones("a", "b");
    update("b", record -> record.withSharing(false));
    compactUntilTheMapIsWritten();
    assertThat(links("a")).isEqualTo(1);

    update("b", record -> record.withSharing(true));
    compact();

    assertThat(links("a")).isEqualTo(2);
  }

  private void compactUntilTheMapIsWritten() throws IOException {
    fixture.disk.beforeEachOperation(operation -> {
      if (operation.endsWith("map-0.tmp")) fixture.disk.killProcess();
    });
    assertThatThrownBy(this::compact).isInstanceOf(ProcessDiedError.class);
    fixture.reopen();
  }

  @Test
  void deletedClonesStillShareAfterTheirOwnerIsPurged() throws Exception {
    addClones("a", "b", "c");
    fixture.trash.moveToTrash("b", "first");
    now = now.plusSeconds(60);
    String last = fixture.trash.moveToTrash("c", "second").volume();

    purge("a");
    compact();

    assertThat(directory(last, 0).linkCount("000000")).isEqualTo(2);
  }

  @Test
  void aPurgedOwnersSpaceIsFreedOnANearlyFullDisk() throws Exception {
    addClones("a", "b");
    purge("a");
    fixture.disk.capacity(usedBytes() + SIZE);

    compact();

    assertThat(directory("b", 0).list()).containsExactly("000000", "map-0", "map-0-copy");
    assertContents();
  }

  @Test
  void aNewCloneFindsABaseThatItsOwnerNoLongerUses() throws Exception {
    addClones("a", "b");
    ImageFiles owner =
        ImageFiles.open(
            fixture.store.ensureVolumeDirectory("a"),
            fixture.store.get("a").images().getFirst().ref());
    try (ImageEditor editor = images().openEditor("a", owner)) {
      try (SectionDraft draft = editor.draft(0, ImageEditor.Layout.FULL)) {
        draft.buffer(0).put(ImageFixture.text(SIZE, 2));
        draft.write(0);
        draft.install();
      }
      editor.commit();
    }

    addClones("c");

    assertThat(links("c")).isEqualTo(2);
  }

  private List<String> compactAndListOperations() throws Exception {
    List<String> operations = new CopyOnWriteArrayList<>();
    fixture.disk.beforeEachOperation(operations::add);
    compact();
    fixture.disarmCrash();
    return operations;
  }

  private static byte[] clone(String volume) {
    byte[] content = TEMPLATE.clone();
    System.arraycopy(ImageFixture.text(4096, volume.hashCode()), 0, content, 8192, 4096);
    return content;
  }

  private void addClones(String... volumes) throws Exception {
    for (String volume : volumes) add(volume, clone(volume));
    compact();
  }

  private void add(String volume, byte[] content) throws Exception {
    HistoryFixture.add(fixture.store, volume, SIZE);
    long gid = fixture.store.get(volume).nextSerial();
    TestImages.add(
        fixture.store,
        volume,
        new ImageCutInterval(history.session(), history.cut(gid), history.cut(gid)),
        SIZE,
        _ -> content);
    contents.put(volume, content);
  }

  private void update(String volume, UnaryOperator<VolumeRecord> change) throws IOException {
    fixture.store.update(
        volume,
        before ->
            before.withNewerRecord(
                before.signed().orElseThrow(), change.apply(before.record().orElseThrow())));
  }

  private void purge(String volume) throws IOException {
    fixture.store.update(volume, ArchiveVolumeMetadata::withoutPoints);
    fixture.histories.writeNotesAndPruneFiles(volume);
    contents.remove(volume);
  }

  private long usedBytes() throws IOException {
    return CAPACITY - fixture.disk.directory("/state").usableBytes();
  }

  private ImageStore images() {
    return fixture.histories.imageStore();
  }

  private void compact() throws Exception {
    new ImageCompactor(fixture.context, fixture.store, images()).compactAll();
    new SharedSpaceMeter(fixture.store, images()).measure();
  }

  private Directory directory(String volume, long serial) {
    return fixture.disk.directory(
        "/state/volumes/%s/%s".formatted(volume, ImageFiles.directoryName(serial)));
  }

  private int links(String volume) throws IOException {
    return links(volume, 0);
  }

  /** The link count of the image's base, or of its only section. */
  private int links(String volume, long serial) throws IOException {
    Directory image = directory(volume, serial);
    return image.linkCount(
        image.list().stream().filter(name -> name.startsWith("000000")).toList().getLast());
  }

  private byte[] read(String volume) throws Exception {
    try (PointImage point = fixture.points.open(volume, 0)) {
      return fixture.read(point);
    }
  }

  private void assertContents() throws Exception {
    for (var volume : contents.entrySet())
      assertThat(Arrays.mismatch(read(volume.getKey()), volume.getValue()))
          .as(volume.getKey())
          .isNegative();
  }
}
