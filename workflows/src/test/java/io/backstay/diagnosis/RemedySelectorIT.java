package io.backstay.diagnosis;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.diagnosis.VolumeCopy.Kind;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.Test;

/**
 * Checks every combination of the conditions of a volume's copies (rules P6 to P8). The expected
 * properties are expressed differently than in {@link RemedySelector}.
 */
class RemedySelectorIT {
  private static final VolumeCopy RECORD = new VolumeCopy(Kind.RECORD, "c0");
  private static final VolumeCopy SOURCE = new VolumeCopy(Kind.SOURCE, "s0");
  private static final VolumeCopy LOG = new VolumeCopy(Kind.LOG, "s0");
  private static final VolumeCopy SPOOL = new VolumeCopy(Kind.SPOOL, "p0");
  private static final VolumeCopy A0 = new VolumeCopy(Kind.ARCHIVE, "a0");
  private static final VolumeCopy A1 = new VolumeCopy(Kind.ARCHIVE, "a1");
  private static final List<VolumeCopy> COPIES = List.of(RECORD, SOURCE, LOG, SPOOL, A0, A1);
  private static final List<Set<String>> COMING = List.of(Set.of(), Set.of("a0"));

  /** Each finding of each combination, with the chosen remedy. */
  private static void walk(BiConsumer<CopyConditions, Map<VolumeCopy, RemedyChoice>> check) {
    int each = CopyCondition.values().length;
    int combinations = (int) Math.pow(each, COPIES.size());
    for (int number = 0; number < combinations; number++) {
      Map<VolumeCopy, CopyCondition> copies = new TreeMap<>();
      int rest = number;
      for (VolumeCopy copy : COPIES) {
        copies.put(copy, CopyCondition.values()[rest % each]);
        rest /= each;
      }
      boolean isBehind =
          copies.get(A0) == CopyCondition.OUTDATED || copies.get(A0) == CopyCondition.DAMAGED;
      for (Set<String> coming : isBehind ? COMING : List.of(Set.<String>of())) {
        CopyConditions all = conditions(copies, coming);
        Map<VolumeCopy, RemedyChoice> choices = new TreeMap<>();
        for (VolumeCopy copy : COPIES)
          if (all.conditionOf(copy) != CopyCondition.HEALTHY)
            choices.put(copy, RemedySelector.choose(all, copy));
        check.accept(all, choices);
      }
    }
  }

  private static void require(boolean holds, CopyConditions all, Object chosen) {
    // Build the description only on failure: for a million combinations, it would take most of the
    // time.
    if (!holds) throw new AssertionError("%s: %s".formatted(all, chosen));
  }

  private static boolean isAnyUnreachable(CopyConditions all, VolumeCopy... copies) {
    return List.of(copies).stream()
        .anyMatch(copy -> all.conditionOf(copy) == CopyCondition.UNREACHABLE);
  }

  /** One pass for all checks, because it takes several seconds. */
  @Test
  void everyCombinationOfConditionsHasOneRemedyThatAvoidsNeedlessLoss() {
    List<BiConsumer<CopyConditions, Map<VolumeCopy, RemedyChoice>>> checks =
        List.of(
            RemedySelectorIT::whatIsUnreachableIsNeverTakenForLost,
            RemedySelectorIT::nothingThatAsksForApprovalIsChosenWhileAHarmlessRemedyWorks,
            RemedySelectorIT::noBackupReadsFromASourceWithAFinding,
            RemedySelectorIT::pointsAreCopiedAndRestoredOnlyFromWhereTheyAre,
            RemedySelectorIT::aFullBackupIsMadeOnlyWhereThereIsNoHistoryToContinue,
            RemedySelectorIT::theCatalogComesBeforeEverythingElse);
    walk((all, choices) -> checks.forEach(check -> check.accept(all, choices)));
  }

  private static void whatIsUnreachableIsNeverTakenForLost(
      CopyConditions all, Map<VolumeCopy, RemedyChoice> choices) {
    choices.forEach((copy, choice) -> {
      boolean gaveUp = choice.kind() == RemedyKind.UNRECOVERABLE;
      if (copy.kind() == Kind.ARCHIVE)
        require(
            !gaveUp || !isAnyUnreachable(all, RECORD, SOURCE, LOG, SPOOL, A0, A1), all, choices);
      if (copy.equals(SOURCE))
        require(!gaveUp || !isAnyUnreachable(all, RECORD, A0, A1), all, choices);
    });
  }

  private static void nothingThatAsksForApprovalIsChosenWhileAHarmlessRemedyWorks(
      CopyConditions all, Map<VolumeCopy, RemedyChoice> choices) {
    choices.forEach((copy, choice) -> {
      if (!choice.kind().needsApproval()) return;
      boolean sourceIsFine = all.conditionOf(SOURCE) == CopyCondition.HEALTHY;
      boolean isServed =
          all.conditionOf(LOG) == CopyCondition.HEALTHY
              || all.conditionOf(LOG) == CopyCondition.DAMAGED;
      require(
          all.conditionOf(RECORD) == CopyCondition.HEALTHY
              || all.conditionOf(RECORD) == CopyCondition.INCOMPLETE,
          all,
          copy);
      switch (copy.kind()) {
        // Its points come from the other archive or from the source.
        case ARCHIVE -> {
          VolumeCopy other = copy.equals(A0) ? A1 : A0;
          require(all.conditionOf(other) != CopyCondition.HEALTHY, all, choices);
          require(!sourceIsFine || !isServed, all, choices);
        }
        // An unreachable archive may have newer points than a damaged one.
        case SOURCE ->
            require(
                all.conditionOf(A0) == CopyCondition.HEALTHY
                    || all.conditionOf(A1) == CopyCondition.HEALTHY
                    || !isAnyUnreachable(all, A0, A1, SPOOL),
                all,
                choices);
        case LOG ->
            require(!sourceIsFine || all.conditionOf(LOG) == CopyCondition.OUTDATED, all, choices);
        case SPOOL -> require(all.conditionOf(LOG) != CopyCondition.HEALTHY, all, choices);
        case RECORD, STANDBY -> require(false, all, choices);
      }
    });
  }

  private static void noBackupReadsFromASourceWithAFinding(
      CopyConditions all, Map<VolumeCopy, RemedyChoice> choices) {
    Set<RemedyKind> reading = Set.of(RemedyKind.HASH_BACKUP, RemedyKind.FULL_BACKUP);
    choices.forEach((copy, choice) -> {
      boolean reads =
          reading.contains(choice.kind())
              || choice.kind() == RemedyKind.FINISH && copy.kind() == Kind.ARCHIVE;
      require(!reads || all.conditionOf(SOURCE) == CopyCondition.HEALTHY, all, choices);
    });
  }

  private static void pointsAreCopiedAndRestoredOnlyFromWhereTheyAre(
      CopyConditions all, Map<VolumeCopy, RemedyChoice> choices) {
    choices.forEach((copy, choice) -> {
      if (choice.kind() != RemedyKind.REPLICATE && choice.kind() != RemedyKind.RESTORE) return;
      require(choice.from().kind() == Kind.ARCHIVE, all, choices);
      require(choice.kind() == RemedyKind.RESTORE || !choice.from().equals(copy), all, choices);
      require(all.conditionOf(choice.from()).hasPoints(), all, choices);
    });
  }

  /** If a history can be continued, making a full backup instead would lose it. */
  private static void aFullBackupIsMadeOnlyWhereThereIsNoHistoryToContinue(
      CopyConditions all, Map<VolumeCopy, RemedyChoice> choices) {
    choices.forEach((copy, choice) -> {
      if (choice.kind() != RemedyKind.FULL_BACKUP) return;
      boolean continued =
          copy.kind() == Kind.ARCHIVE
              ? all.conditionOf(copy).hasPoints()
              : all.conditionOf(A0).hasPoints() || all.conditionOf(A1).hasPoints();
      require(!continued && !isAnyUnreachable(all, A0, A1), all, choices);
    });
  }

  private static void theCatalogComesBeforeEverythingElse(
      CopyConditions all, Map<VolumeCopy, RemedyChoice> choices) {
    Set<CopyCondition> gone =
        Set.of(CopyCondition.OUTDATED, CopyCondition.LOST, CopyCondition.DAMAGED);
    if (gone.contains(all.conditionOf(RECORD)))
      choices
          .values()
          .forEach(choice -> require(choice.kind() == RemedyKind.RECOVER_CATALOG, all, choices));
  }

  @Test
  void aBetterRemedyThatIsRuledOutIsNamedWithTheReason() {
    CopyConditions all =
        conditions(
            Map.of(
                SOURCE, CopyCondition.HEALTHY, A0, CopyCondition.DAMAGED, A1, CopyCondition.LOST),
            Set.of());
    RemedyChoice choice = RemedySelector.choose(all, A0);
    assertThat(choice.kind()).isEqualTo(RemedyKind.HASH_BACKUP);
    assertThat(choice.ruledOut())
        .extracting(RemedyChoice.RejectedRemedy::kind)
        .containsExactly(RemedyKind.RESEND, RemedyKind.REPLICATE);
  }

  /** A hash backup would lose the points in between. */
  @Test
  void missingDataComesFromAnotherArchiveEvenIfThatOneIsBehind() {
    Map<VolumeCopy, CopyCondition> all =
        Map.of(A0, CopyCondition.OUTDATED, A1, CopyCondition.DAMAGED);
    assertThat(RemedySelector.choose(conditions(all, Set.of("a0")), A1))
        .extracting(RemedyChoice::kind, RemedyChoice::from)
        .containsExactly(RemedyKind.REPLICATE, A0);
  }

  /** Otherwise a restore would lose the data that a proxy still has. */
  @Test
  void aRestoreWaitsForDiffsStillAtAProxy() {
    Map<VolumeCopy, CopyCondition> all =
        Map.of(SOURCE, CopyCondition.LOST, LOG, CopyCondition.LOST, A0, CopyCondition.HEALTHY);
    for (VolumeCopy copy : List.of(SOURCE, LOG)) {
      assertThat(RemedySelector.choose(conditions(all, Set.of("a0")), copy).kind())
          .isEqualTo(RemedyKind.RESEND);
      assertThat(RemedySelector.choose(conditions(all, Set.of()), copy).kind())
          .isEqualTo(RemedyKind.RESTORE);
    }
  }

  /** Rule R8: clients wrote the same data to the standby. */
  @Test
  void theStandbyTakesOverWhenTheTargetsDataIsLost() {
    VolumeCopy standby = new VolumeCopy(Kind.STANDBY, "s1");
    Map<VolumeCopy, CopyCondition> lost =
        Map.of(SOURCE, CopyCondition.LOST, LOG, CopyCondition.LOST);
    Map<VolumeCopy, CopyCondition> all = new TreeMap<>(lost);
    all.put(standby, CopyCondition.HEALTHY);
    for (VolumeCopy copy : List.of(SOURCE, LOG))
      assertThat(RemedySelector.choose(conditions(all, Set.of()), copy))
          .extracting(RemedyChoice::kind, RemedyChoice::from)
          .containsExactly(RemedyKind.SWITCH_TARGET, standby);
    all.put(standby, CopyCondition.LOST);
    all.put(SOURCE, CopyCondition.HEALTHY);
    assertThat(RemedySelector.choose(conditions(all, Set.of()), standby).kind())
        .isEqualTo(RemedyKind.ADOPT);
  }

  @Test
  void theSameRulesApplyIfAServerNeverReturns() {
    CopyConditions all =
        conditions(
            Map.of(
                A0,
                CopyCondition.UNREACHABLE,
                A1,
                CopyCondition.HEALTHY,
                SOURCE,
                CopyCondition.HEALTHY),
            Set.of());
    assertThat(RemedySelector.choose(all, A0).kind()).isEqualTo(RemedyKind.RESTART);
    assertThat(RemedySelector.choose(all.withServerLost("a0"), A0))
        .extracting(RemedyChoice::kind, RemedyChoice::from)
        .containsExactly(RemedyKind.REPLICATE, A1);
  }

  /** The first archive that has points counts as the newest, preferably a healthy one. */
  private static CopyConditions conditions(
      Map<VolumeCopy, CopyCondition> copies, Set<String> coming) {
    return new CopyConditions(
        copies,
        coming,
        copies.keySet().stream()
            .sorted()
            .filter(copy -> copy.kind() == VolumeCopy.Kind.ARCHIVE && copies.get(copy).hasPoints())
            .min(Comparator.comparing(copy -> copies.get(copy) != CopyCondition.HEALTHY))
            .map(VolumeCopy::server));
  }
}
