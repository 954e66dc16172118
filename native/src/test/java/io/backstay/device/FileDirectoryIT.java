package io.backstay.device;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.TmpfsDisks;
import io.backstay.platform.Directory;
import io.backstay.platform.DirectoryContract;
import io.backstay.platform.InodeCounts;
import io.backstay.platform.NoSpaceException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

class FileDirectoryIT extends DirectoryContract {
  @RegisterExtension final TmpfsDisks disks = new TmpfsDisks();
  @TempDir private Path directory;

  @Override
  protected Directory create() throws IOException {
    return FileDirectory.openOrCreate(directory.resolve("a/b"));
  }

  @Override
  protected Directory afterProcessDeath() throws IOException {
    return FileDirectory.openOrCreate(directory.resolve("a/b"));
  }

  @Test
  void createdFilesAreAccessibleOnlyToTheirOwner() throws IOException {
    Directory made = create();
    made.openForAppend("file").close();
    made.createDevice("image", 4096).close();
    made.child("child");
    assertThat(mode("a/b")).isEqualTo("rwx------");
    assertThat(mode("a/b/child")).isEqualTo("rwx------");
    assertThat(mode("a/b/file")).isEqualTo("rw-------");
    assertThat(mode("a/b/image")).isEqualTo("rw-------");
  }

  /** A shared temporary file once corrupted the copy of the catalog that all commands update. */
  @Test
  void concurrentWritersOfASharedDirectoryNeverMixTheirContent() throws Exception {
    List<String> contents = List.of("a".repeat(1000), "b".repeat(2000), "c".repeat(3000));
    List<Callable<Void>> writers = new ArrayList<>();
    for (String content : contents) {
      Directory shared = FileDirectory.openShared(directory);
      writers.add(() -> {
        for (int round = 0; round < 100; round++) {
          shared.writeAtomically("file", content.getBytes(UTF_8));
          assertThat(new String(shared.read("file"), UTF_8)).isIn(contents);
        }
        return null;
      });
    }
    try (ExecutorService threads = Executors.newCachedThreadPool()) {
      for (Future<Void> writer : threads.invokeAll(writers)) writer.get();
    }
    assertThat(FileDirectory.openShared(directory).list()).containsExactly("file");
  }

  @Test
  void replacingAFileDeletesOnlyAbandonedTemporaryFiles() throws IOException {
    FileTime yesterday = FileTime.from(Instant.now().minus(Duration.ofDays(1)));
    for (String old :
        List.of("other.tmp-backstay-1-1", "foreign.tmp", "foreign.tmp-backstay-1-1.img"))
      Files.setLastModifiedTime(Files.createFile(directory.resolve(old)), yesterday);
    Files.createFile(directory.resolve("file.tmp-backstay-2-1"));

    AtomicFiles.replace(directory.resolve("file"), new byte[1]);

    assertThat(FileDirectory.openShared(directory).list())
        .containsExactly(
            "file", "file.tmp-backstay-2-1", "foreign.tmp", "foreign.tmp-backstay-1-1.img");
  }

  @Test
  void aFailedReplacementLeavesNoTemporaryFile() throws IOException {
    Files.createDirectories(directory.resolve("file/obstacle"));

    assertThatThrownBy(() -> AtomicFiles.replace(directory.resolve("file"), new byte[1]))
        .isInstanceOf(IOException.class);

    assertThat(FileDirectory.openShared(directory).list()).containsExactly("file");
  }

  @Test
  void aFullDiskIsReportedAndLeavesASharedFileUnchanged() throws IOException {
    Directory shared = FileDirectory.openShared(Path.of(disks.mount(1, 1).getFirst()));
    shared.writeAtomically("file", "old".getBytes(UTF_8));

    assertThatThrownBy(() -> shared.writeAtomically("file", new byte[2 << 20]))
        .isInstanceOf(NoSpaceException.class);

    assertThat(shared.list()).containsExactly("file");
    assertThat(shared.read("file")).asString(UTF_8).isEqualTo("old");
  }

  @Test
  void theInodeCountMatchesStat() throws Exception {
    Process stat = new ProcessBuilder("stat", "-f", "-c", "%c", directory.toString()).start();
    long total = Long.parseLong(new String(stat.getInputStream().readAllBytes(), UTF_8).trim());
    assertThat(create().inodes().map(InodeCounts::total).orElse(0L)).isEqualTo(total);
    create().inodes().ifPresent(inodes -> assertThat(inodes.free()).isBetween(1L, total - 1));
  }

  @Test
  void aLinkInTheWayIsDeletedAndNotFollowed() throws IOException {
    Directory made = create();
    Path outside = Files.createDirectory(directory.resolve("outside"));
    Files.createFile(outside.resolve("precious"));
    Files.createSymbolicLink(directory.resolve("a/b/link"), outside);
    made.delete("link");
    assertThat(outside.resolve("precious")).exists();
    assertThat(made.list()).isEmpty();
  }

  /** Root writes to the directories of servers that run as another user (rule N11). */
  @Test
  void nothingIsReadOrWrittenThroughALink() throws IOException {
    Directory made = create();
    Path secret = Files.write(directory.resolve("secret"), new byte[] {7});
    Files.createSymbolicLink(directory.resolve("a/b/link"), secret);
    assertThatThrownBy(() -> made.read("link")).isInstanceOf(IOException.class);
    assertThatThrownBy(() -> made.openForAppend("link")).isInstanceOf(IOException.class);
    assertThatThrownBy(() -> AtomicFiles.readUntrusted(directory.resolve("a/b/link")))
        .isInstanceOf(IOException.class);
    AtomicFiles.replace(directory.resolve("a/b/link"), new byte[] {8});
    assertThat(secret).hasBinaryContent(new byte[] {7});
  }

  /** The old disk is reconnected while a new one is in use. */
  @Test
  void nothingIsWrittenToASubstitutedDirectory() throws IOException {
    FileDirectory made = FileDirectory.openOrCreate(directory.resolve("a"));
    Directory child = made.child("child");
    child.writeAtomically("metadata", new byte[] {1});
    Files.move(directory.resolve("a"), directory.resolve("new"));
    Files.createDirectories(directory.resolve("a/child"));
    assertThatThrownBy(() -> child.writeAtomically("metadata", new byte[] {2}))
        .hasMessageContaining("was replaced");
    assertThatThrownBy(made::requireNotReplaced).hasMessageContaining("was replaced");
    assertThat(directory.resolve("a/child")).isEmptyDirectory();
    Files.delete(directory.resolve("a/child"));
    Files.delete(directory.resolve("a"));
    assertThatThrownBy(made::requireNotReplaced).isInstanceOf(IOException.class);
  }

  private String mode(String name) throws IOException {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(directory.resolve(name)));
  }
}
