package io.backstay.archive.guestfs;

import io.backstay.device.ProgramRunner;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.SequencedSet;

/**
 * The appliances of an archive. Each open point can have one. It starts when it is first needed,
 * and ends when the point is closed or another point needs its place.
 */
final class AppliancePool {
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

  private final ProgramRunner programRunner;
  private final Env env;
  private final int runningMax;
  private final CloseableLock lock = new CloseableLock();

  /** The least recently used comes first. */
  private final SequencedSet<Slot> occupied = new LinkedHashSet<>();

  AppliancePool(ProgramRunner programRunner, Env env, int runningMax) {
    this.runningMax = runningMax;
    this.programRunner = programRunner;
    this.env = env;
  }

  Slot newSlot(ProcessSandbox user, Path disk, int sectorBytes) {
    return new Slot(user, disk, sectorBytes);
  }

  /** The appliance of one point, whether or not it is running. */
  final class Slot implements Closeable {
    private final ProcessSandbox user;
    private final Path disk;
    private final int sectorBytes;
    private final CloseableLock starting = new CloseableLock();
    private Optional<GuestfsAppliance> running = Optional.empty();
    private int holds;

    private Slot(ProcessSandbox user, Path disk, int sectorBytes) {
      this.sectorBytes = sectorBytes;
      this.user = user;
      this.disk = disk;
    }

    boolean isInstalled() {
      return programRunner.missingPrograms(PROGRAMS).isEmpty();
    }

    void requireInstalled() throws BackstayException {
      if (!isInstalled())
        throw ErrorCode.OTHER
            .exception("this file system can only be read with libguestfs")
            .found(
                "the archive's host does not have "
                    + programRunner.missingPrograms(PROGRAMS).orElse(""))
            .next("install it there; on Debian and Ubuntu: apt install " + PACKAGES);
    }

    /** Keeps other points from taking its place, until the result is closed. */
    Closeable pin() {
      count(1);
      return () -> count(-1);
    }

    private void count(int change) {
      try (var _ = lock.acquire()) {
        holds += change;
        if (occupied.remove(this)) occupied.add(this);
      }
    }

    /**
     * Starts the appliance if necessary. The caller must have a {@link #pin}.
     *
     * @throws BackstayException {@code busy} if all appliances are in use
     */
    GuestfsAppliance ensureStarted() throws BackstayException, IOException, InterruptedException {
      requireInstalled();
      try (var _ = starting.acquireInterruptibly()) {
        Optional<GuestfsAppliance> known = occupy();
        if (known.isPresent()) return known.get();
        GuestfsAppliance started =
            GuestfsAppliance.start(
                env, user, build(), disk, sectorBytes, GuestfsAppliance.Accelerator.detect());
        try (var _ = lock.acquire()) {
          running = Optional.of(started);
          if (!occupied.contains(this)) close(); // The point was closed meanwhile.
        }
        return started;
      }
    }

    private Optional<GuestfsAppliance> occupy() throws BackstayException, IOException {
      try (var _ = lock.acquire()) {
        if (running.filter(GuestfsAppliance::isAlive).isPresent()) return running;
        close();
        if (occupied.size() == runningMax) oldestIdle().close();
        occupied.add(this);
        return Optional.empty();
      }
    }

    @Override
    public void close() throws IOException {
      try (var _ = lock.acquire();
          GuestfsAppliance _ = running.orElse(null)) {
        occupied.remove(this);
        running = Optional.empty();
      }
    }
  }

  private Slot oldestIdle() throws BackstayException {
    return occupied.stream()
        .filter(slot -> slot.holds == 0)
        .findFirst()
        .orElseThrow(() ->
            ErrorCode.BUSY
                .exception("too many restore points are being read with libguestfs")
                .found("%d, the limit".formatted(runningMax))
                .next("try again when a download has finished"));
  }

  /**
   * The archive's own user builds the image. The unprivileged users must not be able to change it,
   * and on Ubuntu they cannot read the host's kernel.
   */
  private Path build() throws BackstayException, InterruptedException {
    Path cache =
        System.getProperty("user.name").equals("root")
            ? Path.of("/var/cache")
            : Path.of(System.getProperty("user.home"), ".cache");
    Path image = cache.resolve("backstay/appliance");
    try {
      programRunner.run(
          "sh",
          "-c",
          BUILD,
          "sh",
          image.toString(),
          programRunner.resolveExecutable("supermin"),
          programRunner.resolveExecutable("guestfish"));
      return image;
    } catch (IOException e) {
      throw ErrorCode.OTHER
          .exception("the libguestfs appliance cannot be built")
          .attempted("build it in " + image)
          .found(String.valueOf(e.getMessage()).replace(BUILD, "..."))
          .next(
              "it needs 400 MiB there, and a kernel in /boot that the archive's user can read;"
                  + " in a container: apt install linux-image-cloud-amd64");
    }
  }
}
