package io.backstay.device;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.backstay.fake.Prerequisites;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.ChangeStamp;
import io.backstay.platform.DeviceInUseException;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.DeviceProviderContract;
import io.backstay.platform.Env;
import io.backstay.platform.SourceIdentity;
import io.backstay.platform.UnusablePathException;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LinuxDeviceProviderIT extends DeviceProviderContract {
  @TempDir private Path directory;
  private Optional<LoopDevice> loop = Optional.empty();

  @Override
  protected DeviceProvider devices() {
    return new LinuxDeviceProvider(Env.system());
  }

  @Override
  protected String path(String name) {
    return directory.resolve(name).toString();
  }

  @Override
  protected Optional<String> blockDevice() throws IOException {
    loop = LoopDevice.attach(directory.resolve("backing"), 8 << 20);
    return loop.map(LoopDevice::path);
  }

  @Override
  protected void shorten(String path, long sizeBytes) throws IOException {
    try (FileChannel file = FileChannel.open(Path.of(path), StandardOpenOption.WRITE)) {
      file.truncate(sizeBytes);
    }
  }

  @Override
  protected Closeable writer(String path) throws IOException {
    return ExternalWriter.start(path);
  }

  @AfterEach
  void detach() throws IOException {
    if (loop.isPresent()) loop.get().close();
  }

  @Test
  void aPipeIsRefusedWithoutBlocking() throws IOException {
    String pipe = path("pipe");
    assumeThat(LoopDevice.run("mkfifo", pipe).status()).isZero();
    assertThatThrownBy(() -> devices().examine(pipe)).hasMessageContaining("neither");
    assertThatThrownBy(() -> devices().openReadOnly(pipe)).hasMessageContaining("neither");
    assertThatThrownBy(() -> devices().openWritable(pipe)).hasMessageContaining("neither");
  }

  @Test
  void linksAreFollowedAndBrokenLinksAreReported() throws IOException {
    devices().create(path("real"), 4096).close();
    Files.createSymbolicLink(directory.resolve("link"), directory.resolve("real"));
    Files.createSymbolicLink(directory.resolve("broken"), directory.resolve("none"));
    assertThat(devices().examine(path("link")).identity())
        .isEqualTo(devices().examine(path("real")).identity());
    assertThatThrownBy(() -> devices().examine(path("broken"))).hasMessageContaining("link");
    assertThatThrownBy(() -> devices().create(path("broken"), 1)).isInstanceOf(IOException.class);
  }

  /**
   * Rule U5: the other user could read our data, or redirect our writes to a file that only we may
   * write.
   */
  @Test
  void filesAndLinksOfOtherUsersAreNotWritten() throws IOException {
    assumeThat(SafeLinkResolver.currentUid()).as("root").isZero();
    Path empty = giveUnreachable(Files.createFile(directory.resolve("empty")));
    assertThatThrownBy(() -> devices().create(empty.toString(), 512))
        .isInstanceOf(FileAlreadyExistsException.class);

    Path real = Files.createDirectory(directory.resolve("real"));
    devices().create(real.resolve("file").toString(), 512).close();
    Path link = giveUnreachable(Files.createSymbolicLink(directory.resolve("link"), real));
    String below = link.resolve("file").toString();
    for (ThrowingCallable writes :
        List.<ThrowingCallable>of(
            () -> devices().create(link.resolve("new").toString(), 512),
            () -> devices().openWritable(below),
            () -> devices().openExclusive(below, DeviceProvider.CacheMode.CACHED),
            () -> devices().rename(below, link.resolve("other").toString()),
            () -> devices().delete(below)))
      assertThatThrownBy(writes)
          .isInstanceOf(UnusablePathException.class)
          .hasMessageContaining(link + " is a symbolic link owned by user nobody");
    assertThat(real).isDirectoryContaining("glob:**file");

    Path own = Files.createSymbolicLink(directory.resolve("own"), Path.of("./real/../real"));
    devices().openWritable(own.resolve("file").toString()).close();
  }

  private static Path giveUnreachable(Path path) throws IOException {
    return Files.setAttribute(path, "unix:uid", 65534, LinkOption.NOFOLLOW_LINKS);
  }

  @Test
  void aLinkThatAppearsAfterThePathWasCheckedIsNotFollowed() throws IOException {
    Path real = Files.createDirectory(directory.resolve("real"));
    Path link = Files.createSymbolicLink(directory.resolve("link"), real);
    assertThatThrownBy(() ->
            LinuxFile.openToWrite(
                link.resolve("x"), Syscalls.O_RDWR | Syscalls.O_CREAT | Syscalls.O_EXCL))
        .isInstanceOf(UnusablePathException.class);
    assertThat(real).isEmptyDirectory();
  }

  /** Otherwise, a restore would wait as if the disk were full. */
  @Test
  void impossiblePathsAreRefusedByEveryCall() throws IOException {
    Path file = Files.createFile(directory.resolve("file"));
    Path circle = directory.resolve("circle");
    Files.createSymbolicLink(circle, circle);
    for (Path path :
        List.of(directory.resolve("a".repeat(300)), file.resolve("below"), circle.resolve("x"))) {
      assertThatThrownBy(() -> devices().examine(path.toString()))
          .isInstanceOf(UnusablePathException.class);
      assertThatThrownBy(() -> devices().deviceStack(path.toString()))
          .isInstanceOf(UnusablePathException.class);
      assertThatThrownBy(() -> devices().create(path.toString(), 512))
          .isInstanceOf(UnusablePathException.class);
    }
  }

  @Test
  void theIdentitySurvivesARename() throws IOException {
    devices().create(path("a"), 4096).close();
    String before = devices().examine(path("a")).identity();
    Files.move(directory.resolve("a"), directory.resolve("b"));
    assertThat(devices().examine(path("b")).identity()).as("rule K6").isEqualTo(before);
  }

  @Test
  void loopDevicesThatComeAndGoDoNotAffectOtherFiles() throws Exception {
    assumeThat(blockDevice()).isPresent();
    Path unrelated = Files.createFile(directory.resolve("unrelated"));
    Path backing = directory.resolve("temporary");
    try (var executor = Executors.newSingleThreadExecutor()) {
      Future<?> churn =
          executor.submit(() -> {
            for (int round = 0; round < 100; round++) {
              try (var _ = LoopDevice.attach(backing, 1 << 20).orElseThrow()) {
                Files.delete(backing);
              }
            }
            return null;
          });
      while (!churn.isDone()) assertThat(DeviceStackResolver.userOf(unrelated)).isEmpty();
      churn.get();
    }
  }

  @Test
  void aWriteIntoTheFileBehindALoopDeviceChangesItsStamp() throws IOException {
    Optional<String> path = blockDevice();
    assumeThat(path).isPresent();
    ChangeStamp before = devices().changeStamp(path.get());
    assertThatThrownBy(() -> devices().openWritable(path("backing")))
        .as("two writers would not see each other")
        .isInstanceOf(DeviceInUseException.class)
        .hasMessageContaining(path.get());
    try (FileChannel file =
        FileChannel.open(directory.resolve("backing"), StandardOpenOption.WRITE)) {
      file.write(ByteBuffer.allocate(4096), 0);
    }
    assertThat(devices().changeStamp(path.get())).as("rule L10").isNotEqualTo(before);
  }

  @Test
  void freezingLeavesNoFileBehind() throws IOException {
    devices().create(path("source"), 4096).close();
    Optional<BlockDevice> frozen = devices().freeze(path("source"));
    if (frozen.isPresent()) frozen.get().close();
    try (var names = Files.list(directory)) {
      assertThat(names).hasSize(1);
    }
  }

  @Test
  void freezingWorksOnXfs(@TempDir Path place) throws IOException {
    Prerequisites.requirePrograms("mkfs.xfs");
    Optional<LoopDevice> disk = LoopDevice.attach(place.resolve("disk"), 512L << 20);
    assumeThat(disk).isPresent();
    Path mounted = Files.createDirectory(place.resolve("mounted"));
    try (LoopDevice device = disk.get()) {
      assertThat(LoopDevice.run("mkfs.xfs", "-q", device.path()).status()).isZero();
      assumeThat(LoopDevice.run("mount", device.path(), mounted.toString()).status())
          .as("xfs can be mounted")
          .isZero();
      try {
        freezeOn(mounted);
      } finally {
        LoopDevice.run("umount", mounted.toString());
      }
    }
  }

  private void freezeOn(Path mounted) throws IOException {
    String source = mounted.resolve("source").toString();
    try (BlockDevice written = devices().create(source, (1 << 20) + 100)) {
      written.write(0, BufferPool.allocateAligned(4096).put(0, (byte) 1));
      try (BlockDevice frozen = devices().freeze(source).orElseThrow()) {
        written.write(0, BufferPool.allocateAligned(4096).put(0, (byte) 2));
        var back = BufferPool.allocateAligned(4096);
        frozen.read(0, back);
        assertThat(back.get(0)).as("rule L10").isEqualTo((byte) 1);
        assertThat(frozen.sizeBytes()).isEqualTo((1 << 20) + 100);
      }
    }
  }

  @Test
  void theWritingProcessIsNamed() throws IOException {
    devices().create(path("disk"), 4096).close();
    try (ExternalWriter other = ExternalWriter.start(path("disk"))) {
      assertThatThrownBy(
              () -> devices().openExclusive(path("disk"), DeviceProvider.CacheMode.DIRECT))
          .hasMessageContaining("process %d (sh)".formatted(other.pid()));
    }
  }

  /** The kernel does not report writers of a block device that did not claim it, such as QEMU. */
  @Test
  void aBlockDeviceThatAnotherProcessWritesIsInUse() throws IOException {
    Optional<String> path = blockDevice();
    assumeThat(path).isPresent();
    try (ExternalWriter other = ExternalWriter.start(path.get())) {
      assertThatThrownBy(() -> devices().openExclusive(path.get(), DeviceProvider.CacheMode.DIRECT))
          .isInstanceOf(DeviceInUseException.class)
          .hasMessageContaining("process " + other.pid());
    }
    devices().openExclusive(path.get(), DeviceProvider.CacheMode.DIRECT).close();
  }

  @Test
  void qemuDetectsThatAnImageIsBeingWritten() throws IOException {
    Prerequisites.requirePrograms("qemu-io");
    devices().create(path("disk"), 1 << 20).close();
    try (BlockDevice _ = devices().openExclusive(path("disk"), DeviceProvider.CacheMode.DIRECT)) {
      assertThat(qemuWrites().output()).contains("lock");
      assertThat(LoopDevice.run("qemu-img", "info", path("disk")).status())
          .as("all users may read it")
          .isZero();
    }
    assertThat(qemuWrites().status()).isZero();
  }

  private LoopDevice.Result qemuWrites() throws IOException {
    return LoopDevice.run("qemu-io", "-f", "raw", "-c", "write 0 4k", path("disk"));
  }

  @Test
  void aFileIsDescribedByItsInodeAndAReadableTime() throws Exception {
    Path file = Files.write(directory.resolve("source"), new byte[512]);
    DeviceProvider devices = new LinuxDeviceProvider(Env.system());
    SourceIdentity found = SourceIdentity.read(devices, file.toString());
    assumeThat(found.device()).as("no time of birth").doesNotStartWith(DeviceProvider.INODE_ONLY);
    assertThat(found.toString())
        .startsWith("the file with inode " + Files.getAttribute(file, "unix:ino") + ", created at")
        .containsPattern(" created at 2\\d{3}-\\d\\d-\\d\\dT");
  }
}
