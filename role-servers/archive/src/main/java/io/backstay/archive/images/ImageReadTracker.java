package io.backstay.archive.images;

import io.backstay.platform.CloseableLock;
import java.io.Closeable;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Tracks which images this process is reading. A hold protects a point durably; this class covers
 * short reads that take no hold, and lets readers detect that an apply has changed their image.
 */
public final class ImageReadTracker {
  private final CloseableLock lock = new CloseableLock();
  private final List<ReadLease> leases = new ArrayList<>();

  /** A reader that uses an image to read point {@code gid}. */
  public final class ReadLease implements Closeable {
    private final String volume;
    private final long serial;
    private final long gid;
    private volatile boolean rewritten;

    private ReadLease(String volume, long serial, long gid) {
      this.volume = volume;
      this.serial = serial;
      this.gid = gid;
    }

    /** Whether an apply has changed the image since this reader began. */
    public boolean wasImageRewritten() {
      return rewritten;
    }

    @Override
    public void close() {
      try (var _ = lock.acquire()) {
        leases.remove(this);
      }
    }
  }

  public ReadLease register(String volume, ImageRecord image, long gid) {
    ReadLease readLease = new ReadLease(volume, image.serial(), gid);
    readLease.rewritten = image.applying().isPresent();
    try (var _ = lock.acquire()) {
      leases.add(readLease);
    }
    return readLease;
  }

  /** Call before an apply writes to the image. */
  public void markRewritten(String volume, long serial) {
    try (var _ = lock.acquire()) {
      for (ReadLease readLease : leases)
        if (readLease.volume.equals(volume) && readLease.serial == serial)
          readLease.rewritten = true;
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
