package io.backstay.pool;

import io.backstay.model.PoolScheme;
import io.backstay.wire.PoolFacts;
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
record Assembly(List<MountPoints.Sighting> sightings, Optional<Label> newest) {
  /**
   * Looks at all known mount points, and at those that their labels name.
   *
   * @param pool the pool's id if the server remembers it; otherwise most disks decide
   */
  static Assembly look(MountPoints points, String owner, Optional<Long> pool) {
    while (true) {
      List<String> paths = points.paths();
      List<MountPoints.Sighting> sightings = points.look(paths);
      Map<Long, List<Label>> pools =
          sightings.stream()
              .flatMap(seen -> seen.label().stream())
              .filter(label -> label.owner().equals(owner) && label.epoch() > 0)
              .filter(label -> pool.isEmpty() || pool.get() == label.pool())
              .collect(Collectors.groupingBy(Label::pool));
      Optional<Label> newest =
          pools.values().stream()
              .max(Comparator.comparing(List::size))
              .map(labels -> Collections.max(labels, Comparator.comparing(Label::epoch)));
      newest.ifPresent(label -> label.members().forEach(member -> points.lane(member.path())));
      if (points.paths().equals(paths)) return new Assembly(sightings, newest);
    }
  }

  /** Where a member is, if it is there and acceptable. */
  Optional<MountPoints.Sighting> of(Label.Member member) {
    return sightings.stream()
        .filter(seen -> seen.objection(newest.orElseThrow()).isEmpty())
        .filter(seen -> seen.label().orElseThrow().disk() == member.id())
        .max(Comparator.comparing(seen -> seen.label().orElseThrow().epoch()));
  }

  /** The members that have not been given up. */
  List<Label.Member> members() {
    return newest.stream()
        .flatMap(label -> label.members().stream())
        .filter(member -> member.status() != Label.Status.FAILED)
        .toList();
  }

  List<Label.Member> unseen() {
    return members().stream().filter(member -> of(member).isEmpty()).toList();
  }

  /** Why the pool cannot be opened; empty if it can. */
  Optional<String> obstacle() {
    if (newest.isEmpty()) return Optional.of("none of the pool's disks was found");
    PoolScheme scheme = newest.get().scheme();
    List<Label.Member> unseen = unseen();
    String paths =
        unseen.stream().map(Label.Member::path).sorted().collect(Collectors.joining(", "));
    if (unseen.size() > scheme.parity() || members().size() - unseen.size() < scheme.data())
      return Optional.of("too many disks are missing: " + paths);
    if (unseen.stream().noneMatch(Label.Member::current)) return Optional.empty();
    long behind =
        members().stream().filter(member -> !member.current() || unseen.contains(member)).count();
    if (behind <= scheme.parity() && unseen.size() < scheme.data()) return Optional.empty();
    return Optional.of("the newest data may be only on disks that are missing: " + paths);
  }

  /** The facts of a pool that is not open. */
  PoolFacts facts(PoolScheme configured, String reason) {
    List<PoolFacts.Disk> disks = new ArrayList<>();
    for (Label.Member member : members()) {
      Optional<MountPoints.Sighting> seen = of(member);
      disks.add(
          new PoolFacts.Disk(
              seen.map(MountPoints.Sighting::path).orElse(member.path()),
              seen.isPresent() ? PoolFacts.DiskState.HEALTHY : PoolFacts.DiskState.MISSING,
              0,
              0,
              0,
              member.errors(),
              seen.isPresent()
                  ? (member.current() ? "" : "it has missed changes")
                  : at(member.path())));
    }
    if (newest.isEmpty())
      for (MountPoints.Sighting seen : sightings)
        disks.add(
            new PoolFacts.Disk(
                seen.path(), PoolFacts.DiskState.MISSING, 0, 0, 0, 0, at(seen.path())));
    disks.sort(Comparator.comparing(PoolFacts.Disk::path));
    PoolScheme scheme = newest.map(Label::scheme).orElse(configured);
    int there = members().size() - unseen().size();
    return new PoolFacts(
        scheme,
        PoolFacts.State.UNAVAILABLE,
        reason,
        Math.min(-1, there - scheme.data()),
        disks,
        new PoolFacts.Repair(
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
  private String at(String path) {
    MountPoints.Sighting seen =
        sightings.stream().filter(one -> one.path().equals(path)).findFirst().orElseThrow();
    if (seen.label().isEmpty()) return seen.problem();
    if (newest.isEmpty())
      return "it belongs to another pool, of the archive " + seen.label().get().owner();
    return seen.objection(newest.get()).orElse(MountPoints.TAKEN);
  }
}
