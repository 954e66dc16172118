package io.backstay.archive;

import io.backstay.pki.KitTrailer;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
import io.backstay.platform.PoolMounts;
import io.backstay.server.CatalogCopy;
import io.backstay.server.ServerProcess;
import io.backstay.wire.PoolInfo;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Copies an archive's recovery kit and its copy of the catalog to each disk of its pool, as plain
 * files. The disks and the passphrase are then enough to restore the group on another host.
 */
public final class PoolKitCopier {
  private static final Logger LOG = LoggerFactory.getLogger(PoolKitCopier.class);
  private static final Duration UPDATE_INTERVAL = Duration.ofSeconds(5);

  private static final Set<PoolInfo.DiskState> IN_USE =
      EnumSet.of(
          PoolInfo.DiskState.HEALTHY, PoolInfo.DiskState.SUSPECT, PoolInfo.DiskState.REBUILDING);

  /** The kit is not renewed when only the catalog changes, so it lacks the newest volumes. */
  private static final List<String> FILES = List.of(ServerProcess.KIT_FILE, CatalogCopy.FILE);

  private record DiskFileKey(String disk, String file) {}

  private final Directory server;
  private final Supplier<Optional<PoolInfo>> pool;
  private final PoolMounts mounts;
  private final Env env;

  /** What each disk in use is known to have, so that idle disks are left alone. */
  private final Map<DiskFileKey, byte[]> copied = new ConcurrentHashMap<>();

  /** Each disk is written by a thread of its own, so one that hangs does not hold up the others. */
  private final Set<String> busy = ConcurrentHashMap.newKeySet();

  /**
   * @param server the directory that receives the group's newest kit
   */
  public PoolKitCopier(
      Directory server, Supplier<Optional<PoolInfo>> pool, PoolMounts mounts, Env env) {
    this.server = server;
    this.pool = pool;
    this.mounts = mounts;
    this.env = env;
  }

  /** Keeps the copies up to date until the process ends. */
  public void start() {
    new PeriodicTask(
            env,
            "copy the recovery kit to the disks",
            UPDATE_INTERVAL,
            () -> pool.get().ifPresent(this::update))
        .startOnPlatformThread();
  }

  /** Whether a kit with this key would survive any loss of disks that the pool survives. */
  public boolean hasCopiedKey(String keyId) {
    Optional<PoolInfo> info = pool.get();
    if (info.isEmpty()) return false;
    List<String> disks = disksInUse(info.get());
    long copies =
        disks.stream()
            .map(disk -> copied.get(new DiskFileKey(disk, ServerProcess.KIT_FILE)))
            .filter(kit -> kit != null && KitTrailer.keyIds(kit).contains(keyId))
            .count();
    return copies > info.get().scheme().parity() || (copies > 0 && copies == disks.size());
  }

  /** The disks from which a kit has been read back. */
  public List<String> disksWithKit() {
    return copied.keySet().stream()
        .filter(key -> key.file().equals(ServerProcess.KIT_FILE))
        .map(DiskFileKey::disk)
        .sorted()
        .toList();
  }

  void update(PoolInfo info) {
    if (info.state() == PoolInfo.State.UNAVAILABLE) return;
    List<String> disks = disksInUse(info);
    copied.keySet().removeIf(fileKey -> !disks.contains(fileKey.disk()));
    Map<String, byte[]> files = new HashMap<>();
    for (String file : FILES) {
      try {
        if (server.exists(file)) files.put(file, server.read(file));
      } catch (IOException e) {
        LOG.debug("{} could not be read: {}", file, e.toString());
      }
    }
    for (String disk : disks) {
      Map<String, byte[]> changed = new HashMap<>(files);
      changed
          .keySet()
          .removeIf(
              file -> Arrays.equals(files.get(file), copied.get(new DiskFileKey(disk, file))));
      if (!changed.isEmpty() && busy.add(disk))
        env.startPlatformThread("kit to " + disk, () -> update(disk, changed));
    }
  }

  private static List<String> disksInUse(PoolInfo info) {
    return info.disks().stream()
        .filter(disk -> IN_USE.contains(disk.state()))
        .map(PoolInfo.Disk::path)
        .toList();
  }

  private void update(String disk, Map<String, byte[]> files) {
    try {
      files.forEach((file, content) -> write(new DiskFileKey(disk, file), content));
    } finally {
      busy.remove(disk);
    }
  }

  private void write(DiskFileKey fileKey, byte[] content) {
    try {
      Directory disk =
          mounts
              .openPoolDirectory(fileKey.disk())
              .orElseThrow(() -> new IOException("the pool's directory is gone"));
      if (fileKey.file().equals(ServerProcess.KIT_FILE))
        KitTrailer.replaceKeepingKeys(disk, fileKey.file(), content);
      else disk.writeAtomically(fileKey.file(), content);
      if (Arrays.equals(disk.read(fileKey.file()), content)) copied.put(fileKey, content);
    } catch (IOException e) {
      LOG.debug("{} was not copied to {}: {}", fileKey.file(), fileKey.disk(), e.toString());
    }
  }
}
