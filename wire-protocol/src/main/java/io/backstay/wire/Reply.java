package io.backstay.wire;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.AccessToken;
import io.backstay.model.ActiveTemporalHost;
import io.backstay.model.AuditEntry;
import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.CaptureStatus;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.CatalogVersion;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Names;
import io.backstay.model.OpenRun;
import io.backstay.model.OperationReport;
import io.backstay.model.Point;
import io.backstay.model.PointRemovalDecision;
import io.backstay.model.PointRemovalPreview;
import io.backstay.model.Reservation;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.RevocationList;
import io.backstay.model.Role;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.model.StuckRun;
import io.backstay.model.Timeline;
import io.backstay.model.VmInfo;
import io.backstay.model.VmRestorePreview;
import io.backstay.model.VolumeKind;
import io.backstay.platform.DeviceInfo;
import io.backstay.platform.SourceIdentity;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/** The response to a {@link Command}. */
public sealed interface Reply {
  record Done() implements Reply {}

  /**
   * @param keyIds empty if the address has no copy
   */
  record EncryptionKeyIds(List<String> keyIds) implements Reply {}

  /**
   * @param detached the volumes that need no backups, because their disk was detached or excluded
   * @param error why the VMs are unknown; the lists are then empty
   * @param hasLibvirt whether libvirt's client is installed
   * @param rehearsals the last restore drill on this host of each VM, wherever that VM runs, by the
   *     prefix of its volumes
   * @param standbyChecks the last check of this host as the standby of each VM, by the same prefix
   * @param includesNewVms whether VMs are backed up as soon as they are defined
   */
  record Vms(
      List<VmInfo> vms,
      List<String> detached,
      Optional<String> error,
      boolean hasLibvirt,
      List<LaunchedVmRestore> launched,
      Map<String, VmInfo.BootRehearsalResult> rehearsals,
      Map<String, VmInfo.StandbyCheck> standbyChecks,
      boolean includesNewVms)
      implements Reply {

    /**
     * A restore or rehearsal that has begun to define or run its VM.
     *
     * @param volume the volume of the VM's definition
     * @param bytesTotal 0 if no data is being copied
     */
    public record LaunchedVmRestore(
        String volume,
        String vm,
        boolean rehearsal,
        Instant since,
        long bytesTotal,
        VmRestoreProgress progress) {}

    /** For a host whose VMs are unknown. */
    public static Vms unavailable(
        String error, boolean hasLibvirt, List<LaunchedVmRestore> launched) {
      return new Vms(
          List.of(),
          List.of(),
          Optional.of(error),
          hasLibvirt,
          launched,
          Map.of(),
          Map.of(),
          false);
    }

    public Optional<VmInfo> find(String uuid) {
      return vms.stream().filter(vm -> vm.uuid().equals(uuid)).findFirst();
    }
  }

  /**
   * @param warnings backup behaviour that the operator may not expect, for people
   */
  record VmIncluded(List<String> warnings) implements Reply {}

  /**
   * @param vms the server's continuous VMs, by the prefix of their volumes
   */
  record Captures(Map<String, CaptureStatus> vms) implements Reply {}

  /**
   * @param started whether the VM has been started
   * @param bytesDone of the data that is copied while the VM runs
   * @param waiting why there is no progress
   * @param rehearsal present when a rehearsal is done
   */
  record VmRestoreProgress(
      boolean started,
      boolean done,
      long bytesDone,
      Optional<String> waiting,
      Optional<VmInfo.BootRehearsalResult> rehearsal)
      implements Reply {}

  record VmRestorePlanned(VmRestorePreview preview) implements Reply {}

  record RemoteBytes(Bytes bytes) implements Reply {}

  /**
   * @param hole whether the extent is known to contain only zeroes
   */
  record RemoteExtent(long from, long to, boolean hole) implements Reply {}

  /**
   * @param holder present with {@code already-running}: the run that has reserved the volume
   */
  record Refused(ErrorInfo error, Optional<Reservation> holder) implements Reply {
    public Refused(ErrorInfo error) {
      this(error, Optional.empty());
    }
  }

  /**
   * @param certificateExpiry when this server's certificate expires
   * @param disk the disk that holds the server's data
   * @param catalog the catalog state known to this server; empty if none
   * @param staleClones outdated clones of remote servers, as detected by this server
   * @param stability crashes on this server's host, and their consequences
   * @param pool the disks of an archive that has a pool
   * @param encryption present for an encrypted archive
   */
  record ServerInfo(
      String name,
      Role role,
      String host,
      String group,
      long pid,
      Instant started,
      String software,
      Instant certificateExpiry,
      Optional<DiskSpaceInfo> disk,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<CatalogCopyStatus> catalog,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<DuplicateServerInfo> staleClones,
      CrashStatus stability,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<PoolInfo> pool,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<EncryptionInfo> encryption)
      implements Reply {
    public ServerInfo {
      Objects.requireNonNull(certificateExpiry, "certificateExpiry");
      stability = Objects.requireNonNullElse(stability, CrashStatus.UNKNOWN);
      staleClones = staleClones == null ? List.of() : List.copyOf(staleClones);
    }
  }

  /** Oldest first. */
  record AuditEntries(List<AuditEntry> commands) implements Reply {
    public AuditEntries {
      commands = List.copyOf(commands);
    }
  }

  /**
   * Another process is running as the same server and has a higher heartbeat count.
   *
   * @param error {@code already-running} if that process is alive, {@code starting} if this is not
   *     yet known
   * @param proof that process's newest heartbeat
   */
  record DuplicateServer(ErrorInfo error, Command.CloneDetectionHeartbeat proof) implements Reply {
    public DuplicateServer {
      Objects.requireNonNull(error, "error");
      Objects.requireNonNull(proof, "proof");
    }
  }

  /**
   * A second host, such as a cloned virtual machine, is using a server's identity.
   *
   * @param address address of that host
   * @param stopped when the older instance was told to stop
   */
  record DuplicateServerInfo(String server, String address, Instant stopped) {}

  /**
   * @param error why the worker cannot process Temporal tasks
   * @param stuck runs that will not continue without intervention
   * @param failingRetention the latest error of each retention schedule that keeps failing
   * @param newCopies empty if the worker cannot tell, because the catalog or Temporal is down
   * @param generation that of the Temporal server it uses; empty for generation 0
   * @param isDiskFull whether its host has no disk space left for Temporal's database
   */
  record WorkerInfo(
      Optional<String> error,
      List<StuckRun> stuck,
      Map<String, String> failingRetention,
      Boolean isCutOff,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<ReplicaReplacementInfo> newCopies,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Long> generation,
      boolean isDiskFull)
      implements Reply {

    /**
     * {@code isCutOff}: true if Temporal has stopped responding to the worker; null means false.
     */
    public WorkerInfo {
      isCutOff = Boolean.TRUE.equals(isCutOff);
      stuck = List.copyOf(stuck);
      failingRetention = Map.copyOf(failingRetention);
    }
  }

  record Operation(OperationReport report) implements Reply {}

  record Operations(List<OperationReport> reports) implements Reply {}

  /**
   * A server's facts about a volume.
   *
   * @param state from the server's state table: CLEAR, READY, SYNC_READY, ARCHIVED and so on
   * @param running kinds of the operations currently running on the volume
   * @param log present for the volume's storage server
   * @param spool present for a proxy
   * @param archive present for an archive
   * @param attachment present if the volume is attached on the storage server's host
   */
  record VolumeInfo(
      String volume,
      VolumeKind kind,
      long sizeBytes,
      String state,
      long recordVersion,
      long epoch,
      List<String> running,
      List<ReportedProblem> problems,
      Optional<LogInfo> log,
      Optional<SpoolInfo> spool,
      Optional<ArchiveVolumeInfo> archive,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<AttachmentStatus> attachment) {
    /** A volume that is not attached. */
    public VolumeInfo(
        String volume,
        VolumeKind kind,
        long sizeBytes,
        String state,
        long recordVersion,
        long epoch,
        List<String> running,
        List<ReportedProblem> problems,
        Optional<LogInfo> log,
        Optional<SpoolInfo> spool,
        Optional<ArchiveVolumeInfo> archive) {
      this(
          volume,
          kind,
          sizeBytes,
          state,
          recordVersion,
          epoch,
          running,
          problems,
          log,
          spool,
          archive,
          Optional.empty());
    }

    public VolumeInfo {
      // The name of an unknown volume ends up in a suggested command.
      Names.requireValid("volume", volume);
      running = List.copyOf(running);
      problems = List.copyOf(problems);
    }

    public Optional<ReportedProblem> findProblem(ReportedProblem.Kind... kinds) {
      return problems.stream()
          .filter(problem -> List.of(kinds).contains(problem.kind()))
          .findFirst();
    }

    /** Whether the server is a storage server that retains the volume's log for an archive. */
    public boolean retainsLog() {
      return log.filter(LogInfo::protectedNow).isPresent();
    }

    /** The NBD clients of a served volume, apart from its attached device. */
    public List<String> nbdClients() {
      return log.map(LogInfo::clients).orElse(List.of());
    }

    /**
     * The newest restorable point, if the server is an archive. Also empty if {@link
     * #hasUnknownPoints}, so check that before concluding that there is no backup.
     */
    public Optional<Point> newestPoint() {
      return archive.flatMap(ArchiveVolumeInfo::newest);
    }

    /**
     * Whether the archive cannot list its points, because it is indexing them or cannot read them.
     */
    public boolean hasUnknownPoints() {
      return newestPoint().isEmpty()
          && findProblem(ReportedProblem.Kind.INDEXING, ReportedProblem.Kind.UNREADABLE)
              .isPresent();
    }

    /** Whether the archive is still indexing the volume's points, as it does after a restart. */
    public boolean awaitsIndex() {
      return findProblem(ReportedProblem.Kind.INDEXING).isPresent();
    }

    /** Whether the archive has restore points, including those that it is still indexing. */
    public boolean hasHistory() {
      return newestPoint().isPresent() || awaitsIndex();
    }

    /**
     * Postpones a decision that depends on the archive's points until they are known.
     *
     * @throws BackstayException {@code starting}, which runs and operations retry
     */
    public void requireIndexed() throws BackstayException {
      Optional<ReportedProblem> indexing = findProblem(ReportedProblem.Kind.INDEXING);
      if (indexing.isPresent())
        throw ErrorCode.STARTING
            .exception("%s: %s".formatted(volume, indexing.get().found()))
            .next("wait; Backstay will continue when indexing has finished");
    }

    public Optional<DiffChainInfo> diffChainInfo() {
      return archive.flatMap(ArchiveVolumeInfo::chain);
    }

    public Optional<ScrubInfo> scrubInfo() {
      return archive.flatMap(ArchiveVolumeInfo::scrub);
    }

    public RetentionInfo retention() {
      return archive.map(ArchiveVolumeInfo::retention).orElse(RetentionInfo.NONE);
    }
  }

  /**
   * An archive's facts about a volume.
   *
   * @param newest newest restorable point
   * @param lastBackup time of the newest backup; present only if the newest point is a continuous
   *     point of a VM
   * @param chain present for a logged volume
   * @param storedBytes disk space of its images and diffs, with each shared file divided among its
   *     users; empty if currently unknown
   * @param space empty if currently unknown
   * @param proven time of the newest point that was verified against the source
   * @param damage describes any damage that affects new points; empty if no damage is known
   * @param deleted the deleted volume or points that can still be recovered
   * @param scrub empty until the scrub has noticed the volume
   */
  record ArchiveVolumeInfo(
      Optional<Point> newest,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Instant> lastBackup,
      Optional<DiffChainInfo> chain,
      Optional<Long> storedBytes,
      Optional<VolumeSpaceUsage> space,
      Optional<Instant> proven,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> damage,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<DeletedItem> deleted,
      RetentionInfo retention,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<ScrubInfo> scrub) {

    public ArchiveVolumeInfo {
      retention = retention == null ? RetentionInfo.NONE : retention;
      deleted = deleted == null ? List.of() : List.copyOf(deleted);
    }
  }

  /**
   * The retention of a volume at an archive.
   *
   * @param policy the volume's own policy
   * @param automaticFrom when the archive's automatic schedule starts to apply the policy
   * @param formerUntil until this time, the previous policy still protects its points
   */
  @JsonInclude(JsonInclude.Include.NON_EMPTY)
  record RetentionInfo(
      Optional<RetentionPolicy> policy,
      Optional<Instant> automaticFrom,
      Optional<Instant> formerUntil) {
    public static final RetentionInfo NONE =
        new RetentionInfo(Optional.empty(), Optional.empty(), Optional.empty());
  }

  /**
   * A volume or a point that an operator deleted. See {@link TrashEntry}.
   *
   * @param gid gid of the point; empty for the volume
   * @param until when it is purged; earlier if the disk is full
   */
  record DeletedItem(
      Optional<Long> gid,
      Instant at,
      Instant until,
      Optional<Instant> newestPoint,
      Optional<Long> storedBytes) {}

  /**
   * A proxy's facts about a volume.
   *
   * @param diffs number of diffs not yet delivered to every archive
   * @param receivedGid newest gid that the proxy has stored durably; empty if it has stored none
   *     since it started
   * @param quarantined number of diffs quarantined for analysis because an archive permanently
   *     refused them
   * @param receivingSession the session whose log the proxy is receiving; empty if none
   * @param secondsToFull time until the proxy has no space for more diffs, at the current rate
   */
  record SpoolInfo(
      int diffs,
      long bytes,
      Optional<Long> receivedGid,
      int quarantined,
      List<DiffDeliveryInfo> deliveries,
      Optional<Integer> receivingSession,
      Optional<Long> secondsToFull) {
    public SpoolInfo {
      deliveries = List.copyOf(deliveries);
    }
  }

  /**
   * The transfer of a volume's diffs to one archive.
   *
   * @param diffs number of diffs that the archive does not have yet, as far as this proxy knows
   * @param oldest time of the oldest such diff
   * @param failingSince time of the first failure since the archive last accepted a diff;
   *     corresponds to walb's wdiff-send-error
   */
  record DiffDeliveryInfo(
      String archive,
      int diffs,
      long bytes,
      Optional<Instant> oldest,
      Optional<Instant> failingSince,
      Optional<String> error) {}

  /**
   * An archive's facts about the diffs of a logged volume.
   *
   * @param session current session; empty before the first image is complete
   * @param pending later sessions for which the archive already stores diffs
   * @param diffBytes size of all diffs
   * @param latestGid end of the unbroken chain, clean or not
   * @param upToDateAt time of the newest state that this archive can certainly restore; empty if
   *     nothing is restorable
   * @param missing why the chain ends even though later diffs exist: the gids of the gap, or the
   *     damaged diff
   * @param imageComing whether the archive is receiving an image
   */
  record DiffChainInfo(
      Optional<Integer> session,
      List<Integer> pending,
      int diffs,
      long diffBytes,
      Optional<Long> latestGid,
      Optional<Instant> upToDateAt,
      Optional<String> missing,
      boolean imageComing) {
    public DiffChainInfo {
      pending = List.copyOf(pending);
    }
  }

  /**
   * A storage server's facts about a volume's log.
   *
   * @param nbdUri address for clients
   * @param usedBytes size of the log that is not yet released
   * @param capacityBytes upper limit for {@code usedBytes}
   * @param bytesPerSecond recent growth rate of the log
   * @param notDurableBytes size of the newest log data that is not yet durable
   * @param notWrittenBytes size of the newest log data that may not be on the data device yet
   * @param secondsToFull time until the log is full at the current rate; empty if it is not filling
   *     up
   * @param session number of the log's session
   * @param protectedNow whether the log is retained for an archive and cuts are made
   * @param discarded when log data was discarded because the log was full
   * @param cuts number of stored cuts of this session
   * @param newestCut newest cut of this session
   * @param firstGid first gid of this session; empty for a local session
   * @param discardedFrom first discarded lsid; later cuts are restorable only if a proxy or an
   *     archive has that part of the log
   * @param clients connected NBD clients, in human-readable form
   * @param rolledBack describes log data that the storage server lost in a disk rollback but other
   *     servers still have
   * @param exposedUntil until when other programs could last have written to a converted disk
   *     unnoticed
   * @param hideFailure why a converted disk could not be hidden from udev
   */
  @RecordBuilder
  record LogInfo(
      String nbdUri,
      long usedBytes,
      long capacityBytes,
      long bytesPerSecond,
      long notDurableBytes,
      long notWrittenBytes,
      Optional<Long> secondsToFull,
      int session,
      boolean protectedNow,
      Optional<Instant> discarded,
      int cuts,
      Optional<Cut> newestCut,
      Optional<ShippingInfo> shipping,
      Optional<Long> firstGid,
      Optional<Long> discardedFrom,
      List<String> clients,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> rolledBack,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Instant> exposedUntil,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> hideFailure) {

    public LogInfo {
      clients = clients == null ? List.of() : List.copyOf(clients);
    }
  }

  /**
   * The transfer of the log to the proxies; present while the log is retained for an archive.
   *
   * @param proxy proxy currently receiving the log; empty if none
   * @param unsentBytes durable log that no proxy has stored
   * @param unarchivedBytes durable log that is not known to have reached all archives
   * @param sent newest cut that a proxy has
   * @param failingSince when proxies stopped accepting the log; {@code error} is the reason
   * @param oldestUnsent time of the oldest write that no proxy has; empty if none is known
   * @param releasedGid the log up to this gid was sent and released, so it cannot be sent again
   */
  record ShippingInfo(
      Optional<String> proxy,
      long unsentBytes,
      long unarchivedBytes,
      Optional<Cut> sent,
      Optional<Instant> failingSince,
      Optional<String> error,
      Optional<Instant> oldestUnsent,
      Optional<Long> releasedGid) {}

  record SnapshotTaken(Cut cut) implements Reply {}

  /** Whether the volumes are ready to hold their writes for a multi-volume snapshot. */
  record MultiVolumeSnapshotReady(boolean ready) implements Reply {}

  /**
   * @param since when the last hold began, by the storage server's clock
   */
  record WritesHeld(Instant since) implements Reply {}

  /** The durable cuts of a step of a multi-volume snapshot, by volume. */
  record MultiVolumeSnapshotCuts(Map<String, Cut> cuts) implements Reply {}

  /** The replies to {@link Command.QueryPaths}, in the order of the questions. */
  record PathReplies(List<Reply> replies) implements Reply {
    public PathReplies {
      replies = List.copyOf(replies);
    }
  }

  /**
   * @param volumes sorted by name
   * @param buckets the buckets that an archive uses, with its copies of the same volumes
   */
  record Volumes(
      List<VolumeInfo> volumes,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<BucketInfo> buckets)
      implements Reply {
    /** For a server without buckets. */
    public Volumes(List<VolumeInfo> volumes) {
      this(volumes, List.of());
    }

    /** Empty if the server is not an archive that uses this bucket. */
    public Optional<BucketInfo> findBucket(String name) {
      return buckets.stream().filter(bucket -> bucket.name().equals(name)).findFirst();
    }

    public Volumes {
      buckets = buckets == null ? List.of() : List.copyOf(buckets);
      volumes = volumes.stream().sorted(Comparator.comparing(VolumeInfo::volume)).toList();
    }

    /** Empty if the server does not know the volume. */
    public Optional<VolumeInfo> find(String volume) {
      int from = 0;
      for (int to = volumes.size(); from < to; ) {
        int middle = (from + to) >>> 1;
        int order = volumes.get(middle).volume().compareTo(volume);
        if (order == 0) return Optional.of(volumes.get(middle));
        if (order < 0) from = middle + 1;
        else to = middle;
      }
      return Optional.empty();
    }
  }

  /**
   * @param user who uses the path, other than the volume; set only if the command named a volume
   */
  record DeviceFound(DeviceInfo info, SourceIdentity source, Optional<String> user)
      implements Reply {
    public DeviceFound {
      source = Objects.requireNonNullElse(source, SourceIdentity.UNKNOWN);
    }
  }

  /** An absolute path on the server's host. */
  record RestoreRoot(String directory) implements Reply {}

  /**
   * @param json a record of the module {@code client}
   */
  record JsonDocument(Bytes json) implements Reply {}

  /** Absolute paths, which need not exist. */
  record DefaultPaths(String data, String log) implements Reply {}

  /**
   * @param more whether there are more points: later ones, or earlier ones if the newest points
   *     were requested
   * @param count total number of points of the volume
   */
  record Points(List<Point> points, Boolean more, Optional<Integer> count) implements Reply {
    public Points {
      more = more != null && more;
    }

    public Points(List<Point> points, boolean more) {
      this(points, more, Optional.empty());
    }
  }

  /** The session number and first gid agreed between the storage server and the archive. */
  record LogSessionNegotiated(int number, long firstGid) implements Reply {}

  record Exports(List<ExportInfo> exports) implements Reply {}

  record Written(long version) implements Reply {}

  record PointTimeline(Timeline timeline) implements Reply {}

  /**
   * @param volumes the outline of each volume whose points can currently be read
   */
  record PointCoverageOutlines(Map<String, String> volumes) implements Reply {}

  /**
   * @param began when each schedule last started a round, by name, if that is known
   */
  record Schedules(
      List<ScheduleRecord> schedules,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<String, Instant> began)
      implements Reply {
    public Schedules {
      began = began == null ? Map.of() : Map.copyOf(began);
    }
  }

  /** Oldest first. */
  record OpenRuns(List<OpenRun> runs) implements Reply {
    public OpenRuns {
      runs = List.copyOf(runs);
    }
  }

  /** Replies of a catalog node about itself. */
  sealed interface CatalogNodeReply extends Reply permits CatalogNodeInfo {}

  /** Answers {@link Command.RaftCall}. */
  record RaftResponse(Bytes reply) implements Reply {}

  /**
   * A catalog node that does not lead answers this to every {@link Command.ForCatalogLeader}.
   *
   * @param leader address of the leader, if the node knows one
   * @param nodes addresses of all nodes
   * @param isElecting whether the node has had a leader so recently that a new one is likely soon
   */
  record NotLeader(Optional<String> leader, List<String> nodes, boolean isElecting)
      implements Reply {
    public NotLeader {
      nodes = nodes.stream().limit(CatalogNodeList.NODES_MAX).toList();
    }
  }

  /** Oldest first. */
  record Tokens(List<AccessToken> tokens) implements Reply {}

  /**
   * @param url the address to open in a browser, without a trailing slash
   */
  record ConsoleUrl(String url) implements Reply {
    public ConsoleUrl {
      if (!url.matches("https?://[\\w.:\\[\\]-]+"))
        throw new IllegalArgumentException("the console's address is not an http or https URL");
    }
  }

  record SignedVolumeRecord(SignedContent record) implements Reply {}

  /**
   * @param file the server's file {@code catalog-copy}
   */
  record CopyOfCatalog(Bytes file) implements Reply {}

  record Reserved(Reservation reservation) implements Reply {}

  /**
   * @param grant empty until an operator has given permission
   */
  record GrantLookup(Optional<SignedContent> grant) implements Reply {}

  /**
   * The catalog minus the volume records and paths. The caller already has those; they are large
   * and rarely change.
   */
  record CatalogWithoutVolumes(CatalogRecords rest) implements Reply {
    public CatalogWithoutVolumes {
      Objects.requireNonNull(rest, "rest");
    }
  }

  /**
   * The whole catalog at one revision. All servers keep a copy.
   *
   * @param version state of the catalog, to recognise newer copies
   * @param serverVersions versions for {@link Command.WriteServer}, by server name
   * @param schedules included so that a new catalog can start from a copy
   * @param paths the path permissions of the volumes
   * @param proof a {@link CatalogDigest} of these records, signed by the leader
   * @param revocations the console tokens that were ended early; empty if none
   * @param nodes the operator's {@link CatalogNodeList}; empty if the group has never had a second
   *     node
   * @param active empty if the first host has always been the active one
   */
  record CatalogRecords(
      CatalogVersion version,
      String group,
      List<ServerRecord> servers,
      Map<String, Long> serverVersions,
      List<SignedContent> volumeRecords,
      List<Reservation> reservations,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<ScheduleRecord> schedules,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<SignedContent> paths,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<SignedContent> proof,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<RevocationList> revocations,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<SignedContent> nodes,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<ActiveTemporalHost> active)
      implements Reply {
    public CatalogRecords {

      paths = paths == null ? List.of() : List.copyOf(paths);
      schedules = schedules == null ? List.of() : List.copyOf(schedules);
      serverVersions = Map.copyOf(serverVersions);
    }

    public CatalogRecords(
        CatalogVersion version,
        String group,
        List<ServerRecord> servers,
        Map<String, Long> serverVersions,
        List<SignedContent> volumeRecords,
        List<Reservation> reservations,
        List<ScheduleRecord> schedules,
        List<SignedContent> paths,
        RevocationList revocations) {
      this(
          version,
          group,
          servers,
          serverVersions,
          volumeRecords,
          reservations,
          schedules,
          paths,
          Optional.empty(),
          Optional.of(revocations).filter(list -> !list.equals(RevocationList.NONE)),
          Optional.empty(),
          Optional.empty());
    }

    /** A hash of all volumes' records and paths, for comparing two states of the catalog. */
    public String hashOfVolumes() {
      return Cbor.hash(List.of(volumeRecords, paths));
    }

    public CatalogRecords withVolumes(
        List<SignedContent> newVolumeRecords, List<SignedContent> newPaths) {
      return new CatalogRecords(
          version,
          group,
          servers,
          serverVersions,
          newVolumeRecords,
          reservations,
          schedules,
          newPaths,
          proof,
          revocations,
          nodes,
          active);
    }

    public CatalogRecords withNodes(
        Optional<SignedContent> newNodes, Optional<ActiveTemporalHost> newActive) {
      return new CatalogRecords(
          version,
          group,
          servers,
          serverVersions,
          volumeRecords,
          reservations,
          schedules,
          paths,
          proof,
          revocations,
          newNodes,
          newActive);
    }

    /** Who does what in the group. Does not check the signature of the list of nodes. */
    public Membership membership() throws MalformedFrameException {
      return new Membership(
          servers,
          nodes.isPresent() ? Optional.of(Cbor.decodeNodeList(nodes.get())) : Optional.empty(),
          active);
    }

    public CatalogRecords withProof(SignedContent signedProof) {
      return new CatalogRecords(
          version,
          group,
          servers,
          serverVersions,
          volumeRecords,
          reservations,
          schedules,
          paths,
          Optional.of(signedProof),
          revocations,
          nodes,
          active);
    }

    public Optional<ServerRecord> findServer(String name) {
      return servers.stream().filter(server -> server.name().equals(name)).findFirst();
    }
  }

  /**
   * Answers {@link DqliteRecoveryCommand.ExamineNodeDirectory}.
   *
   * @param path the directory's real path, with links resolved
   * @param state a value that changes whenever the node writes
   */
  record DqliteDirectoryInfo(String path, String state, List<DqliteFile> files) implements Reply {
    public DqliteDirectoryInfo {
      files = List.copyOf(files);
    }
  }

  /**
   * Answers {@link PoolCommand.ListPoolFiles}.
   *
   * @param objects in order; empty after the last one
   */
  record PoolFiles(List<PoolFileInfo> objects) implements Reply {
    public PoolFiles {
      objects = List.copyOf(objects);
    }
  }

  /**
   * A file in a pool.
   *
   * @param object such as {@code vol0/image-000000/000003}
   * @param sizeBytes including holes, without parity
   */
  record PoolFileInfo(String object, long sizeBytes) {}

  /** Answers {@link DqliteRecoveryCommand.ReadNodeFile}. */
  record DqliteFileChunk(Bytes bytes) implements Reply {}

  /** Replies to commands that compare the bytes of a volume. */
  sealed interface ComparisonReply extends Reply
      permits LastArchivedWrites, NewestCut, RangeHashes, SourceHashes, BlocksForHeal {}

  /** What a removal would do. Lists no points if the volume has no retention policy. */
  record RemovalDecisionList(PointRemovalPreview summary) implements Reply {
    /** See {@link PointRemovalPreview#pageOfDecisions}. */
    public static RemovalDecisionList from(long gid, Iterable<PointRemovalDecision> all) {
      return new RemovalDecisionList(PointRemovalPreview.pageOfDecisions(all, gid));
    }
  }

  /** Describes this reply in an "unexpected reply" error. */
  default String description() {
    return this instanceof Refused refused
        ? "a refusal: " + refused.error().message()
        : getClass().getSimpleName();
  }
}
