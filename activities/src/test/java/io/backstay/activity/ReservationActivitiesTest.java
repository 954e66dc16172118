package io.backstay.activity;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.ErrorCode;
import io.backstay.model.OperationKind;
import io.backstay.model.Reservation;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.time.Instant;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class ReservationActivitiesTest {
  private static final int TERMINATED_RUNS = 5;

  /** The requests of terminated runs may still arrive, for example after the catalog was frozen. */
  @Test
  void aRunTakesOverFromAnyNumberOfTerminatedRuns() {
    var activities =
        new ReservationActivitiesImpl(
            new ActivityRpcClient(new ContendedCatalog(), Env.system()), (_, _) -> false);
    var request =
        new ReservationActivities.ReservationRequest(
            "vol0", OperationKind.ADD_VOLUME, "add-volume/vol0", "open", "input");

    assertThat(activities.reserve(request).originalRunId()).isEqualTo("open");
  }

  /** Before each of the first requests, another terminated run reserves the volume. */
  private static final class ContendedCatalog implements ServerRpc {
    private long epoch;

    @Override
    public Reply call(String server, Command command) {
      if (++epoch > TERMINATED_RUNS) return new Reply.Reserved(reservation("open"));
      return new Reply.Refused(
          ErrorCode.ALREADY_RUNNING.exception("vol0 is reserved").error(),
          Optional.of(reservation("terminated" + epoch)));
    }

    private Reservation reservation(String run) {
      return new Reservation(
          "vol0", OperationKind.ADD_VOLUME, "add-volume/vol0", run, "input", epoch, Instant.EPOCH);
    }

    @Override
    public CatalogView fetchCatalog() {
      throw new AssertionError("a new volume needs no record");
    }
  }
}
