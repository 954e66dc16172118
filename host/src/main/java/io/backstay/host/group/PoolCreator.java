package io.backstay.host.group;

import io.backstay.device.IsalErasureCode;
import io.backstay.model.BackstayException;
import io.backstay.model.ErasureScheme;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.platform.Env;
import io.backstay.platform.PoolMounts;
import io.backstay.platform.UnusablePathException;
import io.backstay.pool.Pool;
import io.backstay.server.ServerConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * The pools that {@code up} or {@code join} creates. A pool is created before its archive's
 * configuration is written, and never afterwards: an archive whose disks are gone waits for them
 * instead of starting empty.
 */
public final class PoolCreator {
  private final GroupLayout layout;
  private final PoolMounts mounts;
  private final Map<String, ServerConfig.PoolDisks> pools = new TreeMap<>();

  private PoolCreator(GroupLayout layout, PoolMounts mounts) {
    this.layout = layout;
    this.mounts = mounts;
  }

  /**
   * Checks the options and the disks. Changes nothing.
   *
   * @param archives the existing and the new archives of this host
   */
  public static PoolCreator plan(
      GroupLayout layout, List<String> archives, PoolDiskOptions options, PoolMounts mounts)
      throws IOException, BackstayException {
    PoolCreator plan = new PoolCreator(layout, mounts);
    Map<String, List<String>> given = new TreeMap<>();
    for (PoolDiskOptions.DiskArgument disk : options.disks())
      given.computeIfAbsent(plan.owner(disk, archives), _ -> new ArrayList<>()).add(disk.path());
    for (var pool : given.entrySet()) {
      String archive = pool.getKey();
      List<String> paths = pool.getValue();
      if (plan.isNew(archive))
        plan.pools.put(
            archive,
            new ServerConfig.PoolDisks(options.scheme().orElse(ErasureScheme.DEFAULT), paths));
      else plan.requireSame(archive, paths, options.scheme());
    }
    for (String archive : plan.pools.keySet()) plan.requireUsable(archive);
    return plan;
  }

  private String owner(PoolDiskOptions.DiskArgument disk, List<String> archives)
      throws IOException, BackstayException {
    List<String> candidates = new ArrayList<>(archives);
    if (disk.archive().isPresent()) candidates.retainAll(Set.of(disk.archive().get()));
    else if (archives.stream().anyMatch(this::isNew)) candidates.removeIf(name -> !isNew(name));
    else
      for (String archive : archives)
        if (existing(archive).filter(pool -> pool.paths().contains(disk.path())).isPresent())
          return archive; // The command is being repeated.
    if (candidates.size() == 1) return candidates.getFirst();
    throw ErrorCode.BAD_INPUT
        .exception(
            disk.archive()
                .map(name -> "this host gets no archive " + name)
                .orElse("it is not clear which archive gets the disks"))
        .attempted("use %s for a pool".formatted(disk.path()))
        .found("archives: " + (archives.isEmpty() ? "none" : String.join(", ", archives)))
        .next("create an archive with --archives N, and name it: --disks ARCHIVE=PATH,PATH");
  }

  private boolean isNew(String archive) {
    return isNewArchive(layout, archive);
  }

  static boolean isNewArchive(GroupLayout layout, String archive) {
    return !Files.exists(layout.serverConfigFile(archive))
        && !Files.exists(layout.serverDirectory(archive).resolve(Role.ARCHIVE.externalName()));
  }

  private Optional<ServerConfig.PoolDisks> existing(String archive) throws IOException {
    return Files.exists(layout.serverConfigFile(archive))
        ? ServerConfig.read(layout.serverConfigFile(archive)).pool()
        : Optional.empty();
  }

  private void requireSame(String archive, List<String> paths, Optional<ErasureScheme> scheme)
      throws IOException, BackstayException {
    Optional<ServerConfig.PoolDisks> found = existing(archive);
    String attempted = "create a pool for " + archive;
    if (found.isEmpty())
      throw ErrorCode.WRONG_STATE
          .exception(archive + " already exists without a pool")
          .attempted(attempted)
          .found("its volumes are in " + layout.serverDirectory(archive))
          .next(
              "add an archive (--archives N with --disks), then move the volumes to it: backstay server drain %s --to ARCHIVE"
                  .formatted(archive));
    ServerConfig.PoolDisks pool = found.get();
    if (Set.copyOf(pool.paths()).equals(Set.copyOf(paths))
        && scheme.stream().allMatch(pool.scheme()::equals)) return;
    throw ErrorCode.WRONG_STATE
        .exception(archive + " already has a different pool")
        .attempted(attempted)
        .found(
            "it was created as %s on %s".formatted(pool.scheme(), String.join(", ", pool.paths())))
        .next("leave out --disks; to change the disks, see: backstay disk --help");
  }

  private void requireUsable(String archive) throws IOException, BackstayException {
    ServerConfig.PoolDisks pool = pools.get(archive);
    String attempted = "create a pool for " + archive;
    if (pool.paths().size() < pool.scheme().shardCount())
      throw ErrorCode.BAD_INPUT
          .exception(
              "the erasure code %s needs %d disks"
                  .formatted(pool.scheme(), pool.scheme().shardCount()))
          .attempted(attempted)
          .found("only " + String.join(", ", pool.paths()))
          .next("give more disks, or a smaller code, such as --erasure-code 2+1");
    IsalErasureCode.load(pool.scheme());
    List<String> all = pools.values().stream().flatMap(disks -> disks.paths().stream()).toList();
    try {
      for (String path : pool.paths()) {
        if (Collections.frequency(all, path) > 1)
          throw new UnusablePathException(path + " is given twice");
        // An interrupted attempt may have begun this pool. Pool.create recognises it.
        if (!layout.exists() || mounts.openPoolDirectory(path).isEmpty())
          mounts.requireBlank(path, all);
      }
    } catch (UnusablePathException e) {
      throw ErrorCode.UNUSABLE_PATH
          .exception("a disk cannot be used for a pool")
          .attempted(attempted)
          .found(e.getMessage())
          .next("give the mount points of empty file systems, each on a device of its own");
    }
  }

  /** Can be repeated. */
  public void create(GroupConfigFile group, Env env) throws IOException, BackstayException {
    for (var pool : pools.entrySet())
      Pool.createOnBlankDisks(
          Pool.Definition.of(pool.getValue(), group.group(), pool.getKey()), mounts, env);
  }

  Optional<ServerConfig.PoolDisks> configFor(String server) {
    return Optional.ofNullable(pools.get(server));
  }
}
