package io.backstay.platform;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.MemoryDisk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The behaviour of every {@link Directory}. */
public abstract class DirectoryContract {
  /** An empty directory. */
  protected abstract Directory create() throws IOException;

  /** The same directory for a new process, after the old one died. */
  protected abstract Directory afterProcessDeath() throws IOException;

  @Test
  void publishingReplacesTheOldContentAtomically() throws IOException {
    Directory directory = create();
    directory.writeAtomically("state", bytes("old and longer"));
    directory.writeAtomically("state", bytes("new"));
    assertThat(directory.read("state")).isEqualTo(bytes("new"));
    assertThat(directory.list()).containsExactly("state");
  }

  @Test
  void fileAndDirectoryNamesAreListedInSortedOrder() throws IOException {
    Directory directory = create();
    assertThat(directory.list()).isEmpty();
    for (String name : new String[] {"b", "a.tmp", "A", "10", "9"})
      directory.openForAppend(name).close();
    directory.child("c");
    assertThat(directory.list()).containsExactly("10", "9", "A", "a.tmp", "b", "c");
    assertThat(directory.exists("b")).isTrue();
    assertThat(directory.exists("c")).isTrue();
    assertThat(directory.exists("d")).isFalse();
  }

  @Test
  void anAppendedFileGrowsAcrossReopeningAndCanBeTruncated() throws IOException {
    Directory directory = create();
    try (AppendFile file = directory.openForAppend("log")) {
      assertThat(file.sizeBytes()).isZero();
      ByteBuffer content = ByteBuffer.wrap(bytes("xfirst,y")).position(1).limit(7);
      file.append(content);
      assertThat(content.hasRemaining()).isFalse();
      file.sync();
    }
    try (AppendFile file = directory.openForAppend("log")) {
      assertThat(file.sizeBytes()).isEqualTo(6);
      file.append(ByteBuffer.wrap(bytes("second")));
      ByteBuffer direct = ByteBuffer.allocateDirect(6).put(bytes(",third")).flip();
      file.append(direct);
      assertThat(directory.read("log")).isEqualTo(bytes("first,second,third"));
      file.truncate(6);
      assertThat(file.sizeBytes()).isEqualTo(6);
      file.append(ByteBuffer.wrap(bytes("last")));
      file.sync();
    }
    assertThat(directory.read("log")).isEqualTo(bytes("first,last"));
  }

  @Test
  void largeAppendsArriveWhole() throws IOException {
    Directory directory = create();
    byte[] content = new byte[5_000_001];
    new java.util.Random(3).nextBytes(content);
    try (AppendFile file = directory.openForAppend("large")) {
      file.append(ByteBuffer.wrap(content));
      file.append(ByteBuffer.wrap(content));
    }
    byte[] read = directory.read("large");
    assertThat(read).hasSize(2 * content.length);
    assertThat(Arrays.equals(read, 0, content.length, content, 0, content.length)).isTrue();
    assertThat(Arrays.equals(read, content.length, read.length, content, 0, content.length))
        .isTrue();
  }

  @Test
  void aFileCannotBeTruncatedPastItsEnd() throws IOException {
    try (AppendFile file = create().openForAppend("log")) {
      assertThatThrownBy(() -> file.truncate(1)).isInstanceOf(IllegalArgumentException.class);
    }
  }

  @Test
  void aRenameReplacesTheTargetAndRemovesTheOldName() throws IOException {
    Directory directory = create();
    directory.writeAtomically("a", bytes("1"));
    directory.writeAtomically("b", bytes("2"));
    directory.rename("a", "b");
    assertThat(directory.list()).containsExactly("b");
    assertThat(directory.read("b")).isEqualTo(bytes("1"));
    directory.rename("b", "b");
    assertThat(directory.read("b")).isEqualTo(bytes("1"));
  }

  @Test
  void aDirectoryIsRenamedWithItsContentButNeverReplaced() throws IOException {
    Directory directory = create();
    directory.child("old").writeAtomically("x", bytes("1"));
    directory.rename("old", "new");
    assertThat(directory.child("new").read("x")).isEqualTo(bytes("1"));
    directory.writeAtomically("file", bytes("2"));
    directory.child("empty");
    assertThatThrownBy(() -> directory.rename("file", "empty"))
        .isInstanceOf(FileAlreadyExistsException.class);
  }

  @Test
  void deletingRemovesEverythingBelowAndNothingElse() throws IOException {
    Directory directory = create();
    directory.child("a").child("b").writeAtomically("c", bytes("1"));
    directory.child("a").writeAtomically("d", bytes("1"));
    directory.writeAtomically("ab", bytes("1"));
    directory.delete("a");
    directory.delete("a");
    assertThat(directory.list()).containsExactly("ab");
    assertThat(directory.child("a").list()).isEmpty();
  }

  @Test
  void aMissingEntryIsReportedAsMissing() throws IOException {
    Directory directory = create();
    assertThatThrownBy(() -> directory.read("none")).isInstanceOf(NoSuchFileException.class);
    assertThatThrownBy(() -> directory.openDevice("none")).isInstanceOf(NoSuchFileException.class);
    assertThatThrownBy(() -> directory.rename("none", "other"))
        .isInstanceOf(NoSuchFileException.class);
  }

  @Test
  void filesAndDirectoriesAreNotInterchangeable() throws IOException {
    Directory directory = create();
    directory.writeAtomically("file", bytes("1"));
    directory.child("folder");
    assertThatThrownBy(() -> directory.child("file")).isInstanceOf(NotDirectoryException.class);
    assertThatThrownBy(() -> directory.openForAppend("folder")).isInstanceOf(IOException.class);
    assertThatThrownBy(() -> directory.read("folder")).isInstanceOf(IOException.class);
    assertThatThrownBy(() -> directory.openDevice("folder")).isInstanceOf(IOException.class);
    assertThatThrownBy(() -> directory.createDevice("folder", 1)).isInstanceOf(IOException.class);
    assertThat(directory.child("folder").list()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", ".", "..", ".hidden", "a/b", "/", "nul\0"})
  void invalidNamesAreRefused(String name) throws IOException {
    Directory directory = create();
    assertThatThrownBy(() -> directory.openForAppend(name))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> directory.delete(name)).isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> directory.child(name)).isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void theLongestNameIsAcceptedAndALongerOneIsRefused() throws IOException {
    Directory directory = create();
    directory.openForAppend("n".repeat(200)).close();
    assertThatThrownBy(() -> directory.openForAppend("n".repeat(201)))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void aFileThatIsTooLargeIsNotReadAsAWhole() throws IOException {
    Directory directory = create();
    directory.createDevice("large", Directory.READ_BYTES_MAX + 1L).close();
    assertThatThrownBy(() -> directory.read("large"))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("67108865");
  }

  @Test
  void aNewDeviceIsZeroedAndReplacesTheExistingFile() throws IOException {
    Directory directory = create();
    directory.writeAtomically("image", bytes("old"));
    try (BlockDevice device = directory.createDevice("image", 1 << 20)) {
      BlockDeviceContract.assertAllZero(BlockDeviceContract.contentOf(device));
      BlockDeviceContract.write(device, 4096, BlockDeviceContract.filled(4096, 1));
      try (BlockDevice newer = directory.createDevice("image", 8192)) {
        assertThat(newer.sizeBytes()).isEqualTo(8192);
        assertThat(BlockDeviceContract.contentOf(newer)).containsOnly(0);
      }
      assertThat(BlockDeviceContract.contentOf(device)[4096]).isEqualTo((byte) 1);
    }
    try (BlockDevice device = directory.openDevice("image")) {
      assertThat(device.sizeBytes()).isEqualTo(8192);
    }
  }

  @Test
  void anOpenDeviceOutlivesItsName() throws IOException {
    Directory directory = create();
    try (BlockDevice device = directory.createDevice("image", 1 << 20)) {
      directory.delete("image");
      BlockDeviceContract.write(device, 0, BlockDeviceContract.filled(4096, 1));
      assertThat(BlockDeviceContract.contentOf(device)[0]).isEqualTo((byte) 1);
    }
  }

  @Test
  void aProcessCrashLosesNothing() throws IOException {
    Directory directory = create();
    directory.child("below").openForAppend("empty").close();
    AppendFile log = directory.openForAppend("log");
    log.append(ByteBuffer.wrap(bytes("text")));
    BlockDevice device = directory.createDevice("image", 1 << 20);
    BlockDeviceContract.write(device, 8192, BlockDeviceContract.filled(4096, 3));
    directory.writeAtomically("gone", bytes("1"));
    directory.delete("gone");

    Directory again = afterProcessDeath();
    assertThat(again.list()).containsExactly("below", "image", "log");
    assertThat(again.child("below").list()).containsExactly("empty");
    assertThat(again.read("log")).isEqualTo(bytes("text"));
    try (BlockDevice reopened = again.openDevice("image")) {
      assertThat(BlockDeviceContract.contentOf(reopened)[8192]).isEqualTo((byte) 3);
    }
  }

  @Test
  void anInterruptDisturbsNoOperationAndIsPreserved() throws IOException {
    Directory directory = create();
    Thread.currentThread().interrupt();
    directory.writeAtomically("state", bytes("1"));
    directory.child("c").sync();
    byte[] content = directory.read("state");
    directory.createDevice("image", 4096).close();
    directory.delete("image");
    assertThat(Thread.interrupted()).isTrue();
    assertThat(content).isEqualTo(bytes("1"));
    assertThat(directory.list()).containsExactly("c", "state");
  }

  @Test
  void aScanVisitsEachNameOnceAndMayDeleteIt() throws IOException {
    Directory directory = create();
    for (int i = 0; i < 20; i++) directory.openForAppend("file" + i).close();
    List<String> names = directory.list();
    List<String> visited = new ArrayList<>();
    directory.scan(name -> {
      visited.add(name);
      directory.delete(name);
    });
    assertThat(visited).containsExactlyInAnyOrderElementsOf(names);
    assertThat(directory.list()).isEmpty();
  }

  @Test
  void hardLinksShareTheirContent() throws IOException {
    Directory directory = create();
    directory.writeAtomically("file", bytes("old"));
    directory.link("link", directory, "file");
    try (AppendFile file = directory.openForAppend("link")) {
      file.append(ByteBuffer.wrap(bytes("er")));
    }
    assertThat(directory.read("file")).isEqualTo(bytes("older"));
    assertThat(directory.linkCount("file")).isEqualTo(2);
  }

  @Test
  void renamingOverALinkedNameKeepsTheOtherLink() throws IOException {
    Directory directory = create();
    directory.writeAtomically("file", bytes("old"));
    directory.link("link", directory, "file");
    directory.sync();
    directory.writeAtomically("file", bytes("new"));
    assertThat(directory.read("file")).isEqualTo(bytes("new"));
    assertThat(directory.linkCount("file")).isEqualTo(1);
    assertThat(directory.read("link")).isEqualTo(bytes("old"));
    assertThat(directory.linkCount("link")).isEqualTo(1);
  }

  @Test
  void creatingADeviceOverALinkedNameKeepsTheOtherLink() throws IOException {
    Directory directory = create();
    directory.writeAtomically("file", bytes("old"));
    directory.link("link", directory, "file");
    directory.createDevice("file", 4096).close();
    assertThat(directory.read("link")).isEqualTo(bytes("old"));
    assertThat(directory.linkCount("link")).isEqualTo(1);
  }

  @Test
  void renamingALinkKeepsTheOtherNamesOfItsFile() throws IOException {
    Directory directory = create();
    directory.writeAtomically("file", bytes("old"));
    directory.link("link", directory, "file");
    directory.rename("link", "moved");
    directory.rename("moved", "file");
    assertThat(directory.list()).containsExactly("file", "moved");
    assertThat(directory.read("moved")).isEqualTo(bytes("old"));
    assertThat(directory.linkCount("moved")).isEqualTo(2);
  }

  @Test
  void aLinkOutlivesTheDirectoryOfItsSource() throws IOException {
    Directory directory = create();
    Directory first = directory.child("first");
    Directory second = directory.child("second");
    first.writeAtomically("file", bytes("old"));
    first.link("link", first, "file");
    second.link("link", first, "file");
    assertThat(second.read("link")).isEqualTo(bytes("old"));
    assertThat(second.linkCount("link")).isEqualTo(3);
    directory.delete("first");
    assertThat(second.read("link")).isEqualTo(bytes("old"));
    assertThat(second.linkCount("link")).isEqualTo(1);
  }

  @Test
  void aRefusedLinkChangesNothing() throws IOException {
    Directory directory = create();
    directory.writeAtomically("file", bytes("old"));
    directory.writeAtomically("taken", bytes("other"));
    directory.child("child");
    Directory otherDisk = new MemoryDisk().directory("/");
    otherDisk.writeAtomically("file", bytes("old"));
    assertThatThrownBy(() -> directory.link("link", directory, "missing"))
        .isInstanceOf(NoSuchFileException.class);
    assertThatThrownBy(() -> directory.link("taken", directory, "file"))
        .isInstanceOf(FileAlreadyExistsException.class);
    assertThatThrownBy(() -> directory.link("link", directory, "child"))
        .isInstanceOf(IOException.class);
    assertThatThrownBy(() -> directory.link("link", otherDisk, "file"))
        .isInstanceOf(IOException.class);
    assertThatThrownBy(() -> directory.linkCount("link")).isInstanceOf(NoSuchFileException.class);
    assertThat(directory.read("file")).isEqualTo(bytes("old"));
    assertThat(directory.linkCount("file")).isEqualTo(1);
    assertThat(directory.read("taken")).isEqualTo(bytes("other"));
    assertThat(directory.linkCount("taken")).isEqualTo(1);
  }

  @Test
  void thereIsUsableSpace() throws IOException {
    assertThat(create().usableBytes()).isPositive();
  }

  static byte[] bytes(String text) {
    return text.getBytes(UTF_8);
  }
}
