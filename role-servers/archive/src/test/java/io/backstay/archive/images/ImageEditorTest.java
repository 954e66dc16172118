package io.backstay.archive.images;

import static io.backstay.archive.images.ImageFixture.MIB;
import static io.backstay.archive.images.ImageFixture.PATH;
import static io.backstay.archive.images.ImageFixture.SECTION;
import static io.backstay.archive.images.ImageFixture.random;
import static io.backstay.archive.images.ImageFixture.text;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.archive.images.ImageEditor.Layout;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** Rules Z2, Z3 and Z7. */
class ImageEditorTest {
  private final ImageFixture image;

  ImageEditorTest() throws Exception {
    image = new ImageFixture(2 * SECTION).backUp(0, random(MIB, 1)).backUp(MIB, text(MIB, 2));
  }

  @Test
  void patchesHoldOnlyTheChangedPagesAndNeverFormAChain() throws Exception {
    image.change(Layout.PATCH, 8192, random(4096, 3));
    List<String> names = image.names();
    image.change(Layout.PATCH, MIB + 4096, new byte[4096]);

    image.assertContent();
    assertThat(image.names()).hasSize(2).isEqualTo(names);
    assertThat(image.directory().sizeBytes("000000"))
        .isEqualTo(2 * 4096 + SectionTable.TRAILER_BYTES);
  }

  @Test
  void aPatchIsOversizedAboveAQuarterOrThreeQuartersIfItsBaseIsShared() throws Exception {
    assertThat(image.change(Layout.PATCH, 0, random(MIB / 2, 3))).isFalse();
    assertThat(image.change(Layout.PATCH, 0, random(MIB / 2 + 4096, 4))).isTrue();

    image.disk.directory("/other").link("base", image.directory(), image.names().getLast());
    assertThat(image.change(Layout.PATCH, 0, random(MIB, 5))).isFalse();
    assertThat(image.change(Layout.PATCH, MIB, random(MIB / 2 + 4096, 6))).isTrue();

    image.rewrite(0);
    image.assertContent();
    assertThat(image.names()).containsExactly("000000");
  }

  @Test
  void aSectionStaysFullIfItCannotBeLinked() throws Exception {
    image.disk.setLinksMax(1);
    image.change(Layout.PATCH, 0, random(4096, 3));

    image.assertContent();
    assertThat(image.names()).containsExactly("000000");
  }

  @Test
  void damagedDataNeverGetsANewChecksum() throws Exception {
    image.disk.flipBit(PATH + "/000000", 100, 0);

    assertThatThrownBy(() -> image.change(Layout.PATCH, 4096, random(4096, 3)))
        .isInstanceOf(CorruptImageException.class);
    assertThatThrownBy(() -> image.rewrite(0)).isInstanceOf(CorruptImageException.class);
    for (Layout layout : List.of(Layout.FULL, Layout.PATCH, Layout.FULL)) {
      image.change(layout, MIB, random(4096, 4));
      assertThatThrownBy(image::read).hasMessageContaining("damaged at offset 0");
    }
  }

  @Test
  void aHashBackupDoesNotTrustAPatchWithoutItsBase() throws Exception {
    image.change(Layout.PATCH, 0, random(4096, 3));
    image.directory().delete(image.names().getLast());

    try (StoredImageReader reader = image.store.openReader(image.files())) {
      assertThatThrownBy(() -> reader.storedChecksums(MIB)).hasMessageContaining("no usable base");
    }
  }

  @Test
  void aSectionThatReadsBackDifferentlyDoesNotReplaceTheOldOne() throws Exception {
    image.disk.beforeEachOperation(operation -> {
      if (operation.startsWith("flush")) image.disk.flipBit(PATH + "/draft.tmp", 100, 0);
    });

    assertThatThrownBy(() -> image.rewrite(0)).hasMessageContaining("reads back differently");
    image.assertContent();
  }

  @Test
  void anOpenReaderFollowsSectionsThatAreReplacedOrDeleted() throws Exception {
    image.backUp(SECTION, random(4096, 3));
    try (StoredImageReader reader = image.store.openReader(image.files())) {
      image.read(reader);
      image.change(Layout.PATCH, 0, random(4096, 4));
      image.change(Layout.PATCH, SECTION, new byte[4096]);

      assertThat(image.read(reader).equals(image.expected)).isTrue();
      assertThat(image.names()).noneMatch(name -> name.startsWith("000001"));
    }
  }

  @Test
  void addedSpaceReadsAsZeroesAndTheOldSizeStaysReadable() throws Exception {
    ImageFixture small = new ImageFixture(70_144).backUp(0, text(70_144, 1));
    var before = Map.copyOf(small.expected);
    try (StoredImageReader old = small.store.openReader(small.files())) {
      small.ref = small.ref.withSize(1L << 40);
      try (ImageEditor editor = small.editor()) {
        editor.growFrom(70_144);
      }
      small.change(Layout.PATCH, 71_168, random(512, 2));

      small.assertContent();
      assertThat(small.read(old).equals(before)).isTrue();
    }
  }

  @Test
  void theBlocksOfACompressedFrameAreReadFromTheDiskOnce() throws Exception {
    image.rewrite(0);
    try (StoredImageReader reader = image.store.openReader(image.files())) {
      ByteBuffer block = ByteBuffer.allocate(Payload.CHECKSUM_BLOCK);
      reader.readBlocks(MIB, block);
      image.disk.failReads(PATH + "/000000", 0, Long.MAX_VALUE);

      reader.readBlocks(MIB + block.limit(), block.clear());

      assertThat(block.flip())
          .isEqualTo(ByteBuffer.wrap(text(MIB, 2), block.limit(), block.limit()));
      assertThatThrownBy(() -> reader.readBlocks(MIB + Pages.FRAME_BYTES, block.clear()))
          .isInstanceOf(IOException.class);
    }
  }

  @Test
  void randomChangesMatchTheModelWhenReadByRangeAndByBlock() throws Exception {
    SplittableRandom random = new SplittableRandom(1);
    for (int round = 0; round < 30; round++) {
      int at = random.nextInt(3 * MIB / 512) * 512;
      int length = Math.min(MIB - at % MIB, 512 << random.nextInt(11));
      byte[] data =
          List.of(new byte[length], text(length, round), random(length, round)).get(round % 3);
      image.change(round % 10 == 9 ? Layout.FULL : Layout.PATCH, at, data);
      image.assertContent();

      try (StoredImageReader reader = image.store.openReader(image.files())) {
        for (var range : image.expected.entrySet()) {
          int from = random.nextInt(Pages.BLOCKS) * Payload.CHECKSUM_BLOCK;
          ByteBuffer block = ByteBuffer.allocate(Payload.CHECKSUM_BLOCK);
          reader.readBlocks(range.getKey() + from, block);
          assertThat(block.flip())
              .isEqualTo(ByteBuffer.wrap(range.getValue().toArray(), from, block.limit()));
        }
      }
    }
  }
}
