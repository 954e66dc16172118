package io.backstay.client.schedule;

import io.backstay.client.connection.BucketCalls;
import io.backstay.client.connection.Connection;
import io.backstay.client.connection.NoOperatorKeyException;
import io.backstay.client.connection.Partial;
import io.backstay.model.MachineAccess;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ScheduleRecord;
import io.backstay.policy.IdleSchedule;
import io.backstay.wire.Peer;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.CatalogSchedules;
import io.backstay.worker.Runs;
import io.backstay.worker.Schedules;
import io.backstay.workflow.core.Grants;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Manages schedules and the policies built from them. Both are stored in the catalog, so they can
 * be changed even while Temporal is unreachable; the worker updates Temporal later.
 */
public final class ScheduleClient {
  private final Connection connection;
  private final CatalogSchedules all;

  public ScheduleClient(Connection connection) {
    this.connection = connection;
    this.all = new CatalogSchedules(connection.servers());
  }

  /** All schedules. Their runs are unknown if Temporal is unreachable. */
  public Partial<List<ListedSchedule>> list()
      throws RefusedException, IOException, InterruptedException {
    List<ScheduleRecord> records = all.all();
    try {
      Schedules temporal = temporal();
      Runs runs = connection.runs();
      List<ListedSchedule> rows = new ArrayList<>();
      for (ScheduleRecord record : records)
        rows.add(ListedSchedule.of(record, temporal.found(record.name()), runs));
      return new Partial<>(rows, Map.of());
    } catch (UnreachableException e) {
      String effect =
          e.getCause() instanceof NoOperatorKeyException
              ? "run information is not available"
              : "no runs can start because Temporal is unreachable";
      return new Partial<>(
          records.stream().map(ListedSchedule::of).toList(),
          Map.of(Peer.TEMPORAL, effect + ": " + e.getMessage()));
    }
  }

  /**
   * @param warnings receives a warning for each kind of volume that the schedule will skip
   * @throws RefusedException {@code already-exists}, or {@code unknown-server} if the schedule
   *     names an unknown archive
   */
  public Changed add(NewSchedule schedule, Consumer<String> warnings)
      throws RefusedException, IOException, InterruptedException {
    ScheduleRecord record =
        new ScheduleRecord(
                schedule.name(),
                0,
                schedule.volumes(),
                schedule.kind().workflow,
                fields(schedule),
                schedule.when(),
                false,
                connection.time().now())
            // Each rehearsed VM takes memory from the host's real guests.
            .withAtOnce(
                schedule
                    .atOnce()
                    .or(() -> Optional.of(1).filter(_ -> schedule.kind() == RunKind.DRILL_VM)));

    Optional<String> copy = IdleSchedule.copyOf(record);
    boolean isForBucket = copy.isPresent() && new BucketCalls(all.servers()).mayExist(copy.get());
    List<IdleSchedule> idle = IdleSchedule.of(record, all.servers().catalog(), _ -> isForBucket);
    for (IdleSchedule one : idle)
      if (one.reason() == IdleSchedule.Reason.UNKNOWN_ARCHIVE)
        throw new RefusedException(
            Refusal.of(RefusalCode.UNKNOWN_SERVER, one.words())
                .attempted("add schedule " + record.name())
                .next("to see all servers: backstay server list"));
    requireFree(record.name());
    try {
      all.write(record);
    } catch (RefusedException e) {
      if (e.refusal().code() != RefusalCode.VERSION_CONFLICT) throw e;
      throw new RefusedException(
          Refusal.of(RefusalCode.ALREADY_EXISTS, "a schedule with that name already exists")
              .attempted("add schedule " + record.name())
              .next("remove the existing schedule first, or choose another name"));
    }
    for (IdleSchedule one : idle) warnings.accept("the schedule was added, but " + one.words());
    return publish(record.name(), "added");
  }

  /** A rehearsal reads a VM's points on its own host, which an operator must permit (rule V17). */
  private Map<String, Object> fields(NewSchedule schedule) throws IOException {
    if (schedule.kind() != RunKind.DRILL_VM) return schedule.with();
    Map<String, Object> fields = new TreeMap<>(schedule.with());
    var access = new MachineAccess(connection.group(), schedule.volumes(), Optional.empty());
    fields.put("grant", Grants.encode(connection.signer().sign(access)));
    return fields;
  }

  private void requireFree(String name) throws RefusedException {
    try {
      temporal().requireFree(name);
    } catch (UnreachableException e) {
      // The worker will add the schedule when Temporal is reachable again.
    }
  }

  /** Stops the schedule from starting runs until {@link #resume}. */
  public Changed pause(String name) throws RefusedException, IOException, InterruptedException {
    all.write(all.get(name).paused(true, connection.time().now()));
    return publish(name, "paused");
  }

  public Changed resume(String name) throws RefusedException, IOException, InterruptedException {
    all.write(all.get(name).paused(false, connection.time().now()));
    return publish(name, "resumed");
  }

  /** Removes a schedule. The points and copies that its runs created are kept. */
  public Changed remove(String name) throws RefusedException, IOException, InterruptedException {
    all.remove(all.get(name).name());
    return publish(name, "removed");
  }

  /** Runs a schedule now. Volumes whose last run is still in progress are skipped. */
  public Changed trigger(String name) throws RefusedException, IOException, InterruptedException {
    reconciled(name).trigger(name);
    return new Changed(name, "a run starts now", Optional.empty());
  }

  /** Catches up on the runs that were missed between two times. */
  public Changed backfill(String name, Instant from, Instant to)
      throws RefusedException, IOException, InterruptedException {
    reconciled(name).backfill(name, from, to);
    return new Changed(name, "made up", Optional.empty());
  }

  private Schedules reconciled(String name)
      throws RefusedException, IOException, InterruptedException {
    all.get(name);
    Schedules temporal = temporal();
    temporal.reconcile();
    return temporal;
  }

  /** All policies, by name. */
  public List<ListedPolicy> policies() throws RefusedException, IOException, InterruptedException {
    Map<String, List<ScheduleRecord>> parts = new TreeMap<>();
    for (ScheduleRecord one : all.all())
      one.policy().ifPresent(name -> parts.computeIfAbsent(name, _ -> new ArrayList<>()).add(one));
    List<String> volumes =
        connection.servers().catalog().volumes().keySet().stream().sorted().toList();
    return parts.entrySet().stream()
        .map(one -> ListedPolicy.of(one.getKey(), one.getValue(), volumes))
        .toList();
  }

  /**
   * Adds all schedules of a policy, or none.
   *
   * @throws RefusedException {@code already-exists}
   */
  public Changed addPolicy(NewPolicy policy)
      throws RefusedException, IOException, InterruptedException {
    write(policy.name(), policy.schedules(connection));
    return publish(policy.name(), "added");
  }

  /**
   * Like {@link #addPolicy}, but does nothing if the policy already exists with these volumes, this
   * interval, these copies and this retention.
   */
  public void keepPolicy(NewPolicy policy)
      throws RefusedException, IOException, InterruptedException {
    Function<List<ScheduleRecord>, ListedPolicy> listed =
        parts -> ListedPolicy.of(policy.name(), parts, List.of());
    List<ScheduleRecord> present =
        all.all().stream().filter(one -> one.policy().equals(Optional.of(policy.name()))).toList();
    if (present.isEmpty()
        || !listed.apply(present).equals(listed.apply(policy.schedules(connection))))
      addPolicy(policy);
  }

  private void write(String name, List<ScheduleRecord> schedules)
      throws RefusedException, IOException, InterruptedException {
    List<String> written = new ArrayList<>();
    try {
      for (ScheduleRecord schedule : schedules) {
        all.write(schedule);
        written.add(schedule.name());
      }
    } catch (RefusedException e) {
      for (String schedule : written) all.remove(schedule);
      if (e.refusal().code() != RefusalCode.VERSION_CONFLICT) throw e;
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.ALREADY_EXISTS, "a policy or schedule with that name already exists")
              .attempted("add policy " + name)
              .next("backstay policy remove %s, or choose another name".formatted(name)));
    }
  }

  /**
   * The volumes, their points and their copies are kept.
   *
   * @throws RefusedException {@code not-found}
   */
  public Changed removePolicy(String name)
      throws RefusedException, IOException, InterruptedException {
    List<ScheduleRecord> parts =
        all.all().stream().filter(one -> one.policy().equals(Optional.of(name))).toList();
    if (parts.isEmpty())
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_FOUND, "there is no policy '%s'".formatted(name))
              .next("to see all policies: backstay policy list"));
    for (ScheduleRecord part : parts) all.remove(part.name());
    return publish(name, "removed");
  }

  private Changed publish(String name, String change)
      throws RefusedException, IOException, InterruptedException {
    try {
      temporal().reconcile();
      return new Changed(name, change, Optional.empty());
    } catch (UnreachableException e) {
      return new Changed(name, change, Optional.of(String.valueOf(e.getMessage())));
    }
  }

  private Schedules temporal() throws UnreachableException {
    return connection.runs().schedules(connection.servers());
  }

  /**
   * The result of a change.
   *
   * @param waitsFor why the change has not reached Temporal yet
   */
  public record Changed(String schedule, String change, Optional<String> waitsFor) {}
}
