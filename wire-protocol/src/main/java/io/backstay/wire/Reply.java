package io.backstay.wire;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.dqlite.NodeHome;
import io.backstay.model.Bytes;
import io.backstay.model.CatalogMark;
import io.backstay.model.Cut;
import io.backstay.model.GivenCommand;
import io.backstay.model.OperationReport;
import io.backstay.model.Point;
import io.backstay.model.Refusal;
import io.backstay.model.RemovalDecision;
import io.backstay.model.RemovalSummary;
import io.backstay.model.Reservation;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.Role;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ServerRecord;
import io.backstay.model.Signed;
import io.backstay.model.StuckRun;
import io.backstay.model.VolumeKind;
import io.backstay.seam.DeviceFacts;
import io.backstay.seam.SourceIdentity;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/** The answer to a {@link Command}. */
public sealed interface Reply {
  record Done() implements Reply {}

  /**
   * @param holder present with {@code already-running}: the run that has reserved the volume
   */
  record Refused(Refusal refusal, Optional<Reservation> holder) implements Reply {
    public Refused(Refusal refusal) {
      this(refusal, Optional.empty());
    }
  }

  /**
   * @param certificateExpiry time when this server's certificate expires
   * @param disk disk with the server's data
   * @param catalog state of the catalog that it knows; empty if it knows none
   * @param copies servers of other hosts of which an older copy was here
   * @param stability crashes on its host, and their consequences
   */
  record ServerFacts(
      String name,
      Role role,
      String node,
      String group,
      long pid,
      Instant started,
      String software,
      Instant certificateExpiry,
      Optional<DiskFacts> disk,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<CatalogFacts> catalog,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<OlderCopy> copies,
      Stability stability)
      implements Reply {
    public ServerFacts {
      stability = Objects.requireNonNullElse(stability, Stability.UNKNOWN);
      copies = copies == null ? List.of() : List.copyOf(copies);
    }
  }

  /** Oldest first. */
  record GivenCommands(List<GivenCommand> commands) implements Reply {
    public GivenCommands {
      commands = List.copyOf(commands);
    }
  }

  /**
   * Another process has sent more signs of life for the same server (rule N6).
   *
   * @param refusal {@code starting} if it is not known yet whether that one still lives, {@code
   *     already-running} if it does
   * @param proof its newest sign
   */
  record OtherLives(Refusal refusal, Command.SignOfLife proof) implements Reply {
    public OtherLives {
      Objects.requireNonNull(refusal, "refusal");
      Objects.requireNonNull(proof, "proof");
    }
  }

  /**
   * Another machine has the identity of a server, such as a copy of its virtual machine (rule N6).
   *
   * @param address of that machine
   * @param stopped when the older copy was told to stop
   */
  record OlderCopy(String server, String address, Instant stopped) {}

  /**
   * @param trouble reason why the worker cannot work for Temporal
   * @param stuck runs that do not continue by themselves
   */
  record WorkerFacts(Optional<String> trouble, List<StuckRun> stuck, Boolean isCutOff)
      implements Reply {
    /** {@code isCutOff} says that Temporal did not answer the worker just now; null means false. */
    public WorkerFacts {
      isCutOff = Boolean.TRUE.equals(isCutOff);
      stuck = List.copyOf(stuck);
    }
  }

  record Operation(OperationReport report) implements Reply {}

  record Operations(List<OperationReport> reports) implements Reply {}

  /**
   * A server's facts about a volume.
   *
   * @param state from the server's state table: CLEAR, READY, SYNC_READY, ARCHIVED and so on
   * @param running kinds of the operations that run on it now
   * @param log present for a storage that serves the volume
   * @param spool present for a proxy
   * @param archive present for an archive
   */
  record VolumeFacts(
      String volume,
      VolumeKind kind,
      long sizeBytes,
      String state,
      long recordVersion,
      long epoch,
      List<String> running,
      List<ReportedProblem> troubles,
      Optional<LogFacts> log,
      Optional<SpoolFacts> spool,
      Optional<ArchiveFacts> archive) {
    public VolumeFacts {
      running = List.copyOf(running);
      troubles = List.copyOf(troubles);
    }

    public Optional<ReportedProblem> trouble(ReportedProblem.Kind... kinds) {
      return troubles.stream().filter(one -> List.of(kinds).contains(one.kind())).findFirst();
    }

    /** The newest restorable point, if this is an archive. */
    public Optional<Point> newest() {
      return archive.flatMap(ArchiveFacts::newest);
    }

    public Optional<ChainFacts> chain() {
      return archive.flatMap(ArchiveFacts::chain);
    }

    public RetentionFacts retention() {
      return archive.map(ArchiveFacts::retention).orElse(RetentionFacts.NONE);
    }
  }

  /**
   * An archive's facts about a volume.
   *
   * @param newest newest restorable point
   * @param chain present for a logged volume
   * @param storedBytes disk space of its images and diffs; empty if not known now
   * @param proven time of the newest point that was compared with the source and found equal
   * @param damage description of damaged data that new points need; empty if no damage is known
   * @param deleted what an operator deleted and can be brought back: the volume, or some points
   */
  record ArchiveFacts(
      Optional<Point> newest,
      Optional<ChainFacts> chain,
      Optional<Long> storedBytes,
      Optional<Instant> proven,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> damage,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<Deleted> deleted,
      RetentionFacts retention) {
    /** For an archive without known damage. */
    public ArchiveFacts(
        Optional<Point> newest,
        Optional<ChainFacts> chain,
        Optional<Long> storedBytes,
        Optional<Instant> proven) {
      this(newest, chain, storedBytes, proven, Optional.empty(), List.of(), RetentionFacts.NONE);
    }

    public ArchiveFacts {
      retention = retention == null ? RetentionFacts.NONE : retention;
      deleted = deleted == null ? List.of() : List.copyOf(deleted);
    }
  }

  /**
   * The retention of a volume at an archive.
   *
   * @param policy the volume's own one
   * @param automaticFrom from then on, the archive's automatic schedule applies it (rule G4)
   * @param formerUntil until then, a replaced policy still keeps its points (rule U13)
   */
  @JsonInclude(JsonInclude.Include.NON_EMPTY)
  record RetentionFacts(
      Optional<RetentionPolicy> policy,
      Optional<Instant> automaticFrom,
      Optional<Instant> formerUntil) {
    public static final RetentionFacts NONE =
        new RetentionFacts(Optional.empty(), Optional.empty(), Optional.empty());
  }

  /**
   * A volume or a point that an operator deleted. See {@link Recoverable}.
   *
   * @param gid of the point; empty for the volume
   * @param until then, it is deleted for good; earlier if the disk is full
   */
  record Deleted(
      Optional<Long> gid,
      Instant at,
      Instant until,
      Optional<Instant> newestPoint,
      Optional<Long> storedBytes) {}

  /**
   * A proxy's facts about a volume.
   *
   * @param diffs number of diffs that some archive does not have yet
   * @param receivedGid newest gid that it has stored durably; empty if there was none since its
   *     start
   * @param putAside number of diffs that an archive has refused for good, kept for analysis (rule
   *     X2)
   * @param taking number of the session whose log it is receiving; empty if it receives none
   * @param secondsToFull time until the proxy has no room for more diffs, at the present rate
   */
  record SpoolFacts(
      int diffs,
      long bytes,
      Optional<Long> receivedGid,
      int putAside,
      List<Delivery> deliveries,
      Optional<Integer> taking,
      Optional<Long> secondsToFull) {
    public SpoolFacts {
      deliveries = List.copyOf(deliveries);
    }
  }

  /**
   * The transfer of a volume's diffs to one archive.
   *
   * @param diffs number of diffs that it does not have yet, as far as this proxy knows
   * @param oldest time of the oldest one
   * @param failingSince first failure since it last accepted a diff; walb's wdiff-send-error
   */
  record Delivery(
      String archive,
      int diffs,
      long bytes,
      Optional<Instant> oldest,
      Optional<Instant> failingSince,
      Optional<String> trouble) {}

  /**
   * An archive's facts about the diffs of a logged volume.
   *
   * @param session present session; empty before the first image is complete
   * @param pending numbers of later sessions whose diffs it already stores (rule M2)
   * @param diffBytes size of all diffs
   * @param latestGid end of the unbroken chain, clean or not
   * @param upToDateAt time of the newest state of the source that this archive can certainly
   *     restore; empty if nothing is restorable
   * @param missing reason why the chain ends although later diffs are here: the gids of the gap, or
   *     the damaged diff
   * @param imageComing whether the archive is receiving an image
   */
  record ChainFacts(
      Optional<Integer> session,
      List<Integer> pending,
      int diffs,
      long diffBytes,
      Optional<Long> latestGid,
      Optional<Instant> upToDateAt,
      Optional<String> missing,
      boolean imageComing) {
    public ChainFacts {
      pending = List.copyOf(pending);
    }
  }

  /**
   * A storage's facts about the log of a volume that it serves.
   *
   * @param nbdUri address for clients
   * @param usedBytes log that is not released yet
   * @param capacityBytes maximum of {@code usedBytes}
   * @param bytesPerSecond recent growth of the log
   * @param notDurableBytes newest log, which is not durable yet
   * @param notWrittenBytes newest log, which may not be on the data device yet
   * @param secondsToFull time until the log is full at the present rate; empty if it does not fill
   * @param session number of the log's session (rule M2)
   * @param protectedNow whether the log is kept for an archive, and cuts are made
   * @param givenUp when log was discarded because the log was full (rule L6)
   * @param cuts number of stored cuts of this session
   * @param newestCut of this session
   * @param firstGid first gid of this session; empty if it is local
   * @param givenUpFrom lsid from which on log was discarded; later cuts are restorable only if a
   *     proxy or an archive has that log
   * @param clients connected NBD clients, described for people
   * @param putBack description of log that other servers have and the storage lacks, because its
   *     disk is an older copy (rule P3)
   */
  record LogFacts(
      String nbdUri,
      long usedBytes,
      long capacityBytes,
      long bytesPerSecond,
      long notDurableBytes,
      long notWrittenBytes,
      Optional<Long> secondsToFull,
      int session,
      boolean protectedNow,
      Optional<Instant> givenUp,
      int cuts,
      Optional<Cut> newestCut,
      Optional<ShippingFacts> shipping,
      Optional<Long> firstGid,
      Optional<Long> givenUpFrom,
      List<String> clients,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> putBack) {
    /** For a log without problems, of which only the session number is known. */
    public LogFacts(
        String nbdUri,
        long usedBytes,
        long capacityBytes,
        long bytesPerSecond,
        long notDurableBytes,
        long notWrittenBytes,
        Optional<Long> secondsToFull,
        int session,
        boolean protectedNow,
        Optional<Instant> givenUp,
        int cuts,
        Optional<Cut> newestCut,
        Optional<ShippingFacts> shipping) {
      this(
          nbdUri,
          usedBytes,
          capacityBytes,
          bytesPerSecond,
          notDurableBytes,
          notWrittenBytes,
          secondsToFull,
          session,
          protectedNow,
          givenUp,
          cuts,
          newestCut,
          shipping,
          Optional.empty(),
          Optional.empty(),
          List.of(),
          Optional.empty());
    }

    public LogFacts {
      clients = clients == null ? List.of() : List.copyOf(clients);
    }
  }

  /**
   * The transfer of the log to the proxies (rule X1); present while it is kept for an archive.
   *
   * @param proxy proxy that receives the log now; empty if none does
   * @param unsentBytes durable log that no proxy has stored
   * @param unarchivedBytes durable log that is not known to be at all archives
   * @param sent newest cut that a proxy has
   * @param failingSince when proxies stopped accepting it; {@code trouble} is the reason
   * @param oldestUnsent time of the oldest write that no proxy has; empty if none is known
   * @param letGoGid log up to this gid was sent and released, so it cannot be sent again
   */
  record ShippingFacts(
      Optional<String> proxy,
      long unsentBytes,
      long unarchivedBytes,
      Optional<Cut> sent,
      Optional<Instant> failingSince,
      Optional<String> trouble,
      Optional<Instant> oldestUnsent,
      Optional<Long> letGoGid) {}

  record SnapshotTaken(Cut cut) implements Reply {}

  /** The replies to {@link Command.AskAboutPaths}, in the order of the questions. */
  record Answers(List<Reply> replies) implements Reply {
    public Answers {
      replies = List.copyOf(replies);
    }
  }

  /**
   * @param volumes sorted by name
   */
  record Volumes(List<VolumeFacts> volumes) implements Reply {
    public Volumes {
      volumes = volumes.stream().sorted(Comparator.comparing(VolumeFacts::volume)).toList();
    }

    /** Empty if the server does not know the volume. */
    public Optional<VolumeFacts> find(String volume) {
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
   * @param user description of another user of the path, if the command named a volume
   */
  record DeviceFound(DeviceFacts facts, SourceIdentity source, Optional<String> user)
      implements Reply {
    public DeviceFound {
      source = Objects.requireNonNullElse(source, SourceIdentity.UNKNOWN);
    }
  }

  /** Absolute paths, which need not exist. */
  record OwnPlace(String data, String log) implements Reply {}

  /**
   * @param more whether there are more points after the last one; if the newest were asked for,
   *     before the first one
   * @param count number of all points of the volume
   */
  record Points(List<Point> points, Boolean more, Optional<Integer> count) implements Reply {
    public Points {
      more = more != null && more;
    }

    public Points(List<Point> points, boolean more) {
      this(points, more, Optional.empty());
    }

    public Points(List<Point> points) {
      this(points, false);
    }
  }

  /** The number and the first gid with which storage and archive begin the session. */
  record SessionAgreed(int number, long firstGid) implements Reply {}

  record Exports(List<ExportFacts> exports) implements Reply {}

  record Written(long version) implements Reply {}

  record Schedules(List<ScheduleRecord> schedules) implements Reply {}

  record SignedRecord(Signed record) implements Reply {}

  /**
   * @param file the server's file {@code catalog-copy}
   */
  record CopyOfCatalog(Bytes file) implements Reply {}

  record Reserved(Reservation reservation) implements Reply {}

  /**
   * @param grant empty until an operator has permitted it
   */
  record Granted(Optional<Signed> grant) implements Reply {}

  /**
   * The catalog without the records and paths of its volumes, which the asking server already has.
   * They are nearly all of its bytes and rarely change (rule G9).
   */
  record SameVolumes(CatalogRecords rest) implements Reply {
    public SameVolumes {
      Objects.requireNonNull(rest, "rest");
    }
  }

  /**
   * The whole catalog at one revision. All servers keep a copy (rule K1).
   *
   * @param mark state of the catalog, to recognise newer copies (rule J3)
   * @param serverVersions versions for {@link Command.WriteServer}, by server name
   * @param schedules included, so that a new catalog can begin with a copy
   * @param paths that operators have permitted for volumes (rule U2)
   * @param proof the mark, signed by the catalog, so that servers can show it later (rule U9)
   */
  record CatalogRecords(
      CatalogMark mark,
      String group,
      List<ServerRecord> servers,
      Map<String, Long> serverVersions,
      List<Signed> protections,
      List<Reservation> reservations,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<ScheduleRecord> schedules,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<Signed> paths,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Signed> proof)
      implements Reply {
    public CatalogRecords {
      paths = paths == null ? List.of() : List.copyOf(paths);
      schedules = schedules == null ? List.of() : List.copyOf(schedules);
      serverVersions = serverVersions == null ? Map.of() : Map.copyOf(serverVersions);
    }

    public CatalogRecords(
        CatalogMark mark,
        String group,
        List<ServerRecord> servers,
        Map<String, Long> serverVersions,
        List<Signed> protections,
        List<Reservation> reservations,
        List<ScheduleRecord> schedules) {
      this(mark, group, servers, serverVersions, protections, reservations, schedules, List.of());
    }

    public CatalogRecords(
        CatalogMark mark,
        String group,
        List<ServerRecord> servers,
        List<Signed> protections,
        List<Reservation> reservations) {
      this(mark, group, servers, Map.of(), protections, reservations, List.of());
    }

    public CatalogRecords(
        CatalogMark mark,
        String group,
        List<ServerRecord> servers,
        Map<String, Long> serverVersions,
        List<Signed> protections,
        List<Reservation> reservations,
        List<ScheduleRecord> schedules,
        List<Signed> paths) {
      this(
          mark,
          group,
          servers,
          serverVersions,
          protections,
          reservations,
          schedules,
          paths,
          Optional.empty());
    }

    /** Equal for two states if their volumes have the same records and paths. */
    public String hashOfVolumes() {
      return Cbor.hash(List.of(protections, paths));
    }

    public CatalogRecords withVolumes(List<Signed> newProtections, List<Signed> newPaths) {
      return new CatalogRecords(
          mark,
          group,
          servers,
          serverVersions,
          newProtections,
          reservations,
          schedules,
          newPaths,
          proof);
    }

    public CatalogRecords provenBy(Signed signedMark) {
      return new CatalogRecords(
          mark,
          group,
          servers,
          serverVersions,
          protections,
          reservations,
          schedules,
          paths,
          Optional.of(signedMark));
    }

    public Optional<ServerRecord> server(String name) {
      return servers.stream().filter(server -> server.name().equals(name)).findFirst();
    }
  }

  /**
   * Answers {@link DqliteCommand.FindDqlite}.
   *
   * @param path real path of the directory, if the requested one is a link
   * @param state value that changes with each write of the node
   */
  record DqliteFound(String path, String state, List<NodeHome.StoredFile> files) implements Reply {
    public DqliteFound {
      files = List.copyOf(files);
    }
  }

  /** Answers {@link DqliteCommand.ReadDqlite}. */
  record DqlitePart(Bytes bytes) implements Reply {}

  /** Replies to commands that compare the bytes of a volume. */
  sealed interface Compared extends Reply
      permits LastWritten, NewestCut, RangeHashes, SourceHashes, StoredBlocks {}

  /** What a removal would do. It has no points if the volume has no retention policy. */
  record Fates(RemovalSummary summary) implements Reply {
    /** See {@link RemovalSummary#of}. */
    public static Fates from(long gid, Iterable<RemovalDecision> all) {
      return new Fates(RemovalSummary.of(all, gid));
    }
  }

  /** For the error about an unexpected reply. */
  default String words() {
    return this instanceof Refused refused
        ? "a refusal: " + refused.refusal().message()
        : getClass().getSimpleName();
  }
}
