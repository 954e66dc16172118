package io.backstay.activity;

import io.backstay.fake.RecordFixtures;
import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.CatalogVersion;
import io.backstay.model.ConcurrencyRules;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.GroupHistory;
import io.backstay.model.OpenRun;
import io.backstay.model.Reservation;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BinaryOperator;

/**
 * The catalog of {@link MemoryServers}, with reservations and records according to rules K1 and K2.
 */
final class MemoryCatalog {
  private static final CatalogVersion MARK =
      new CatalogVersion(new GroupHistory("0000000a", List.of()), 1);

  /** No test here checks this grant's signature. */
  private static final SignedContent GRANT =
      new SignedContent(
          Bytes.of(Base64.getDecoder().decode(MemoryServers.GRANT_IN_JSON)),
          Bytes.of(new byte[] {2}),
          Bytes.of(new byte[] {3}));

  private final Env env;
  private final List<ServerRecord> servers;
  private final Map<String, VolumeRecord> records = new TreeMap<>();
  private final Map<String, Long> epochs = new HashMap<>();
  private final List<Reservation> reservations = new ArrayList<>();
  private final Map<String, ScheduleRecord> schedules = new TreeMap<>();
  private final Map<String, Instant> began = new TreeMap<>();

  /** By original run id, oldest first. */
  final Map<String, OpenRun> open = new LinkedHashMap<>();

  final Set<String> ended = new TreeSet<>();

  /** Clusters whose recovery is over. */
  final Set<String> withdrawn = new TreeSet<>();

  /** Whether an operator approves each run as soon as it begins. */
  boolean isApproving = true;

  MemoryCatalog(Env env, List<ServerRecord> servers) {
    this.env = env;
    this.servers = servers;
  }

  ServerRecord add(ServerRecord server) {
    servers.add(server);
    return server;
  }

  Reply handle(Command command) throws BackstayException {
    return switch (command) {
      case Command.ReadCatalog _ -> all();
      case Command.ReserveVolume reserve -> reserve(reserve);
      case Command.ReleaseReservation release -> {
        for (Reservation reservation : reservations()) {
          if (!reservation.volume().equals(release.volume())
              || reservation.epoch() != release.epoch()) continue;
          reservations.remove(reservation);
          if (reservation.operation().isDestructive()) end(reservation.originalRunId());
        }
        yield new Reply.Done();
      }
      case Command.EndRun end -> {
        end(end.originalRunId());
        yield new Reply.Done();
      }
      case Command.RevokeDqliteRecoveryPaths(String cluster) -> {
        withdrawn.add(cluster);
        yield new Reply.Done();
      }
      case Command.FindGrant find ->
          new Reply.GrantLookup(
              isApproving && !ended.contains(find.originalRunId())
                  ? Optional.of(GRANT)
                  : Optional.empty());
      case Command.WriteVolumeRecord write -> write(write);
      case Command.AdoptVolume adopt -> {
        String volume = adopt.record().volume();
        if (records.containsKey(volume))
          throw ErrorCode.ALREADY_EXISTS.exception("there is a " + volume);
        records.put(volume, adopt.record().withVersion(adopt.record().version() + 1));
        yield new Reply.SignedVolumeRecord(sign(records.get(volume)));
      }
      case Command.RemoveVolumeRecord remove -> {
        fence(remove.volume(), remove.epoch());
        records.remove(remove.volume());
        yield new Reply.Done();
      }
      case Command.RemoveServer remove -> {
        servers.removeIf(server -> server.name().equals(remove.name()));
        yield new Reply.Done();
      }
      case Command.ListSchedules _ -> new Reply.Schedules(List.copyOf(schedules.values()), began);
      case Command.WriteSchedule(ScheduleRecord schedule) -> {
        schedules.put(schedule.name(), schedule.withVersion(schedule.version() + 1));
        yield new Reply.Written(schedule.version() + 1);
      }
      case Command.RemoveSchedule remove -> {
        schedules.remove(remove.name());
        began.remove(remove.name());
        yield new Reply.Done();
      }
      case Command.RecordRun(OpenRun run) -> recordRun(run);
      case Command.CancelRun(String workflowId) -> cancelRun(workflowId);
      case Command.RemoveRun(String originalRunId) -> {
        open.remove(originalRunId);
        yield new Reply.Done();
      }
      case Command.ListOpenRuns _ -> new Reply.OpenRuns(List.copyOf(open.values()));
      default -> throw ErrorCode.UNSUPPORTED.exception("not for a catalog");
    };
  }

  /** Such a run can get neither a grant nor a reservation, so it must not be started again. */
  private void end(String originalRunId) {
    ended.add(originalRunId);
    open.remove(originalRunId);
  }

  /** As in the real catalog, the first plan and a cancellation are final (rule C1). */
  private Reply recordRun(OpenRun given) {
    if (ended.contains(given.originalRunId())) return new Reply.Done();
    open.merge(
        given.originalRunId(),
        given,
        (known, _) ->
            known.withPlanAndCancellation(
                known.plan().or(given::plan), known.cancelled() || given.cancelled()));
    given
        .schedule()
        .filter(schedules::containsKey)
        .ifPresent(
            name -> began.merge(name, given.started(), BinaryOperator.maxBy(Instant::compareTo)));
    return new Reply.Done();
  }

  private Reply cancelRun(String workflowId) {
    Optional<OpenRun> cancelled =
        List.copyOf(open.values()).reversed().stream()
            .filter(run -> run.workflowId().equals(workflowId))
            .findFirst()
            .map(run -> run.withPlanAndCancellation(run.plan(), true));
    cancelled.ifPresent(run -> open.put(run.originalRunId(), run));
    return new Reply.OpenRuns(cancelled.stream().toList());
  }

  private Reply reserve(Command.ReserveVolume wanted) {
    for (Reservation holder : List.copyOf(reservations)) {
      if (!holder.volume().equals(wanted.volume())) continue;
      boolean same =
          holder.workflowId().equals(wanted.workflowId())
              && holder.originalRunId().equals(wanted.originalRunId())
              && holder.operation() == wanted.operation();
      if (same) return new Reply.Reserved(holder);
      if (wanted.supersedes().equals(Optional.of(holder.epoch()))) {
        reservations.remove(holder);
      } else if (!ConcurrencyRules.canRunConcurrently(wanted.operation(), holder.operation())) {
        return new Reply.Refused(
            ErrorInfo.of(ErrorCode.ALREADY_RUNNING, wanted.volume() + " is held"),
            Optional.of(holder));
      }
    }
    Reservation given =
        new Reservation(
            wanted.volume(),
            wanted.operation(),
            wanted.workflowId(),
            wanted.originalRunId(),
            wanted.inputHash(),
            epochs.merge(wanted.volume(), 1L, Long::sum),
            env.now());
    reservations.add(given);
    return new Reply.Reserved(given);
  }

  private Reply write(Command.WriteVolumeRecord write) throws BackstayException {
    VolumeRecord record = write.record();
    fence(record.volume(), write.epoch());
    VolumeRecord stored = records.get(record.volume());
    long version = stored == null ? 0 : stored.version();
    if (!record.equals(stored) && record.version() != version + 1) {
      throw ErrorCode.VERSION_CONFLICT.exception("stored version is " + version);
    }
    records.put(record.volume(), record);
    return new Reply.SignedVolumeRecord(sign(record));
  }

  private void fence(String volume, long epoch) throws BackstayException {
    if (reservations.stream()
        .anyMatch(
            reservation -> reservation.volume().equals(volume) && reservation.epoch() == epoch))
      return;
    throw ErrorCode.FENCED.exception("epoch %d lost %s".formatted(epoch, volume));
  }

  static SignedContent sign(VolumeRecord record) {
    return new SignedContent(
        Bytes.of(Cbor.write(record)), Bytes.of(new byte[] {1}), Bytes.of(new byte[] {2}));
  }

  void put(VolumeRecord record) {
    records.put(record.volume(), record);
  }

  void forget(String volume) {
    records.remove(volume);
  }

  void addReservation(Reservation reservation) {
    epochs.put(reservation.volume(), reservation.epoch());
    reservations.add(reservation);
  }

  List<Reservation> reservations() {
    return List.copyOf(reservations);
  }

  /** Null if there is none. */
  VolumeRecord record(String volume) {
    return records.get(volume);
  }

  boolean hasVolume(String volume) {
    return records.containsKey(volume);
  }

  private Reply.CatalogRecords all() {
    return RecordFixtures.catalogRecords(
        MARK,
        "g",
        servers,
        records.values().stream().map(MemoryCatalog::sign).toList(),
        reservations());
  }

  CatalogView view(Instant confirmed) {
    Map<String, SignedContent> signed = new HashMap<>();
    records.forEach((volume, record) -> signed.put(volume, sign(record)));
    return RecordFixtures.catalogView(
        MARK, "g", confirmed, servers, records, signed, reservations());
  }
}
