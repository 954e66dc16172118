package io.backstay.twin;

import io.backstay.seam.Time;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.platform.commons.support.AnnotationSupport;

/**
 * Selects from slow tests: all with {@code --long}, otherwise a few, and others each day. {@code
 * -Dbackstay.day=2026-12-21} selects those of another day, and {@code -Dbackstay.day=all} the tests
 * of all turns.
 */
public final class DailySample implements ExecutionCondition {
  private static final int TURNS = 7;
  private static final String ALL_DAYS = "all";

  private static boolean isLong() {
    return Boolean.getBoolean("backstay.long");
  }

  /** Days since 1970, in UTC. */
  private static long day() {
    return Optional.ofNullable(System.getProperty("backstay.day"))
        .filter(day -> !day.isBlank() && !day.equals(ALL_DAYS))
        .map(LocalDate::parse)
        .orElseGet(() -> LocalDate.ofInstant(Time.system().now(), ZoneOffset.UTC))
        .toEpochDay();
  }

  /** This many of them. */
  public static <T> List<T> of(List<T> all, int many) {
    if (isLong()) return all;
    List<T> shuffled = new ArrayList<>(all);
    Collections.shuffle(shuffled, new Random(day()));
    return shuffled.subList(0, Math.min(many, all.size()));
  }

  /** This many of the {@code all} seeds, from the first one on. */
  public static LongStream ofSeeds(long first, int all, int many) {
    long begin = isLong() ? first : first + day() % (all / many) * many;
    return LongStream.range(begin, begin + (isLong() ? all : many));
  }

  /** Selected by {@link Slow#turn}. */
  @Override
  public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
    int turn =
        AnnotationSupport.findAnnotation(context.getElement(), Slow.class)
            .map(Slow::turn)
            .orElse(Slow.EACH_DAY);
    boolean isAll = isLong() || ALL_DAYS.equals(System.getProperty("backstay.day"));
    return isAll || turn == Slow.EACH_DAY || day() % TURNS == turn
        ? ConditionEvaluationResult.enabled("it is its turn")
        : ConditionEvaluationResult.disabled("runs on another day, and with --long");
  }
}
