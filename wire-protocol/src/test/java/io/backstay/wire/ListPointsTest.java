package io.backstay.wire;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.Point;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Reads a volume's points when they do not fit into one answer. */
class ListPointsTest {
  private static final Command.ListPoints ALL = new Command.ListPoints("vol0");

  private static List<Point> points(long... gids) {
    return LongStream.of(gids)
        .mapToObj(gid ->
            new Point(
                gid, Instant.EPOCH, Optional.empty(), true, 1, 1, Point.ConsistencyProof.FROZEN))
        .toList();
  }

  @Test
  void theNextPageStartsAfterTheLastPoint() {
    assertThat(ALL.nextPageRequest(new Reply.Points(points(3, 7), true)))
        .contains(new Command.ListPoints("vol0", 8L, 0));
    assertThat(ALL.nextPageRequest(new Reply.Points(points(3, 7), false))).isEmpty();
  }

  @Test
  void anAnswerWithoutPointsIsTheLast() {
    assertThat(ALL.nextPageRequest(new Reply.Points(List.of(), true))).isEmpty();
  }

  /** Otherwise the request would be repeated forever. */
  @Test
  void anAnswerThatDoesNotAdvanceIsADefect() {
    Command.ListPoints rest = new Command.ListPoints("vol0", 8L, 0);
    assertThatThrownBy(() -> rest.nextPageRequest(new Reply.Points(points(3, 7), true)))
        .isInstanceOf(IllegalStateException.class)
        .hasMessage("requested points starting at gid 8, but the last point returned is 7");
  }
}
