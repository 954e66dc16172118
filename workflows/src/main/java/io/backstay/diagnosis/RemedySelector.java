package io.backstay.diagnosis;

import io.backstay.diagnosis.RemedyChoice.RejectedRemedy;
import io.backstay.diagnosis.VolumeCopy.Kind;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Chooses the remedy for a finding: the first {@link RemedyKind} that resolves the finding using
 * only healthy copies. Data on an unreachable server does not count as lost.
 */
public final class RemedySelector {
  private static final Set<CopyCondition> NOT_WHOLE =
      Set.of(CopyCondition.OUTDATED, CopyCondition.LOST, CopyCondition.DAMAGED);

  private final CopyConditions conditions;
  private final VolumeCopy finding;
  private final CopyCondition condition;

  private RemedySelector(CopyConditions conditions, VolumeCopy finding) {
    this.conditions = conditions;
    this.finding = finding;
    this.condition = conditions.conditionOf(finding);
  }

  private sealed interface Feasibility {
    record Feasible(VolumeCopy from) implements Feasibility {}

    /** The remedy would resolve the finding, but is not currently possible. */
    record Blocked(String reason) implements Feasibility {}

    /** The remedy does not apply to this kind of finding. */
    record NotApplicable() implements Feasibility {}
  }

  private static final Feasibility NOT_APPLICABLE = new Feasibility.NotApplicable();

  /**
   * @param finding an unhealthy copy
   */
  public static RemedyChoice choose(CopyConditions conditions, VolumeCopy finding) {
    RemedySelector selector = new RemedySelector(conditions, finding);
    if (selector.condition == CopyCondition.HEALTHY)
      throw new IllegalArgumentException(finding + " is fine");
    List<RejectedRemedy> ruledOut = new ArrayList<>();
    for (RemedyKind remedyKind : RemedyKind.values()) {
      if (remedyKind == RemedyKind.UNRECOVERABLE && selector.isBlockedByLog())
        return choose(conditions, conditions.copiesOfKind(Kind.LOG).findFirst().orElseThrow());
      switch (selector.evaluate(remedyKind)) {
        case Feasibility.Feasible(VolumeCopy from) -> {
          return new RemedyChoice(remedyKind, from, ruledOut);
        }
        case Feasibility.Blocked(String reason) ->
            ruledOut.add(new RejectedRemedy(remedyKind, reason));
        case Feasibility.NotApplicable() -> {}
      }
    }
    throw new IllegalStateException("no recovery method for " + finding + " of " + conditions);
  }

  /** Whether a log problem is the only obstacle to filling the archive from the source. */
  private boolean isBlockedByLog() {
    return isArchive()
        && conditions.conditionOf(Kind.SOURCE) == CopyCondition.HEALTHY
        && Set.of(CopyCondition.LOST, CopyCondition.OUTDATED, CopyCondition.INCOMPLETE)
            .contains(conditions.conditionOf(Kind.LOG));
  }

  private Feasibility evaluate(RemedyKind remedyKind) {
    return switch (remedyKind) {
      case RECOVER_CATALOG -> record(NOT_WHOLE);
      case RESTART ->
          condition == CopyCondition.UNREACHABLE
              ? new Feasibility.Feasible(finding)
              : record(Set.of(CopyCondition.UNREACHABLE));
      case RESEND -> sendAgain();
      case ADOPT ->
          finding.kind() == Kind.STANDBY && condition == CopyCondition.LOST
              ? new Feasibility.Feasible(finding)
              : isLog(CopyCondition.LOST)
                  ? useIfHealthy(Kind.SOURCE, "and this method needs that data")
                  : NOT_APPLICABLE;
      case SWITCH_TARGET -> switchTarget();
      case REPLICATE -> replicate();
      case FINISH -> finish();
      case WAIT -> await();
      case HASH_BACKUP -> hashBackup();
      case FULL_BACKUP -> fullBackup();
      case ACCEPT_LOSS ->
          isLog(CopyCondition.OUTDATED)
              ? useIfHealthy(Kind.SOURCE, "and this method needs that data")
              : keepOld();
      case RESTORE -> restore();
      case UNRECOVERABLE -> new Feasibility.Feasible(finding);
      case REPLACE, REBUILD, MANUAL -> NOT_APPLICABLE;
    };
  }

  /** All other remedies need the catalog, so the catalog's own remedies come first. */
  private Feasibility record(Set<CopyCondition> wanted) {
    return conditions
        .copiesOfKind(Kind.RECORD)
        .filter(copy -> wanted.contains(conditions.conditionOf(copy)))
        .findFirst()
        .<Feasibility>map(Feasibility.Feasible::new)
        .orElse(NOT_APPLICABLE);
  }

  private boolean isLog(CopyCondition wanted) {
    return finding.kind() == Kind.LOG && condition == wanted;
  }

  private boolean isArchive() {
    return finding.kind() == Kind.ARCHIVE;
  }

  /** Uses the only copy of that kind, if it is healthy. */
  private Feasibility useIfHealthy(Kind kind, String reason) {
    Optional<VolumeCopy> copy = conditions.copiesOfKind(kind).findFirst();
    if (copy.isEmpty() || conditions.conditionOf(copy.get()) == CopyCondition.HEALTHY)
      return new Feasibility.Feasible(copy.orElse(finding));
    return new Feasibility.Blocked(copy.get() + ": " + describe(copy.get()) + ", " + reason);
  }

  private String describe(VolumeCopy copy) {
    return switch (conditions.conditionOf(copy)) {
      case HEALTHY -> "fine";
      case UNREACHABLE -> "does not answer";
      case OUTDATED -> "too old";
      case LOST -> "lost";
      case DAMAGED -> "incomplete";
      case INCOMPLETE -> "not complete yet";
    };
  }

  private Feasibility sendAgain() {
    if (finding.kind() == Kind.SPOOL)
      return useIfHealthy(Kind.LOG, "and the data would have to be resent from it");
    boolean isBehind =
        isArchive() && Set.of(CopyCondition.OUTDATED, CopyCondition.DAMAGED).contains(condition);
    if (isBehind && conditions.catchingUp().contains(finding.server()))
      return new Feasibility.Feasible(finding);
    if (needsRestore()) return receive();
    return isBehind
        ? new Feasibility.Blocked("neither the log nor any reachable proxy has the missing data")
        : NOT_APPLICABLE;
  }

  private boolean needsRestore() {
    return !Set.of(CopyCondition.HEALTHY, CopyCondition.UNREACHABLE)
            .contains(conditions.conditionOf(Kind.SOURCE))
        && finding.kind() != Kind.STANDBY;
  }

  /** The newest changes may still be at a reachable proxy: a restore waits for them. */
  private Feasibility receive() {
    boolean isOnStandby =
        conditions
            .findOtherCopy(finding, Kind.STANDBY, condition -> condition == CopyCondition.HEALTHY)
            .isPresent();
    return conditions
        .copiesOfKind(Kind.ARCHIVE)
        .filter(copy -> !isOnStandby && conditions.catchingUp().contains(copy.server()))
        .findFirst()
        .<Feasibility>map(Feasibility.Feasible::new)
        .orElse(NOT_APPLICABLE);
  }

  /** Clients have written the same data to the standby, so the target's data is not needed. */
  private Feasibility switchTarget() {
    boolean isLost =
        Set.of(CopyCondition.LOST, CopyCondition.OUTDATED)
            .contains(conditions.conditionOf(Kind.SOURCE));
    boolean isOfTarget = finding.kind() == Kind.SOURCE || finding.kind() == Kind.LOG;
    if (!isLost || !isOfTarget) return NOT_APPLICABLE;
    return conditions
        .findOtherCopy(finding, Kind.STANDBY, condition -> condition == CopyCondition.HEALTHY)
        .<Feasibility>map(Feasibility.Feasible::new)
        .orElse(NOT_APPLICABLE);
  }

  /** Prefers a complete source archive. A source with a gap will do for an empty destination. */
  private Feasibility replicate() {
    if (!isArchive()) return NOT_APPLICABLE;
    // An archive that is merely lagging will soon have the missing points.
    Optional<VolumeCopy> whole =
        conditions
            .findOtherCopy(finding, Kind.ARCHIVE, state -> state == CopyCondition.HEALTHY)
            .or(() ->
                conditions
                    .copiesOfKind(Kind.ARCHIVE)
                    .filter(copy ->
                        !copy.equals(finding) && conditions.catchingUp().contains(copy.server()))
                    .findFirst());
    if (whole.isPresent()) return new Feasibility.Feasible(whole.get());
    boolean isEmpty = !condition.hasPoints();
    Optional<VolumeCopy> some =
        conditions.findOtherCopy(finding, Kind.ARCHIVE, CopyCondition::hasPoints);
    if (isEmpty && some.isPresent() && conditions.findUnreachable(Set.of(Kind.ARCHIVE)).isEmpty())
      return new Feasibility.Feasible(some.get());
    return new Feasibility.Blocked("no other reachable archive has all points");
  }

  private Feasibility finish() {
    if (condition != CopyCondition.INCOMPLETE) return NOT_APPLICABLE;
    return switch (finding.kind()) {
      case RECORD, LOG -> new Feasibility.Feasible(finding);
      case ARCHIVE -> source();
      case SOURCE, STANDBY, SPOOL -> NOT_APPLICABLE;
    };
  }

  /** Waits for an unreachable server if its return would allow a better remedy. */
  private Feasibility await() {
    Set<Kind> having =
        switch (finding.kind()) {
          // Only the storage server can tell whether a reachable archive has all the data.
          case SOURCE -> Set.of(Kind.SPOOL, Kind.ARCHIVE);
          case ARCHIVE -> Set.of(Kind.SOURCE, Kind.LOG, Kind.SPOOL, Kind.ARCHIVE);
          case LOG ->
              conditions.findOtherCopy(finding, Kind.ARCHIVE, CopyCondition::hasPoints).isPresent()
                  ? Set.of(Kind.SOURCE)
                  : Set.of(Kind.SOURCE, Kind.ARCHIVE);
          case STANDBY -> Set.of();
          case RECORD, SPOOL -> Set.of(Kind.SOURCE, Kind.LOG, Kind.ARCHIVE);
        };
    return conditions
        .findUnreachable(having)
        .<Feasibility>map(Feasibility.Feasible::new)
        .orElse(NOT_APPLICABLE);
  }

  /** A backup must not read an unhealthy source, or it could store zeroes as a point. */
  private Feasibility source() {
    if (conditions.copiesOfKind(Kind.SOURCE).findAny().isEmpty())
      return new Feasibility.Blocked("the volume is retired");
    Feasibility data = useIfHealthy(Kind.SOURCE, "and a backup would have to read it");
    boolean isServed =
        finding.kind() == Kind.LOG
            || Set.of(CopyCondition.HEALTHY, CopyCondition.DAMAGED)
                .contains(conditions.conditionOf(Kind.LOG));
    if (data instanceof Feasibility.Blocked || isServed) return data;
    return new Feasibility.Blocked("the storage server is not serving the volume");
  }

  private Feasibility hashBackup() {
    boolean isBehind = isArchive() && condition.hasPoints();
    boolean isOverflow = isLog(CopyCondition.DAMAGED);
    if (!isBehind && !isOverflow) return NOT_APPLICABLE;
    if (isOverflow
        && conditions.findOtherCopy(finding, Kind.ARCHIVE, CopyCondition::hasPoints).isEmpty())
      return new Feasibility.Blocked("no archive has a restore point to compare against");
    return source();
  }

  private Feasibility fullBackup() {
    boolean isEmpty = isArchive() && !condition.hasPoints();
    return isEmpty || isLog(CopyCondition.DAMAGED) ? source() : NOT_APPLICABLE;
  }

  /** Keeps an outdated source if no archive has any points. */
  private Feasibility keepOld() {
    boolean isBest =
        conditions.conditionOf(Kind.SOURCE) == CopyCondition.OUTDATED
            && finding.kind() != Kind.STANDBY
            && conditions
                .copiesOfKind(Kind.ARCHIVE)
                .noneMatch(copy -> conditions.conditionOf(copy).hasPoints());
    return isBest
        ? new Feasibility.Feasible(conditions.copiesOfKind(Kind.SOURCE).findFirst().orElseThrow())
        : NOT_APPLICABLE;
  }

  /** If the source is lost, it has to be restored before anything else. */
  private Feasibility restore() {
    if (!needsRestore()) return NOT_APPLICABLE;
    return conditions
        .copiesOfKind(Kind.ARCHIVE)
        .filter(copy -> conditions.newestArchive().equals(Optional.of(copy.server())))
        .findFirst()
        .<Feasibility>map(Feasibility.Feasible::new)
        .orElse(new Feasibility.Blocked("no reachable archive has a restore point"));
  }
}
