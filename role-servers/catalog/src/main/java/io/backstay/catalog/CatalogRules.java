package io.backstay.catalog;

import io.backstay.catalog.CatalogState.Protection;
import io.backstay.catalog.CatalogState.Server;
import io.backstay.model.ActiveHost;
import io.backstay.model.Exclusion;
import io.backstay.model.Names;
import io.backstay.model.OpenRun;
import io.backstay.model.OperationKind;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.Reservation;
import io.backstay.model.Signed;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.FrameCodec;
import io.backstay.wire.LongMessages;
import io.backstay.wire.MalformedFrameException;
import io.backstay.wire.Reply;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * Computes the catalog's reply to a command and the resulting changes, as a pure function of state,
 * command and time (rules K1, K2, M3). A command may arrive twice if a reply was lost. The
 * duplicate gets the same reply and changes nothing.
 */
final class CatalogRules {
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
  private static final int RECORDS_BYTES_MAX = LongMessages.BYTES_MAX / 4 * 3;

  /**
   * Higher epochs are rejected: no volume gets that far, and adopting the maximum would leave no
   * epoch for the next run (rule U9).
   */
  static final long ADOPTED_EPOCH_MAX = 1L << 48;

  private static final String INCOMPLETE = "the command is incomplete";

  private CatalogRules() {}

  /**
   * @param changes must be durable before the reply is sent; empty for a refusal
   * @param next the state after the changes
   */
  record Decision(List<CatalogChange> changes, CatalogState next, Reply reply) {}

  static Decision decide(
      CatalogState state, Command.ForCatalog command, Instant now, RecordSigner signer) {
    return switch (command) {
      case Command.ReadCatalog _ -> unchanged(state, state.records());
      case Command.WriteServer write -> writeServer(state, write);
      case Command.RemoveServer remove -> ServerRules.remove(state, remove, now);
      case Command.RemoveHost remove -> ServerRules.removeHost(state, remove.host(), now);
      case Command.WriteProtection write -> writeProtection(state, write, signer);
      case Command.RemoveProtection remove -> removeProtection(state, remove);
      case Command.AdoptVolume adopt -> adopt(state, adopt, now, signer);
      case Command.ListSchedules _ -> unchanged(state, RunRegister.schedules(state));
      case Command.ChangeNodes(Signed nodes) -> NodeRegister.change(state, nodes, signer);
      case Command.Activate(ActiveHost active) -> NodeRegister.activate(state, active);
      case Command.RecordRun(OpenRun run) -> RunRegister.record(state, run);
      case Command.CancelRun(String workflowId) -> RunRegister.cancel(state, workflowId);
      case Command.ForgetRun(String run) -> RunRegister.forget(state, run);
      case Command.ListOpenRuns _ -> unchanged(state, new Reply.OpenRuns(state.runs().open()));
      case Command.WriteSchedule write -> ScheduleRules.write(state, write);
      case Command.RemoveSchedule remove -> ScheduleRules.remove(state, remove);
      case Command.Reserve reserve -> reserve(state, reserve, now);
      case Command.Release release -> release(state, release, now);
      case Command.EndRun end -> endRun(state, end, now);
      case Command.LeaveCancel(String operation, String runId) ->
          endRun(state, new Command.EndRun(EndedRuns.key(operation, runId)), now);
      case Command.MayResume(String operation, String runId) ->
          state.ended().containsKey(EndedRuns.key(operation, runId))
              ? refused(state, Refusal.of(RefusalCode.CANCELLED, "the run was cancelled"))
              : unchanged(state, new Reply.Done());
      case Command.DepositGrant deposit -> GrantRules.deposit(state, deposit, now);
      case Command.FindGrant find -> GrantRules.find(state, find);
      case Command.PermitPaths permit -> GrantRules.permit(state, permit);
      case Command.WithdrawPaths(String cluster) -> GrantRules.withdraw(state, cluster);
      case Command.RecordPass(Signed pass) -> PassRules.record(state, pass, now, signer);
      case Command.EndPass(Signed pass) -> PassRules.end(state, pass, now, signer);
      case Command.RevokePasses(Optional<String> id) -> PassRules.revoke(state, id, now);
      case Command.ListPasses _ -> unchanged(state, new Reply.Passes(state.passes().valid(now)));
      case Command.MayDestroy asked ->
          EndedRuns.refusal(state, asked, now)
              .map(refusal -> refused(state, refusal))
              .orElseGet(() -> unchanged(state, new Reply.Done()));
    };
  }

  // ---- records

  private static Decision writeServer(CatalogState state, Command.WriteServer write) {
    if (write.server() == null) return badInput(state, INCOMPLETE, "write a server", "no record");
    String name = write.server().name();
    Optional<Server> stored = Optional.ofNullable(state.servers().get(name));
    long version = stored.map(Server::version).orElse(0L);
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

  private static Decision writeProtection(
      CatalogState state, Command.WriteProtection write, RecordSigner signer) {
    if (write.record() == null)
      return badInput(state, INCOMPLETE, "write a protection record", "no record");
    Optional<Refusal> badName = badName("write a protection record", write.record().volume());
    if (badName.isPresent()) return refused(state, badName.get());
    Optional<Protection> stored =
        Optional.ofNullable(state.protections().get(write.record().volume()));
    ProtectionRecord record = numbered(write, stored).in(state.history());
    if (!state.holds(record.volume(), write.epoch())) {
      return fenced(
          state, "write the record of " + record.volume(), record.volume(), write.epoch());
    }
    boolean again =
        stored
            .map(Protection::record)
            .filter(known -> known.equals(record) || known.equals(write.record()))
            .isPresent();
    if (again) return unchanged(state, new Reply.SignedRecord(stored.get().signed()));
    long version = stored.map(protection -> protection.record().version()).orElse(0L);
    boolean isNext = isFirst(write) ? stored.isEmpty() : record.version() == version + 1;
    if (!isNext || record.version() > write.epoch()) {
      return versionConflict(
          state, "the record of " + record.volume(), version, write.record().version() - 1);
    }
    var signed = signer.sign(Cbor.write(record));
    return recordsChanged(
        state, new CatalogChange.ProtectionWritten(signed), new Reply.SignedRecord(signed));
  }

  private static boolean isFirst(Command.WriteProtection write) {
    return write.record().version() == 1;
  }

  /**
   * The first record of a volume gets its reservation's epoch as its version, and each reservation
   * writes at most one version. Versions therefore never exceed the epoch. Epochs never decrease,
   * so a cleared volume's record is never newer than the record of a later volume with the same
   * name (rule M3). The first version also identifies the volume permanently (rule R0).
   */
  private static ProtectionRecord numbered(
      Command.WriteProtection write, Optional<Protection> stored) {
    if (isFirst(write))
      return write.epoch() > 0 ? write.record().bornAs(write.epoch()) : write.record();
    return write.record().withBirth(stored.flatMap(one -> one.record().born()));
  }

  /**
   * Like a new record, the adopted record gets its reservation's epoch as its version. The servers
   * therefore accept the record, and it still belongs to the same volume (rule R0).
   */
  private static Decision adopt(
      CatalogState state, Command.AdoptVolume adopt, Instant now, RecordSigner signer) {
    if (adopt.record() == null) return badInput(state, INCOMPLETE, "adopt a volume", "no record");
    String volume = adopt.record().volume();
    Protection stored = state.protections().get(volume);
    if (stored != null || !state.holders(volume).isEmpty())
      return refused(
          state,
          Refusal.of(
                  RefusalCode.ALREADY_EXISTS,
                  "the catalog already has a volume named '%s'".formatted(volume))
              .attempted("adopt " + volume)
              .next("to see the existing volume: backstay volume show %s".formatted(volume)));
    long seen = Math.max(adopt.epoch(), adopt.record().version());
    if (seen > ADOPTED_EPOCH_MAX)
      return badInput(state, "the epoch is implausibly high", "adopt " + volume, "epoch " + seen);
    long number = Math.max(state.lastEpoch(volume), seen) + 1;
    String run = "adopt/%s/%d".formatted(volume, number);
    var signed = signer.sign(Cbor.write(adopt.record().withVersion(number).in(state.history())));
    return recordsChanged(
        state,
        List.of(
            new CatalogChange.Reserved(
                new Reservation(volume, OperationKind.ADD_VOLUME, run, run, run, number, now)),
            new CatalogChange.ProtectionWritten(signed),
            new CatalogChange.Released(volume, number)),
        new Reply.SignedRecord(signed));
  }

  private static Decision removeProtection(CatalogState state, Command.RemoveProtection remove) {
    String volume = remove.volume();
    Optional<Refusal> badName = badName("remove a protection record", volume);
    if (badName.isPresent()) return refused(state, badName.get());
    if (!state.holds(volume, remove.epoch())) {
      return fenced(state, "remove the record of " + volume, volume, remove.epoch());
    }
    if (!state.protections().containsKey(volume)) return unchanged(state, new Reply.Done());
    return changed(state, List.of(new CatalogChange.ProtectionRemoved(volume)), new Reply.Done());
  }

  // ---- reservations

  private static Decision reserve(CatalogState state, Command.Reserve wanted, Instant now) {
    Optional<Refusal> refusal = refusalOf(state, wanted);
    if (refusal.isPresent()) return refused(state, refusal.get());
    if (state.ended().containsKey(wanted.originalRunId()))
      return refused(state, EndedRuns.isOver(state, attempted(wanted), wanted.originalRunId()));
    if (wanted.operation().destroys() && EndedRuns.areFull(state, now))
      return refused(state, full("ended runs", "wait until some of these entries expire"));

    List<Reservation> holders = state.holders(wanted.volume());
    Optional<Reservation> own = holders.stream().filter(held -> sameRun(held, wanted)).findFirst();
    if (own.isPresent()) return unchanged(state, new Reply.Reserved(own.get()));

    List<CatalogChange> changes = new ArrayList<>();
    for (Reservation holder : holders) {
      if (wanted.supersedes().equals(Optional.of(holder.epoch()))) {
        changes.addAll(EndedRuns.end(holder, now));
      } else if (!Exclusion.mayRunBeside(wanted.operation(), holder.operation())) {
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
    changes.add(new CatalogChange.Reserved(given));
    Decision decision = changed(state, changes, new Reply.Reserved(given));
    return decision.next().sizes().total() > LongMessages.BYTES_MAX - FrameCodec.HEAD_BYTES_MAX
        ? refused(state, full("reservations", "wait for other runs to finish"))
        : decision;
  }

  private static String attempted(Command.Reserve wanted) {
    return "reserve volume " + wanted.volume();
  }

  private static boolean sameRun(Reservation held, Command.Reserve wanted) {
    return held.workflowId().equals(wanted.workflowId())
        && held.originalRunId().equals(wanted.originalRunId())
        && held.operation() == wanted.operation();
  }

  /** Refuses an invalid request, regardless of other reservations. */
  private static Optional<Refusal> refusalOf(CatalogState state, Command.Reserve wanted) {
    String volume = wanted.volume();
    String attempted = attempted(wanted);
    Optional<Refusal> badName = badName(attempted, volume);
    if (badName.isPresent()) return badName;
    if (wanted.operation() == null || !Exclusion.reserves(wanted.operation())) {
      return Optional.of(
          Refusal.of(RefusalCode.BAD_INPUT, "this operation does not reserve a volume")
              .attempted(attempted)
              .found("operation " + wanted.operation())
              .next("use a hold on the archive instead"));
    }
    for (String text :
        Arrays.asList(wanted.workflowId(), wanted.originalRunId(), wanted.inputHash())) {
      if (text != null && !text.isEmpty() && text.length() <= TEXT_MAX) continue;
      return Optional.of(
          Refusal.of(
                  RefusalCode.BAD_INPUT,
                  "the workflow id, run id and input hash must each be 1 to %d characters long"
                      .formatted(TEXT_MAX))
              .attempted(attempted)
              .found(text == null ? "none" : text.length() + " characters"));
    }
    if (!isKnown(state, volume, wanted.operation())) {
      return Optional.of(
          Refusal.of(RefusalCode.UNKNOWN_VOLUME, "there is no volume " + volume)
              .attempted(attempted)
              .next("to list the volumes: backstay volume list"));
    }
    if (!state.epochs().containsKey(volume) && state.epochs().size() >= EPOCHS_MAX) {
      return Optional.of(full("volume names", "reuse an earlier volume name"));
    }
    return Optional.empty();
  }

  /** Whether the catalog knows the volume. What counts as known depends on the operation. */
  private static boolean isKnown(CatalogState state, String volume, OperationKind operation) {
    return switch (operation) {
      case ADD_VOLUME -> true;
      // Allowed even if the record is gone, because a server may have been offline when the volume
      // was cleared. A catalog that lost its files knows no earlier epochs.
      case CLEAR_VOLUME ->
          state.protections().containsKey(volume) || state.epochs().containsKey(volume);
      default -> state.protections().containsKey(volume);
    };
  }

  private static Decision alreadyRunning(
      CatalogState state, Command.Reserve wanted, Reservation holder) {
    Refusal refusal =
        Refusal.of(
                RefusalCode.ALREADY_RUNNING,
                "%s of %s is running".formatted(holder.operation().word(), holder.volume()))
            .attempted("reserve %s for %s".formatted(wanted.volume(), wanted.operation().word()))
            .found(
                "held by %s (run %s, epoch %d) since %s"
                    .formatted(
                        holder.workflowId(),
                        holder.originalRunId(),
                        holder.epoch(),
                        holder.since()))
            .next("to wait for that run: backstay run wait " + holder.workflowId());
    return unchanged(state, new Reply.Refused(refusal, Optional.of(holder)));
  }

  private static Decision release(CatalogState state, Command.Release release, Instant now) {
    Optional<Refusal> badName = badName("release a volume", release.volume());
    if (badName.isPresent()) return refused(state, badName.get());
    List<CatalogChange> changes =
        state.holders(release.volume()).stream()
            .filter(held -> held.epoch() == release.epoch())
            .flatMap(held -> EndedRuns.end(held, now).stream())
            .toList();
    return changes.isEmpty()
        ? unchanged(state, new Reply.Done())
        : changed(state, changes, new Reply.Done());
  }

  // ---- permission to destroy (rule K11)

  private static Decision endRun(CatalogState state, Command.EndRun end, Instant now) {
    String run = end.originalRunId();
    if (run == null || run.isEmpty() || run.length() > TEXT_MAX)
      return badInput(state, INCOMPLETE, "end a run", "run id " + run);
    if (state.ended().containsKey(run)) return unchanged(state, new Reply.Done());
    return EndedRuns.areFull(state, now)
        ? refused(state, full("ended runs", "wait until some of these entries expire"))
        : changed(state, List.of(new CatalogChange.RunEnded(run, now)), new Reply.Done());
  }

  // ---- results

  static Decision unchanged(CatalogState state, Reply reply) {
    return new Decision(List.of(), state, reply);
  }

  static Decision refused(CatalogState state, Refusal refusal) {
    return unchanged(state, new Reply.Refused(refusal));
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
    if (decision.next().protections().size() > CatalogView.VOLUMES_MAX)
      return refused(
          state,
          full(
              "volumes",
              "a group can have at most %d volumes; delete some volumes, or create another group"
                  .formatted(CatalogView.VOLUMES_MAX)));
    return decision.next().sizes().recordBytes() > RECORDS_BYTES_MAX
        ? refused(state, full("records", "remove servers or volumes that are no longer needed"))
        : decision;
  }

  static Refusal full(String ofWhat, String next) {
    return Refusal.of(RefusalCode.NO_SPACE, "the catalog cannot hold more " + ofWhat).next(next);
  }

  private static Decision fenced(CatalogState state, String attempted, String volume, long epoch) {
    return refused(state, isFenced(state, attempted, volume, epoch));
  }

  static Refusal isFenced(CatalogState state, String attempted, String volume, long epoch) {
    String holders =
        state.holders(volume).stream()
            .map(held -> "epoch %d of %s".formatted(held.epoch(), held.workflowId()))
            .reduce((one, other) -> one + ", " + other)
            .orElse("no reservation, last epoch " + state.lastEpoch(volume));
    return Refusal.of(
            RefusalCode.FENCED,
            "epoch %d does not hold the reservation for %s".formatted(epoch, volume))
        .attempted(attempted)
        .found(holders)
        .next("the run has lost its reservation; start a new run");
  }

  static Decision versionConflict(CatalogState state, String what, long stored, long expected) {
    return refused(
        state,
        Refusal.of(RefusalCode.VERSION_CONFLICT, what + " was changed meanwhile")
            .attempted("update %s from version %d".formatted(what, expected))
            .found(stored == 0 ? "it does not exist" : "version " + stored)
            .next("check the current state of the catalog, then retry if needed"));
  }

  private static Optional<Refusal> badName(String attempted, String volume) {
    try {
      Names.requireNew("volume", volume);
      return Optional.empty();
    } catch (IllegalArgumentException e) {
      return Optional.of(Refusal.of(RefusalCode.BAD_INPUT, e.getMessage()).attempted(attempted));
    }
  }

  static Decision badInput(CatalogState state, String message, String attempted, String found) {
    return refused(
        state, Refusal.of(RefusalCode.BAD_INPUT, message).attempted(attempted).found(found));
  }
}
