package io.backstay.host.group;

import io.backstay.model.ErasureScheme;
import java.util.List;
import java.util.Optional;

/**
 * The disks of new archives that are to have a pool.
 *
 * @param scheme empty for the default, or for what an existing pool has
 */
public record PoolDiskOptions(List<DiskArgument> disks, Optional<ErasureScheme> scheme) {
  public static final PoolDiskOptions NONE = new PoolDiskOptions(List.of(), Optional.empty());

  /**
   * @param archive empty if the command creates only one
   * @param path an absolute mount point
   */
  public record DiskArgument(Optional<String> archive, String path) {}

  public PoolDiskOptions {
    disks = List.copyOf(disks);
    if (disks.isEmpty() && scheme.isPresent())
      throw new IllegalArgumentException("--erasure-code needs --disks");
  }
}
