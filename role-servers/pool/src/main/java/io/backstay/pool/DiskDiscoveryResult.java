package io.backstay.pool;

import io.backstay.model.ErasureScheme;
import io.backstay.wire.PoolInfo;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * What the mount points show before a pool is opened, and whether that is enough. The pool opens
 * only if its newest state must be among the disks that are there, so a stale disk never brings
 * back a deleted point or forgets a lock.
 *
 * @param newest the label with the highest epoch; empty if no disk of the pool was found
 */
record DiskDiscoveryResult(List<MountPointRegistry.MountProbe> probes, Optional<DiskLabel> newest) {
  /**
   * Looks at all known mount points, and at those that their labels name.
   *
   * @param pool the pool's id if the server remembers it; otherwise most disks decide
   */
  static DiskDiscoveryResult scan(
      MountPointRegistry mountPoints, String owner, Optional<Long> pool) {
    while (true) {
      List<String> paths = mountPoints.paths();
      List<MountPointRegistry.MountProbe> probes = mountPoints.probe(paths);
      Map<Long, List<DiskLabel>> pools =
          probes.stream()
              .flatMap(seen -> seen.label().stream())
              .filter(label -> label.owner().equals(owner) && label.epoch() > 0)
              .filter(label -> pool.isEmpty() || pool.get() == label.pool())
              .collect(Collectors.groupingBy(DiskLabel::pool));
      Optional<DiskLabel> newest =
          pools.values().stream()
              .max(Comparator.comparing(List::size))
              .map(labels -> Collections.max(labels, Comparator.comparing(DiskLabel::epoch)));
      newest.ifPresent(
          label -> label.members().forEach(member -> mountPoints.executor(member.path())));
      if (mountPoints.paths().equals(paths)) return new DiskDiscoveryResult(probes, newest);
    }
  }

  /** Where a member is, if it is there and acceptable. */
  Optional<MountPointRegistry.MountProbe> locate(DiskLabel.Member member) {
    return probes.stream()
        .filter(seen -> seen.rejectionReason(newest.orElseThrow()).isEmpty())
        .filter(seen -> seen.label().orElseThrow().disk() == member.id())
        .max(Comparator.comparing(seen -> seen.label().orElseThrow().epoch()));
  }

  /** The members that have not been given up. */
  List<DiskLabel.Member> members() {
    return newest.stream()
        .flatMap(label -> label.members().stream())
        .filter(member -> member.status() != DiskLabel.MemberStatus.FAILED)
        .toList();
  }

  List<DiskLabel.Member> missingMembers() {
    return members().stream().filter(member -> locate(member).isEmpty()).toList();
  }

  /** Why the pool cannot be opened; empty if it can. */
  Optional<String> cannotOpenReason() {
    if (newest.isEmpty()) return Optional.of("none of the pool's disks was found");
    ErasureScheme scheme = newest.get().scheme();
    List<DiskLabel.Member> unseen = missingMembers();
    String paths =
        unseen.stream().map(DiskLabel.Member::path).sorted().collect(Collectors.joining(", "));
    if (unseen.size() > scheme.parity() || members().size() - unseen.size() < scheme.data())
      return Optional.of("too many disks are missing: " + paths);
    if (unseen.stream().noneMatch(DiskLabel.Member::current)) return Optional.empty();
    long behind =
        members().stream().filter(member -> !member.current() || unseen.contains(member)).count();
    if (behind <= scheme.parity() && unseen.size() < scheme.data()) return Optional.empty();
    return Optional.of("the newest data may be only on disks that are missing: " + paths);
  }

  /** The facts of a pool that is not open. */
  PoolInfo toPoolInfo(ErasureScheme configured, String reason) {
    List<PoolInfo.Disk> disks = new ArrayList<>();
    for (DiskLabel.Member member : members()) {
      Optional<MountPointRegistry.MountProbe> seen = locate(member);
      disks.add(
          new PoolInfo.Disk(
              seen.map(MountPointRegistry.MountProbe::path).orElse(member.path()),
              seen.isPresent() ? PoolInfo.DiskState.HEALTHY : PoolInfo.DiskState.MISSING,
              0,
              0,
              0,
              member.errors(),
              seen.isPresent()
                  ? (member.current() ? "" : "it has missed changes")
                  : describeMount(member.path())));
    }
    if (newest.isEmpty())
      for (MountPointRegistry.MountProbe seen : probes)
        disks.add(
            new PoolInfo.Disk(
                seen.path(), PoolInfo.DiskState.MISSING, 0, 0, 0, 0, describeMount(seen.path())));
    disks.sort(Comparator.comparing(PoolInfo.Disk::path));
    ErasureScheme scheme = newest.map(DiskLabel::scheme).orElse(configured);
    int there = members().size() - missingMembers().size();
    return new PoolInfo(
        scheme,
        PoolInfo.State.UNAVAILABLE,
        reason,
        Math.min(-1, there - scheme.data()),
        disks,
        new PoolInfo.RepairProgress(
            false,
            0,
            0,
            0,
            0,
            0,
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            0,
            List.of()));
  }

  /** What is at a mount point instead of the disk that belongs there. */
  private String describeMount(String path) {
    MountPointRegistry.MountProbe seen =
        probes.stream().filter(probe -> probe.path().equals(path)).findFirst().orElseThrow();
    if (seen.label().isEmpty()) return seen.problem();
    if (newest.isEmpty())
      return "it belongs to another pool, of the archive " + seen.label().get().owner();
    return seen.rejectionReason(newest.get()).orElse(MountPointRegistry.TAKEN);
  }
}
