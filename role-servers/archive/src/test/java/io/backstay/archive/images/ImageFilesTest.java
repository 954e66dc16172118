package io.backstay.archive.images;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.MemoryDisk;
import io.backstay.platform.ChangeStamp;
import io.backstay.platform.Directory;
import java.time.Instant;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class ImageFilesTest {
  /**
   * A backup that starts right after another one creates its files while unneeded files are being
   * deleted. Regression test: its point was listed as restorable, but its data was gone.
   */
  @Test
  void theFilesOfABackupThatHasJustStartedAreNotDeleted() throws Exception {
    Directory directory = new MemoryDisk().directory("/volume");
    for (String name : new String[] {"image-000001.raw", "image-000002.raw", "image-000003.raw"})
      directory.openForAppend(name).close();
    PartialImage second =
        new PartialImage(
            2, "run", 4096, ChangeStamp.UNKNOWN, 0, 0, Instant.EPOCH, Optional.empty(), 0L);
    ArchiveVolumeMetadata before = ArchiveVolumeMetadata.empty("vol0").withPartialImage(second);
    assertThat(ImageFiles.deleteOrphans(directory, before)).containsExactly("image-000001.raw");
    assertThat(directory.list()).containsExactly("image-000002.raw", "image-000003.raw");
  }
}
