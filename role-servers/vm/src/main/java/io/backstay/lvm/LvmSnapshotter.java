package io.backstay.lvm;

import io.backstay.device.ProgramRunner;
import io.backstay.hook.CleanupProcess;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.Env;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates a snapshot of a logical volume for the duration of one backup. A guard process removes it
 * even if the server is killed. After a power loss, {@link #removeLeftovers} does.
 */
public final class LvmSnapshotter {
  private static final Logger LOG = LoggerFactory.getLogger(LvmSnapshotter.class);

  /** The kernel's UUID of every logical volume begins like this. */
  private static final String IDENTITY_PREFIX = "disk LVM-";

  /** Leaves space for the other backups of a schedule, which runs four at a time. */
  private static final String CLASSIC_SIZE = "--extents=25%FREE";

  /** The server's descriptor may stay open for a moment after it has been killed. */
  private static final String GUARD =
      """
      trap '' HUP INT TERM PIPE
      lvm=$1 snapshot=$2
      shift 2
      if ! error=$("$lvm" lvcreate --snapshot --permission r --yes "$@" 2>&1 >/dev/null </dev/null); then
        echo $error
        exit 0
      fi
      echo ready
      cat >/dev/null
      for attempt in $(seq 60); do
        "$lvm" lvremove --yes "$snapshot" >/dev/null 2>&1 && exit 0
        "$lvm" lvs "$snapshot" >/dev/null 2>&1 || exit 0
        sleep 1
      done
      exit 1
      """;

  private final DeviceProvider devices;
  private final ProgramRunner programRunner;
  private final Env env;
  private final String tag;

  /** Distinguishes this process's snapshots from leftovers. */
  private final String namePrefix;

  /**
   * @param owner identifies the storage server among those of its host
   */
  public LvmSnapshotter(
      String owner, DeviceProvider devices, ProgramRunner programRunner, Env env) {
    this.devices = devices;
    this.programRunner = programRunner;
    this.env = env;
    this.tag = "backstay." + owner;
    this.namePrefix = "backstay-%08x-".formatted(env.random().nextInt());
  }

  /**
   * Takes a snapshot. Empty if the path is not a logical volume, or if LVM has no space for one.
   * The backup then reads the device itself, and fails if anything writes to it.
   */
  public Optional<BlockDevice> take(String path) {
    if (!isLogicalVolume(path)) return Optional.empty();
    try {
      return Optional.of(take(LogicalVolume.fromPath(path, programRunner)));
    } catch (IOException e) {
      LOG.warn("{} is read without a snapshot: {}", path, e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return Optional.empty();
  }

  private BlockDevice take(LogicalVolume origin) throws IOException, InterruptedException {
    Optional<LogicalVolume> pool = origin.thinPool();
    if (pool.isPresent() && pool.get().isNearlyFull())
      throw new IOException("the thin pool %s is nearly full".formatted(pool.get().fullName()));
    LogicalVolume snapshot = origin.sibling(namePrefix + "%08x".formatted(env.random().nextInt()));
    CleanupProcess guard =
        CleanupProcess.start(
            programRunner,
            GUARD,
            List.of(
                programRunner.resolveExecutable("lvm"),
                snapshot.fullName(),
                "--name=" + snapshot.name(),
                "--addtag=" + tag,
                pool.isPresent() ? "--setactivationskip=n" : CLASSIC_SIZE,
                origin.fullName()));
    try {
      return LvmSnapshot.openMonitored(
          snapshot, pool, devices.openReadOnly(snapshot.path()), guard, env);
    } catch (IOException e) {
      guard.triggerCleanupAndWait();
      throw e;
    }
  }

  /**
   * Removes the snapshots that this server's earlier processes have left behind.
   *
   * @param sources the paths of the server's volumes; LVM is asked only if it has one of them
   */
  public void removeLeftovers(List<String> sources) {
    if (sources.stream().noneMatch(this::isLogicalVolume)) return;
    try {
      String found =
          programRunner.run(
              "lvm", "lvs", "--noheadings", "--options=lv_full_name", "--select=lv_tags=" + tag);
      for (String name : found.lines().map(String::strip).toList()) {
        if (name.contains("/" + namePrefix)) continue;
        LOG.info("removing the snapshot {} of an interrupted backup", name);
        programRunner.run("lvm", "lvremove", "--yes", name);
      }
    } catch (IOException e) {
      LOG.warn("could not remove the snapshots of interrupted backups: {}", e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private boolean isLogicalVolume(String path) {
    try {
      return programRunner.isInstalled("lvm")
          && devices.deviceIdentity(path).startsWith(IDENTITY_PREFIX);
    } catch (IOException e) {
      return false; // A missing source is reported elsewhere.
    }
  }
}
