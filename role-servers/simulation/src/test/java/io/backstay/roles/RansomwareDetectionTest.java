package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.ImageRecord;
import io.backstay.model.Point;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.BlockDevice;
import io.backstay.space.ReserveBackedDirectory;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Each full backup is compared with the previous point, to detect an encrypted volume (rule U14).
 */
@Timeout(60)
class RansomwareDetectionTest {
  private static final int BYTES = 8 * MIB;

  @RegisterExtension final InMemoryGroup group = new InMemoryGroup();

  @BeforeEach
  void backUpText() throws Exception {
    group.start();
    group.addVolume(BYTES, 1);
    backUp(text('a'), 2);
  }

  private static byte[] text(char letter) {
    byte[] text = new byte[BYTES];
    Arrays.fill(text, (byte) letter);
    return text;
  }

  private static byte[] encrypted(int bytes) {
    byte[] data = text('a');
    byte[] random = new byte[bytes];
    new Random(1).nextBytes(random);
    System.arraycopy(random, 0, data, 0, bytes);
    return data;
  }

  private Point backUp(byte[] content, int epoch) throws Exception {
    try (BlockDevice device = group.storage.disk.devices().openWritable(InMemoryGroup.SOURCE)) {
      InMemoryGroup.write(device, content);
    }
    group.backUp("r%d/backup".formatted(epoch), epoch);
    return group.points().getLast();
  }

  private ImageRecord newest() throws Exception {
    var store =
        new VolumeMetadataStore<>(
            ReserveBackedDirectory.wrap(group.archive.disk.directory("/state"), 0),
            ArchiveVolumeMetadata.class,
            ArchiveVolumeMetadata::empty);
    store.loadAll();
    List<ImageRecord> images = store.get("vol0").images();
    return images.getLast();
  }

  @Test
  void encryptionOfMostOfAVolumeIsDetected() throws Exception {
    Point before = group.points().getLast();
    backUp(encrypted(6 * MIB), 3);
    assertThat(newest().rewrittenSince()).contains(before.time());
  }

  @Test
  void aSmallEncryptedPartOrNewTextIsNotFlagged() throws Exception {
    assertThat(newest().rewrittenSince()).isEmpty();
    backUp(encrypted(2 * MIB), 3);
    assertThat(newest().rewrittenSince()).isEmpty();
    backUp(text('b'), 4);
    assertThat(newest().rewrittenSince()).isEmpty();
  }
}
