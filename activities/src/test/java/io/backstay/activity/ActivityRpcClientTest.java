package io.backstay.activity;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.AdjustedTimeoutSignal;
import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import io.backstay.platform.WakeSignal;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Plans query servers that may be unreachable (rule R9). */
class ActivityRpcClientTest {
  private static final Reply.Volumes NOTHING = new Reply.Volumes(List.of());

  /** a0 accepts every command and never answers, a1 is down, a2 answers. */
  private static final ServerRpc SERVERS =
      new ServerRpc() {
        @Override
        public Reply call(String server, Command command)
            throws UnreachableException, InterruptedException {
          if (server.equals("a0")) Env.system().sleep(Duration.ofDays(1));
          if (server.equals("a1")) throw new UnreachableException("connection refused", null);
          return NOTHING;
        }

        @Override
        public CatalogView fetchCatalog() {
          throw new AssertionError("nobody asks for it");
        }
      };

  /** Shortens every wait of the call to a quarter. */
  private static final Env IMPATIENT =
      new ForwardingEnv(Env.system()) {
        @Override
        public WakeSignal newSignal() {
          return new AdjustedTimeoutSignal(delegate.newSignal(), atMost -> atMost.dividedBy(4));
        }
      };

  @Test
  void aHungServerDoesNotHideTheOthers() {
    var answers =
        new ActivityRpcClient(SERVERS, IMPATIENT)
            .callAllReachable(
                List.of("a0", "a1", "a2"), new Command.ListVolumes(), Reply.Volumes.class);
    assertThat(answers).containsOnlyKeys("a2");
    assertThat(Thread.interrupted()).isFalse();
  }
}
