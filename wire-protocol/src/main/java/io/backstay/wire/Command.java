package io.backstay.wire;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Bytes;
import io.backstay.model.CatalogMark;
import io.backstay.model.GivenCommand;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RequestingRun;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ServerRecord;
import io.backstay.model.Signed;
import io.backstay.model.Work;
import io.backstay.wlog.SessionUuid;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * The requests that a server can get. Each is answered by one {@link Reply}. Long work runs as an
 * operation, whose progress is then asked for.
 */
public sealed interface Command {

  /**
   * A command from a newer release. It is answered with {@code unsupported}, and the connection
   * stays open (rule K7).
   */
  record Unknown() implements Command {}

  // ---- every server

  /** Commands to all servers with volumes. */
  sealed interface ForOperations extends Command {}

  /** Answered by {@link Reply.ServerFacts}. */
  record Describe() implements Command {}

  /** Answered by a worker with {@link Reply.WorkerFacts}. */
  record DescribeWorker() implements Command {}

  /**
   * An operator has decided that this server, which is in another history of the group, should
   * follow the catalog again. Its data of other histories are put aside (rule J4). Answered by
   * {@link Reply.Done}.
   *
   * @param history the catalog's history
   */
  record Rejoin(String history) implements Command {
    public Rejoin {
      Objects.requireNonNull(history, "history");
    }
  }

  /**
   * Start the work as this operation, or attach to it, or answer with its result (rule K3).
   * Answered by {@link Reply.Operation}.
   *
   * @param operation original run id + "/" + step
   * @param epoch of the run's reservation; 0 for work that carries a hold instead (restore, verify)
   * @param asker the run. If it was reset, an operation that was refused is started again
   */
  record Start(String operation, String volume, long epoch, Work work, RequestingRun asker)
      implements ForOperations {
    /** Separates the run id from the step in an operation id. */
    private static final char STEP = '/';

    /** The original run id at the beginning of an operation id. */
    public static String runOf(String operation) {
      int end = operation.indexOf(STEP);
      return end < 0 ? operation : operation.substring(0, end);
    }

    /** For a start without a run. */
    public Start(String operation, String volume, long epoch, Work work) {
      this(operation, volume, epoch, work, RequestingRun.NOBODY);
    }

    public Start {
      if (operation == null || operation.isBlank() || operation.length() > 200) {
        throw new IllegalArgumentException(
            "operation id has no text or over 200 characters: " + operation);
      }
      Names.require("volume", volume);
      Objects.requireNonNull(work, "work");
      Objects.requireNonNull(asker, "asker");
      if (epoch < 0)
        throw new IllegalArgumentException("epoch of " + operation + " is negative: " + epoch);
    }
  }

  /**
   * Ask for the progress of an operation. This counts as watching it (rule K3). Answered by {@link
   * Reply.Operation}.
   */
  record Watch(String operation, String volume) implements ForOperations {}

  /**
   * Stop an operation in a steady state, and keep its durable data. Answered like {@link Watch}.
   */
  record Cancel(String operation, String volume) implements ForOperations {}

  /**
   * The ledger, newest first. {@code run list} shows it if Temporal is away (rule F4). Answered by
   * {@link Reply.Operations}.
   *
   * @param volume empty for all volumes
   */
  record ListOperations(Optional<String> volume, Which which) implements ForOperations {
    /** The ledgers of many volumes are too long for one answer, so the server selects. */
    public enum Which {
      /** The newest 1,000 of any kind. */
      NEWEST,
      RUNNING,
      /** Restore drills that succeeded. */
      DRILLS,
      /** For each volume, the verification that succeeded last. */
      LAST_PROOFS
    }

    public ListOperations {
      which = Objects.requireNonNullElse(which, Which.NEWEST);
    }

    public ListOperations(Optional<String> volume) {
      this(volume, Which.NEWEST);
    }

    /** For all volumes. */
    public ListOperations(Which which) {
      this(Optional.empty(), which);
    }
  }

  /**
   * The newest record of a volume that this server has seen (rule M3). Answered by {@link
   * Reply.SignedRecord}, or refused as {@code unknown-volume}.
   */
  record FindRecord(String volume) implements ForOperations {
    public FindRecord {
      Names.require("volume", volume);
    }
  }

  /**
   * The volumes that this server knows. Answered by {@link Reply.Volumes}.
   *
   * @param volume only this one; empty for all
   */
  record ListVolumes(@JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> volume)
      implements Command {
    public ListVolumes() {
      this(Optional.empty());
    }

    public ListVolumes(String volume) {
      this(Optional.of(volume));
    }

    public boolean includes(String name) {
      return volume.map(name::equals).orElse(true);
    }
  }

  /**
   * Several questions about paths in one call (rule G9). Answered by {@link Reply.Answers}.
   *
   * @param questions each one an {@link ExamineDevice} or a {@link FindOwnPlace}
   */
  record AskAboutPaths(List<Command> questions) implements Command {
    public AskAboutPaths {
      questions = List.copyOf(questions);
      if (!questions.stream()
          .allMatch(one -> one instanceof ExamineDevice || one instanceof FindOwnPlace))
        throw new IllegalArgumentException("not all questions are about paths");
    }
  }

  /**
   * Use this certificate from now on: the next one for the same key (rule N5). The authority of the
   * group is on another host. Answered by {@link Reply.Done}.
   *
   * @param certificate PEM
   */
  record RenewCertificate(Bytes certificate) implements Command {
    public RenewCertificate {
      Objects.requireNonNull(certificate, "certificate");
    }
  }

  /**
   * Store the newest recovery kit of the group, which is encrypted (rule N5). Answered by {@link
   * Reply.Done}.
   */
  record KeepKit(Bytes kit) implements Command {
    public KeepKit {
      Objects.requireNonNull(kit, "kit");
    }
  }

  /**
   * Ask a server for its copy of the catalog, when the catalog is lost (rule U11). Answered by
   * {@link Reply.CopyOfCatalog}.
   */
  record ReadCopy() implements Command {}

  /**
   * Accept these operators from now on, and no others (rule N4). Older lists change nothing.
   * Answered by {@link Reply.Done}.
   *
   * @param operators an {@link io.backstay.model.OperatorList}
   */
  record ChangeOperators(Signed operators) implements Command {
    public ChangeOperators {
      Objects.requireNonNull(operators, "operators");
    }
  }

  /**
   * The newest commands that people gave on the server's host (rule N7). Answered by {@link
   * Reply.GivenCommands}.
   */
  record ListGivenCommands(int newest) implements Command {}

  /**
   * An operator on a machine without servers gave this command (rule N7). Answered by {@link
   * Reply.Done}.
   */
  record AddGivenCommand(GivenCommand command) implements Command {
    public AddGivenCommand {
      Objects.requireNonNull(command, "command");
    }
  }

  /**
   * The sending server lives (rule N6). Sent to servers on other hosts, which notice if two
   * machines have the same server. Answered by {@link Reply.Done} or {@link Reply.OtherLives}.
   *
   * @param count higher with each sign, so a copy that has lived less has a lower one
   * @param process random, for each start of the sender; null from release 0.1.0
   * @param seal over both, which only somebody with the key of the sender can make or check
   */
  record SignOfLife(long count, String process, String seal) implements Command {}

  // ---- storage

  /**
   * Examine a path on the storage's node. Answered by {@link Reply.DeviceFound}.
   *
   * @param volume volume to which the path may belong; the answer names any other user of the same
   *     bytes
   */
  record ExamineDevice(String path, Optional<String> volume) implements Command {}

  /**
   * The paths that the storage would use by default for data and log of a volume with that name.
   * Answered by {@link Reply.OwnPlace}.
   */
  record FindOwnPlace(String volume) implements Command {
    public FindOwnPlace {
      Names.require("volume", volume);
    }
  }

  /**
   * Short commands to the storage of a logged volume. All except {@link TakeSnapshot} are answered
   * by {@link Reply.Volumes} with that volume, and can be repeated without effect.
   */
  sealed interface ForLoggedVolume extends Command {
    String volume();
  }

  /**
   * Take a snapshot of all writes that were acknowledged before (rule M1). Answered by {@link
   * Reply.SnapshotTaken}.
   */
  record TakeSnapshot(String volume, Optional<String> label) implements ForLoggedVolume {
    public TakeSnapshot {
      Names.require("volume", volume);
    }
  }

  /** Disconnect all clients, and do not serve the volume until it is started again. */
  record StopVolume(String volume) implements ForLoggedVolume {
    public StopVolume {
      Names.require("volume", volume);
    }
  }

  /** Serve it again. */
  record StartVolume(String volume) implements ForLoggedVolume {
    public StartVolume {
      Names.require("volume", volume);
    }
  }

  /**
   * Begin a new local session of the log. Log that an archive still needs is discarded (rule M2).
   *
   * @param session number of the session to end; nothing happens if a later one has begun
   */
  record ResetVolume(String volume, int session) implements ForLoggedVolume {
    public ResetVolume {
      Names.require("volume", volume);
    }
  }

  /** Serve the volume with the remaining data, although its newest writes are lost (rule L2). */
  record AcceptLoss(String volume) implements ForLoggedVolume {
    public AcceptLoss {
      Names.require("volume", volume);
    }
  }

  /**
   * Commands about a volume that one server may send to another. The other one answers only if the
   * volume's record names the first one (rule U9).
   */
  sealed interface BetweenServers extends Command {
    String volume();
  }

  /** Commands that compare the bytes of a volume. */
  sealed interface Comparing extends BetweenServers
      permits FindLastWrites, FindNewestCut, HashRanges, HashSource, ReadBlocks {}

  /** Commands for the directory of a dqlite node on the storage's machine. */
  sealed interface ForDqlite extends Command permits DqliteCommand {}

  // ---- storage and proxy

  /** Retry all failed transfers of the volume now. Answered by {@link Reply.Done}. */
  record Kick(String volume) implements Command {
    public Kick {
      Names.require("volume", volume);
    }
  }

  // ---- storage and archive

  /**
   * Examine the target of a restore, without changing it. Answered by {@link Reply.DeviceFound}, or
   * refused with the same error as the restore, except that {@code overwrite} is not checked. Data
   * of an interrupted restore count as empty.
   *
   * @param sizeBytes size of the point
   */
  record ExamineTarget(String volume, long gid, long sizeBytes, String path) implements Command {}

  // ---- archive

  /**
   * Ask which points a policy would keep, and why (rule T4). Changes nothing. Answered by {@link
   * Reply.Fates}.
   *
   * @param policy a policy to try by itself; empty to ask what the next run would do
   * @param shared the policy that this run would bring for a volume without its own
   * @param fromGid the rows of the answer begin at this point
   */
  record PlanRetention(
      String volume,
      Optional<RetentionPolicy> policy,
      Optional<RetentionPolicy> shared,
      long fromGid)
      implements Command {
    /** The first page for the volume's own policy. */
    public static PlanRetention of(String volume) {
      return new PlanRetention(volume, Optional.empty(), Optional.empty(), 0);
    }
  }

  /**
   * Ask which points a merge or an apply would remove. Changes nothing. Answered by {@link
   * Reply.Fates}, or refused with the same error as the work.
   *
   * @param work the work, without a grant
   * @param fromGid the rows of the answer begin at this point
   */
  record PlanRemoval(String volume, Work work, long fromGid) implements Command {}

  /**
   * Restorable points, oldest first. Answered by {@link Reply.Points}.
   *
   * @param fromGid points before it are left out; 0 for all
   * @param toGid points after it are left out
   * @param newest at most this many of the newest points; 0 for the oldest ones, as many as fit
   *     into an answer
   * @param only other points are left out
   * @param label points without this label are left out
   * @param around instead of all that: the few points that decide which one the volume had at this
   *     time (rule M4)
   */
  record ListPoints(
      String volume,
      Long fromGid,
      Long toGid,
      Integer newest,
      Only only,
      Optional<String> label,
      Optional<Instant> around)
      implements BetweenServers {
    /** Maximum number in one answer. */
    public static final int POINTS_MAX = 2000;

    public enum Only {
      ANY,
      /** Points that somebody asked for. */
      EXPLICIT,
      LABELLED
    }

    public ListPoints(String volume) {
      this(volume, 0L, 0);
    }

    public ListPoints(String volume, long fromGid, int newest) {
      this(volume, fromGid, null, newest, Only.ANY, Optional.empty(), Optional.empty());
    }

    public ListPoints {
      fromGid = Objects.requireNonNullElse(fromGid, 0L);
      toGid = Objects.requireNonNullElse(toGid, Long.MAX_VALUE);
      newest = Objects.requireNonNullElse(newest, 0);
      only = Objects.requireNonNullElse(only, Only.ANY);
    }

    /** The point with this gid, if there is one. */
    public static ListPoints of(String volume, long gid) {
      return new ListPoints(volume, gid, 0).upTo(gid);
    }

    public static ListPoints around(String volume, Instant time) {
      return new ListPoints(volume, 0L, null, 0, Only.ANY, Optional.empty(), Optional.of(time));
    }

    public ListPoints upTo(long gid) {
      return new ListPoints(volume, fromGid, gid, newest, only, label, around);
    }

    public ListPoints only(Only which) {
      return new ListPoints(volume, fromGid, toGid, newest, which, label, around);
    }

    public ListPoints labelled(String text) {
      return new ListPoints(volume, fromGid, toGid, newest, only, Optional.of(text), around);
    }

    /** Whether the point is not left out. */
    public boolean accepts(Point point) {
      boolean isOfKind =
          switch (only) {
            case ANY -> true;
            case EXPLICIT -> point.explicit();
            case LABELLED -> point.label().isPresent();
          };
      return isOfKind
          && point.gid() >= fromGid
          && point.gid() <= toGid
          && (label.isEmpty() || label.equals(point.label()));
    }

    /** After a request for the oldest points: the command for the next ones, if there are any. */
    public Optional<ListPoints> next(Reply.Points page) {
      if (!page.more() || page.points().isEmpty()) return Optional.empty();
      long last = page.points().getLast().gid();
      if (last < fromGid)
        throw new IllegalStateException(
            "points from gid %d on were asked for, up to %d they came".formatted(fromGid, last));
      return Optional.of(new ListPoints(volume, last + 1, toGid, 0, only, label, around));
    }
  }

  /**
   * Storage to archive, before a new session of a volume's log begins (rule M2): from then on, the
   * archive accepts diffs of this session, even after a restart. Answered by {@link
   * Reply.SessionAgreed}. The same uuid again is the same session.
   *
   * @param operation the backup: original run id + "/" + step
   * @param epoch of the run's reservation (rule K2)
   * @param numberMin minimum for the session number; greater than every number that the storage
   *     knows
   * @param firstGidMin minimum for the first gid; greater than every gid that the storage has
   *     assigned
   */
  record AgreeSession(
      String operation,
      String volume,
      long epoch,
      SessionUuid uuid,
      int numberMin,
      long firstGidMin)
      implements BetweenServers {
    public AgreeSession {
      Objects.requireNonNull(operation, "operation");
      Names.require("volume", volume);
      Objects.requireNonNull(uuid, "uuid");
    }
  }

  /**
   * Bring a point back that an operator deleted (rule U13). Answered by {@link Reply.Done}, or
   * refused as {@code not-found}.
   */
  record UndeletePoint(String volume, long gid) implements Command {
    public UndeletePoint {
      Names.require("volume", volume);
    }
  }

  /**
   * Set whether merges keep a point. By default, they keep only explicit snapshots. Answered by
   * {@link Reply.Done}. Does nothing if it is already set.
   *
   * @param kept true to enable the snapshot, false to disable it, in walb's terms
   */
  record KeepSnapshot(String volume, long gid, boolean kept) implements Command {
    public KeepSnapshot {
      Names.require("volume", volume);
    }
  }

  /**
   * Serve a point over NBD at once, from the archive, until it is closed. Answered by {@link
   * Reply.Exports} with this export. If the same export is already open, it is returned.
   *
   * @param name name of the export
   * @param writable whether writes are allowed; they go to a separate file, which is deleted when
   *     the export is closed
   */
  record OpenExport(String volume, long gid, String name, boolean writable) implements Command {
    public OpenExport {
      Names.require("volume", volume);
      Names.require("volume", name);
    }
  }

  /** Remove a schedule. Idempotent. Answered by {@link Reply.Done}. */
  record CloseExport(String volume, String name) implements Command {}

  /** Answered by {@link Reply.Exports}. */
  record ListExports(Optional<String> volume) implements Command {}

  /** Hold the point for this operation at least for the time {@code keep} from now (rule X10). */
  record TakeHold(String operation, String volume, long gid, Duration keep)
      implements BetweenServers {}

  /** Idempotent. */
  record ReleaseHold(String operation, String volume) implements BetweenServers {}

  // ---- catalog

  /** Commands to the catalog (rule K1). */
  sealed interface ForCatalog extends Command {}

  /**
   * All records. Answered by {@link Reply.CatalogRecords}.
   *
   * @param known newest state in the asking server's copy. So a catalog can find out that its own
   *     files are an older copy (rule J5)
   * @param proof signature of the catalog for this state. Without it, the catalog ignores a later
   *     state (rule U9)
   * @param volumes {@link Reply.CatalogRecords#hashOfVolumes} of the asking server's copy. If the
   *     catalog's hash is the same, it answers with {@link Reply.SameVolumes}
   */
  record ReadCatalog(
      Optional<CatalogMark> known,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Signed> proof,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> volumes)
      implements ForCatalog {
    public ReadCatalog(Optional<CatalogMark> known, Optional<Signed> proof) {
      this(known, proof, Optional.empty());
    }

    /** For a server without a copy. */
    public ReadCatalog() {
      this(Optional.empty(), Optional.empty());
    }
  }

  /**
   * Store a server's record. Answered by {@link Reply.Written}. Refused unless the catalog has
   * exactly this version; 0 for a new server.
   */
  record WriteServer(ServerRecord server, long expectedVersion) implements ForCatalog {}

  /**
   * Remove a server. Idempotent; refused while something needs it (rule R9). Answered by {@link
   * Reply.Done}.
   */
  record RemoveServer(String name) implements ForCatalog {}

  /**
   * Remove a host with all its servers, or none of them (rule N4). Idempotent; refused while
   * something needs one of them. Answered by {@link Reply.Done}.
   */
  record RemoveHost(String host) implements ForCatalog {}

  /** All schedules, by name (rule S1). Answered by {@link Reply.Schedules}. */
  record ListSchedules() implements ForCatalog {}

  /**
   * Store a schedule. Refused unless the catalog has exactly its version; 0 for a new schedule.
   * Answered by {@link Reply.Written} with its new version.
   */
  record WriteSchedule(ScheduleRecord schedule) implements ForCatalog {}

  /** Remove a schedule. Idempotent. Answered by {@link Reply.Done}. */
  record RemoveSchedule(String name) implements ForCatalog {}

  /**
   * Store the record of a volume and sign it; needs the volume's current reservation (rule K2). The
   * record's version must be the stored one plus 1. Answered by {@link Reply.SignedRecord}.
   */
  record WriteProtection(long epoch, ProtectionRecord record) implements ForCatalog {}

  /**
   * Store the record of a volume that servers have and the catalog does not know. It gets a new
   * version that is higher than all that they have seen. Answered by {@link Reply.SignedRecord}.
   *
   * @param record the newest one that a server has
   * @param epoch the highest one that a server has seen for this volume
   */
  record AdoptVolume(ProtectionRecord record, long epoch) implements ForCatalog {}

  /**
   * Delete the record of a volume; needs the volume's current reservation. Epochs continue to
   * increase.
   */
  record RemoveProtection(long epoch, String volume) implements ForCatalog {}

  /**
   * Reserve the volume (rule K2). The same workflow, original run and operation get their existing
   * reservation again. Answered by {@link Reply.Reserved}, or refused with {@code already-running}.
   *
   * @param supersedes epoch of a holder whose run has ended, as the caller knows; it is replaced if
   *     it still has the reservation
   */
  record Reserve(
      String volume,
      OperationKind operation,
      String workflowId,
      String originalRunId,
      String inputHash,
      Optional<Long> supersedes)
      implements ForCatalog {}

  /** Release a reservation. Idempotent; a reservation with another epoch stays. */
  record Release(String volume, long epoch) implements ForCatalog {}

  /**
   * Record that a run which may destroy data has ended. It gets no new reservation, and {@link
   * MayDestroy} is refused, even if an older copy of Temporal's database continues the run (rule
   * K11). Existing reservations stay until they are released. Idempotent.
   */
  record EndRun(String originalRunId) implements ForCatalog {}

  /**
   * Leaves a {@link Cancel} with the catalog while the operation's server is down (rule G6). It is
   * kept as long as an ended run. Idempotent. Answered by {@link Reply.Done}.
   *
   * @param runId of the run that cancels; after a reset, another run may repeat the operation
   */
  record LeaveCancel(String operation, String runId) implements ForCatalog {}

  /**
   * Refused with {@code cancelled} after the same {@link LeaveCancel}, otherwise answered by {@link
   * Reply.Done}. A server asks this before it resumes an operation.
   */
  record MayResume(String operation, String runId) implements ForCatalog {}

  /**
   * An operator permits an open run to destroy data (rule U3). The catalog keeps the permission
   * until the run is over; a second one replaces the first. Answered by {@link Reply.Done}.
   *
   * @param grant a {@link io.backstay.model.Grant}, which names the run
   */
  record DepositGrant(Signed grant) implements ForCatalog {}

  /**
   * An operator lets servers use paths for a volume (rule U2). The catalog keeps that with the
   * volume. Answered by {@link Reply.Done}.
   *
   * @param permission a {@link io.backstay.model.PathPermission}
   */
  record PermitPaths(Signed permission) implements ForCatalog {}

  /**
   * The recovery of a dqlite cluster is over, and with it the permission for its directories. Does
   * nothing for a volume, which keeps its paths until it is cleared. Idempotent. Answered by {@link
   * Reply.Done}.
   */
  record WithdrawPaths(String cluster) implements ForCatalog {
    public WithdrawPaths {
      Names.require("cluster", cluster);
    }
  }

  /** Ask for the operator's permission for a run. Answered by {@link Reply.Granted}. */
  record FindGrant(String originalRunId) implements ForCatalog {}

  /**
   * Sent by a server before each attempt to destroy data: does this run still have the right to do
   * so (rule K11)? Answered by {@link Reply.Done}, or refused as {@code superseded} or {@code
   * fenced}.
   *
   * @param operation kind of the operation
   * @param originalRunId "" for an operator's command without a run. Then no other run may have
   *     reserved the volume for an excluded operation
   * @param epoch of the run's reservation; 0 for operations that reserve nothing
   * @param granted time of the operator's grant; null if none is needed, or if it was given just
   *     now
   * @param clock present time of the server, if points are removed because of their age; it is
   *     compared with the catalog's clock (rule T3)
   */
  record MayDestroy(
      String volume,
      OperationKind operation,
      String originalRunId,
      long epoch,
      Instant granted,
      Instant clock)
      implements ForCatalog {
    public MayDestroy(
        String volume, OperationKind operation, String originalRunId, long epoch, Instant granted) {
      this(volume, operation, originalRunId, epoch, granted, null);
    }

    public MayDestroy {
      Names.require("volume", volume);
      Objects.requireNonNull(operation, "operation");
      Objects.requireNonNull(originalRunId, "originalRunId");
    }
  }
}
