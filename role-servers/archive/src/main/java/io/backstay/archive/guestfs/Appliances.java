package io.backstay.archive.guestfs;

import io.backstay.device.Tools;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.SequencedSet;

/**
 * The appliances of an archive (rule V15). Each open point can have one. It starts when it is first
 * needed, and ends when the point is closed or another point needs its place.
 */
final class Appliances {
  static final String PACKAGES = "guestfish libguestfs-xfs";

  /** Each needs up to 1 GiB of memory. */
  static final int RUNNING_MAX = 3;

  private static final List<String> PROGRAMS = List.of("guestfish", "supermin");

  /**
   * Assembles the appliance from this host's packages, unless they are unchanged. The copy of the
   * kernel keeps its time, which supermin would take for a change.
   */
  private static final String BUILD =
      """
      set -e; umask 022; mkdir -p "$1"; exec 9>"$1.lock"; flock 9
      "$2" --build --if-newer --copy-kernel -f ext2 -o "$1" "$("$3" get-path)/supermin.d" 9>&-
      cd "$1"; touch kernel README.fixed; chmod a+r kernel
      """;

  private final Tools tools;
  private final Time time;
  private final int runningMax;
  private final Guard lock = new Guard();

  /** The least recently used comes first. */
  private final SequencedSet<Slot> occupied = new LinkedHashSet<>();

  Appliances(Tools tools, Time time, int runningMax) {
    this.runningMax = runningMax;
    this.tools = tools;
    this.time = time;
  }

  Slot slot(UnprivilegedUser user, Path disk, int sectorBytes) {
    return new Slot(user, disk, sectorBytes);
  }

  /** The appliance of one point, whether or not it is running. */
  final class Slot implements Closeable {
    private final UnprivilegedUser user;
    private final Path disk;
    private final int sectorBytes;
    private final Guard starting = new Guard();
    private Optional<Appliance> running = Optional.empty();
    private int holds;

    private Slot(UnprivilegedUser user, Path disk, int sectorBytes) {
      this.sectorBytes = sectorBytes;
      this.user = user;
      this.disk = disk;
    }

    boolean isInstalled() {
      return tools.missing(PROGRAMS).isEmpty();
    }

    void requireInstalled() throws RefusedException {
      if (!isInstalled())
        throw new RefusedException(
            Refusal.of(RefusalCode.OTHER, "this file system can only be read with libguestfs")
                .found("the archive's host does not have " + tools.missing(PROGRAMS).orElse(""))
                .next("install it there; on Debian and Ubuntu: apt install " + PACKAGES));
    }

    /** Keeps other points from taking its place, until the result is closed. */
    Closeable hold() {
      count(1);
      return () -> count(-1);
    }

    private void count(int change) {
      try (var _ = lock.hold()) {
        holds += change;
        if (occupied.remove(this)) occupied.add(this);
      }
    }

    /**
     * Starts the appliance if necessary. The caller must have a {@link #hold}.
     *
     * @throws RefusedException {@code busy} if all appliances are in use
     */
    Appliance get() throws RefusedException, IOException, InterruptedException {
      requireInstalled();
      try (var _ = starting.holdInterruptibly()) {
        Optional<Appliance> known = occupy();
        if (known.isPresent()) return known.get();
        Appliance started = Appliance.start(time, user, build(), disk, sectorBytes);
        try (var _ = lock.hold()) {
          running = Optional.of(started);
          if (!occupied.contains(this)) close(); // The point was closed meanwhile.
        }
        return started;
      }
    }

    private Optional<Appliance> occupy() throws RefusedException, IOException {
      try (var _ = lock.hold()) {
        if (running.filter(Appliance::isAlive).isPresent()) return running;
        close();
        if (occupied.size() == runningMax) oldestIdle().close();
        occupied.add(this);
        return Optional.empty();
      }
    }

    @Override
    public void close() throws IOException {
      try (var _ = lock.hold();
          Appliance _ = running.orElse(null)) {
        occupied.remove(this);
        running = Optional.empty();
      }
    }
  }

  private Slot oldestIdle() throws RefusedException {
    return occupied.stream()
        .filter(slot -> slot.holds == 0)
        .findFirst()
        .orElseThrow(() ->
            new RefusedException(
                Refusal.of(
                        RefusalCode.BUSY, "too many restore points are being read with libguestfs")
                    .found("%d, the limit".formatted(runningMax))
                    .next("try again when a download has finished")));
  }

  /**
   * The archive's own user builds the image. The unprivileged users must not be able to change it,
   * and on Ubuntu they cannot read the host's kernel.
   */
  private Path build() throws RefusedException, InterruptedException {
    Path cache =
        System.getProperty("user.name").equals("root")
            ? Path.of("/var/cache")
            : Path.of(System.getProperty("user.home"), ".cache");
    Path image = cache.resolve("backstay/appliance");
    try {
      tools.run(
          "sh",
          "-c",
          BUILD,
          "sh",
          image.toString(),
          tools.path("supermin"),
          tools.path("guestfish"));
      return image;
    } catch (IOException e) {
      throw new RefusedException(
          Refusal.of(RefusalCode.OTHER, "the libguestfs appliance cannot be built")
              .attempted("build it in " + image)
              .found(String.valueOf(e.getMessage()).replace(BUILD, "..."))
              .next(
                  "it needs 400 MiB there, and a kernel in /boot that the archive's user can read;"
                      + " in a container: apt install linux-image-cloud-amd64"));
    }
  }
}
