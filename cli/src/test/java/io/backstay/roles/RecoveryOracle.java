package io.backstay.roles;

import io.backstay.diagnosis.CopyConditions;
import io.backstay.diagnosis.RemedyChoice;
import io.backstay.diagnosis.VolumeCopy;
import io.backstay.diagnosis.VolumeCopy.Kind;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/** The real state of each copy of a volume. Each failure updates it. */
final class RecoveryOracle {
  /** The state of the points at an archive. */
  enum PointsState {
    NOTHING,
    /** Some changes are missing that exist at another archive or only at a proxy. */
    SOME,
    ALL
  }

  final Map<String, PointsState> archives =
      new TreeMap<>(Map.of("a0", PointsState.ALL, "a1", PointsState.ALL));
  final Set<String> unreachable = new HashSet<>();

  /** Proxies with changes that an archive lacks. */
  final Set<String> holding = new HashSet<>();

  boolean isDataThere = true;
  boolean isLogWhole = true;

  /** The storage's disk is an older copy. */
  boolean isRolledBack;

  /** Whether changes that the older copy lacks had already been sent. */
  boolean isNewerSent;

  boolean isTailThere = true;

  List<String> archivesIn(PointsState what) {
    return archives.keySet().stream().filter(archive -> archives.get(archive) == what).toList();
  }

  private boolean isAnswering(String server) {
    return !unreachable.contains(server);
  }

  /** The best state among the other archives that are reachable, or among those that are not. */
  private PointsState others(String archive, boolean answering) {
    return archives.entrySet().stream()
        .filter(
            entry -> !entry.getKey().equals(archive) && isAnswering(entry.getKey()) == answering)
        .map(Map.Entry::getValue)
        .max(PointsState::compareTo)
        .orElse(PointsState.NOTHING);
  }

  private boolean isHeldByUnreachableServer() {
    return holding.stream().anyMatch(unreachable::contains);
  }

  /**
   * @return reason why the remedy is wrong, if it is
   */
  Optional<String> checkRemedy(CopyConditions conditions, VolumeCopy finding, RemedyChoice choice) {
    String server = finding.server();
    boolean isArchive = finding.kind() == Kind.ARCHIVE;
    PointsState own = archives.getOrDefault(server, PointsState.NOTHING);
    PointsState now = others(server, true);
    PointsState later = others(server, false);
    boolean isRight =
        switch (choice.kind()) {
          // Existing data never counts as lost.
          case UNRECOVERABLE ->
              !isDataThere
                  && archives.values().stream()
                      .allMatch(pointsState -> pointsState == PointsState.NOTHING);
          case RESTORE ->
              (!isDataThere || isRolledBack)
                  && (now == PointsState.ALL || later.compareTo(now) <= 0);
          case ACCEPT_LOSS ->
              isDataThere
                  && (!isTailThere
                      || isRolledBack && archivesIn(PointsState.NOTHING).size() == archives.size());
          // The archive was empty before, too.
          case FINISH -> isReadable() && own == PointsState.NOTHING;
          case FULL_BACKUP ->
              isReadable()
                  && (!isArchive
                      || own == PointsState.NOTHING && now == PointsState.NOTHING && later == now);
          case HASH_BACKUP ->
              isReadable()
                  && (isArchive
                      ? now != PointsState.ALL
                              && later != PointsState.ALL
                              && !isHeldByUnreachableServer()
                          || !isLogWhole
                      : !isLogWhole);
          // Waiting is wrong if a harmless remedy works now.
          case WAIT ->
              !isAnswering(choice.from().server()) && !(isArchive && now == PointsState.ALL);
          case RESTART -> !isAnswering(server);
          case REPLICATE ->
              isAnswering(choice.from().server())
                  && archives.get(choice.from().server()) != PointsState.NOTHING;
          case ADOPT -> isDataThere && isAnswering("s0");
          // A restore waits, too.
          case RESEND -> conditions.catchingUp().contains(choice.from().server());
          case SWITCH_TARGET, RECOVER_CATALOG, REPLACE, REBUILD, MANUAL -> false;
        };
    return isRight ? Optional.empty() : Optional.of("%s for %s".formatted(choice, finding));
  }

  boolean isAnyProxyReachable() {
    return isAnswering("p0") || isAnswering("p1");
  }

  /** Whether an archive knows how far the storage's log had advanced before the rollback. */
  boolean isNewerKnown() {
    return isNewerSent
        && archives.keySet().stream()
            .anyMatch(
                archive -> isAnswering(archive) && archives.get(archive) != PointsState.NOTHING);
  }

  /** A backup reads the volume itself. */
  private boolean isReadable() {
    return isDataThere && isAnswering("s0");
  }
}
