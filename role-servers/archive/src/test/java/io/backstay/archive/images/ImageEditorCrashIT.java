package io.backstay.archive.images;

import static io.backstay.archive.images.ImageFixture.MIB;
import static io.backstay.archive.images.ImageFixture.SECTION;
import static io.backstay.archive.images.ImageFixture.random;
import static io.backstay.archive.images.ImageFixture.text;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.images.ImageEditor.Layout;
import io.backstay.fake.ProcessDiedError;
import io.backstay.model.Bytes;
import java.io.IOException;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Cuts the power before each disk operation of each kind of change (rules Z3, Z4 and Z7). */
class ImageEditorCrashIT {
  private static final int SEEDS = 3;

  private interface Change {
    void makeIn(ImageFixture image) throws Exception;
  }

  @Test
  void aFullSectionBecomesAPatch() throws Exception {
    crashAtEachStep(_ -> {}, image -> image.change(Layout.PATCH, 0, random(4096, 2)), 2);
  }

  @Test
  void aPatchBecomesAFullSection() throws Exception {
    crashAtEachStep(
        ImageEditorCrashIT::patch, image -> image.change(Layout.FULL, 0, random(4096, 2)), 1);
  }

  @Test
  void aPatchBecomesAHole() throws Exception {
    crashAtEachStep(
        ImageEditorCrashIT::patch, image -> image.change(Layout.PATCH, 0, new byte[MIB]), 0);
  }

  @Test
  void aHoleBecomesASection() throws Exception {
    crashAtEachStep(_ -> {}, image -> image.change(Layout.FULL, SECTION, random(512, 2)), 2);
  }

  @Test
  void aBackupAppendsToASection() throws Exception {
    crashAtEachStep(_ -> {}, image -> image.backUp(0, random(4096, 2)), 1);
  }

  private static void patch(ImageFixture image) throws IOException {
    image.change(Layout.PATCH, 8192, random(4096, 3));
  }

  /** The old or the new content must remain, and repeating the change must leave no extra file. */
  private static void crashAtEachStep(Change preparation, Change change, int files)
      throws Exception {
    boolean isDone = false;
    for (int run = 0; !isDone || run % SEEDS != 0; run++) {
      ImageFixture image = new ImageFixture(SECTION + 512).backUp(0, text(65_536, 1));
      preparation.makeIn(image);
      Map<Long, Bytes> before = Map.copyOf(image.expected);
      isDone = completesWithin(run / SEEDS, image, change);
      image.disk.powerLoss(new SplittableRandom(run));

      Map<Long, Bytes> found = image.read();
      assertThat(found.equals(image.expected) || !isDone && found.equals(before))
          .as("run %d", run)
          .isTrue();

      change.makeIn(image);
      assertThat(image.names()).as("run %d", run).hasSize(files);
      image.directory().delete(SectionMap.fileNames(0).get(run % 2));
      image.assertContent();
    }
  }

  private static boolean completesWithin(int steps, ImageFixture image, Change change)
      throws Exception {
    AtomicInteger left = new AtomicInteger(steps);
    image.disk.beforeEachOperation(operation -> {
      if (!operation.startsWith("read") && left.getAndDecrement() == 0) image.disk.killProcess();
    });
    try {
      change.makeIn(image);
      return true;
    } catch (ProcessDiedError e) {
      return false;
    } finally {
      image.disk.beforeEachOperation(_ -> {});
    }
  }
}
