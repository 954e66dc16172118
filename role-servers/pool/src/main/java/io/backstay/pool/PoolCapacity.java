package io.backstay.pool;

import io.backstay.model.ErasureScheme;
import io.backstay.platform.InodeCounts;
import io.backstay.platform.NoSpaceException;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;

/** The free space of a pool. Every file needs room on k+m disks, so the fullest disk decides. */
final class PoolCapacity {
  /** With this much to spare on each disk, the last measurement is trusted. */
  private static final long PLENTY_BYTES = 4L << 30;

  private final DiskSet disks;
  private final PoolNamespace tree;
  private volatile BooleanSupplier deleteUnneeded = () -> false;

  PoolCapacity(DiskSet disks, PoolNamespace tree) {
    this.disks = disks;
    this.tree = tree;
  }

  private List<PoolDisk> targetDisks() {
    List<PoolDisk> writable = disks.present().stream().filter(PoolDisk::isWritable).toList();
    return writable.size() >= disks.scheme().shardCount() ? writable : disks.present();
  }

  /** Usable capacity, as a multiple of one disk's size. */
  private double disksOfData() {
    ErasureScheme scheme = disks.scheme();
    return (double) Math.max(targetDisks().size(), scheme.shardCount())
        * scheme.data()
        / scheme.shardCount();
  }

  private Stream<PoolDisk.Space> spaces() {
    return targetDisks().stream().map(disk -> disk.space).filter(space -> space.totalBytes() > 0);
  }

  long usableBytes() {
    return (long) (spaces().mapToLong(PoolDisk.Space::usableBytes).min().orElse(0) * disksOfData());
  }

  long totalBytes() {
    return (long) (spaces().mapToLong(PoolDisk.Space::totalBytes).min().orElse(0) * disksOfData());
  }

  Optional<InodeCounts> inodes() {
    return spaces()
        .flatMap(space -> space.inodes().stream())
        .min(Comparator.comparing(InodeCounts::free));
  }

  void setSpaceReclaimer(BooleanSupplier delete) {
    deleteUnneeded = delete;
  }

  /** Why large writes must wait; empty if they may go on. */
  Optional<String> noRedundancyReason() {
    List<PoolDisk> missing = disks.missing();
    if (missing.isEmpty()) return Optional.empty();
    long needed = missing.stream().filter(disk -> tree.shardCounts().shardsOn(disk) > 0).count();
    if (needed < disks.scheme().parity() && disks.present().size() > disks.scheme().data())
      return Optional.empty();
    return Optional.of(
        "the pool has no redundancy without %s; backups and applies wait until a disk returns, or until 'backstay disk fail' gives the missing disks up"
            .formatted(DiskSet.formatPaths(missing)));
  }

  /**
   * Implements {@link io.backstay.platform.Directory#requireSpace}. Frees unneeded data before it
   * refuses.
   */
  void requireSpace(long bytes) throws IOException {
    disks.requireRunning();
    Optional<String> obstacle = noRedundancyReason();
    if (obstacle.isPresent()) throw new NoRedundancyException(obstacle.get());
    long bytesPerDisk = bytes / disks.scheme().data();
    if (spaces().allMatch(space -> space.freeBulkBytes() - bytesPerDisk > PLENTY_BYTES)) return;
    if (shortage(bytesPerDisk).isEmpty()) return;
    do {
      tree.collectGarbage();
      disks.probe();
      Optional<NoSpaceException> shortage = shortage(bytesPerDisk);
      if (shortage.isEmpty()) return;
      if (!deleteUnneeded.getAsBoolean()) throw shortage.get();
    } while (true);
  }

  private Optional<NoSpaceException> shortage(long bytesOnEach) throws IOException {
    DiskSet.IoBatch io = disks.newIoBatch();
    for (PoolDisk disk : targetDisks())
      io.write(disk, (handle, scratch) -> handle.directory().requireSpace(bytesOnEach));
    try {
      io.await();
      return Optional.empty();
    } catch (NoSpaceException e) {
      return Optional.of(e);
    }
  }
}
