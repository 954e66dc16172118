package io.backstay.model;

import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * What a storage server will do for a {@link VmRestoreRequest}.
 *
 * @param vm the name of the restored VM
 * @param uuid its UUID
 * @param time the moment that is restored
 * @param former if the VM exists on this host: the file that gets its present definition
 * @param hostResources host devices, paths and QEMU arguments that the definition uses, and that
 *     the VM does not have on this host now. They give a guest power over its host, so they need
 *     approval
 * @param warnings how the restored VM differs from the original, for people
 */
public record VmRestorePreview(
    String vm,
    String uuid,
    Instant time,
    List<Disk> disks,
    Optional<String> former,
    List<String> hostResources,
    List<String> warnings) {

  /**
   * @param copies the archives that have the moment, in order of preference
   * @param path the new disk
   * @param staging the file that an archive writes; it is renamed to {@code path} when all disks
   *     are complete. For a block device, both are the same
   */
  public record Disk(
      String target,
      String volume,
      long sizeBytes,
      List<SourcePoint> copies,
      String path,
      String staging) {}

  /** A point at an archive. */
  public record SourcePoint(String archive, long gid) {}
}
