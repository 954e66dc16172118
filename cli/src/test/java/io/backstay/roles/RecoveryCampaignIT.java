package io.backstay.roles;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import io.backstay.diagnosis.CopyCondition;
import io.backstay.diagnosis.CopyConditions;
import io.backstay.diagnosis.CopyExaminer;
import io.backstay.diagnosis.RemedyChoice;
import io.backstay.diagnosis.RemedySelector;
import io.backstay.diagnosis.VolumeCopy;
import io.backstay.diagnosis.VolumeCopy.Kind;
import io.backstay.fake.CaseSampler;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * One to three failures at once in a group of real servers. Each one is detected, and no remedy
 * that loses data is chosen while a harmless one works (rules P5, P6 and P7).
 */
@Timeout(value = 40, unit = TimeUnit.MINUTES)
class RecoveryCampaignIT {
  private static final int ALL = 1000;
  private static final int SAMPLE_SIZE = 10;
  private static final int FAILURES_MAX = 3;
  private static final int AT_ONCE = 4;
  private static final Duration RUN_MAX = Duration.ofSeconds(60);
  private static final long POLL_NANOS = 5_000_000;
  private static final long FOUND_WITHIN_NANOS = 20_000_000_000L;

  /** A failure of one server. */
  private record InjectedFailure(GroupFailure failure, String server) {
    boolean isOf(InjectedFailure other) {
      return server.equals(other.server);
    }

    VolumeCopy copy() {
      return failure.copy(server);
    }
  }

  /** How often each failure was diagnosed as each condition, and with which remedy. */
  private final Map<String, Integer> table = new ConcurrentSkipListMap<>();

  private static List<InjectedFailure> choose(Random random) {
    List<InjectedFailure> all = new ArrayList<>();
    for (GroupFailure failure : GroupFailure.values())
      for (String server :
          switch (failure.kind) {
            case ARCHIVE -> List.of("a0", "a1");
            case SPOOL -> List.of("p0", "p1");
            default -> List.of("s0");
          }) all.add(new InjectedFailure(failure, server));
    Collections.shuffle(all, random);
    int many = 1 + random.nextInt(FAILURES_MAX);
    List<InjectedFailure> chosen = new ArrayList<>();
    for (InjectedFailure made : all)
      if (chosen.size() < many && chosen.stream().noneMatch(made::isOf)) chosen.add(made);
    chosen.sort(Comparator.comparing(InjectedFailure::failure));
    return chosen;
  }

  @Test
  void eachFailureIsFoundAndNothingIsLostUnnecessarily() throws Exception {
    FailingGroup base = FailingGroup.create();
    List<String> wrong = new CopyOnWriteArrayList<>();
    // Most of the time is spent waiting.
    try (ExecutorService runs = Executors.newFixedThreadPool(AT_ONCE)) {
      CaseSampler.ofSeeds(0, SAMPLE_SIZE, ALL)
          .forEach(seed ->
              runs.submit(() -> {
                List<InjectedFailure> made = choose(new Random(seed));
                try {
                  assertTimeoutPreemptively(RUN_MAX, () -> run(base, made));
                } catch (AssertionError e) {
                  wrong.add("seed %d, %s: %s".formatted(seed, made, e));
                }
              }));
    }
    table.forEach((line, times) -> System.out.printf("%5d  %s%n", times, line));
    assertThat(wrong).isEmpty();
  }

  private void run(FailingGroup base, List<InjectedFailure> made) throws Exception {
    try (FailingGroup group = base.copy()) {
      RecoveryOracle recoveryOracle = new RecoveryOracle();
      for (InjectedFailure injected : made)
        injected.failure.inject(group, injected.server, recoveryOracle);
      long until = System.nanoTime() + FOUND_WITHIN_NANOS;
      CopyExaminer.Result result = CopyExaminer.examine(group.evidence());
      Map<VolumeCopy, RemedyChoice> choices = choices(result.conditions(), recoveryOracle);
      while (!isFound(made, result.conditions(), recoveryOracle)) {
        assertThat(System.nanoTime()).as("found %s", result.reasons()).isLessThan(until);
        LockSupport.parkNanos(POLL_NANOS);
        result = CopyExaminer.examine(group.evidence());
        choices = choices(result.conditions(), recoveryOracle);
      }
      for (InjectedFailure injected : made)
        note(
            injected,
            result.conditions().conditionOf(injected.copy()),
            choices.get(injected.copy()));
    }
  }

  private static boolean isFound(
      List<InjectedFailure> made, CopyConditions all, RecoveryOracle recoveryOracle) {
    // Only later changes show that earlier ones are missing.
    boolean isLogSent =
        recoveryOracle.isAnyProxyReachable()
            && made.stream().noneMatch(injected -> injected.server.equals("s0"));
    return made.stream()
        .allMatch(injected ->
            isFound(injected, all.conditionOf(injected.copy()), isLogSent, recoveryOracle));
  }

  private static boolean isFound(
      InjectedFailure injectedFailure,
      CopyCondition found,
      boolean isLogSent,
      RecoveryOracle recoveryOracle) {
    if (found == injectedFailure.failure.condition) return true;
    return switch (injectedFailure.failure) {
      case ARCHIVE_LACKS_CHANGES -> found == CopyCondition.OUTDATED || !isLogSent;
      // Only other servers can detect this.
      case STORAGE_OUTDATED -> found == CopyCondition.HEALTHY && !recoveryOracle.isNewerKnown();
      default -> false;
    };
  }

  private void note(InjectedFailure one, CopyCondition found, RemedyChoice choice) {
    String line =
        "%-24s %-8s %-9s %s"
            .formatted(
                one.failure.externalName(),
                one.copy().kind().name().toLowerCase(Locale.ROOT),
                found.externalName(),
                choice == null ? "" : choice.kind().externalName());
    table.merge(line, 1, Integer::sum);
  }

  private static Map<VolumeCopy, RemedyChoice> choices(
      CopyConditions all, RecoveryOracle recoveryOracle) {
    Map<VolumeCopy, RemedyChoice> choices = new TreeMap<>();
    all.copies()
        .forEach((copy, condition) -> {
          if (condition == CopyCondition.HEALTHY || copy.kind() == Kind.RECORD) return;
          RemedyChoice choice = RemedySelector.choose(all, copy);
          assertThat(recoveryOracle.checkRemedy(all, copy, choice)).as("found %s", all).isEmpty();
          choices.put(copy, choice);
        });
    return choices;
  }
}
