package io.backstay.catalog;

import io.backstay.catalog.CatalogState.ServerEntry;
import io.backstay.catalog.CatalogState.VolumeEntry;
import io.backstay.model.ActiveTemporalHost;
import io.backstay.model.ConcurrencyRules;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Names;
import io.backstay.model.OpenRun;
import io.backstay.model.OperationKind;
import io.backstay.model.Reservation;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.FrameCodec;
import io.backstay.wire.MalformedFrameException;
import io.backstay.wire.MultipartMessages;
import io.backstay.wire.Reply;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * Computes the catalog's reply to a command and the resulting changes, as a pure function of state,
 * command and time. A command may arrive twice if a reply was lost. The duplicate gets the same
 * reply and changes nothing.
 */
final class CatalogCommandEvaluator {
  /** Maximum number of characters in the workflow id, run id and input hash of a reservation. */
  static final int TEXT_MAX = 1000;

  /** Maximum size of a server or protection record in CBOR. */
  static final int RECORD_BYTES_MAX = 16 * 1024;

  /** Maximum number of volume names that can ever be reserved; each one's last epoch is kept. */
  static final int EPOCHS_MAX = 100_000;

  /**
   * The size limit for all records. The whole catalog must fit into one message, so this leaves
   * space for the reservations and for one frame of schedules.
   */
  private static final int RECORDS_BYTES_MAX = MultipartMessages.BYTES_MAX / 4 * 3;

  /**
   * Higher epochs are rejected: no volume gets that far, and adopting the maximum would leave no
   * epoch for the next run.
   */
  static final long ADOPTED_EPOCH_MAX = 1L << 48;

  private static final String INCOMPLETE = "the command is incomplete";

  private CatalogCommandEvaluator() {}

  /**
   * @param changes must be durable before the reply is sent; empty for a refusal
   * @param next the state after the changes
   */
  record Decision(List<CatalogChange> changes, CatalogState next, Reply reply) {}

  static Decision decide(
      CatalogState state, Command.ForCatalogLeader command, Instant now, RecordSigner signer) {
    return switch (command) {
      case Command.ReadCatalog _ -> unchanged(state, state.records());
      case Command.WriteServer write -> writeServer(state, write);
      case Command.RemoveServer remove -> ServerRemovalEvaluator.remove(state, remove, now);
      case Command.RemoveHost remove ->
          ServerRemovalEvaluator.removeHost(state, remove.host(), now);
      case Command.WriteVolumeRecord write -> writeVolume(state, write, signer);
      case Command.RemoveVolumeRecord remove -> removeVolume(state, remove);
      case Command.AdoptVolume adopt -> adopt(state, adopt, now, signer);
      case Command.ListSchedules _ -> unchanged(state, OpenRunRegistry.schedules(state));
      case Command.ChangeCatalogNodes(SignedContent nodes) ->
          NodeRegistry.changeNodes(state, nodes, signer);
      case Command.SetActiveTemporalHost(ActiveTemporalHost active) ->
          NodeRegistry.activateHost(state, active);
      case Command.RecordRun(OpenRun run) -> OpenRunRegistry.record(state, run);
      case Command.CancelRun(String workflowId) -> OpenRunRegistry.cancel(state, workflowId);
      case Command.RemoveRun(String run) -> OpenRunRegistry.remove(state, run);
      case Command.ListOpenRuns _ -> unchanged(state, new Reply.OpenRuns(state.runs().open()));
      case Command.WriteSchedule write -> ScheduleCommandEvaluator.write(state, write);
      case Command.RemoveSchedule remove -> ScheduleCommandEvaluator.remove(state, remove);
      case Command.ReserveVolume reserve -> reserve(state, reserve, now);
      case Command.ReleaseReservation release -> release(state, release, now);
      case Command.EndRun end -> endRun(state, end, now);
      case Command.QueueCancel(String operation, String runId) ->
          endRun(
              state,
              new Command.EndRun(DestructiveRunPolicy.cancellationKey(operation, runId)),
              now);
      case Command.CheckResumeAllowed(String operation, String runId) ->
          state.ended().containsKey(DestructiveRunPolicy.cancellationKey(operation, runId))
              ? refused(state, ErrorInfo.of(ErrorCode.CANCELLED, "the run was cancelled"))
              : unchanged(state, new Reply.Done());
      case Command.StoreGrant deposit -> GrantCommandEvaluator.deposit(state, deposit, now);
      case Command.FindGrant find -> GrantCommandEvaluator.find(state, find);
      case Command.PermitPaths permit -> GrantCommandEvaluator.permitPaths(state, permit);
      case Command.RevokeDqliteRecoveryPaths(String cluster) ->
          GrantCommandEvaluator.withdraw(state, cluster);
      case Command.RegisterToken(SignedContent token) ->
          TokenCommandEvaluator.record(state, token, now, signer);
      case Command.SignOut(SignedContent token) ->
          TokenCommandEvaluator.revokeSigned(state, token, now, signer);
      case Command.RevokeTokens(Optional<String> id) ->
          TokenCommandEvaluator.revoke(state, id, now);
      case Command.ListTokens _ ->
          unchanged(state, new Reply.Tokens(state.tokens().validTokens(now)));
      case Command.CheckDestroyAllowed request ->
          DestructiveRunPolicy.checkMayDestroy(state, request, now)
              .map(error -> refused(state, error))
              .orElseGet(() -> unchanged(state, new Reply.Done()));
    };
  }

  // ---- records

  private static Decision writeServer(CatalogState state, Command.WriteServer write) {
    if (write.server() == null) return badInput(state, INCOMPLETE, "write a server", "no record");
    String name = write.server().name();
    Optional<ServerEntry> stored = Optional.ofNullable(state.servers().get(name));
    long version = stored.map(ServerEntry::version).orElse(0L);
    boolean again =
        stored.filter(server -> server.record().equals(write.server())).isPresent()
            && version == write.expectedVersion() + 1;
    if (again) return unchanged(state, new Reply.Written(version));
    if (version != write.expectedVersion()) {
      return versionConflict(state, "server " + name, version, write.expectedVersion());
    }
    return recordsChanged(
        state,
        new CatalogChange.ServerWritten(write.server(), version + 1),
        new Reply.Written(version + 1));
  }

  private static Decision writeVolume(
      CatalogState state, Command.WriteVolumeRecord write, RecordSigner signer) {
    if (write.record() == null)
      return badInput(state, INCOMPLETE, "write a protection record", "no record");
    Optional<ErrorInfo> badName =
        validateName("write a protection record", write.record().volume());
    if (badName.isPresent()) return refused(state, badName.get());
    Optional<VolumeEntry> stored =
        Optional.ofNullable(state.volumes().get(write.record().volume()));
    VolumeRecord record = withAssignedVersion(write, stored).withGroupHistory(state.history());
    if (!state.hasReservation(record.volume(), write.epoch())) {
      return fenced(
          state, "write the record of " + record.volume(), record.volume(), write.epoch());
    }
    boolean again =
        stored
            .map(VolumeEntry::record)
            .filter(known -> known.equals(record) || known.equals(write.record()))
            .isPresent();
    if (again) return unchanged(state, new Reply.SignedVolumeRecord(stored.get().signed()));
    long version = stored.map(volumeEntry -> volumeEntry.record().version()).orElse(0L);
    boolean isNext = isFirstVersion(write) ? stored.isEmpty() : record.version() == version + 1;
    if (!isNext || record.version() > write.epoch()) {
      return versionConflict(
          state, "the record of " + record.volume(), version, write.record().version() - 1);
    }
    var signed = signer.sign(Cbor.write(record));
    return recordsChanged(
        state, new CatalogChange.VolumeWritten(signed), new Reply.SignedVolumeRecord(signed));
  }

  private static boolean isFirstVersion(Command.WriteVolumeRecord write) {
    return write.record().version() == 1;
  }

  /**
   * The first record of a volume gets its reservation's epoch as its version, and each reservation
   * writes at most one version. Versions therefore never exceed the epoch. Epochs never decrease,
   * so a deleted volume's record is never newer than the record of a later volume with the same
   * name. The first version also identifies the volume permanently.
   */
  private static VolumeRecord withAssignedVersion(
      Command.WriteVolumeRecord write, Optional<VolumeEntry> stored) {
    if (isFirstVersion(write))
      return write.epoch() > 0 ? write.record().asNewVolume(write.epoch()) : write.record();
    return write
        .record()
        .withCreatedVersion(stored.flatMap(volume -> volume.record().createdVersion()));
  }

  /**
   * Like a new record, the adopted record gets its reservation's epoch as its version. The servers
   * therefore accept the record, and it still belongs to the same volume.
   */
  private static Decision adopt(
      CatalogState state, Command.AdoptVolume adopt, Instant now, RecordSigner signer) {
    if (adopt.record() == null) return badInput(state, INCOMPLETE, "adopt a volume", "no record");
    String volume = adopt.record().volume();
    VolumeEntry stored = state.volumes().get(volume);
    if (stored != null || !state.reservationsOf(volume).isEmpty())
      return refused(
          state,
          ErrorInfo.of(
                  ErrorCode.ALREADY_EXISTS,
                  "the catalog already has a volume named '%s'".formatted(volume))
              .attempted("adopt " + volume)
              .next("to see the existing volume: backstay volume show %s".formatted(volume)));
    long seen = Math.max(adopt.epoch(), adopt.record().version());
    if (seen > ADOPTED_EPOCH_MAX)
      return badInput(state, "the epoch is implausibly high", "adopt " + volume, "epoch " + seen);
    long number = Math.max(state.lastEpoch(volume), seen) + 1;
    String run = "adopt/%s/%d".formatted(volume, number);
    var signed =
        signer.sign(
            Cbor.write(adopt.record().withVersion(number).withGroupHistory(state.history())));
    return recordsChanged(
        state,
        List.of(
            new CatalogChange.VolumeReserved(
                new Reservation(volume, OperationKind.ADD_VOLUME, run, run, run, number, now)),
            new CatalogChange.VolumeWritten(signed),
            new CatalogChange.ReservationReleased(volume, number)),
        new Reply.SignedVolumeRecord(signed));
  }

  private static Decision removeVolume(CatalogState state, Command.RemoveVolumeRecord remove) {
    String volume = remove.volume();
    Optional<ErrorInfo> badName = validateName("remove a protection record", volume);
    if (badName.isPresent()) return refused(state, badName.get());
    if (!state.hasReservation(volume, remove.epoch())) {
      return fenced(state, "remove the record of " + volume, volume, remove.epoch());
    }
    if (!state.volumes().containsKey(volume)) return unchanged(state, new Reply.Done());
    return changed(state, List.of(new CatalogChange.VolumeRemoved(volume)), new Reply.Done());
  }

  // ---- reservations

  private static Decision reserve(CatalogState state, Command.ReserveVolume wanted, Instant now) {
    Optional<ErrorInfo> error = errorOf(state, wanted);
    if (error.isPresent()) return refused(state, error.get());
    if (state.ended().containsKey(wanted.originalRunId()))
      return refused(
          state,
          DestructiveRunPolicy.runEndedError(
              state, describeAttempt(wanted), wanted.originalRunId()));
    if (wanted.operation().isDestructive() && DestructiveRunPolicy.isFull(state, now))
      return refused(state, fullError("ended runs", "wait until some of these entries expire"));

    List<Reservation> holders = state.reservationsOf(wanted.volume());
    Optional<Reservation> own =
        holders.stream().filter(held -> isSameRun(held, wanted)).findFirst();
    if (own.isPresent()) return unchanged(state, new Reply.Reserved(own.get()));

    List<CatalogChange> changes = new ArrayList<>();
    for (Reservation holder : holders) {
      if (wanted.supersedes().equals(Optional.of(holder.epoch()))) {
        changes.addAll(DestructiveRunPolicy.endReservation(holder, now));
      } else if (!ConcurrencyRules.canRunConcurrently(wanted.operation(), holder.operation())) {
        return alreadyRunning(state, wanted, holder);
      }
    }
    Reservation given =
        new Reservation(
            wanted.volume(),
            wanted.operation(),
            wanted.workflowId(),
            wanted.originalRunId(),
            wanted.inputHash(),
            state.lastEpoch(wanted.volume()) + 1,
            now);
    changes.add(new CatalogChange.VolumeReserved(given));
    Decision decision = changed(state, changes, new Reply.Reserved(given));
    return decision.next().sizes().total() > MultipartMessages.BYTES_MAX - FrameCodec.HEAD_BYTES_MAX
        ? refused(state, fullError("reservations", "wait for other runs to finish"))
        : decision;
  }

  private static String describeAttempt(Command.ReserveVolume wanted) {
    return "reserve volume " + wanted.volume();
  }

  private static boolean isSameRun(Reservation held, Command.ReserveVolume wanted) {
    return held.workflowId().equals(wanted.workflowId())
        && held.originalRunId().equals(wanted.originalRunId())
        && held.operation() == wanted.operation();
  }

  /** Refuses an invalid request, regardless of other reservations. */
  private static Optional<ErrorInfo> errorOf(CatalogState state, Command.ReserveVolume wanted) {
    String volume = wanted.volume();
    String attempted = describeAttempt(wanted);
    Optional<ErrorInfo> badName = validateName(attempted, volume);
    if (badName.isPresent()) return badName;
    if (wanted.operation() == null || !ConcurrencyRules.needsReservation(wanted.operation())) {
      return Optional.of(
          ErrorInfo.of(ErrorCode.BAD_INPUT, "this operation does not reserve a volume")
              .attempted(attempted)
              .found("operation " + wanted.operation())
              .next("use a hold on the archive instead"));
    }
    for (String text :
        Arrays.asList(wanted.workflowId(), wanted.originalRunId(), wanted.inputHash())) {
      if (text != null && !text.isEmpty() && text.length() <= TEXT_MAX) continue;
      return Optional.of(
          ErrorInfo.of(
                  ErrorCode.BAD_INPUT,
                  "the workflow id, run id and input hash must each be 1 to %d characters long"
                      .formatted(TEXT_MAX))
              .attempted(attempted)
              .found(text == null ? "none" : text.length() + " characters"));
    }
    if (!isKnown(state, volume, wanted.operation())) {
      return Optional.of(
          ErrorInfo.of(ErrorCode.UNKNOWN_VOLUME, "there is no volume " + volume)
              .attempted(attempted)
              .next("to list the volumes: backstay volume list"));
    }
    if (!state.epochs().containsKey(volume) && state.epochs().size() >= EPOCHS_MAX) {
      return Optional.of(fullError("volume names", "reuse an earlier volume name"));
    }
    return Optional.empty();
  }

  /** Whether the catalog knows the volume. What counts as known depends on the operation. */
  private static boolean isKnown(CatalogState state, String volume, OperationKind operation) {
    return switch (operation) {
      case ADD_VOLUME -> true;
      // Allowed even if the record is gone, because a server may have been offline when the volume
      // was deleted. A catalog that lost its files knows no earlier epochs.
      case DELETE_VOLUME ->
          state.volumes().containsKey(volume) || state.epochs().containsKey(volume);
      default -> state.volumes().containsKey(volume);
    };
  }

  private static Decision alreadyRunning(
      CatalogState state, Command.ReserveVolume wanted, Reservation holder) {
    ErrorInfo error =
        ErrorInfo.of(
                ErrorCode.ALREADY_RUNNING,
                "%s of %s is running".formatted(holder.operation().externalName(), holder.volume()))
            .attempted(
                "reserve %s for %s".formatted(wanted.volume(), wanted.operation().externalName()))
            .found(
                "held by %s (run %s, epoch %d) since %s"
                    .formatted(
                        holder.workflowId(),
                        holder.originalRunId(),
                        holder.epoch(),
                        holder.since()))
            .next("to wait for that run: backstay run wait " + holder.workflowId());
    return unchanged(state, new Reply.Refused(error, Optional.of(holder)));
  }

  private static Decision release(
      CatalogState state, Command.ReleaseReservation release, Instant now) {
    Optional<ErrorInfo> badName = validateName("release a volume", release.volume());
    if (badName.isPresent()) return refused(state, badName.get());
    List<CatalogChange> changes =
        state.reservationsOf(release.volume()).stream()
            .filter(held -> held.epoch() == release.epoch())
            .flatMap(held -> DestructiveRunPolicy.endReservation(held, now).stream())
            .toList();
    return changes.isEmpty()
        ? unchanged(state, new Reply.Done())
        : changed(state, changes, new Reply.Done());
  }

  // ---- permission to destroy

  private static Decision endRun(CatalogState state, Command.EndRun end, Instant now) {
    String run = end.originalRunId();
    if (run == null || run.isEmpty() || run.length() > TEXT_MAX)
      return badInput(state, INCOMPLETE, "end a run", "run id " + run);
    if (state.ended().containsKey(run)) return unchanged(state, new Reply.Done());
    return DestructiveRunPolicy.isFull(state, now)
        ? refused(state, fullError("ended runs", "wait until some of these entries expire"))
        : changed(state, List.of(new CatalogChange.RunEnded(run, now)), new Reply.Done());
  }

  // ---- results

  static Decision unchanged(CatalogState state, Reply reply) {
    return new Decision(List.of(), state, reply);
  }

  static Decision refused(CatalogState state, ErrorInfo error) {
    return unchanged(state, new Reply.Refused(error));
  }

  static Decision changed(CatalogState state, List<CatalogChange> changes, Reply reply) {
    try {
      return new Decision(List.copyOf(changes), state.apply(changes), reply);
    } catch (MalformedFrameException e) {
      throw new IllegalStateException("a change was written but cannot be read back", e);
    }
  }

  static Decision recordsChanged(CatalogState state, CatalogChange change, Reply reply) {
    return recordsChanged(state, List.of(change), reply);
  }

  private static Decision recordsChanged(
      CatalogState state, List<CatalogChange> changes, Reply reply) {
    int recordBytes =
        changes.stream().mapToInt(change -> Cbor.write(change).length).max().orElse(0);
    if (recordBytes > RECORD_BYTES_MAX) {
      return badInput(
          state,
          "a record must not exceed %d bytes".formatted(RECORD_BYTES_MAX),
          "write a record",
          recordBytes + " bytes");
    }
    Decision decision = changed(state, changes, reply);
    if (decision.next().volumes().size() > CatalogView.VOLUMES_MAX)
      return refused(
          state,
          fullError(
              "volumes",
              "a group can have at most %d volumes; delete some volumes, or create another group"
                  .formatted(CatalogView.VOLUMES_MAX)));
    return decision.next().sizes().recordBytes() > RECORDS_BYTES_MAX
        ? refused(
            state, fullError("records", "remove servers or volumes that are no longer needed"))
        : decision;
  }

  static ErrorInfo fullError(String ofWhat, String next) {
    return ErrorInfo.of(ErrorCode.NO_SPACE, "the catalog cannot hold more " + ofWhat).next(next);
  }

  private static Decision fenced(CatalogState state, String attempted, String volume, long epoch) {
    return refused(state, fencedError(state, attempted, volume, epoch));
  }

  static ErrorInfo fencedError(CatalogState state, String attempted, String volume, long epoch) {
    String holders =
        state.reservationsOf(volume).stream()
            .map(held -> "epoch %d of %s".formatted(held.epoch(), held.workflowId()))
            .reduce((joined, other) -> joined + ", " + other)
            .orElse("no reservation, last epoch " + state.lastEpoch(volume));
    return ErrorInfo.of(
            ErrorCode.FENCED,
            "epoch %d does not hold the reservation for %s".formatted(epoch, volume))
        .attempted(attempted)
        .found(holders)
        .next("the run has lost its reservation; start a new run");
  }

  static Decision versionConflict(CatalogState state, String what, long stored, long expected) {
    return refused(
        state,
        ErrorInfo.of(ErrorCode.VERSION_CONFLICT, what + " was changed meanwhile")
            .attempted("update %s from version %d".formatted(what, expected))
            .found(stored == 0 ? "it does not exist" : "version " + stored)
            .next("check the current state of the catalog, then retry if needed"));
  }

  private static Optional<ErrorInfo> validateName(String attempted, String volume) {
    try {
      Names.requireValidUnquarantined("volume", volume);
      return Optional.empty();
    } catch (IllegalArgumentException e) {
      return Optional.of(ErrorInfo.of(ErrorCode.BAD_INPUT, e.getMessage()).attempted(attempted));
    }
  }

  static Decision badInput(CatalogState state, String message, String attempted, String found) {
    return refused(
        state, ErrorInfo.of(ErrorCode.BAD_INPUT, message).attempted(attempted).found(found));
  }
}
