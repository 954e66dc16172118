package io.backstay.archive.ingest;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.diffs.DiffGenerator;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.PartialImage;
import io.backstay.archive.points.ArchiveContext;
import io.backstay.archive.points.DiffStoreRegistry;
import io.backstay.fake.MemoryDisk;
import io.backstay.model.Point;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.ChangeStamp;
import io.backstay.platform.Env;
import io.backstay.wire.ImageSource;
import io.backstay.wire.Message;
import java.io.IOException;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;

class ImageIngestTest {
  private static final int SIZE_BYTES = 4096;

  /**
   * Found by seed 2000295 of FlowSimulationIT: a backup resumed a replication's image, and the
   * replication then committed the backup's newer data as its old point.
   */
  @Test
  void aBackupAndAReplicationResumeOnlyTheirOwnImages() throws Exception {
    DiffGenerator history = new DiffGenerator(new Random(1), SIZE_BYTES / 512, 1, 0);
    var origin = new Message.ImageLogStart(history.session(), history.lastCut());
    Point point =
        new Point(
            0,
            DiffGenerator.BEGIN,
            Optional.empty(),
            true,
            SIZE_BYTES,
            SIZE_BYTES,
            Point.ConsistencyProof.FROZEN);
    Message.OpenImage backup = open("session 1", new ImageSource.Logged(origin));
    Message.OpenImage replication =
        open("point 0", new ImageSource.Replica(origin, point, Optional.empty()));

    assertThat(resumes(backup, backup)).isTrue();
    assertThat(resumes(replication, replication)).isTrue();
    assertThat(resumes(backup, replication)).isFalse();
    assertThat(resumes(replication, backup)).isFalse();
  }

  private static Message.OpenImage open(String stamp, ImageSource source) {
    return new Message.OpenImage(
        "run", "vol0", 1, SIZE_BYTES, new ChangeStamp(stamp), source, Optional.empty());
  }

  private static boolean resumes(Message.OpenImage next, Message.OpenImage interrupted)
      throws IOException {
    var store =
        new VolumeMetadataStore<>(
            new MemoryDisk().directory("/state"),
            ArchiveVolumeMetadata.class,
            ArchiveVolumeMetadata::empty);
    DiffStoreRegistry diffStores = new DiffStoreRegistry(store, Env.system());
    try {
      return ImageIngest.of(new ArchiveContext(null, store, diffStores, null), next)
          .isStillValid(PartialImage.initial(0, 1, interrupted, DiffGenerator.BEGIN));
    } finally {
      diffStores.stop();
    }
  }
}
