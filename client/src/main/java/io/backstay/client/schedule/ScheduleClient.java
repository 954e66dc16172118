package io.backstay.client.schedule;

import io.backstay.client.connection.BucketRpcClient;
import io.backstay.client.connection.ClientConnection;
import io.backstay.client.connection.NoOperatorKeyException;
import io.backstay.client.connection.PartialResult;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.VmBackupReadPermission;
import io.backstay.policy.IneffectiveSchedule;
import io.backstay.wire.Peer;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.CatalogScheduleStore;
import io.backstay.worker.ScheduleReconciler;
import io.backstay.worker.TemporalRunClient;
import io.backstay.workflow.core.GrantCodec;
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
  private final ClientConnection connection;
  private final CatalogScheduleStore store;

  public ScheduleClient(ClientConnection connection) {
    this.connection = connection;
    this.store = new CatalogScheduleStore(connection.serverRpc());
  }

  /** All schedules. Their runs are unknown if Temporal is unreachable. */
  public PartialResult<List<ScheduleSummary>> list()
      throws BackstayException, IOException, InterruptedException {
    List<ScheduleRecord> records = store.all();
    try {
      ScheduleReconciler temporal = temporal();
      TemporalRunClient runs = connection.temporalRunClient();
      List<ScheduleSummary> rows = new ArrayList<>();
      for (ScheduleRecord record : records)
        rows.add(ScheduleSummary.of(record, temporal.findState(record.name()), runs));
      return new PartialResult<>(rows, Map.of());
    } catch (UnreachableException e) {
      String effect =
          e.getCause() instanceof NoOperatorKeyException
              ? "run information is not available"
              : "no runs can start because Temporal is unreachable";
      return new PartialResult<>(
          records.stream().map(ScheduleSummary::of).toList(),
          Map.of(Peer.TEMPORAL, effect + ": " + e.getMessage()));
    }
  }

  /**
   * @param warnings receives a warning for each kind of volume that the schedule will skip
   * @throws BackstayException {@code already-exists}, or {@code unknown-server} if the schedule
   *     names an unknown archive
   */
  public ChangeResult add(ScheduleSpec schedule, Consumer<String> warnings)
      throws BackstayException, IOException, InterruptedException {
    ScheduleRecord record =
        new ScheduleRecord(
                schedule.name(),
                0,
                schedule.volumes(),
                schedule.kind().workflow,
                fields(schedule),
                schedule.when(),
                false,
                connection.env().now())
            // Each rehearsed VM takes memory from the host's real guests.
            .withConcurrency(
                schedule
                    .concurrency()
                    .or(() ->
                        Optional.of(1).filter(_ -> schedule.kind() == ScheduledRunKind.DRILL_VM)));

    Optional<String> copy = IneffectiveSchedule.bucketOrArchiveName(record);
    boolean isForBucket =
        copy.isPresent() && new BucketRpcClient(store.serverRpc()).bucketMayExist(copy.get());
    List<IneffectiveSchedule> idle =
        IneffectiveSchedule.find(record, store.serverRpc().fetchCatalog(), _ -> isForBucket);
    for (IneffectiveSchedule idleSchedule : idle)
      if (idleSchedule.reason() == IneffectiveSchedule.Reason.UNKNOWN_ARCHIVE)
        throw ErrorCode.UNKNOWN_SERVER
            .exception(idleSchedule.description())
            .attempted("add schedule " + record.name())
            .next("to see all servers: backstay server list");
    requireUnusedName(record.name());
    try {
      store.writeIfVersionMatches(record);
    } catch (BackstayException e) {
      if (e.error().code() != ErrorCode.VERSION_CONFLICT) throw e;
      throw ErrorCode.ALREADY_EXISTS
          .exception("a schedule with that name already exists")
          .attempted("add schedule " + record.name())
          .next("remove the existing schedule first, or choose another name");
    }
    for (IneffectiveSchedule idleSchedule : idle)
      warnings.accept("the schedule was added, but " + idleSchedule.description());
    return publish(record.name(), "added");
  }

  /** A rehearsal reads a VM's points, which an operator must permit. */
  private Map<String, Object> fields(ScheduleSpec schedule) throws IOException {
    if (schedule.kind() != ScheduledRunKind.DRILL_VM) return schedule.with();
    Map<String, Object> fields = new TreeMap<>(schedule.with());
    var access =
        new VmBackupReadPermission(
            connection.groupId(),
            schedule.volumes(),
            Optional.ofNullable((String) fields.get("storage")));
    fields.put("grant", GrantCodec.encode(connection.signer().sign(access)));
    return fields;
  }

  private void requireUnusedName(String name) throws BackstayException {
    try {
      temporal().requireUnusedName(name);
    } catch (UnreachableException e) {
      // The worker will add the schedule when Temporal is reachable again.
    }
  }

  /** Stops the schedule from starting runs until {@link #resume}. */
  public ChangeResult pause(String name)
      throws BackstayException, IOException, InterruptedException {
    store.writeIfVersionMatches(store.get(name).withPaused(true, connection.env().now()));
    return publish(name, "paused");
  }

  public ChangeResult resume(String name)
      throws BackstayException, IOException, InterruptedException {
    store.writeIfVersionMatches(store.get(name).withPaused(false, connection.env().now()));
    return publish(name, "resumed");
  }

  /** Removes a schedule. The points and copies that its runs created are kept. */
  public ChangeResult remove(String name)
      throws BackstayException, IOException, InterruptedException {
    store.remove(store.get(name).name());
    return publish(name, "removed");
  }

  /** Like {@link #remove}, but does nothing if there is no such schedule. */
  public void removeIfExists(String name)
      throws BackstayException, IOException, InterruptedException {
    if (store.all().stream().anyMatch(schedule -> schedule.name().equals(name))) remove(name);
  }

  /** Runs a schedule now. Volumes whose last run is still in progress are skipped. */
  public ChangeResult trigger(String name)
      throws BackstayException, IOException, InterruptedException {
    reconcile(name).trigger(name);
    return new ChangeResult(name, "a run starts now", Optional.empty());
  }

  /** Catches up on the runs that were missed between two times. */
  public ChangeResult backfill(String name, Instant from, Instant to)
      throws BackstayException, IOException, InterruptedException {
    reconcile(name).backfill(name, from, to);
    return new ChangeResult(name, "made up", Optional.empty());
  }

  private ScheduleReconciler reconcile(String name)
      throws BackstayException, IOException, InterruptedException {
    store.get(name);
    ScheduleReconciler temporal = temporal();
    temporal.reconcile();
    return temporal;
  }

  /** All policies, by name. */
  public List<BackupPolicySummary> listBackupPolicies()
      throws BackstayException, IOException, InterruptedException {
    Map<String, List<ScheduleRecord>> parts = new TreeMap<>();
    for (ScheduleRecord schedule : store.all())
      schedule
          .policy()
          .ifPresent(name -> parts.computeIfAbsent(name, _ -> new ArrayList<>()).add(schedule));
    List<String> volumes =
        connection.serverRpc().fetchCatalog().volumes().keySet().stream().sorted().toList();
    return parts.entrySet().stream()
        .map(entry -> BackupPolicySummary.of(entry.getKey(), entry.getValue(), volumes))
        .toList();
  }

  /**
   * Adds all schedules of a policy, or none.
   *
   * @throws BackstayException {@code already-exists}
   */
  public ChangeResult addPolicy(BackupPolicySpec policy)
      throws BackstayException, IOException, InterruptedException {
    write(policy.name(), policy.toSchedules(connection));
    return publish(policy.name(), "added");
  }

  /**
   * Like {@link #addPolicy}, but does nothing if the policy already exists with these volumes, this
   * interval, these copies and this retention.
   */
  public void ensurePolicy(BackupPolicySpec policy)
      throws BackstayException, IOException, InterruptedException {
    if (!hasPolicy(policy)) addPolicy(policy);
  }

  /** Whether a policy with this name and these settings exists. */
  public boolean hasPolicy(BackupPolicySpec policy)
      throws BackstayException, IOException, InterruptedException {
    Function<List<ScheduleRecord>, BackupPolicySummary> listed =
        parts -> BackupPolicySummary.of(policy.name(), parts, List.of());
    List<ScheduleRecord> present =
        store.all().stream()
            .filter(schedule -> schedule.policy().equals(Optional.of(policy.name())))
            .toList();
    return !present.isEmpty()
        && listed.apply(present).equals(listed.apply(policy.toSchedules(connection)));
  }

  private void write(String name, List<ScheduleRecord> schedules)
      throws BackstayException, IOException, InterruptedException {
    List<String> written = new ArrayList<>();
    try {
      for (ScheduleRecord schedule : schedules) {
        store.writeIfVersionMatches(schedule);
        written.add(schedule.name());
      }
    } catch (BackstayException e) {
      for (String schedule : written) store.remove(schedule);
      if (e.error().code() != ErrorCode.VERSION_CONFLICT) throw e;
      throw ErrorCode.ALREADY_EXISTS
          .exception("a policy or schedule with that name already exists")
          .attempted("add policy " + name)
          .next("backstay policy remove %s, or choose another name".formatted(name));
    }
  }

  /**
   * The volumes, their points and their copies are kept.
   *
   * @throws BackstayException {@code not-found}
   */
  public ChangeResult removePolicy(String name)
      throws BackstayException, IOException, InterruptedException {
    List<ScheduleRecord> parts =
        store.all().stream()
            .filter(schedule -> schedule.policy().equals(Optional.of(name)))
            .toList();
    if (parts.isEmpty())
      throw ErrorCode.NOT_FOUND
          .exception("there is no policy '%s'".formatted(name))
          .next("to see all policies: backstay policy list");
    for (ScheduleRecord part : parts) store.remove(part.name());
    return publish(name, "removed");
  }

  private ChangeResult publish(String name, String change)
      throws BackstayException, IOException, InterruptedException {
    try {
      temporal().reconcile();
      return new ChangeResult(name, change, Optional.empty());
    } catch (UnreachableException e) {
      return new ChangeResult(name, change, Optional.of(String.valueOf(e.getMessage())));
    }
  }

  private ScheduleReconciler temporal() throws UnreachableException {
    return connection.temporalRunClient().scheduleReconciler(connection.serverRpc());
  }

  /**
   * The result of a change.
   *
   * @param waitsFor why the change has not reached Temporal yet
   */
  public record ChangeResult(String schedule, String change, Optional<String> waitsFor) {}
}
