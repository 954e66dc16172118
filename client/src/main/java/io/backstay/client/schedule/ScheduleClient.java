package io.backstay.client.schedule;

import io.backstay.client.connection.BucketRpcClient;
import io.backstay.client.connection.ClientConnection;
import io.backstay.client.connection.NoOperatorKeyException;
import io.backstay.client.connection.PartialResult;
import io.backstay.client.settings.Settings;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.VmBackupReadPermission;
import io.backstay.policy.BucketArchiveSelector;
import io.backstay.policy.IneffectiveSchedule;
import io.backstay.policy.RetentionScheduleResolver;
import io.backstay.wire.GrantCodec;
import io.backstay.wire.Peer;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.CatalogScheduleStore;
import io.backstay.worker.ScheduleReconciler;
import io.backstay.worker.TemporalRunClient;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;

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
    ScheduleRecord record = toRecord(schedule);
    List<IneffectiveSchedule> idle = validate(record);
    requireUnusedName(record.name());
    try {
      store.writeIfVersionMatches(record);
    } catch (BackstayException e) {
      if (e.error().code() != ErrorCode.VERSION_CONFLICT) throw e;
      throw ErrorCode.ALREADY_EXISTS
          .exception("a schedule with that name already exists")
          .attempted("add schedule " + record.name())
          .next("change it with 'backstay schedule set', or choose another name");
    }
    for (IneffectiveSchedule idleSchedule : idle)
      warnings.accept("the schedule was added, but " + idleSchedule.description());
    return publish(record.name(), "added");
  }

  /**
   * Changes the specified settings. A paused schedule stays paused.
   *
   * @throws BackstayException {@code not-found}, {@code unknown-server}, or {@code wrong-state} if
   *     a policy owns the schedule
   */
  public ChangeResult update(String name, ScheduleSettings change, Consumer<String> warnings)
      throws BackstayException, IOException, InterruptedException {
    ScheduleRecord before = store.get(name);
    if (before.policy().isPresent())
      throw ErrorCode.WRONG_STATE
          .exception("%s belongs to the policy %s".formatted(name, before.policy().get()))
          .next("change the policy instead; see: backstay policy set --help");
    ScheduleSpec wanted = ScheduleSettings.of(before).with(change).toSpec(name);
    // The schedules that Backstay adds by itself have fields for which there is no option.
    Map<String, Object> fields =
        new TreeMap<>(wanted.kind().workflow.equals(before.run()) ? before.with() : Map.of());
    fields.keySet().removeAll(ScheduleSettings.FIELDS);
    fields.putAll(wanted.with());
    if (wanted.kind() == ScheduledRunKind.DRILL_VM) {
      if (change.volumes() != null && fields.containsKey("storage"))
        throw new IllegalArgumentException(
            "%s tests the standby of one VM, so its volumes cannot be changed".formatted(name));
      // A worker could have altered the stored fields, so only what the operator specified is
      // signed.
      if (change.volumes() != null) fields.keySet().retainAll(ScheduleSettings.FIELDS);
      else if (!fields.containsKey("grant"))
        throw new IllegalArgumentException(
            "specify --volumes too, so that the drill may read them");
    }
    if (RetentionScheduleResolver.isAutomatic(before.run(), before.with())
        && !(fields.equals(before.with()) && wanted.volumes().equals(before.volumes())))
      throw new IllegalArgumentException(
          "%s applies the policies of 'retention set'; only its times and --at-once can be changed"
              .formatted(name));
    ScheduleRecord record =
        toRecord(
            new ScheduleSpec(
                name,
                wanted.kind(),
                wanted.volumes(),
                wanted.when(),
                fields,
                wanted.concurrency()));
    List<IneffectiveSchedule> idle = validate(record);
    store.writeIfVersionMatches(record.replacing(before));
    for (IneffectiveSchedule idleSchedule : idle)
      warnings.accept("the schedule was changed, but " + idleSchedule.description());
    return publish(name, "changed");
  }

  private ScheduleRecord toRecord(ScheduleSpec schedule) throws IOException {
    return new ScheduleRecord(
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
  }

  /** Refuses an unknown archive, and returns the other reasons why volumes would be skipped. */
  private List<IneffectiveSchedule> validate(ScheduleRecord record)
      throws BackstayException, IOException, InterruptedException {
    Optional<String> copy = IneffectiveSchedule.bucketOrArchiveName(record);
    boolean isForBucket =
        copy.isPresent() && new BucketRpcClient(store.serverRpc()).bucketMayExist(copy.get());
    List<IneffectiveSchedule> idle =
        IneffectiveSchedule.find(record, store.serverRpc().fetchCatalog(), _ -> isForBucket);
    for (IneffectiveSchedule idleSchedule : idle)
      if (idleSchedule.reason() == IneffectiveSchedule.Reason.UNKNOWN_ARCHIVE)
        throw ErrorCode.UNKNOWN_SERVER
            .exception(idleSchedule.description())
            .attempted("store schedule " + record.name())
            .next("to see all servers: backstay server list");
    return idle;
  }

  /** A rehearsal reads a VM's points, which an operator must permit. */
  private Map<String, Object> fields(ScheduleSpec schedule) throws IOException {
    if (schedule.kind() != ScheduledRunKind.DRILL_VM || schedule.with().containsKey("grant"))
      return schedule.with();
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
    write(policy.name(), policy.toSchedules(connection, List.of()));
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

  /**
   * Whether {@code policy list} shows this policy. Settings that it omits, such as the time zone,
   * may differ.
   */
  public boolean hasPolicy(BackupPolicySpec policy)
      throws BackstayException, IOException, InterruptedException {
    Function<List<ScheduleRecord>, BackupPolicySummary> listed =
        parts -> BackupPolicySummary.of(policy.name(), parts, List.of());
    List<ScheduleRecord> present = schedulesOfPolicy(policy.name());
    return !present.isEmpty()
        && listed.apply(present).equals(listed.apply(policy.toSchedules(connection, List.of())));
  }

  private void write(String name, List<ScheduleRecord> schedules)
      throws BackstayException, IOException, InterruptedException {
    for (ScheduleRecord schedule : schedules) validate(schedule);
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
          .next("change the policy with 'backstay policy set', or choose another name");
    }
  }

  /**
   * The volumes, their points and their copies are kept.
   *
   * @throws BackstayException {@code not-found}
   */
  public ChangeResult removePolicy(String name)
      throws BackstayException, IOException, InterruptedException {
    for (ScheduleRecord part : requirePolicy(name)) store.remove(part.name());
    return publish(name, "removed");
  }

  /**
   * A policy after a change.
   *
   * @param newRetention what an operator must confirm. Unspecified settings come from the catalog,
   *     which a worker could have altered
   */
  public record PolicyPreview(
      BackupPolicySpec policy, Optional<String> newRetention, Signing signing) {}

  /** When a changed policy's retention is signed. */
  public enum Signing {
    IF_CHANGED,
    /** Replaces the stored signature, which may be that of a removed operator. */
    ALWAYS;

    /** The stored schedules that need no new signature if they are unchanged. */
    List<ScheduleRecord> reusableApprovals(List<ScheduleRecord> stored) {
      return this == ALWAYS ? List.of() : stored;
    }
  }

  /**
   * @throws BackstayException {@code not-found}
   */
  public PolicyPreview previewPolicyChange(String name, PolicySettings change)
      throws BackstayException, IOException, InterruptedException {
    List<ScheduleRecord> before = requirePolicy(name);
    BackupPolicySpec policy = Settings.merge(PolicySettings.of(before), change).toSpec(name);
    Signing signing = change.keep() == null ? Signing.IF_CHANGED : Signing.ALWAYS;
    List<String> archives =
        BucketArchiveSelector.allArchiveNames(connection.serverRpc().fetchCatalog());
    return new PolicyPreview(
        policy, policy.describeNewRetention(signing.reusableApprovals(before), archives), signing);
  }

  /**
   * Replaces a policy's schedules in place, so an interruption stops no backups; repeat the call to
   * complete the change.
   *
   * @throws BackstayException {@code not-found}, {@code unknown-server} or {@code already-exists}
   */
  public ChangeResult replacePolicy(BackupPolicySpec policy, Signing signing)
      throws BackstayException, IOException, InterruptedException {
    String name = policy.name();
    List<ScheduleRecord> before = requirePolicy(name);
    List<ScheduleRecord> wanted = policy.toSchedules(connection, signing.reusableApprovals(before));
    Map<String, ScheduleRecord> stored =
        store.all().stream().collect(Collectors.toMap(ScheduleRecord::name, record -> record));
    for (ScheduleRecord part : wanted) {
      validate(part);
      if (!stored.getOrDefault(part.name(), part).policy().equals(part.policy()))
        throw ErrorCode.ALREADY_EXISTS
            .exception("the policy needs the name of the schedule " + part.name())
            .next("remove that schedule, and add it under another name");
    }
    for (ScheduleRecord part : wanted) {
      // Retention that an operator has paused must not start at a new archive either.
      boolean isPaused =
          part.run().equals(ScheduledRunKind.RETAIN.workflow)
              && before.stream().anyMatch(old -> old.paused() && old.run().equals(part.run()));
      store.writeIfVersionMatches(
          part.replacing(
              stored.getOrDefault(part.name(), part.withPaused(isPaused, part.since()))));
    }
    for (ScheduleRecord part : before)
      if (wanted.stream().noneMatch(kept -> kept.name().equals(part.name())))
        store.remove(part.name());
    return publish(name, "changed");
  }

  private List<ScheduleRecord> schedulesOfPolicy(String name)
      throws BackstayException, IOException, InterruptedException {
    return store.all().stream()
        .filter(schedule -> schedule.policy().equals(Optional.of(name)))
        .toList();
  }

  private List<ScheduleRecord> requirePolicy(String name)
      throws BackstayException, IOException, InterruptedException {
    List<ScheduleRecord> parts = schedulesOfPolicy(name);
    if (parts.isEmpty())
      throw ErrorCode.NOT_FOUND
          .exception("there is no policy '%s'".formatted(name))
          .next("to see all policies: backstay policy list");
    return parts;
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
