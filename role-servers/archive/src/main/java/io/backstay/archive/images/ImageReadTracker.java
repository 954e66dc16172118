package io.backstay.archive.images;

import io.backstay.platform.CloseableLock;
import java.io.Closeable;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Tracks which images this process is reading. A hold protects a point durably; this class covers
 * short reads that take no hold. Readers open sections on demand, so an image must outlive them.
 */
public final class ImageReadTracker {
  private final CloseableLock lock = new CloseableLock();
  private final List<ReadLease> leases = new ArrayList<>();

  /** A reader that uses an image to read point {@code gid}. */
  public final class ReadLease implements Closeable {
    private final String volume;
    private final long serial;
    private final long gid;
    private Runnable afterClose = () -> {};

    private ReadLease(String volume, long serial, long gid) {
      this.volume = volume;
      this.serial = serial;
      this.gid = gid;
    }

    @Override
    public void close() {
      try (var _ = lock.acquire()) {
        if (!leases.remove(this)) return;
      }
      afterClose.run();
    }
  }

  public ReadLease register(String volume, ImageRecord image, long gid) {
    ReadLease readLease = new ReadLease(volume, image.serial(), gid);

    try (var _ = lock.acquire()) {
      leases.add(readLease);
    }
    return readLease;
  }

  /** Returns whether the image is being read. If so, the action runs when one reader closes it. */
  boolean deferIfRead(String volume, long serial, Runnable action) {
    try (var _ = lock.acquire()) {
      Optional<ReadLease> reader =
          leases.stream()
              .filter(lease -> lease.volume.equals(volume) && lease.serial == serial)
              .findFirst();
      reader.ifPresent(lease -> lease.afterClose = action);
      return reader.isPresent();
    }
  }

  /** The volume's oldest point among those currently being read. */
  public Optional<Long> oldestGidInUse(String volume) {
    try (var _ = lock.acquire()) {
      return leases.stream()
          .filter(readLease -> readLease.volume.equals(volume))
          .map(readLease -> readLease.gid)
          .min(Long::compare);
    }
  }
}
