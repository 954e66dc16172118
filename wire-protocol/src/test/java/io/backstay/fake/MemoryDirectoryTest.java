package io.backstay.fake;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.platform.Directory;
import io.backstay.platform.DirectoryContract;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class MemoryDirectoryTest extends DirectoryContract {
  private final MemoryDisk disk = new MemoryDisk();

  @Override
  protected Directory create() {
    return disk.directory("/state");
  }

  @Override
  protected Directory afterProcessDeath() {
    disk.killProcess();
    return disk.directory("/state");
  }

  @Test
  void aLinkBeyondTheLimitIsRefused() throws IOException {
    disk.setLinksMax(2);
    Directory directory = create();
    directory.writeAtomically("file", new byte[] {1});
    directory.link("link", directory, "file");
    assertThatThrownBy(() -> directory.link("third", directory, "file"))
        .hasMessageContaining("Too many links");
    assertThat(directory.list()).containsExactly("file", "link");
  }

  @Test
  void aLinkedFileIsCountedOnceAndFreedWithItsLastName() throws IOException {
    disk.capacity(8192);
    disk.inodes(3);
    Directory directory = create();
    directory.writeAtomically("file", new byte[] {1});
    directory.link("link", directory, "file");
    for (String name : List.of("file", "link")) {
      assertThat(directory.usableBytes()).isEqualTo(4096);
      assertThat(directory.inodes().orElseThrow().free()).isOne();
      directory.delete(name);
    }
    assertThat(directory.usableBytes()).isEqualTo(8192);
    assertThat(directory.inodes().orElseThrow().free()).isEqualTo(2);
  }

  @Test
  void aPowerLossMayLoseOnlyUnsyncedLinks() throws IOException {
    Set<Integer> counts = new HashSet<>();
    for (int seed = 0; seed < 20; seed++) {
      disk.wipe();
      Directory directory = create();
      directory.writeAtomically("file", new byte[] {1});
      directory.link("link", directory, "file");
      disk.directory("/other").link("unsynced", directory, "file");
      directory.sync();
      MemoryDisk copy = disk.copyAfterPowerLoss(new SplittableRandom(seed));
      disk.powerLoss(new SplittableRandom(seed));
      for (MemoryDisk after : List.of(disk, copy)) {
        int count = after.directory("/state").linkCount("link");
        assertThat(count)
            .as("seed %d", seed)
            .isEqualTo(2 + after.directory("/other").list().size());
        counts.add(count);
      }
    }
    assertThat(counts).containsExactlyInAnyOrder(2, 3);
  }
}
