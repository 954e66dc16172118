package io.backstay.worker;

import io.backstay.model.OperationReport;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ServerRecord;
import io.backstay.policy.Lateness;
import io.backstay.wire.Command;
import io.backstay.wire.Command.ListOperations.Which;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** Accesses a group's schedules in the catalog, which is the authoritative source (rule S1). */
public record CatalogSchedules(Servers servers) {
  /** All schedules by name. */
  public List<ScheduleRecord> all() throws RefusedException, IOException, InterruptedException {
    return list().schedules();
  }

  Reply.Schedules list() throws RefusedException, IOException, InterruptedException {
    return ask(new Command.ListSchedules(), Reply.Schedules.class);
  }

  /**
   * @throws RefusedException {@code not-found}
   */
  public ScheduleRecord get(String name)
      throws RefusedException, IOException, InterruptedException {
    return all().stream()
        .filter(one -> one.name().equals(name))
        .findFirst()
        .orElseThrow(() ->
            new RefusedException(
                Refusal.of(RefusalCode.NOT_FOUND, "there is no schedule named '%s'".formatted(name))
                    .next("to see all schedules: backstay schedule list")));
  }

  /** Replaces the schedule if its version matches the catalog's. Returns the updated record. */
  public ScheduleRecord write(ScheduleRecord schedule)
      throws RefusedException, IOException, InterruptedException {
    return schedule.withVersion(
        ask(new Command.WriteSchedule(schedule), Reply.Written.class).version());
  }

  public void remove(String name) throws RefusedException, IOException, InterruptedException {
    ask(new Command.RemoveSchedule(name), Reply.Done.class);
  }

  /** The schedules and verification results needed to determine which volumes are late. */
  public Lateness lateness() throws RefusedException, IOException, InterruptedException {
    List<ScheduleRecord> schedules = all();
    List<OperationReport> reports = new ArrayList<>();
    if (Lateness.needsVerifications(schedules))
      for (ServerRecord archive : servers.catalog().servers(Role.ARCHIVE))
        try {
          if (servers.call(archive.name(), new Command.ListOperations(Which.LAST_PROOFS))
              instanceof Reply.Operations operations) reports.addAll(operations.reports());
        } catch (UnreachableException e) {
          // The archive is unreachable, so its verifications are unknown.
        }
    return new Lateness(schedules, Lateness.verified(reports));
  }

  private <T extends Reply> T ask(Command command, Class<T> expected)
      throws RefusedException, IOException, InterruptedException {
    return servers.ask(Servers.CATALOG, command, expected);
  }
}
