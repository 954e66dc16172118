package io.backstay.archive.images;

import static io.backstay.archive.images.ImageFixture.MIB;
import static io.backstay.archive.images.ImageFixture.PATH;
import static io.backstay.archive.images.ImageFixture.SECTION;
import static io.backstay.archive.images.ImageFixture.random;
import static io.backstay.archive.images.ImageFixture.text;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.MemoryDisk;
import io.backstay.model.Point;
import io.backstay.platform.ChangeStamp;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.wire.PlainVolumeCutFactory;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

/** Rules Z1 and Z4. */
class ImageStoreTest {
  @Test
  void aThinImageOfAnOddSizeHasFilesOnlyForItsData() throws Exception {
    long last = 4L << 40;
    ImageFixture image = new ImageFixture(last + 70_144);
    try (ImageWriter writer = image.store.openWriter(image.files())) {
      for (int i = 0; i < 40; i++) image.write(writer, i * 1000L * SECTION, random(4096, i));
      image.write(writer, last, text(70_144, 1));
      writer.sync();
    }

    image.assertContent();
    assertThat(image.names()).hasSize(41);
    assertThat(image.files().usage().dataBytes()).isEqualTo(40 * 65_536 + 70_144);
  }

  @Test
  void dataThatABackupHadNoTimeForIsCompressedLater() throws Exception {
    ImageFixture image = new ImageFixture(2 * SECTION);
    image.store.compressionBudget.charge(Long.MAX_VALUE / 2);
    image.backUp(0, text(MIB, 1)).backUp(SECTION, random(MIB, 2));
    assertThat(image.files().findSections(SectionMap.Entry::needsCompaction).stream())
        .containsExactly(0);
    assertThat(image.directory().sizeBytes("000000")).isGreaterThan(MIB);

    image.rewrite(0);

    image.assertContent();
    assertThat(image.files().findSections(SectionMap.Entry::needsCompaction).stream()).isEmpty();
    assertThat(image.directory().sizeBytes("000000")).isLessThan(MIB * 6 / 10);
  }

  @Test
  void aResumedBackupReplacesAndZeroesEarlierRanges() throws Exception {
    ImageFixture image =
        new ImageFixture(2 * SECTION).backUp(0, random(MIB, 1)).backUp(MIB, random(MIB, 2));
    try (ImageWriter interrupted = image.store.openWriter(image.files())) {
      image.write(interrupted, 2 * MIB, random(MIB, 3));
      image.write(interrupted, SECTION, random(MIB, 3));
    }
    assertThat(image.read().keySet()).containsExactly(0L, (long) MIB);

    try (ImageWriter writer = image.store.openWriter(image.files())) {
      image.write(writer, 0, random(MIB, 4));
      writer.zero(MIB, 2 * SECTION);
      writer.sync();
    }

    assertThat(image.names()).containsExactly("000000");
    image.expected.tailMap(1L).clear();
    image.assertContent();
    assertThat(image.files().findSections(SectionMap.Entry::needsCompaction).stream())
        .containsExactly(0);
  }

  @Test
  void aFailedFlushIsNeverFollowedByASuccessfulOne() throws Exception {
    ImageFixture image = new ImageFixture(SECTION);
    try (ImageWriter writer = image.store.openWriter(image.files())) {
      image.write(writer, 0, random(4096, 1));
      image.disk.failNextFlush(PATH + "/000000");

      assertThatThrownBy(writer::sync).isInstanceOf(IOException.class);
      assertThatThrownBy(writer::sync).hasMessageContaining("an earlier write");
    }
  }

  @Test
  void aMissingOlderOrForeignSectionIsDamageAndNeverZeroes() throws Exception {
    ImageFixture image =
        new ImageFixture(2 * SECTION).backUp(0, random(4096, 1)).backUp(SECTION, random(4096, 2));
    byte[] older = image.directory().read("000000");
    image.rewrite(0);
    image.rewrite(1);
    ImageFixture other = new ImageFixture(SECTION).backUp(0, random(4096, 1));
    other.rewrite(0);

    for (byte[] wrong :
        List.of(
            older,
            image.directory().read("000001"),
            other.directory().read("000000"),
            new byte[0])) {
      image.directory().writeAtomically("000000", wrong);
      assertThatThrownBy(image::read).isInstanceOf(CorruptImageException.class);
    }
    image.directory().delete("000000");
    assertThatThrownBy(image::read).hasMessageContaining("section 000000");
  }

  @Test
  void anImageIsLostOnlyIfAllOfItsSectionsAre() throws Exception {
    ImageFixture image =
        new ImageFixture(2 * SECTION).backUp(0, random(4096, 1)).backUp(SECTION, random(4096, 2));
    Directory volume = image.disk.directory("/volume");

    image.directory().delete("000000");
    image.store.requireUsable(volume, image.ref);
    image.directory().delete("000001");
    assertThatThrownBy(() -> image.store.requireUsable(volume, image.ref))
        .isInstanceOf(CorruptImageException.class);
  }

  @Test
  void eitherCopyOfATableOrAMapIsEnough() throws Exception {
    for (int copy = 0; copy < 2; copy++) {
      ImageFixture image = new ImageFixture(SECTION).backUp(0, random(MIB, 1));
      image.disk.flipBit(PATH + "/000000", MIB + copy * SectionTable.SIZE_BYTES + 60, 0);
      image.disk.flipBit(PATH + "/" + SectionMap.fileNames(0).get(copy), 36, 0);

      image.assertContent();
      try (StoredImageReader reader = image.store.openReader(image.files())) {
        assertThat(reader.hasBothTables(0)).isFalse();
      }
      assertThat(image.files().repairMaps()).isTrue();
      assertThat(image.directory().read("map-0")).isEqualTo(image.directory().read("map-0-copy"));
    }
  }

  @Test
  void aFlippedBitInARawOrCompressedFrameIsDetected() throws Exception {
    for (byte[] data : List.of(random(MIB, 1), text(MIB, 1))) {
      for (long position : List.of(0L, 70_000L)) {
        ImageFixture image = new ImageFixture(SECTION).backUp(3 * MIB, data);
        image.disk.flipBit(PATH + "/000000", position, 0);

        assertThatThrownBy(image::read)
            .isInstanceOfSatisfying(
                CorruptImageException.class, e -> assertThat(e.offset() / MIB).isEqualTo(3));
      }
    }
  }

  @Test
  void anOrphanIsDeletedOnlyIfNoBackupOrReaderMayUseIt() throws Exception {
    ImageStore store = new ImageStore(Env.system());
    Directory directory = new MemoryDisk().directory("/volume");
    for (int serial = 0; serial < 4; serial++)
      ImageFiles.create(directory, new ImageRef(serial, 1, 4096));
    var partial =
        new PartialImage(
            2, 1, "run", 4096, ChangeStamp.UNKNOWN, 0, 0, Instant.EPOCH, Optional.empty(), 0L);
    ArchiveVolumeMetadata volume = ArchiveVolumeMetadata.empty("vol0").withPartialImage(partial);
    var point =
        new Point(0, Instant.EPOCH, Optional.empty(), true, 4096, 0, Point.ConsistencyProof.FROZEN);
    var read =
        new ImageRecord(
            new ImageRef(1, 1, 4096),
            "run",
            point,
            ImageCutInterval.of(PlainVolumeCutFactory.forPlainVolumePoint(point)));
    AtomicBoolean isRetried = new AtomicBoolean();

    try (var _ = store.readTracker().register("vol0", read, 0)) {
      assertThat(store.deleteOrphans(directory, volume, () -> isRetried.set(true)))
          .containsExactly("image-000000");
    }

    assertThat(isRetried).isTrue();
    assertThat(store.deleteOrphans(directory, volume, () -> {})).containsExactly("image-000001");
    assertThat(directory.list()).containsExactly("image-000002", "image-000003");
  }
}
