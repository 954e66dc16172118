package io.backstay.worker;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationReport;
import io.backstay.model.Role;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ServerRecord;
import io.backstay.policy.OverdueChecker;
import io.backstay.wire.Command;
import io.backstay.wire.Command.ListOperations.Filter;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Accesses a group's schedules in the catalog, which is the authoritative source. */
public final class CatalogScheduleStore {
  private final ServerRpc serverRpc;

  public CatalogScheduleStore(ServerRpc serverRpc) {
    this.serverRpc = serverRpc;
  }

  public ServerRpc serverRpc() {
    return serverRpc;
  }

  /** All schedules by name. */
  public List<ScheduleRecord> all() throws BackstayException, IOException, InterruptedException {
    return list().schedules();
  }

  Reply.Schedules list() throws BackstayException, IOException, InterruptedException {
    return call(new Command.ListSchedules(), Reply.Schedules.class);
  }

  /**
   * @throws BackstayException {@code not-found}
   */
  public ScheduleRecord get(String name)
      throws BackstayException, IOException, InterruptedException {
    return all().stream()
        .filter(schedule -> schedule.name().equals(name))
        .findFirst()
        .orElseThrow(() ->
            ErrorCode.NOT_FOUND
                .exception("there is no schedule named '%s'".formatted(name))
                .next("to see all schedules: backstay schedule list"));
  }

  /** Replaces the schedule if its version matches the catalog's. Returns the updated record. */
  public ScheduleRecord writeIfVersionMatches(ScheduleRecord schedule)
      throws BackstayException, IOException, InterruptedException {
    return schedule.withVersion(
        call(new Command.WriteSchedule(schedule), Reply.Written.class).version());
  }

  public void remove(String name) throws BackstayException, IOException, InterruptedException {
    call(new Command.RemoveSchedule(name), Reply.Done.class);
  }

  /** The schedules and verification results needed to determine which volumes are late. */
  public OverdueChecker loadOverdueChecker()
      throws BackstayException, IOException, InterruptedException {
    List<ScheduleRecord> schedules = all();
    return new OverdueChecker(
        schedules,
        OverdueChecker.needsVerificationResults(schedules) ? loadVerificationTimes() : Map.of());
  }

  /** When each copy at a reachable archive was last verified. */
  public Map<OverdueChecker.CopyKey, Instant> loadVerificationTimes()
      throws IOException, InterruptedException {
    List<OperationReport> reports = new ArrayList<>();
    for (ServerRecord archive : serverRpc.fetchCatalog().servers(Role.ARCHIVE))
      try {
        if (serverRpc.call(archive.name(), new Command.ListOperations(Filter.LAST_PROOFS))
            instanceof Reply.Operations operations) reports.addAll(operations.reports());
      } catch (UnreachableException e) {
        // The archive is unreachable, so its verifications are unknown.
      }
    return OverdueChecker.verified(reports);
  }

  private <T extends Reply> T call(Command command, Class<T> expected)
      throws BackstayException, IOException, InterruptedException {
    return serverRpc.query(ServerRpc.CATALOG, command, expected);
  }
}
