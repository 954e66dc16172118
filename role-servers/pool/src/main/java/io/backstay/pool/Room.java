package io.backstay.pool;

import io.backstay.model.PoolScheme;
import io.backstay.seam.Inodes;
import io.backstay.seam.NoSpaceException;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;

/** The free space of a pool. Every file needs room on k+m disks, so the fullest disk decides. */
final class Room {
  /** With this much to spare on each disk, the last measurement is trusted. */
  private static final long PLENTY_BYTES = 4L << 30;

  private final Disks disks;
  private final FileTree tree;
  private volatile BooleanSupplier deleteUnneeded = () -> false;

  Room(Disks disks, FileTree tree) {
    this.disks = disks;
    this.tree = tree;
  }

  private List<Disk> receivers() {
    List<Disk> writable = disks.present().stream().filter(Disk::isWritable).toList();
    return writable.size() >= disks.scheme().shards() ? writable : disks.present();
  }

  /** How many bytes of files fit for each byte on one disk. */
  private double disksOfData() {
    PoolScheme scheme = disks.scheme();
    return (double) Math.max(receivers().size(), scheme.shards()) * scheme.data() / scheme.shards();
  }

  private Stream<Disk.Space> spaces() {
    return receivers().stream().map(disk -> disk.space).filter(space -> space.totalBytes() > 0);
  }

  long usableBytes() {
    return (long) (spaces().mapToLong(Disk.Space::usableBytes).min().orElse(0) * disksOfData());
  }

  long totalBytes() {
    return (long) (spaces().mapToLong(Disk.Space::totalBytes).min().orElse(0) * disksOfData());
  }

  Optional<Inodes> inodes() {
    return spaces()
        .flatMap(space -> space.inodes().stream())
        .min(Comparator.comparing(Inodes::free));
  }

  void whenFull(BooleanSupplier delete) {
    deleteUnneeded = delete;
  }

  /** Why large writes must wait; empty if they may go on. */
  Optional<String> withoutRedundancy() {
    List<Disk> missing = disks.missing();
    if (missing.isEmpty()) return Optional.empty();
    long needed = missing.stream().filter(disk -> tree.census().shardsOn(disk) > 0).count();
    if (needed < disks.scheme().parity() && disks.present().size() > disks.scheme().data())
      return Optional.empty();
    return Optional.of(
        "the pool has no redundancy without %s; backups and applies wait until a disk returns, or until 'backstay disk fail' gives the missing disks up"
            .formatted(Disks.paths(missing)));
  }

  /** Implements {@link Directory#requireRoom}. Frees unneeded data before it refuses. */
  void require(long bytes) throws IOException {
    disks.requireRunning();
    Optional<String> obstacle = withoutRedundancy();
    if (obstacle.isPresent()) throw new NoRedundancyException(obstacle.get());
    long each = bytes / disks.scheme().data();
    if (spaces().allMatch(space -> space.bulkBytes() - each > PLENTY_BYTES)) return;
    if (shortage(each).isEmpty()) return;
    do {
      tree.collect();
      disks.probe();
      Optional<NoSpaceException> shortage = shortage(each);
      if (shortage.isEmpty()) return;
      if (!deleteUnneeded.getAsBoolean()) throw shortage.get();
    } while (true);
  }

  private Optional<NoSpaceException> shortage(long bytesOnEach) throws IOException {
    Disks.Io io = disks.io();
    for (Disk disk : receivers())
      io.write(disk, (link, scratch) -> link.directory().requireRoom(bytesOnEach));
    try {
      io.await();
      return Optional.empty();
    } catch (NoSpaceException e) {
      return Optional.of(e);
    }
  }
}
