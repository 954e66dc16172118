package io.backstay.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.twin.ManualTime;
import io.backstay.wire.Reply;
import java.time.Instant;
import org.junit.jupiter.api.Test;

/** Rule N6: two hosts with the identity of one server. */
class LivingServersTest {
  private final ManualTime time = new ManualTime(Instant.EPOCH, 1);
  private final LivingServers living = new LivingServers(time);

  private void original(long count) throws RefusedException {
    living.hear("a1", SignsOfLife.sealed(count, "original", "key"), "10.0.0.2:1");
  }

  private void copy(long count) throws RefusedException {
    living.hear("a1", SignsOfLife.sealed(count, "copy", "key"), "10.0.0.7:1");
  }

  private void isRefused(long count, RefusalCode code) {
    assertThatThrownBy(() -> copy(count))
        .extracting(e -> ((RefusedException) e).refusal().code())
        .isEqualTo(code);
  }

  private void pass(int seconds) {
    time.advance(java.time.Duration.ofSeconds(seconds));
  }

  @Test
  void theCopyThatHasRunLongerKeepsRunning() throws Exception {
    original(100);
    pass(5);
    isRefused(90, RefusalCode.STARTING);
    assertThat(living.copies()).isEmpty();
    pass(5);
    original(101);
    isRefused(90, RefusalCode.ALREADY_RUNNING);
    assertThat(living.copies())
        .extracting(Reply.OlderCopy::server, Reply.OlderCopy::address)
        .containsExactly(org.assertj.core.groups.Tuple.tuple("a1", "10.0.0.7:1"));
    pass(24 * 60 * 60 + 1);
    assertThat(living.copies()).isEmpty();
  }

  @Test
  void aResetHostResumesIfNoOtherCopyIsAlive() throws Exception {
    original(100);
    pass(1);
    isRefused(40, RefusalCode.STARTING);
    pass(20);
    isRefused(40, RefusalCode.STARTING);
    pass(5);
    copy(40);
    pass(10);
    copy(41);
  }

  /** For example while the original had no network. */
  @Test
  void aCopyThatRanAloneStopsWhenTheOriginalReturns() throws Exception {
    original(100);
    pass(60);
    copy(90);
    pass(10);
    original(106);
    pass(1);
    isRefused(91, RefusalCode.STARTING);
    pass(9);
    original(107);
    isRefused(91, RefusalCode.ALREADY_RUNNING);
  }
}
