package io.backstay.archive.points;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.diffs.DiffGenerator;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.ImageCompactor;
import io.backstay.archive.images.ImageCutInterval;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.ImageFixture;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.images.ImageRef;
import io.backstay.archive.images.ImageStore;
import io.backstay.archive.images.ImageUsage;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.images.SharedSpaceMeter;
import io.backstay.device.FileDirectory;
import io.backstay.model.Cut;
import io.backstay.model.Point;
import io.backstay.platform.BufferPool;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * An image of 100 TiB works in 96 MiB of heap. Its 400 maps are real files that list all 1,638,400
 * sections, but only 200 of these sections have files. That is more than the caches hold. A clone
 * has only those 200.
 */
@Tag("age")
class HugeImageIT {
  private static final long SIZE = 100L << 40;
  private static final long SECTIONS = SIZE / ImageRef.SECTION_BYTES;
  private static final long[] REAL_SECTIONS =
      LongStream.range(0, 200).map(i -> i * (SECTIONS - 1) / 199).toArray();
  private static final byte[] DATA = ImageFixture.text(64 << 10, 1);

  @Test
  void startupSharingSizesAndReadsFitInTheHeap(@TempDir Path directory) throws Exception {
    Path log = directory.resolve("log");
    Process child =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx96m",
                "-XX:MaxDirectMemorySize=216m",
                "-XX:+UseSerialGC",
                "-XX:+ExitOnOutOfMemoryError",
                "--enable-native-access=ALL-UNNAMED",
                "-cp",
                System.getProperty(
                    "surefire.test.class.path", System.getProperty("java.class.path")),
                HugeImageIT.class.getName(),
                Files.createDirectory(directory.resolve("data")).toString())
            .redirectErrorStream(true)
            .redirectOutput(log.toFile())
            .start();
    try {
      assertThat(child.waitFor()).as("%s", Files.readString(log)).isZero();
    } finally {
      child.destroyForcibly();
    }
  }

  public static void main(String[] arguments) throws Exception {
    HistoryFixture fixture = new HistoryFixture();
    fixture.poolRoot = Optional.of(FileDirectory.openOrCreate(Path.of(arguments[0])));
    fixture.start();
    ImageFixture.listAllSections(addVolume(fixture, "a", 1));
    addVolume(fixture, "b", 2);

    fixture.reopen();
    fixture.points.checkFilesIfDue("a");
    assertThat(fixture.points.lostImageTracker().lostImages("a")).isEmpty();

    ImageStore images = fixture.histories.imageStore();
    new ImageCompactor(fixture.context, fixture.store, images).compactAll();

    ArchiveVolumeMetadata huge = fixture.store.get("a");
    ImageUsage usage = images.usage(fixture.store, huge);
    assertThat(usage.dataBytes())
        .isEqualTo(SIZE - (long) REAL_SECTIONS.length * (ImageRef.SECTION_BYTES - DATA.length));
    assertThat(usage.pendingBytes(huge)).isZero();
    long sectionBytes =
        fixture
            .store
            .ensureVolumeDirectory("a")
            .child(ImageFiles.directoryName(0))
            .sizeBytes(ImageFiles.sectionName(0));
    new SharedSpaceMeter(fixture.store, images).measure();
    assertThat(images.sharedSpace(huge).sharedBytes())
        .isEqualTo(REAL_SECTIONS.length * sectionBytes);

    ByteBuffer block = BufferPool.allocateAligned(DATA.length);
    for (String volume : List.of("a", "b"))
      try (PointImage point = fixture.points.open(volume, 0)) {
        for (long section : REAL_SECTIONS) {
          point.readBlocks(section * ImageRef.SECTION_BYTES, block.clear());
          assertThat(block.clear()).isEqualTo(ByteBuffer.wrap(DATA));
        }
      }
    fixture.stop();
  }

  private static ImageFiles addVolume(HistoryFixture fixture, String volume, long id)
      throws Exception {
    DiffGenerator history = new DiffGenerator(new Random(1), 8, 1, 0);
    Cut cut = history.cut(0);
    ImageRef ref = new ImageRef(0, id, SIZE);
    Point point =
        new Point(0, cut.time(), Optional.empty(), true, SIZE, SIZE, Point.ConsistencyProof.FROZEN);
    HistoryFixture.add(fixture.store, volume, SIZE);
    fixture.store.update(
        volume,
        before ->
            before
                .withPendingSession(history.session())
                .withCommittedImage(
                    new ImageRecord(
                        ref, "backup", point, new ImageCutInterval(history.session(), cut, cut))));
    return ImageFixture.createSparse(
        fixture.store.ensureVolumeDirectory(volume), ref, REAL_SECTIONS, DATA);
  }
}
