package io.backstay.pool;

import io.backstay.platform.CloseableLock;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Counts the striped files by the disks that their shards are on. The state of the repair follows
 * from these counts and the state of the disks, without reading a single inode. Its size is limited
 * by the number of different sets of disks.
 */
final class FileCountsByLayout {
  /**
   * Where a file's shards are, regardless of their positions.
   *
   * @param current sorted ids of disks, like {@code stale}
   */
  record Layout(List<Integer> current, List<Integer> stale, Inode.Health health) {
    static Layout of(Inode inode) {
      return new Layout(
          disksAt(inode, ~inode.stale()), disksAt(inode, inode.stale()), inode.health());
    }

    private static List<Integer> disksAt(Inode inode, int positions) {
      return IntStream.range(0, inode.disks().size())
          .filter(position -> (positions >> position & 1) != 0)
          .mapToObj(inode.disks()::get)
          .sorted()
          .toList();
    }

    List<Integer> disks() {
      return Stream.concat(current.stream(), stale.stream()).toList();
    }
  }

  /** A number of files and their total size. */
  record Count(long files, long bytes) {
    static final Count NONE = new Count(0, 0);

    Count plus(Count other) {
      return new Count(files + other.files(), bytes + other.bytes());
    }
  }

  private final Map<Layout, Count> counts = new HashMap<>();
  private final CloseableLock lock = new CloseableLock();

  /** Replaces an inode by another, in one step. */
  void replace(Optional<Inode> before, Optional<Inode> after) {
    try (var _ = lock.acquire()) {
      before.ifPresent(inode -> add(inode, -1));
      after.ifPresent(inode -> add(inode, 1));
    }
  }

  private void add(Inode inode, int sign) {
    if (inode.isSmall()) return;
    Layout layout = Layout.of(inode);
    if (counts.merge(layout, new Count(sign, sign * inode.sizeBytes()), Count::plus).files() == 0)
      counts.remove(layout);
  }

  Map<Layout, Count> all() {
    try (var _ = lock.acquire()) {
      return new HashMap<>(counts);
    }
  }

  Count count(Predicate<Layout> filter) {
    return all().entrySet().stream()
        .filter(entry -> filter.test(entry.getKey()))
        .map(Map.Entry::getValue)
        .reduce(Count.NONE, Count::plus);
  }

  long shardsOn(PoolDisk disk) {
    return count(layout -> layout.current().contains(disk.id) || layout.stale().contains(disk.id))
        .files();
  }
}
