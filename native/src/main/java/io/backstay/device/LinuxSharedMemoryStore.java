package io.backstay.device;

import io.backstay.platform.Directory;
import io.backstay.platform.SharedMemory;
import io.backstay.platform.SharedMemoryStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Optional;

/** Files in the in-memory file system {@code /dev/shm}, which every Linux system has. */
public final class LinuxSharedMemoryStore implements SharedMemoryStore {
  private static final Path BOOT_ID = Path.of("/proc/sys/kernel/random/boot_id");
  private static final String PREFIX = "backstay-";
  private final Path directory;

  private LinuxSharedMemoryStore(Path directory) {
    this.directory = directory;
  }

  public static LinuxSharedMemoryStore ofThisHost() {
    return new LinuxSharedMemoryStore(Path.of("/dev/shm"));
  }

  @Override
  public String bootId() throws IOException {
    return Files.readString(BOOT_ID).strip();
  }

  @Override
  public SharedMemory createSegment(String name, int sizeBytes) throws IOException {
    if (sizeBytes <= 0 || sizeBytes % 4096 != 0)
      throw new IllegalArgumentException(
          "%d bytes is not a whole number of pages".formatted(sizeBytes));
    Path at = pathOf(name);
    Files.deleteIfExists(at);
    try (LinuxFile file =
        LinuxFile.open(at.toString(), Syscalls.O_RDWR | Syscalls.O_CREAT | Syscalls.O_EXCL)) {
      try {
        file.allocate(sizeBytes);
      } catch (IOException e) {
        Files.deleteIfExists(at);
        throw e;
      }
    }
    return map(at);
  }

  @Override
  public Optional<SharedMemory> openSegment(String name) throws IOException {
    Path at = pathOf(name);
    try {
      return isOurs(at) ? Optional.of(map(at)) : Optional.empty();
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  /**
   * Any user can create files in {@code /dev/shm}, and could reuse the name of a file of ours that
   * has disappeared. That user could then read recent writes and inject forged ones.
   */
  private static boolean isOurs(Path at) throws IOException {
    return Files.isRegularFile(at, LinkOption.NOFOLLOW_LINKS)
        && (int) Files.getAttribute(at, "unix:uid", LinkOption.NOFOLLOW_LINKS)
            == SafeLinkResolver.currentUid();
  }

  @Override
  public void deleteSegment(String name) throws IOException {
    Files.deleteIfExists(pathOf(name));
  }

  private static SharedMemory map(Path at) throws IOException {
    try (LinuxFile file = LinuxFile.open(at.toString(), Syscalls.O_RDWR)) {
      return new MappedMemory(
          at.toString(), HugePageAllocator.map(file, Math.toIntExact(file.sizeBytes())));
    }
  }

  private Path pathOf(String name) {
    return directory.resolve(PREFIX + Directory.requireValidName(name));
  }
}
