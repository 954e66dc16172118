package io.backstay.archive.images;

import io.backstay.seam.Guard;
import java.io.Closeable;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Tracks which images this process is reading. A hold protects a point durably; this class covers
 * short reads that take no hold, and lets readers detect that an apply has changed their image.
 */
public final class OpenImages {
  private final Guard lock = new Guard();
  private final List<Use> uses = new ArrayList<>();

  /** A reader that uses an image to read point {@code gid}. */
  public final class Use implements Closeable {
    private final String volume;
    private final long serial;
    private final long gid;
    private volatile boolean rewritten;

    private Use(String volume, long serial, long gid) {
      this.volume = volume;
      this.serial = serial;
      this.gid = gid;
    }

    /** Whether an apply has changed the image since this reader began. */
    public boolean isRewritten() {
      return rewritten;
    }

    @Override
    public void close() {
      try (var _ = lock.hold()) {
        uses.remove(this);
      }
    }
  }

  public Use use(String volume, Image image, long gid) {
    Use use = new Use(volume, image.serial(), gid);
    use.rewritten = image.applying().isPresent();
    try (var _ = lock.hold()) {
      uses.add(use);
    }
    return use;
  }

  /** Call before an apply writes to the image. */
  public void rewriting(String volume, long serial) {
    try (var _ = lock.hold()) {
      for (Use use : uses)
        if (use.volume.equals(volume) && use.serial == serial) use.rewritten = true;
    }
  }

  /** The volume's oldest point among those currently being read. */
  public Optional<Long> oldestRead(String volume) {
    try (var _ = lock.hold()) {
      return uses.stream()
          .filter(use -> use.volume.equals(volume))
          .map(use -> use.gid)
          .min(Long::compare);
    }
  }
}
