package io.backstay.archive.images;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.LogSession;
import io.backstay.wlog.SessionUuid;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** The log sessions whose diffs an archive accepts (rule M2). */
class AcceptedSessionsTest {
  private static final LogSession FIRST = session(1);
  private static final LogSession SECOND = session(2);

  private static LogSession session(int number) {
    return new LogSession(number, new SessionUuid(0, number), Optional.of(10L * number), 0);
  }

  @Test
  void anEndedSessionIsNotExpectedAgain() {
    AcceptedSessions both = AcceptedSessions.NONE.withPending(FIRST).withPending(SECOND);
    assertThat(both.pending()).containsExactly(FIRST, SECOND);
    AcceptedSessions later = both.withCurrent(SECOND);
    // The first session is over: its last diffs came before the image of the next one was complete.
    assertThat(later.withPending(FIRST).pending()).isEqualTo(List.of());
  }
}
