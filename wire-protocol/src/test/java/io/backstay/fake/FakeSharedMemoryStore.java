package io.backstay.fake;

import io.backstay.platform.NoSpaceException;
import io.backstay.platform.SharedMemory;
import io.backstay.platform.SharedMemoryStore;
import java.io.IOException;
import java.util.Optional;

/** The shared memory segments on a {@link MemoryDisk}'s host, as one process sees them. */
final class FakeSharedMemoryStore implements SharedMemoryStore {
  private final MemoryDisk disk;
  private final MemoryDisk.Mount mount;

  FakeSharedMemoryStore(MemoryDisk disk, MemoryDisk.Mount mount) {
    this.disk = disk;
    this.mount = mount;
  }

  @Override
  public String bootId() throws IOException {
    return disk.operate(mount, "boot-id", () -> "boot " + disk.boots());
  }

  @Override
  public SharedMemory createSegment(String name, int sizeBytes) throws IOException {
    return disk.operate(
        mount,
        "share " + name,
        () -> {
          if (sizeBytes > disk.freeBytes())
            throw new NoSpaceException("cannot share " + name + ": No space left on device");
          FakeSharedMemory.Pages pages = new FakeSharedMemory.Pages(sizeBytes);
          disk.shared().put(name, pages);
          return new FakeSharedMemory(disk, mount, name, pages);
        });
  }

  @Override
  public Optional<SharedMemory> openSegment(String name) throws IOException {
    return disk.operate(
        mount,
        "open-shared " + name,
        () ->
            Optional.ofNullable(disk.shared().get(name))
                .map(pages -> new FakeSharedMemory(disk, mount, name, pages)));
  }

  @Override
  public void deleteSegment(String name) throws IOException {
    disk.operate(mount, "delete-shared " + name, () -> disk.shared().remove(name));
  }
}
