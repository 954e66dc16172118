package io.backstay.diagnosis;

import io.backstay.diagnosis.Choice.RuledOut;
import io.backstay.diagnosis.Copy.Kind;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Chooses the remedy for a finding: the first {@link Way} that resolves the finding using only
 * healthy copies (rule P6). Data on an unreachable server does not count as lost (rule P7).
 */
public final class Ways {
  private static final Set<Condition> NOT_WHOLE =
      Set.of(Condition.OLD, Condition.LOST, Condition.DAMAGED);

  private final Conditions all;
  private final Copy finding;
  private final Condition condition;

  private Ways(Conditions all, Copy finding) {
    this.all = all;
    this.finding = finding;
    this.condition = all.of(finding);
  }

  private sealed interface Answer {
    record Works(Copy from) implements Answer {}

    /** The remedy would resolve the finding, but is not currently possible. */
    record NotNow(String why) implements Answer {}

    /** The remedy does not apply to this kind of finding. */
    record NotForThis() implements Answer {}
  }

  private static final Answer NOT_FOR_THIS = new Answer.NotForThis();

  /**
   * @param finding an unhealthy copy
   */
  public static Choice choose(Conditions all, Copy finding) {
    Ways ways = new Ways(all, finding);
    if (ways.condition == Condition.FINE) throw new IllegalArgumentException(finding + " is fine");
    List<RuledOut> ruledOut = new ArrayList<>();
    for (Way way : Way.values()) {
      if (way == Way.UNRECOVERABLE && ways.isLogInTheWay())
        return choose(all, all.all(Kind.LOG).findFirst().orElseThrow());
      switch (ways.answer(way)) {
        case Answer.Works(Copy from) -> {
          return new Choice(way, from, ruledOut);
        }
        case Answer.NotNow(String why) -> ruledOut.add(new RuledOut(way, why));
        case Answer.NotForThis() -> {}
      }
    }
    throw new IllegalStateException("no recovery method for " + finding + " of " + all);
  }

  /** Whether a log problem is the only obstacle to filling the archive from the source. */
  private boolean isLogInTheWay() {
    return isArchive()
        && all.of(Kind.SOURCE) == Condition.FINE
        && Set.of(Condition.LOST, Condition.OLD, Condition.HALF_WAY).contains(all.of(Kind.LOG));
  }

  private Answer answer(Way way) {
    return switch (way) {
      case RECOVER_CATALOG -> record(NOT_WHOLE);
      case RESTART ->
          condition == Condition.AWAY ? new Answer.Works(finding) : record(Set.of(Condition.AWAY));
      case RESEND -> sendAgain();
      case ADOPT ->
          finding.kind() == Kind.STANDBY && condition == Condition.LOST
              ? new Answer.Works(finding)
              : isLog(Condition.LOST)
                  ? with(Kind.SOURCE, "and this method needs that data")
                  : NOT_FOR_THIS;
      case SWITCH_TARGET -> switchTarget();
      case REPLICATE -> replicate();
      case FINISH -> finish();
      case WAIT -> await();
      case HASH_BACKUP -> hashBackup();
      case FULL_BACKUP -> fullBackup();
      case ACCEPT_LOSS ->
          isLog(Condition.OLD) ? with(Kind.SOURCE, "and this method needs that data") : keepOld();
      case RESTORE -> restore();
      case UNRECOVERABLE -> new Answer.Works(finding);
      case REPLACE, REBUILD, MANUAL -> NOT_FOR_THIS;
    };
  }

  /** All other remedies need the catalog, so the catalog's own remedies come first. */
  private Answer record(Set<Condition> wanted) {
    return all.all(Kind.RECORD)
        .filter(copy -> wanted.contains(all.of(copy)))
        .findFirst()
        .<Answer>map(Answer.Works::new)
        .orElse(NOT_FOR_THIS);
  }

  private boolean isLog(Condition wanted) {
    return finding.kind() == Kind.LOG && condition == wanted;
  }

  private boolean isArchive() {
    return finding.kind() == Kind.ARCHIVE;
  }

  /** Uses the only copy of that kind, if it is healthy. */
  private Answer with(Kind kind, String why) {
    Optional<Copy> copy = all.all(kind).findFirst();
    if (copy.isEmpty() || all.of(copy.get()) == Condition.FINE)
      return new Answer.Works(copy.orElse(finding));
    return new Answer.NotNow(copy.get() + ": " + words(copy.get()) + ", " + why);
  }

  private String words(Copy copy) {
    return switch (all.of(copy)) {
      case FINE -> "fine";
      case AWAY -> "does not answer";
      case OLD -> "too old";
      case LOST -> "lost";
      case DAMAGED -> "incomplete";
      case HALF_WAY -> "not complete yet";
    };
  }

  private Answer sendAgain() {
    if (finding.kind() == Kind.SPOOL)
      return with(Kind.LOG, "and the data would have to be resent from it");
    boolean isBehind = isArchive() && Set.of(Condition.OLD, Condition.DAMAGED).contains(condition);
    if (isBehind && all.coming().contains(finding.server())) return new Answer.Works(finding);
    if (needsRestore()) return receive();
    return isBehind
        ? new Answer.NotNow("neither the log nor any reachable proxy has the missing data")
        : NOT_FOR_THIS;
  }

  private boolean needsRestore() {
    return !Set.of(Condition.FINE, Condition.AWAY).contains(all.of(Kind.SOURCE))
        && finding.kind() != Kind.STANDBY;
  }

  /** The newest changes may still be at a reachable proxy: a restore waits for them. */
  private Answer receive() {
    boolean isOnStandby =
        all.other(finding, Kind.STANDBY, condition -> condition == Condition.FINE).isPresent();
    return all.all(Kind.ARCHIVE)
        .filter(copy -> !isOnStandby && all.coming().contains(copy.server()))
        .findFirst()
        .<Answer>map(Answer.Works::new)
        .orElse(NOT_FOR_THIS);
  }

  /** Clients have written the same data to the standby, so the target's data is not needed. */
  private Answer switchTarget() {
    boolean isLost = Set.of(Condition.LOST, Condition.OLD).contains(all.of(Kind.SOURCE));
    boolean isOfTarget = finding.kind() == Kind.SOURCE || finding.kind() == Kind.LOG;
    if (!isLost || !isOfTarget) return NOT_FOR_THIS;
    return all.other(finding, Kind.STANDBY, condition -> condition == Condition.FINE)
        .<Answer>map(Answer.Works::new)
        .orElse(NOT_FOR_THIS);
  }

  /** Prefers a complete source archive. A source with a gap will do for an empty destination. */
  private Answer replicate() {
    if (!isArchive()) return NOT_FOR_THIS;
    // An archive that is merely lagging will soon have the missing points.
    Optional<Copy> whole =
        all.other(finding, Kind.ARCHIVE, state -> state == Condition.FINE)
            .or(() ->
                all.all(Kind.ARCHIVE)
                    .filter(copy -> !copy.equals(finding) && all.coming().contains(copy.server()))
                    .findFirst());
    if (whole.isPresent()) return new Answer.Works(whole.get());
    boolean isEmpty = !condition.hasPoints();
    Optional<Copy> some = all.other(finding, Kind.ARCHIVE, Condition::hasPoints);
    if (isEmpty && some.isPresent() && all.away(Set.of(Kind.ARCHIVE)).isEmpty())
      return new Answer.Works(some.get());
    return new Answer.NotNow("no other reachable archive has all points");
  }

  private Answer finish() {
    if (condition != Condition.HALF_WAY) return NOT_FOR_THIS;
    return switch (finding.kind()) {
      case RECORD, LOG -> new Answer.Works(finding);
      case ARCHIVE -> source();
      case SOURCE, STANDBY, SPOOL -> NOT_FOR_THIS;
    };
  }

  /** Waits for an unreachable server if its return would allow a better remedy. */
  private Answer await() {
    Set<Kind> having =
        switch (finding.kind()) {
          // Only the storage server can tell whether a reachable archive has all the data.
          case SOURCE -> Set.of(Kind.SPOOL, Kind.ARCHIVE);
          case ARCHIVE -> Set.of(Kind.SOURCE, Kind.LOG, Kind.SPOOL, Kind.ARCHIVE);
          case LOG ->
              all.other(finding, Kind.ARCHIVE, Condition::hasPoints).isPresent()
                  ? Set.of(Kind.SOURCE)
                  : Set.of(Kind.SOURCE, Kind.ARCHIVE);
          case STANDBY -> Set.of();
          case RECORD, SPOOL -> Set.of(Kind.SOURCE, Kind.LOG, Kind.ARCHIVE);
        };
    return all.away(having).<Answer>map(Answer.Works::new).orElse(NOT_FOR_THIS);
  }

  /** A backup must not read an unhealthy source, or it could store zeroes as a point. */
  private Answer source() {
    if (all.all(Kind.SOURCE).findAny().isEmpty()) return new Answer.NotNow("the volume is retired");
    Answer data = with(Kind.SOURCE, "and a backup would have to read it");
    boolean isServed =
        finding.kind() == Kind.LOG
            || Set.of(Condition.FINE, Condition.DAMAGED).contains(all.of(Kind.LOG));
    if (data instanceof Answer.NotNow || isServed) return data;
    return new Answer.NotNow("the storage server is not serving the volume");
  }

  private Answer hashBackup() {
    boolean isBehind = isArchive() && condition.hasPoints();
    boolean isOverflow = isLog(Condition.DAMAGED);
    if (!isBehind && !isOverflow) return NOT_FOR_THIS;
    if (isOverflow && all.other(finding, Kind.ARCHIVE, Condition::hasPoints).isEmpty())
      return new Answer.NotNow("no archive has a restore point to compare against");
    return source();
  }

  private Answer fullBackup() {
    boolean isEmpty = isArchive() && !condition.hasPoints();
    return isEmpty || isLog(Condition.DAMAGED) ? source() : NOT_FOR_THIS;
  }

  /** Keeps an outdated source if no archive has any points. */
  private Answer keepOld() {
    boolean isBest =
        all.of(Kind.SOURCE) == Condition.OLD
            && finding.kind() != Kind.STANDBY
            && all.all(Kind.ARCHIVE).noneMatch(copy -> all.of(copy).hasPoints());
    return isBest ? new Answer.Works(all.all(Kind.SOURCE).findFirst().orElseThrow()) : NOT_FOR_THIS;
  }

  /** If the source is lost, it has to be restored before anything else. */
  private Answer restore() {
    if (!needsRestore()) return NOT_FOR_THIS;
    return all.all(Kind.ARCHIVE)
        .filter(copy -> all.newest().equals(Optional.of(copy.server())))
        .findFirst()
        .<Answer>map(Answer.Works::new)
        .orElse(new Answer.NotNow("no reachable archive has a restore point"));
  }
}
