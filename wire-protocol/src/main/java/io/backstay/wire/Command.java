package io.backstay.wire;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.AccessToken;
import io.backstay.model.ActiveTemporalHost;
import io.backstay.model.AuditEntry;
import io.backstay.model.Bytes;
import io.backstay.model.CatalogVersion;
import io.backstay.model.Names;
import io.backstay.model.OpenRun;
import io.backstay.model.OperationKind;
import io.backstay.model.Point;
import io.backstay.model.RequestingRun;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.model.Timeline;
import io.backstay.model.TokenPermittedRun;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.wlog.SessionUuid;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * The requests that a server accepts. Each is answered by one {@link Reply}. Long-running work runs
 * as an operation, whose progress the caller polls.
 */
public sealed interface Command {

  /** An unknown, newer command. Refused as {@code unsupported} without disconnecting. */
  record Unknown() implements Command {}

  // ---- every server

  /** Commands accepted by every server that manages volumes. */
  sealed interface ForVolumeServers extends Command {}

  /** Answered by {@link Reply.ServerInfo}. */
  record DescribeServer() implements Command {}

  /** Answered by a worker with {@link Reply.WorkerInfo}. */
  record DescribeWorker() implements Command {}

  /**
   * Tell a diverged server to rejoin the catalog's history, at an operator's request. The server's
   * diverged data is quarantined. Answered by {@link Reply.Done}.
   *
   * @param history the catalog's history
   */
  record Rejoin(String history) implements Command {
    public Rejoin {
      Objects.requireNonNull(history, "history");
    }
  }

  /**
   * Start the work under this operation id. If the operation already exists, attach to it or return
   * its result. Answered by {@link Reply.Operation}.
   *
   * @param operation original run id + "/" + step
   * @param epoch epoch of the run's reservation; 0 for work that takes a hold instead (restore,
   *     verify)
   * @param requester the calling run. If the run was reset, a refused operation is started again
   */
  record StartOperation(
      String operation, String volume, long epoch, Work work, RequestingRun requester)
      implements ForVolumeServers {

    private static final char STEP = '/';

    /** The original run id at the beginning of an operation id. */
    public static String runIdOf(String operation) {
      int end = operation.indexOf(STEP);
      return end < 0 ? operation : operation.substring(0, end);
    }

    /** Starts an operation that belongs to no run. */
    public StartOperation(String operation, String volume, long epoch, Work work) {
      this(operation, volume, epoch, work, RequestingRun.NONE);
    }

    public StartOperation {
      if (operation == null || operation.isBlank() || operation.length() > 200) {
        throw new IllegalArgumentException(
            "operation id is blank or longer than 200 characters: " + operation);
      }
      Names.requireValid("volume", volume);
      Objects.requireNonNull(work, "work");
      Objects.requireNonNull(requester, "requester");
      if (epoch < 0)
        throw new IllegalArgumentException("epoch of " + operation + " is negative: " + epoch);
    }
  }

  /**
   * Ask for an operation's progress, which counts as watching the operation. Answered by {@link
   * Reply.Operation}.
   */
  record WatchOperation(String operation, String volume) implements ForVolumeServers {}

  /** Stop an operation cleanly, keeping its durable data. Answered like {@link WatchOperation}. */
  record CancelOperation(String operation, String volume) implements ForVolumeServers {}

  /**
   * List the ledger, newest first. {@code run list} shows the ledger if Temporal is unreachable.
   * Answered by {@link Reply.Operations}.
   *
   * @param volume empty for all volumes
   */
  record ListOperations(Optional<String> volume, Filter filter) implements ForVolumeServers {
    /** Server-side filter, because the ledgers of many volumes are too long for one reply. */
    public enum Filter {
      /** The newest 1,000 operations of any kind. */
      NEWEST,
      RUNNING,
      /** Restore drills that succeeded. */
      DRILLS,
      /** The last successful verification of each volume. */
      LAST_PROOFS
    }

    public ListOperations {
      filter = Objects.requireNonNullElse(filter, Filter.NEWEST);
    }

    public ListOperations(Optional<String> volume) {
      this(volume, Filter.NEWEST);
    }

    /** For all volumes. */
    public ListOperations(Filter filter) {
      this(Optional.empty(), filter);
    }
  }

  /**
   * Ask for the newest record of a volume that this server has seen. Answered by {@link
   * Reply.SignedVolumeRecord}, or refused as {@code unknown-volume}.
   */
  record FindVolumeRecord(String volume) implements ForVolumeServers {
    public FindVolumeRecord {
      Names.requireValid("volume", volume);
    }
  }

  /**
   * List the volumes that this server knows. Answered by {@link Reply.Volumes}.
   *
   * @param volume the volume to list; empty for all
   */
  record ListVolumes(@JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> volume)
      implements Command {
    public ListVolumes() {
      this(Optional.empty());
    }

    public ListVolumes(String volume) {
      this(Optional.of(volume));
    }

    public boolean includesVolume(String name) {
      return volume.map(name::equals).orElse(true);
    }
  }

  /**
   * Ask several questions about paths in one call. Answered by {@link Reply.PathReplies}.
   *
   * @param queries each one an {@link ExamineDevice} or a {@link FindDefaultPaths}
   */
  record QueryPaths(List<Command> queries) implements Command {
    public QueryPaths {
      queries = List.copyOf(queries);
      if (!queries.stream()
          .allMatch(
              command -> command instanceof ExamineDevice || command instanceof FindDefaultPaths))
        throw new IllegalArgumentException("all queries must be about paths");
    }
  }

  /**
   * Install a renewed certificate for the existing key. Used when the group's certificate authority
   * is on another host. Answered by {@link Reply.Done}.
   *
   * @param certificate in PEM format
   */
  record RenewCertificate(Bytes certificate) implements Command {
    public RenewCertificate {
      Objects.requireNonNull(certificate, "certificate");
    }
  }

  /** Store the group's newest encrypted recovery kit. Answered by {@link Reply.Done}. */
  record StoreRecoveryKit(Bytes kit) implements Command {
    public StoreRecoveryKit {
      Objects.requireNonNull(kit, "kit");
    }
  }

  /**
   * Ask a server for its copy of the catalog, when the catalog is lost. Answered by {@link
   * Reply.CopyOfCatalog}.
   */
  record ReadCatalogCopy() implements Command {}

  /**
   * Replace the list of authorized operators, unless the new list is outdated. Answered by {@link
   * Reply.Done}.
   *
   * @param operators a signed {@link io.backstay.model.OperatorList}
   */
  record ChangeOperators(SignedContent operators) implements Command {
    public ChangeOperators {
      Objects.requireNonNull(operators, "operators");
    }
  }

  /**
   * List the most recent commands that operators ran on the server's host. Answered by {@link
   * Reply.AuditEntries}.
   */
  record ListAuditEntries(int newest) implements Command {}

  /**
   * Record a command that an operator ran on a host without servers. Answered by {@link
   * Reply.Done}.
   */
  record AddAuditEntry(AuditEntry command) implements Command {
    public AddAuditEntry {
      Objects.requireNonNull(command, "command");
    }
  }

  /**
   * A heartbeat. Sent to servers on other hosts, so that they can detect two hosts running the same
   * server. Answered by {@link Reply.Done} or {@link Reply.DuplicateServer}.
   *
   * @param count increases with each heartbeat, so the clone that has run longer has the higher
   *     count
   * @param nonce random, and new for each count
   * @param seal authenticates count and nonce; creating or checking it requires the sender's key
   */
  record CloneDetectionHeartbeat(long count, String nonce, String seal) implements Command {}

  // ---- storage

  /**
   * Examine a path on the storage server's host. Answered by {@link Reply.DeviceFound}.
   *
   * @param volume volume to which the path may belong; the reply names any other user of the path's
   *     data
   */
  record ExamineDevice(String path, Optional<String> volume) implements Command {}

  /**
   * Ask which default data and log paths the storage server would use for this volume name.
   * Answered by {@link Reply.DefaultPaths}.
   */
  record FindDefaultPaths(String volume) implements Command {
    public FindDefaultPaths {
      Names.requireValid("volume", volume);
    }
  }

  /**
   * Quick commands to a logged volume's storage server. Except for {@link TakeSnapshot}, they are
   * idempotent and are answered by {@link Reply.Volumes} for that volume.
   */
  sealed interface ForLoggedVolume extends Command {
    String volume();
  }

  /** Take a snapshot of all writes acknowledged so far. Answered by {@link Reply.SnapshotTaken}. */
  record TakeSnapshot(String volume, Optional<String> label) implements ForLoggedVolume {
    public TakeSnapshot {
      Names.requireValid("volume", volume);
    }
  }

  /** Disconnect all clients, and do not serve the volume until it is started again. */
  record StopVolume(String volume) implements ForLoggedVolume {
    public StopVolume {
      Names.requireValid("volume", volume);
    }
  }

  /**
   * Create the volume's block device. Refused unless the administrator has configured the
   * attachment on the storage server's host.
   */
  record AttachVolume(String volume) implements ForLoggedVolume {
    public AttachVolume {
      Names.requireValid("volume", volume);
    }
  }

  /** Resume serving a stopped volume. */
  record StartVolume(String volume) implements ForLoggedVolume {
    public StartVolume {
      Names.requireValid("volume", volume);
    }
  }

  /**
   * Start a new local log session. Discards the old log even if an archive still needs it.
   *
   * @param session number of the session to end; nothing happens if a later one has started
   */
  record ResetVolumeLog(String volume, int session) implements ForLoggedVolume {
    public ResetVolumeLog {
      Names.requireValid("volume", volume);
    }
  }

  /** Serve the volume with the remaining data, even though its newest writes are lost. */
  record AcceptLoss(String volume) implements ForLoggedVolume {
    public AcceptLoss {
      Names.requireValid("volume", volume);
    }
  }

  /**
   * Volume commands that servers send to each other. The receiver accepts them only if the volume's
   * record names the sender.
   */
  sealed interface BetweenServers extends Command {
    String volume();
  }

  /** Commands that compare the bytes of a volume. */
  sealed interface ForComparison extends BetweenServers
      permits SampleLastArchivedWrites,
          FindNewestCut,
          ComputeRangeHashes,
          ComputeSourceHashes,
          ReadBlocksForHeal {}

  /** Commands that act on a dqlite node's directory on the storage server's host. */
  sealed interface ForDqliteRecovery extends Command permits DqliteRecoveryCommand {}

  /** Commands that concern the virtual machines on the storage server's host. */
  sealed interface ForVms extends Command permits VmCommand {}

  /** Commands by which a storage server reads a virtual machine's points from an archive. */
  sealed interface ForVmRestoreRead extends Command permits VmRestoreReadCommand {}

  /** The steps of one snapshot of several volumes. */
  sealed interface ForMultiVolumeSnapshot extends Command permits MultiVolumeSnapshotCommand {}

  // ---- storage and proxy

  /** Retry all failed transfers of the volume now. Answered by {@link Reply.Done}. */
  record Kick(String volume) implements Command {
    public Kick {
      Names.requireValid("volume", volume);
    }
  }

  // ---- storage and archive

  /**
   * Examine the target of a restore, without changing it. Answered by {@link Reply.DeviceFound}, or
   * refused with the error that the restore would get, except that {@code overwrite} is not
   * checked. A target left over from an interrupted restore counts as empty.
   *
   * @param sizeBytes size of the point
   */
  record ExamineRestoreTarget(String volume, long gid, long sizeBytes, String path)
      implements Command {}

  // ---- archive

  /** Commands that concern an archive's pool of disks. */
  sealed interface ForPool extends Command permits PoolCommand {}

  /** Commands to an archive about its buckets. */
  sealed interface ForBuckets extends Command permits BucketCommand {}

  /**
   * Find a directory in which a restore may create a file without a grant, and which has room for
   * it. Answered by {@link Reply.RestoreRoot}, or refused as {@code too-small}.
   */
  record FindRestoreRoot(long sizeBytes) implements Command {}

  /**
   * Ask which points a policy would keep, and why. Changes nothing. Answered by {@link
   * Reply.RemovalDecisionList}.
   *
   * @param policy a policy to evaluate in isolation; empty to ask what the next run would do
   * @param shared the policy that the next run would apply if the volume has none of its own
   * @param fromGid first point to include in the reply
   */
  record PreviewRetention(
      String volume,
      Optional<RetentionPolicy> policy,
      Optional<RetentionPolicy> shared,
      long fromGid)
      implements Command {
    /** Asks for the first page, using the volume's own policy. */
    public static PreviewRetention forCurrentPolicy(String volume) {
      return new PreviewRetention(volume, Optional.empty(), Optional.empty(), 0);
    }
  }

  /**
   * Ask which points a merge or an apply would remove. Changes nothing. Answered by {@link
   * Reply.RemovalDecisionList}, or refused with the error that the work would get.
   *
   * @param work the work, without a grant
   * @param fromGid first point to include in the reply
   */
  record PreviewPointRemoval(String volume, Work work, long fromGid) implements Command {}

  /**
   * List restorable points, oldest first. Answered by {@link Reply.Points}.
   *
   * @param fromGid omit earlier points; 0 for all
   * @param toGid omit later points
   * @param newest return at most this many of the newest points; 0 returns the oldest points, as
   *     many as fit in a reply
   * @param only return only points of this kind
   * @param label return only points with this label
   * @param around overrides the other filters: return the few points needed to determine which
   *     point was current at this time
   */
  record ListPoints(
      String volume,
      Long fromGid,
      Long toGid,
      Integer newest,
      PointKindFilter only,
      Optional<String> label,
      Optional<Instant> around)
      implements BetweenServers {
    /** Maximum number of commands in one reply. */
    public static final int POINTS_MAX = 2000;

    public enum PointKindFilter {
      ANY,
      /** Points that a user requested. */
      EXPLICIT,
      LABELLED
    }

    public ListPoints(String volume) {
      this(volume, 0L, 0);
    }

    public ListPoints(String volume, long fromGid, int newest) {
      this(volume, fromGid, null, newest, PointKindFilter.ANY, Optional.empty(), Optional.empty());
    }

    public ListPoints {
      fromGid = Objects.requireNonNullElse(fromGid, 0L);
      toGid = Objects.requireNonNullElse(toGid, Long.MAX_VALUE);
      newest = Objects.requireNonNullElse(newest, 0);
      only = Objects.requireNonNullElse(only, PointKindFilter.ANY);
    }

    /** Asks for the point with this gid. */
    public static ListPoints forGid(String volume, long gid) {
      return new ListPoints(volume, gid, 0).upToGid(gid);
    }

    public static ListPoints aroundTime(String volume, Instant time) {
      return new ListPoints(
          volume, 0L, null, 0, PointKindFilter.ANY, Optional.empty(), Optional.of(time));
    }

    public ListPoints upToGid(long gid) {
      return new ListPoints(volume, fromGid, gid, newest, only, label, around);
    }

    public ListPoints withFilter(PointKindFilter filter) {
      return new ListPoints(volume, fromGid, toGid, newest, filter, label, around);
    }

    public ListPoints withLabel(String text) {
      return new ListPoints(volume, fromGid, toGid, newest, only, Optional.of(text), around);
    }

    /** Whether the point passes the filters. */
    public boolean matchesPoint(Point point) {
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

    /**
     * The answer to this request, unless it asks for the points around a time.
     *
     * @param candidates oldest first; at least the points between the two gids
     * @param count the number of all points of the volume
     */
    public Reply.Points selectPage(List<Point> candidates, int count) {
      boolean isBackwards = newest > 0;
      int wanted = isBackwards ? Math.min(newest, POINTS_MAX) : POINTS_MAX;
      List<Point> found =
          (isBackwards ? candidates.reversed() : candidates)
              .stream().filter(this::matchesPoint).limit(wanted + 1L).toList();
      boolean more = found.size() > wanted;
      if (more) found = found.subList(0, wanted);
      return new Reply.Points(isBackwards ? found.reversed() : found, more, Optional.of(count));
    }

    /** The request for the next page, if any. Applies only when listing from the oldest point. */
    public Optional<ListPoints> nextPageRequest(Reply.Points page) {
      if (!page.more() || page.points().isEmpty()) return Optional.empty();
      long last = page.points().getLast().gid();
      if (last < fromGid)
        throw new IllegalStateException(
            "requested points starting at gid %d, but the last point returned is %d"
                .formatted(fromGid, last));
      return Optional.of(new ListPoints(volume, last + 1, toGid, 0, only, label, around));
    }
  }

  /**
   * Storage to archive, before a new session of a volume's log begins: from then on, the archive
   * accepts diffs of this session, even after a restart. Answered by {@link
   * Reply.LogSessionNegotiated}. A repeated request with the same uuid refers to the same session.
   *
   * @param operation id of the backup: original run id + "/" + step
   * @param epoch epoch of the run's reservation
   * @param numberMin minimum for the session number; greater than every number known to the sender
   * @param firstGidMin minimum for the first gid; greater than every gid that the sender has
   *     assigned
   */
  record NegotiateLogSession(
      String operation,
      String volume,
      long epoch,
      SessionUuid uuid,
      int numberMin,
      long firstGidMin)
      implements BetweenServers {
    public NegotiateLogSession {
      Objects.requireNonNull(operation, "operation");
      Names.requireValid("volume", volume);
      Objects.requireNonNull(uuid, "uuid");
    }
  }

  /**
   * Recover a point that an operator deleted. Answered by {@link Reply.Done}, or refused as {@code
   * not-found}.
   */
  record UndeletePoint(String volume, long gid) implements Command {
    public UndeletePoint {
      Names.requireValid("volume", volume);
    }
  }

  /**
   * Set whether merges keep a point. By default, merges keep only explicit snapshots. Answered by
   * {@link Reply.Done}. Idempotent.
   *
   * @param kept true to keep the point; walb calls this enabling the snapshot
   */
  record SetMergeProtection(String volume, long gid, boolean kept) implements Command {
    public SetMergeProtection {
      Names.requireValid("volume", volume);
    }
  }

  /**
   * Serve a point over NBD directly from the archive, until the export is closed. Answered by
   * {@link Reply.Exports} with this export. If the same export is already open, it is returned.
   *
   * @param name name of the export
   * @param writable whether writes are allowed; they go to a separate file, which is deleted when
   *     the export is closed
   */
  record OpenExport(String volume, long gid, String name, boolean writable) implements Command {
    public OpenExport {
      Names.requireValid("volume", volume);
      Names.requireValid("volume", name);
    }
  }

  /** Close an export. Idempotent. Answered by {@link Reply.Done}. */
  record CloseExport(String volume, String name) implements Command {}

  /** Answered by {@link Reply.Exports}. */
  record ListExports(Optional<String> volume) implements Command {}

  /** Hold the point for this operation. The hold lasts at least {@code keep}. */
  record TakeHold(String operation, String volume, long gid, Duration keep)
      implements BetweenServers {}

  /** Release the operation's hold. Idempotent. */
  record ReleaseHold(String operation, String volume) implements BetweenServers {}

  /**
   * Summarise the points of a volume in a span of time. Answered by {@link Reply.PointTimeline}.
   *
   * @param from empty for the oldest point
   * @param to exclusive; empty for now
   * @param steps the maximum number of steps
   * @param maxGap backup counts as continuous if each write reaches a point within this time
   */
  record SummarizePoints(
      String volume, Optional<Instant> from, Optional<Instant> to, int steps, Duration maxGap)
      implements BetweenServers {
    public SummarizePoints {
      Objects.requireNonNull(maxGap, "maxGap");
      if (steps < 1 || steps > Timeline.STEPS_MAX)
        throw new IllegalArgumentException(
            "a timeline has 1 to %d steps, not %d".formatted(Timeline.STEPS_MAX, steps));
      if (from.isPresent() && to.isPresent() && !from.get().isBefore(to.get()))
        throw new IllegalArgumentException("'from' must be before 'to'");
    }
  }

  /**
   * Outline the points of all volumes in a span of time. Answered by {@link
   * Reply.PointCoverageOutlines}, with one character for each step: 'x' if continuous backup was
   * interrupted, otherwise '=' if consecutive cuts are kept, '|' for single points, and '.' for
   * none.
   */
  record OutlinePointCoverage(Instant from, Instant to) implements Command {
    public static final int STEPS = 96;

    public OutlinePointCoverage {
      if (!from.isBefore(to)) throw new IllegalArgumentException("'from' must be before 'to'");
    }
  }

  // ---- worker

  /**
   * What a worker does for a gateway, which has no access to Temporal. Answered by {@link
   * Reply.JsonDocument}.
   */
  sealed interface ForConsole extends Command {}

  /**
   * List runs, newest first.
   *
   * @param volume empty for all volumes
   * @param open whether to list only the runs in progress
   */
  record ListRuns(Optional<String> volume, boolean open, int limit) implements ForConsole {
    public static final int LIMIT_MAX = 1000;

    public ListRuns {
      volume.ifPresent(name -> Names.requireValid("volume", name));
      if (limit < 1 || limit > LIMIT_MAX)
        throw new IllegalArgumentException("the limit must be between 1 and " + LIMIT_MAX);
    }
  }

  /**
   * Describe one run.
   *
   * @param runId a UUID; empty for the latest run with this workflow id
   */
  record ShowRun(String workflowId, Optional<String> runId) implements ForConsole {
    /** Temporal's limit. */
    private static final int ID_BYTES_MAX = 1000;

    public ShowRun {
      if (workflowId.isEmpty() || workflowId.getBytes(StandardCharsets.UTF_8).length > ID_BYTES_MAX)
        throw new IllegalArgumentException(
            "a workflow id must have 1 to %d bytes".formatted(ID_BYTES_MAX));
      if (runId.isPresent()
          && !runId.get().matches("\\p{XDigit}{8}(-\\p{XDigit}{4}){3}-\\p{XDigit}{12}"))
        throw new IllegalArgumentException("a run id must be a UUID");
    }
  }

  /** List the schedules, with their next and last runs. */
  record ShowSchedules() implements ForConsole {}

  /**
   * Run a backup or verification schedule now, for the holder of a token. The worker verifies the
   * token.
   */
  record RunSchedule(SignedContent token, String schedule) implements ForConsole {
    public RunSchedule {
      Objects.requireNonNull(token, "token");
      Names.requireValid("schedule", schedule);
    }
  }

  /**
   * Start a run for the holder of a token. The worker verifies the token.
   *
   * @param gid the point to verify or restore; empty for the newest
   */
  record StartRun(SignedContent token, String volume, TokenPermittedRun action, Optional<Long> gid)
      implements ForConsole {
    public StartRun {
      Objects.requireNonNull(token, "token");
      // The names of quarantined copies would get around the limit on runs per volume.
      Names.requireValidUnquarantined("volume", volume);
      if (action == null)
        throw new IllegalArgumentException(
            "the action must be backup, snapshot, verify, rehearsal or restore");
      if (gid.isPresent()
          && action != TokenPermittedRun.VERIFY
          && action != TokenPermittedRun.RESTORE)
        throw new IllegalArgumentException("only verify and restore accept a gid");
    }
  }

  // ---- gateway

  /**
   * Announce that an operator is about to hand out a link to the console. The link omits the
   * operator's certificate, so that it fits into a QR code. Answered by {@link Reply.ConsoleUrl}.
   *
   * @param certificate the operator's signing certificate, in DER
   */
  record PrepareLogin(Bytes certificate) implements Command {
    public PrepareLogin {
      Objects.requireNonNull(certificate, "certificate");
    }
  }

  /**
   * Report the facts that only the sender's host knows. Answered by {@link Reply.Done}.
   *
   * @param report CBOR of the client's {@code HostReport}
   */
  record ReportHost(Bytes report) implements Command {
    public ReportHost {
      Objects.requireNonNull(report, "report");
    }
  }

  // ---- catalog

  /** Commands to one particular node of the catalog, whether or not it leads. */
  sealed interface ForCatalogNode extends Command {}

  /**
   * Answered by {@link CatalogNodeInfo}.
   *
   * @param details whether to include {@link CatalogNodeInfo.Details}, which takes a pass over the
   *     state
   */
  record DescribeCatalogNode(boolean details) implements ForCatalogNode {}

  /**
   * One of Raft's calls between nodes. Answered by {@link Reply.RaftResponse}.
   *
   * @param request the request of Apache Ratis, in Protocol Buffers format
   */
  record RaftCall(Kind kind, Bytes request) implements ForCatalogNode {
    /** The calls of the Raft protocol. */
    public enum Kind {
      REQUEST_VOTE,
      APPEND_ENTRIES,
      INSTALL_SNAPSHOT,
      START_ELECTION
    }

    public RaftCall {
      Objects.requireNonNull(kind, "kind");
      Objects.requireNonNull(request, "request");
    }
  }

  /**
   * Hand an invitation to the supervisor of this server's host, which then joins with it. This is
   * how a host gets a catalog node. Answered by {@link Reply.Done}.
   */
  record OfferInvitation(String line) implements Command {
    public OfferInvitation {
      Objects.requireNonNull(line, "line");
    }

    /** Omits the secret. */
    @Override
    public String toString() {
      return "OfferInvitation";
    }
  }

  /** Commands to the catalog. Only the leader answers them. */
  sealed interface ForCatalogLeader extends Command {}

  /**
   * Read all records. Answered by {@link Reply.CatalogRecords}.
   *
   * @param known newest state in the caller's copy; lets the catalog detect that its own files were
   *     rolled back
   * @param proof the catalog's signature for that state. Without it, the catalog ignores any claim
   *     of a newer state
   * @param volumes {@link Reply.CatalogRecords#hashOfVolumes} of the caller's copy. If the
   *     catalog's hash is the same, the catalog replies with {@link Reply.CatalogWithoutVolumes}
   */
  record ReadCatalog(
      Optional<CatalogVersion> known,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<SignedContent> proof,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> volumes)
      implements ForCatalogLeader {
    public ReadCatalog(Optional<CatalogVersion> known, Optional<SignedContent> proof) {
      this(known, proof, Optional.empty());
    }

    /** For a server without a copy. */
    public ReadCatalog() {
      this(Optional.empty(), Optional.empty());
    }
  }

  /**
   * Store a server's record. Answered by {@link Reply.Written}. Refused unless the stored version
   * equals {@code expectedVersion}, which is 0 for a new server.
   */
  record WriteServer(ServerRecord server, long expectedVersion) implements ForCatalogLeader {}

  /**
   * Remove a server. Idempotent; refused while the server is still needed. Answered by {@link
   * Reply.Done}.
   */
  record RemoveServer(String name) implements ForCatalogLeader {}

  /**
   * Remove a host and all its servers atomically. Idempotent; refused while any of the servers is
   * still needed. Answered by {@link Reply.Done}.
   */
  record RemoveHost(String host) implements ForCatalogLeader {}

  /**
   * Replace the list of nodes. Refused unless the list's version is the stored one plus 1. The
   * leader then adapts the Raft configuration. Answered by {@link Reply.Done}.
   *
   * @param nodes a {@link io.backstay.model.CatalogNodeList}, signed by an operator
   */
  record ChangeCatalogNodes(SignedContent nodes) implements ForCatalogLeader {
    public ChangeCatalogNodes {
      Objects.requireNonNull(nodes, "nodes");
    }
  }

  /**
   * Name the active host. Refused unless the generation is the stored one plus 1, or 0 if none is
   * stored. Answered by {@link Reply.Done}.
   */
  record SetActiveTemporalHost(ActiveTemporalHost active) implements ForCatalogLeader {
    public SetActiveTemporalHost {
      Objects.requireNonNull(active, "active");
    }
  }

  /**
   * Store an open run. If it is already stored, only a first plan or a cancellation is added.
   * Answered by {@link Reply.Done}.
   */
  record RecordRun(OpenRun run) implements ForCatalogLeader {
    public RecordRun {
      Objects.requireNonNull(run, "run");
    }
  }

  /**
   * Mark the open run with this id as cancelled. Answered by {@link Reply.OpenRuns} with that run,
   * or with none if the catalog has no such run.
   */
  record CancelRun(String workflowId) implements ForCatalogLeader {}

  /** Remove a run that has ended. Idempotent. Answered by {@link Reply.Done}. */
  record RemoveRun(String originalRunId) implements ForCatalogLeader {}

  /** Answered by {@link Reply.OpenRuns}. */
  record ListOpenRuns() implements ForCatalogLeader {}

  /** List all schedules by name. Answered by {@link Reply.Schedules}. */
  record ListSchedules() implements ForCatalogLeader {}

  /**
   * Store a schedule. Refused unless its version matches the one in the catalog (0 for a new
   * schedule). Answered by {@link Reply.Written} with the new version.
   */
  record WriteSchedule(ScheduleRecord schedule) implements ForCatalogLeader {}

  /** Remove a schedule. Idempotent. Answered by {@link Reply.Done}. */
  record RemoveSchedule(String name) implements ForCatalogLeader {}

  /**
   * Store the record of a volume and sign it; needs the volume's current reservation. The record's
   * version must be the stored one plus 1. Answered by {@link Reply.SignedVolumeRecord}.
   */
  record WriteVolumeRecord(long epoch, VolumeRecord record) implements ForCatalogLeader {}

  /**
   * Register a volume that exists on servers but is missing from the catalog. Its record gets a
   * higher version than those servers have seen. Answered by {@link Reply.SignedVolumeRecord}.
   *
   * @param record the newest record on any server
   * @param epoch the highest epoch that any server has seen for this volume
   */
  record AdoptVolume(VolumeRecord record, long epoch) implements ForCatalogLeader {}

  /** Delete a volume's record; needs the current reservation. The epoch counter is not reset. */
  record RemoveVolumeRecord(long epoch, String volume) implements ForCatalogLeader {}

  /**
   * Reserve the volume. A repeated request with the same workflow, original run and operation
   * returns the existing reservation. Answered by {@link Reply.Reserved}, or refused with {@code
   * already-running}.
   *
   * @param supersedes epoch of a reservation whose run is known to have finished; if that
   *     reservation still exists, it is replaced
   */
  record ReserveVolume(
      String volume,
      OperationKind operation,
      String workflowId,
      String originalRunId,
      String inputHash,
      Optional<Long> supersedes)
      implements ForCatalogLeader {}

  /** Release a reservation. Idempotent; a reservation with a different epoch is kept. */
  record ReleaseReservation(String volume, long epoch) implements ForCatalogLeader {}

  /**
   * Mark a destructive run as finished. The run gets no new reservation, and {@link
   * CheckDestroyAllowed} is refused, even if an older copy of Temporal's database resumes the run.
   * Existing reservations remain until they are released. Idempotent.
   */
  record EndRun(String originalRunId) implements ForCatalogLeader {}

  /**
   * Queue a {@link CancelOperation} in the catalog while the operation's server is down. The
   * catalog keeps the cancellation for as long as it keeps finished runs. Idempotent. Answered by
   * {@link Reply.Done}.
   *
   * @param runId the cancelling run; after a reset, another run may repeat the operation
   */
  record QueueCancel(String operation, String runId) implements ForCatalogLeader {}

  /**
   * Sent by a server before it resumes an operation. Refused with {@code cancelled} if there was a
   * matching {@link QueueCancel}, otherwise answered by {@link Reply.Done}.
   */
  record CheckResumeAllowed(String operation, String runId) implements ForCatalogLeader {}

  /**
   * Store an operator's permission for an open run to destroy data. It is kept until the run ends;
   * a second grant replaces the first. Answered by {@link Reply.Done}.
   *
   * @param grant a {@link io.backstay.model.Grant}, which names the run
   */
  record StoreGrant(SignedContent grant) implements ForCatalogLeader {}

  /**
   * Store an operator's permission for servers to use certain paths for a volume. Answered by
   * {@link Reply.Done}.
   *
   * @param permission a {@link io.backstay.model.PathPermission}
   */
  record PermitPaths(SignedContent permission) implements ForCatalogLeader {}

  /**
   * After a dqlite cluster is recovered, revoke the permission to use its directories. Does not
   * affect volumes: they keep their paths until deleted. Idempotent. Answered by {@link
   * Reply.Done}.
   */
  record RevokeDqliteRecoveryPaths(String cluster) implements ForCatalogLeader {
    public RevokeDqliteRecoveryPaths {
      Names.requireValid("cluster", cluster);
    }
  }

  /**
   * Record that an {@link io.backstay.model.AccessToken} is in use. Answered by {@link Reply.Done}.
   * Refused as {@code already-exists} the second time, so that a link works only once.
   */
  record RegisterToken(SignedContent token) implements ForCatalogLeader {
    public RegisterToken {
      Objects.requireNonNull(token, "token");
    }
  }

  /** Revoke a token because its holder signs out. Idempotent. Answered by {@link Reply.Done}. */
  record SignOut(SignedContent token) implements ForCatalogLeader {
    public SignOut {
      Objects.requireNonNull(token, "token");
    }
  }

  /**
   * Revoke tokens at an operator's request. Idempotent. Answered by {@link Reply.Done}.
   *
   * @param id the id of a token, or a name for all its tokens; empty for all tokens issued so far
   */
  record RevokeTokens(Optional<String> id) implements ForCatalogLeader {
    public RevokeTokens {
      id.filter(given -> !AccessToken.isValidId(given))
          .ifPresent(name -> Names.requireValid("token", name));
    }
  }

  /** List the recorded tokens that are still valid. Answered by {@link Reply.Tokens}. */
  record ListTokens() implements ForCatalogLeader {}

  /** Fetch an operator's grant for a run. Answered by {@link Reply.GrantLookup}. */
  record FindGrant(String originalRunId) implements ForCatalogLeader {}

  /**
   * Sent by a server before each attempt to destroy data. The catalog checks that the run is still
   * allowed to do so. Answered by {@link Reply.Done}, or refused as {@code superseded} or {@code
   * fenced}.
   *
   * @param operation kind of the operation
   * @param originalRunId "" for an operator's command without a run. Such a command is refused if a
   *     run has reserved the volume for a conflicting operation
   * @param epoch epoch of the run's reservation; 0 for operations that reserve nothing
   * @param granted time of the operator's grant; null if none is needed, or if it was just issued
   * @param clock the server's current time, if points are removed because of their age; it is
   *     compared with the catalog's clock
   */
  record CheckDestroyAllowed(
      String volume,
      OperationKind operation,
      String originalRunId,
      long epoch,
      Instant granted,
      Instant clock)
      implements ForCatalogLeader {
    public CheckDestroyAllowed(
        String volume, OperationKind operation, String originalRunId, long epoch, Instant granted) {
      this(volume, operation, originalRunId, epoch, granted, null);
    }

    public CheckDestroyAllowed {
      Names.requireValid("volume", volume);
      Objects.requireNonNull(operation, "operation");
      Objects.requireNonNull(originalRunId, "originalRunId");
    }
  }
}
