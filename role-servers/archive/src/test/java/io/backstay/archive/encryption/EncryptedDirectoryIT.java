package io.backstay.archive.encryption;

import static io.backstay.archive.encryption.PageCipher.PAGE_BYTES;
import static io.backstay.archive.encryption.PageCipher.SLOT_BYTES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.MemoryDisk;
import io.backstay.pki.ArchiveKey;
import io.backstay.pki.KitTrailer;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Directory;
import io.backstay.platform.DirectoryContract;
import io.backstay.wire.EncryptionInfo;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Rule Z10. */
class EncryptedDirectoryIT extends DirectoryContract {
  private final MemoryDisk disk = new MemoryDisk();
  private final Directory stored = disk.directory("/state/files");
  private final byte[] content = new byte[2 * PAGE_BYTES + 100];

  @Override
  protected Directory create() throws IOException {
    return EncryptedFiles.wrap(disk.directory("/state")).child("files");
  }

  @Override
  protected Directory afterProcessDeath() throws IOException {
    disk.killProcess();
    return create();
  }

  private List<Integer> damagedPages(String name) throws IOException {
    byte[] read = create().read(name);
    return IntStream.range(0, read.length)
        .filter(at -> read[at] != content[at])
        .mapToObj(at -> at / PAGE_BYTES)
        .distinct()
        .toList();
  }

  @Test
  void aSmallFileGrowsBy48Bytes() throws IOException {
    create().writeAtomically("file", new byte[100]);
    assertThat(stored.sizeBytes("file")).isEqualTo(148);
    assertThat(create().sizeBytes("file")).isEqualTo(100);
  }

  @Test
  void aFlippedBitInAnyFieldDamagesOnlyItsPage() throws IOException {
    for (int page : List.of(0, 1))
      for (int at : List.of(0, 17, 19, 20, 32, SLOT_BYTES - 1)) {
        create().writeAtomically("file", content);
        disk.flipBit("/state/files/file", (long) page * SLOT_BYTES + at, 7);
        assertThat(damagedPages("file")).containsExactly(page);
      }
  }

  @Test
  void aPageFromAnotherPositionOrFileIsRefused() throws IOException {
    create().writeAtomically("file", content);
    create().writeAtomically("other", content);
    byte[] slots = stored.read("file");
    System.arraycopy(slots, 0, slots, SLOT_BYTES, SLOT_BYTES);
    System.arraycopy(stored.read("other"), 2 * SLOT_BYTES, slots, 2 * SLOT_BYTES, 148);
    stored.writeAtomically("file", slots);
    assertThat(damagedPages("file")).containsExactly(1, 2);
  }

  @Test
  void damageInAScratchFileIsAnError() throws IOException {
    create().writeAtomically("download.raw", content);
    disk.flipBit("/state/files/download.raw", 100, 0);
    assertThatThrownBy(() -> create().read("download.raw"))
        .isInstanceOf(DamagedPageException.class);
  }

  @Test
  void aRewrittenPageGetsANewNonce() throws IOException {
    create().writeAtomically("file", content);
    byte[] before = stored.read("file");
    try (BlockDevice file = create().openDevice("file")) {
      file.write(0, ByteBuffer.wrap(content));
    }
    assertThat(Arrays.copyOfRange(stored.read("file"), 20, 32))
        .isNotEqualTo(Arrays.copyOfRange(before, 20, 32));
    assertThat(disk.directory("/state/page-journal").list()).isEmpty();
  }

  @Test
  void aPageOfAHugeFileTakesOneRead() throws IOException {
    long size = 100L << 40;
    try (BlockDevice file = create().createDevice("file", size)) {
      file.write(0, ByteBuffer.wrap(content));
      file.write(size - 1, ByteBuffer.wrap(new byte[] {7}));
    }
    List<String> operations = new ArrayList<>();
    disk.beforeEachOperation(operations::add);
    ByteBuffer last = ByteBuffer.allocate(1);
    try (BlockDevice file = create().openDevice("file")) {
      file.read(size - 1, last);
    }
    assertThat(last.array()).containsExactly(7);
    assertThat(operations).filteredOn(operation -> operation.startsWith("read")).hasSize(1);
  }

  @Test
  void onlyTheKeyOfItsCreationOpensAnArchive() throws Exception {
    var right = new ArchiveEncryption(Optional.of(EncryptedFiles.KEY));
    var wrong = new ArchiveEncryption(Optional.of(ArchiveKey.generate(new Random(2))));
    var none = new ArchiveEncryption(Optional.empty());
    stored.child("volumes");
    assertThatThrownBy(() -> right.requireMatchingKey(stored))
        .hasMessageContaining("without encryption");
    stored.openForAppend("encrypted-v1-" + EncryptedFiles.KEY.id()).close();
    right.requireMatchingKey(stored);
    assertThatThrownBy(() -> wrong.requireMatchingKey(stored)).hasMessageContaining("another key");
    assertThatThrownBy(() -> none.requireMatchingKey(stored)).hasMessageContaining("no key");
  }

  @Test
  void onlyAnIntactKitWithTheKeyOnTheDataDisksCounts() throws IOException {
    String id = EncryptedFiles.KEY.id();
    stored.writeAtomically("recovery.kit", KitTrailer.append(content, List.of(id)));
    assertThat(new KitMonitor(stored, id, () -> true).state())
        .isEqualTo(EncryptionInfo.KitState.STORED);
    assertThat(new KitMonitor(stored, id, () -> false).state())
        .isEqualTo(EncryptionInfo.KitState.PENDING);
    assertThat(new KitMonitor(stored, "other", () -> true).state())
        .isEqualTo(EncryptionInfo.KitState.UNUSABLE);
    disk.flipBit("/state/files/recovery.kit", 100, 0);
    assertThat(new KitMonitor(stored, id, () -> true).state())
        .isEqualTo(EncryptionInfo.KitState.UNUSABLE);
  }
}
