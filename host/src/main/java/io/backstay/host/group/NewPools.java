package io.backstay.host.group;

import io.backstay.device.IsalErasureCode;
import io.backstay.model.PoolScheme;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.pool.Pool;
import io.backstay.seam.Mounts;
import io.backstay.seam.Time;
import io.backstay.seam.UnusablePathException;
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
 * The pools that {@code up} or {@code join} creates (rule Q16). A pool is created before its
 * archive's configuration is written, and never afterwards: an archive whose disks are gone waits
 * for them instead of starting empty.
 */
public final class NewPools {
  private final Layout layout;
  private final Mounts mounts;
  private final Map<String, ServerConfig.Disks> pools = new TreeMap<>();

  private NewPools(Layout layout, Mounts mounts) {
    this.layout = layout;
    this.mounts = mounts;
  }

  /**
   * Checks the options and the disks. Changes nothing.
   *
   * @param archives the existing and the new archives of this host
   */
  public static NewPools plan(
      Layout layout, List<String> archives, DiskOptions options, Mounts mounts)
      throws IOException, RefusedException {
    NewPools plan = new NewPools(layout, mounts);
    Map<String, List<String>> given = new TreeMap<>();
    for (DiskOptions.Given disk : options.disks())
      given.computeIfAbsent(plan.owner(disk, archives), _ -> new ArrayList<>()).add(disk.path());
    for (var pool : given.entrySet()) {
      String archive = pool.getKey();
      List<String> paths = pool.getValue();
      if (plan.isNew(archive))
        plan.pools.put(
            archive, new ServerConfig.Disks(options.scheme().orElse(PoolScheme.DEFAULT), paths));
      else plan.requireSame(archive, paths, options.scheme());
    }
    for (String archive : plan.pools.keySet()) plan.requireUsable(archive);
    return plan;
  }

  private String owner(DiskOptions.Given disk, List<String> archives)
      throws IOException, RefusedException {
    List<String> candidates = new ArrayList<>(archives);
    if (disk.archive().isPresent()) candidates.retainAll(Set.of(disk.archive().get()));
    else if (archives.stream().anyMatch(this::isNew)) candidates.removeIf(name -> !isNew(name));
    else
      for (String archive : archives)
        if (existing(archive).filter(pool -> pool.paths().contains(disk.path())).isPresent())
          return archive; // The command is being repeated.
    if (candidates.size() == 1) return candidates.getFirst();
    throw new RefusedException(
        Refusal.of(
                RefusalCode.BAD_INPUT,
                disk.archive()
                    .map(name -> "this host gets no archive " + name)
                    .orElse("it is not clear which archive gets the disks"))
            .attempted("use %s for a pool".formatted(disk.path()))
            .found("archives: " + (archives.isEmpty() ? "none" : String.join(", ", archives)))
            .next("create an archive with --archives N, and name it: --disks ARCHIVE=PATH,PATH"));
  }

  private boolean isNew(String archive) {
    return !Files.exists(layout.config(archive))
        && !Files.exists(layout.serverDirectory(archive).resolve(Role.ARCHIVE.word()));
  }

  private Optional<ServerConfig.Disks> existing(String archive) throws IOException {
    return Files.exists(layout.config(archive))
        ? ServerConfig.read(layout.config(archive)).pool()
        : Optional.empty();
  }

  private void requireSame(String archive, List<String> paths, Optional<PoolScheme> scheme)
      throws IOException, RefusedException {
    Optional<ServerConfig.Disks> found = existing(archive);
    String attempted = "create a pool for " + archive;
    if (found.isEmpty())
      throw new RefusedException(
          Refusal.of(RefusalCode.WRONG_STATE, archive + " already exists without a pool")
              .attempted(attempted)
              .found("its volumes are in " + layout.serverDirectory(archive))
              .next(
                  "add an archive (--archives N with --disks), then move the volumes to it: backstay server drain %s --to ARCHIVE"
                      .formatted(archive)));
    ServerConfig.Disks pool = found.get();
    if (Set.copyOf(pool.paths()).equals(Set.copyOf(paths))
        && scheme.stream().allMatch(pool.scheme()::equals)) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, archive + " already has a different pool")
            .attempted(attempted)
            .found(
                "it was created as %s on %s"
                    .formatted(pool.scheme(), String.join(", ", pool.paths())))
            .next("leave out --disks; to change the disks, see: backstay disk --help"));
  }

  private void requireUsable(String archive) throws IOException, RefusedException {
    ServerConfig.Disks pool = pools.get(archive);
    String attempted = "create a pool for " + archive;
    if (pool.paths().size() < pool.scheme().shards())
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.BAD_INPUT,
                  "the erasure code %s needs %d disks"
                      .formatted(pool.scheme(), pool.scheme().shards()))
              .attempted(attempted)
              .found("only " + String.join(", ", pool.paths()))
              .next("give more disks, or a smaller code, such as --erasure-code 2+1"));
    IsalErasureCode.of(pool.scheme());
    List<String> all = pools.values().stream().flatMap(one -> one.paths().stream()).toList();
    try {
      for (String path : pool.paths()) {
        if (Collections.frequency(all, path) > 1)
          throw new UnusablePathException(path + " is given twice");
        // An interrupted attempt may have begun this pool. Pool.create recognises it.
        if (!layout.exists() || mounts.open(path).isEmpty()) mounts.requireBlank(path, all);
      }
    } catch (UnusablePathException e) {
      throw new RefusedException(
          Refusal.of(RefusalCode.UNUSABLE_PATH, "a disk cannot be used for a pool")
              .attempted(attempted)
              .found(e.getMessage())
              .next("give the mount points of empty file systems, each on a device of its own"));
    }
  }

  /** Can be repeated. */
  public void create(GroupFile group, Time time) throws IOException, RefusedException {
    for (var pool : pools.entrySet())
      Pool.create(Pool.Settings.of(pool.getValue(), group.group(), pool.getKey()), mounts, time);
  }

  Optional<ServerConfig.Disks> of(String server) {
    return Optional.ofNullable(pools.get(server));
  }
}
