package io.backstay.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.PointRemovalPreview.PointId;
import io.backstay.model.PointRemovalPreview.Row;
import io.backstay.wire.Cbor;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.LongPredicate;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The preview of a removal does not grow with the number of points. */
class PointRemovalPreviewTest {
  /** Can be iterated only once. */
  private static Iterable<PointRemovalDecision> points(long count, LongPredicate stays) {
    Stream<PointRemovalDecision> all =
        LongStream.range(0, count)
            .mapToObj(gid ->
                new PointRemovalDecision(
                    gid,
                    Instant.ofEpochSecond(5 * gid),
                    Optional.empty(),
                    stays.test(gid) ? List.of("recent") : List.of()));
    return all::iterator;
  }

  @Test
  void aMillionPointsWithFewDecisionsNeedFewRows() throws Exception {
    PointRemovalPreview summary =
        PointRemovalPreview.pageOfDecisions(points(1_000_000, g -> g == 0 || g >= 900_000), 0);
    assertThat(summary.rows()).extracting(Row::points).containsExactly(1L, 899_999L, 100_000L);
    assertThat(summary.kept()).isEqualTo(100_001);
    assertThat(summary.firstRemoved().map(PointId::gid)).contains(1L);
    assertThat(summary.lastRemoved().map(PointId::gid)).contains(899_999L);
    assertThat(summary.nextGid()).isEmpty();
    assertThat(Cbor.read(Cbor.write(summary), PointRemovalPreview.class)).isEqualTo(summary);
  }

  @Test
  void pagesCoverEveryPointOnceAndEachHasTheTotals() {
    List<Row> rows = new ArrayList<>();
    for (Optional<Long> from = Optional.of(0L); from.isPresent(); ) {
      PointRemovalPreview page =
          PointRemovalPreview.pageOfDecisions(points(3000, gid -> gid % 3 == 0), from.get());
      assertThat(page.rows()).hasSize(PointRemovalPreview.ROWS_MAX);
      assertThat(page.kept()).isEqualTo(1000);
      assertThat(page.removed()).isEqualTo(2000);
      rows.addAll(page.rows());
      from = page.nextGid();
    }
    assertThat(
            rows.stream()
                .flatMapToLong(r -> LongStream.rangeClosed(r.first().gid(), r.last().gid())))
        .isEqualTo(LongStream.range(0, 3000).boxed().toList());
  }
}
