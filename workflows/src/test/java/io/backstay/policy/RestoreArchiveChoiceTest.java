package io.backstay.policy;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.Point;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class RestoreArchiveChoiceTest {
  private static final Instant TIME = Instant.parse("2026-12-22T10:00:00Z");

  private static List<Point> upTo(long gid) {
    return List.of(
        new Point(gid, TIME, Optional.empty(), true, 1 << 20, 0, Point.ConsistencyProof.UNCHANGED));
  }

  private static RestoreArchiveChoice source(boolean isNamed, Map<String, List<Point>> points) {
    return RestoreArchiveChoice.newest("a0", isNamed, points);
  }

  /** Regression test: the restore silently used the older point. */
  @Test
  void anotherArchiveIsChosenIfThePrimaryLostItsNewestDiff() {
    assertThat(source(false, Map.of("a0", upTo(7), "a1", upTo(9))).archive()).isEqualTo("a1");
    assertThat(source(false, Map.of("a0", List.of(), "a1", upTo(9))).archive()).isEqualTo("a1");
  }

  @Test
  void thePrimaryIsChosenIfNoOtherArchiveHasMore() {
    for (long gid : List.of(5L, 7L))
      assertThat(source(false, Map.of("a0", upTo(7), "a1", upTo(gid))))
          .isEqualTo(new RestoreArchiveChoice("a0", Optional.empty(), Optional.empty()));
  }

  /** Regression test: the restore waited for this archive, although another one had the point. */
  @Test
  void anotherArchiveIsChosenWithAWarningIfThePrimaryIsUnreachable() {
    RestoreArchiveChoice source = source(false, Map.of("a1", upTo(9)));
    assertThat(source)
        .isEqualTo(new RestoreArchiveChoice("a1", Optional.empty(), Optional.of("a0")));
    assertThat(source.archiveForOverwrite()).as("for data that replace others").isEqualTo("a0");
    assertThat(source(true, Map.of("a1", upTo(9))).archive()).as("named").isEqualTo("a0");
    assertThat(source(false, Map.of("a1", List.of())).archive()).as("no point").isEqualTo("a0");
  }

  @Test
  void aNewerPointElsewhereIsReportedIfAnArchiveIsNamed() {
    RestoreArchiveChoice source = source(true, Map.of("a0", upTo(7), "a1", upTo(9), "a2", upTo(8)));
    assertThat(source)
        .isEqualTo(
            new RestoreArchiveChoice(
                "a0",
                Optional.of(new RestoreArchiveChoice.NewerPoint("a1", 9, TIME)),
                Optional.empty()));
  }
}
