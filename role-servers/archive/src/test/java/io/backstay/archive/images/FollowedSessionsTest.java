package io.backstay.archive.images;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.Session;
import io.backstay.wlog.SessionUuid;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** The log sessions whose diffs an archive accepts (rule M2). */
class FollowedSessionsTest {
  private static final Session FIRST = session(1);
  private static final Session SECOND = session(2);

  private static Session session(int number) {
    return new Session(number, new SessionUuid(0, number), Optional.of(10L * number), 0);
  }

  @Test
  void anEndedSessionIsNotExpectedAgain() {
    FollowedSessions both = FollowedSessions.NONE.expecting(FIRST).expecting(SECOND);
    assertThat(both.pending()).containsExactly(FIRST, SECOND);
    FollowedSessions later = both.following(SECOND);
    // The first session is over: its last diffs came before the image of the next one was complete.
    assertThat(later.expecting(FIRST).pending()).isEqualTo(List.of());
  }
}
