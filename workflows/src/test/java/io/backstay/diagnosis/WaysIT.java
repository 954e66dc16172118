package io.backstay.diagnosis;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.diagnosis.Copy.Kind;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.Test;

/**
 * Checks every combination of the conditions of a volume's copies (rules P6 to P8). The expected
 * properties are expressed differently than in {@link Ways}.
 */
class WaysIT {
  private static final Copy RECORD = new Copy(Kind.RECORD, "c0");
  private static final Copy SOURCE = new Copy(Kind.SOURCE, "s0");
  private static final Copy LOG = new Copy(Kind.LOG, "s0");
  private static final Copy SPOOL = new Copy(Kind.SPOOL, "p0");
  private static final Copy A0 = new Copy(Kind.ARCHIVE, "a0");
  private static final Copy A1 = new Copy(Kind.ARCHIVE, "a1");
  private static final List<Copy> COPIES = List.of(RECORD, SOURCE, LOG, SPOOL, A0, A1);
  private static final List<Set<String>> COMING = List.of(Set.of(), Set.of("a0"));

  /** Each finding of each combination, with the chosen remedy. */
  private static void walk(BiConsumer<Conditions, Map<Copy, Choice>> check) {
    int each = Condition.values().length;
    int combinations = (int) Math.pow(each, COPIES.size());
    for (int number = 0; number < combinations; number++) {
      Map<Copy, Condition> copies = new TreeMap<>();
      int rest = number;
      for (Copy copy : COPIES) {
        copies.put(copy, Condition.values()[rest % each]);
        rest /= each;
      }
      boolean isBehind = copies.get(A0) == Condition.OLD || copies.get(A0) == Condition.DAMAGED;
      for (Set<String> coming : isBehind ? COMING : List.of(Set.<String>of())) {
        Conditions all = conditions(copies, coming);
        Map<Copy, Choice> choices = new TreeMap<>();
        for (Copy copy : COPIES)
          if (all.of(copy) != Condition.FINE) choices.put(copy, Ways.choose(all, copy));
        check.accept(all, choices);
      }
    }
  }

  private static void require(boolean holds, Conditions all, Object chosen) {
    // Build the description only on failure: for a million combinations, it would take most of the
    // time.
    if (!holds) throw new AssertionError("%s: %s".formatted(all, chosen));
  }

  private static boolean isAnyUnreachable(Conditions all, Copy... copies) {
    return List.of(copies).stream().anyMatch(copy -> all.of(copy) == Condition.AWAY);
  }

  /** One pass for all checks, because it takes several seconds. */
  @Test
  void everyCombinationOfConditionsHasOneRemedyThatAvoidsNeedlessLoss() {
    List<BiConsumer<Conditions, Map<Copy, Choice>>> checks =
        List.of(
            WaysIT::whatIsAwayIsNeverTakenForLost,
            WaysIT::nothingThatAsksForApprovalIsChosenWhileAHarmlessWayWorks,
            WaysIT::noBackupReadsFromASourceWithAFinding,
            WaysIT::pointsAreCopiedAndRestoredOnlyFromWhereTheyAre,
            WaysIT::aFullBackupIsMadeOnlyWhereThereIsNoHistoryToContinue,
            WaysIT::theCatalogComesBeforeEverythingElse);
    walk((all, choices) -> checks.forEach(check -> check.accept(all, choices)));
  }

  private static void whatIsAwayIsNeverTakenForLost(Conditions all, Map<Copy, Choice> choices) {
    choices.forEach((copy, choice) -> {
      boolean gaveUp = choice.way() == Way.UNRECOVERABLE;
      if (copy.kind() == Kind.ARCHIVE)
        require(
            !gaveUp || !isAnyUnreachable(all, RECORD, SOURCE, LOG, SPOOL, A0, A1), all, choices);
      if (copy.equals(SOURCE))
        require(!gaveUp || !isAnyUnreachable(all, RECORD, A0, A1), all, choices);
    });
  }

  private static void nothingThatAsksForApprovalIsChosenWhileAHarmlessWayWorks(
      Conditions all, Map<Copy, Choice> choices) {
    choices.forEach((copy, choice) -> {
      if (!choice.way().needsApproval()) return;
      boolean sourceIsFine = all.of(SOURCE) == Condition.FINE;
      boolean isServed = all.of(LOG) == Condition.FINE || all.of(LOG) == Condition.DAMAGED;
      require(all.of(RECORD) == Condition.FINE || all.of(RECORD) == Condition.HALF_WAY, all, copy);
      switch (copy.kind()) {
        // Its points come from the other archive or from the source.
        case ARCHIVE -> {
          Copy other = copy.equals(A0) ? A1 : A0;
          require(all.of(other) != Condition.FINE, all, choices);
          require(!sourceIsFine || !isServed, all, choices);
        }
        // An unreachable archive may have newer points than a damaged one.
        case SOURCE ->
            require(
                all.of(A0) == Condition.FINE
                    || all.of(A1) == Condition.FINE
                    || !isAnyUnreachable(all, A0, A1, SPOOL),
                all,
                choices);
        case LOG -> require(!sourceIsFine || all.of(LOG) == Condition.OLD, all, choices);
        case SPOOL -> require(all.of(LOG) != Condition.FINE, all, choices);
        case RECORD, STANDBY -> require(false, all, choices);
      }
    });
  }

  private static void noBackupReadsFromASourceWithAFinding(
      Conditions all, Map<Copy, Choice> choices) {
    Set<Way> reading = Set.of(Way.HASH_BACKUP, Way.FULL_BACKUP);
    choices.forEach((copy, choice) -> {
      boolean reads =
          reading.contains(choice.way())
              || choice.way() == Way.FINISH && copy.kind() == Kind.ARCHIVE;
      require(!reads || all.of(SOURCE) == Condition.FINE, all, choices);
    });
  }

  private static void pointsAreCopiedAndRestoredOnlyFromWhereTheyAre(
      Conditions all, Map<Copy, Choice> choices) {
    choices.forEach((copy, choice) -> {
      if (choice.way() != Way.REPLICATE && choice.way() != Way.RESTORE) return;
      require(choice.from().kind() == Kind.ARCHIVE, all, choices);
      require(choice.way() == Way.RESTORE || !choice.from().equals(copy), all, choices);
      require(all.of(choice.from()).hasPoints(), all, choices);
    });
  }

  /** If a history can be continued, making a full backup instead would lose it. */
  private static void aFullBackupIsMadeOnlyWhereThereIsNoHistoryToContinue(
      Conditions all, Map<Copy, Choice> choices) {
    choices.forEach((copy, choice) -> {
      if (choice.way() != Way.FULL_BACKUP) return;
      boolean continued =
          copy.kind() == Kind.ARCHIVE
              ? all.of(copy).hasPoints()
              : all.of(A0).hasPoints() || all.of(A1).hasPoints();
      require(!continued && !isAnyUnreachable(all, A0, A1), all, choices);
    });
  }

  private static void theCatalogComesBeforeEverythingElse(
      Conditions all, Map<Copy, Choice> choices) {
    Set<Condition> gone = Set.of(Condition.OLD, Condition.LOST, Condition.DAMAGED);
    if (gone.contains(all.of(RECORD)))
      choices
          .values()
          .forEach(choice -> require(choice.way() == Way.RECOVER_CATALOG, all, choices));
  }

  @Test
  void aBetterRemedyThatIsRuledOutIsNamedWithTheReason() {
    Conditions all =
        conditions(
            Map.of(SOURCE, Condition.FINE, A0, Condition.DAMAGED, A1, Condition.LOST), Set.of());
    Choice choice = Ways.choose(all, A0);
    assertThat(choice.way()).isEqualTo(Way.HASH_BACKUP);
    assertThat(choice.ruledOut())
        .extracting(Choice.RuledOut::way)
        .containsExactly(Way.RESEND, Way.REPLICATE);
  }

  /** A hash backup would lose the points in between. */
  @Test
  void missingDataComesFromAnotherArchiveEvenIfThatOneIsBehind() {
    Map<Copy, Condition> all = Map.of(A0, Condition.OLD, A1, Condition.DAMAGED);
    assertThat(Ways.choose(conditions(all, Set.of("a0")), A1))
        .extracting(Choice::way, Choice::from)
        .containsExactly(Way.REPLICATE, A0);
  }

  /** Otherwise a restore would lose the data that a proxy still has. */
  @Test
  void aRestoreWaitsForDiffsStillAtAProxy() {
    Map<Copy, Condition> all =
        Map.of(SOURCE, Condition.LOST, LOG, Condition.LOST, A0, Condition.FINE);
    for (Copy copy : List.of(SOURCE, LOG)) {
      assertThat(Ways.choose(conditions(all, Set.of("a0")), copy).way()).isEqualTo(Way.RESEND);
      assertThat(Ways.choose(conditions(all, Set.of()), copy).way()).isEqualTo(Way.RESTORE);
    }
  }

  /** Rule R8: clients wrote the same data to the standby. */
  @Test
  void theStandbyTakesOverWhenTheTargetsDataIsLost() {
    Copy standby = new Copy(Kind.STANDBY, "s1");
    Map<Copy, Condition> lost = Map.of(SOURCE, Condition.LOST, LOG, Condition.LOST);
    Map<Copy, Condition> all = new TreeMap<>(lost);
    all.put(standby, Condition.FINE);
    for (Copy copy : List.of(SOURCE, LOG))
      assertThat(Ways.choose(conditions(all, Set.of()), copy))
          .extracting(Choice::way, Choice::from)
          .containsExactly(Way.SWITCH_TARGET, standby);
    all.put(standby, Condition.LOST);
    all.put(SOURCE, Condition.FINE);
    assertThat(Ways.choose(conditions(all, Set.of()), standby).way()).isEqualTo(Way.ADOPT);
  }

  @Test
  void theSameRulesApplyIfAServerNeverReturns() {
    Conditions all =
        conditions(
            Map.of(A0, Condition.AWAY, A1, Condition.FINE, SOURCE, Condition.FINE), Set.of());
    assertThat(Ways.choose(all, A0).way()).isEqualTo(Way.RESTART);
    assertThat(Ways.choose(all.without("a0"), A0))
        .extracting(Choice::way, Choice::from)
        .containsExactly(Way.REPLICATE, A1);
  }

  /** The first archive that has points counts as the newest, preferably a healthy one. */
  private static Conditions conditions(Map<Copy, Condition> copies, Set<String> coming) {
    return new Conditions(
        copies,
        coming,
        copies.keySet().stream()
            .sorted()
            .filter(copy -> copy.kind() == Copy.Kind.ARCHIVE && copies.get(copy).hasPoints())
            .min(Comparator.comparing(copy -> copies.get(copy) != Condition.FINE))
            .map(Copy::server));
  }
}
