package io.backstay.client.status;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import io.backstay.diagnosis.Problem;
import io.backstay.model.Role;
import io.backstay.model.VolumeKind;
import io.backstay.wire.AttachmentStatus;
import io.backstay.wire.CatalogCopyStatus;
import io.backstay.wire.CrashSeries;
import io.backstay.wire.EncryptionInfo;
import io.backstay.wire.PoolInfo;
import io.backstay.wire.ReplicaReplacementInfo;
import io.backstay.wire.Reply;
import io.backstay.wire.TrashEntry;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The state of the group on this host (docs/reference/schemas/status.json). It contains only facts
 * that a server has just confirmed. Everything else is reported as unknown, with the time of the
 * last confirmation.
 *
 * @param catalogConfirmed when the catalog last confirmed the list of volumes; empty if no copy of
 *     the catalog is available
 * @param catalog present if the catalog has several nodes
 * @param operations running and waiting operations
 * @param protocol the version that the group uses
 * @param simulated the simulated failures
 * @param deleted volumes and points that can be undeleted, newest first
 * @param buckets the buckets that reachable archives use
 * @param newCopies what a worker reports about lost archives; empty if no worker can tell
 * @param serverProblems problems of servers, in repair order
 */
public record StatusReport(
    String group,
    String directory,
    Instant time,
    ProcessStatus supervisor,
    List<Server> servers,
    Temporal temporal,
    Optional<Instant> catalogConfirmed,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<CatalogStatus> catalog,
    List<Volume> volumes,
    List<CurrentOperation> operations,
    @JsonIgnore int protocol,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<SimulatedFailure> simulated,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<TrashEntry> deleted,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<BucketStatus> buckets,
    @JsonIgnore Optional<ReplicaReplacementInfo> newCopies,
    @JsonIgnore List<Problem> serverProblems) {
  /**
   * Renewal is due six months before expiry. With fewer days than this left, it must have failed.
   */
  static final int CERTIFICATE_DAYS_MIN = 90;

  /** All problems of the group, without duplicates, in repair order. */
  public List<Problem> problems() {
    Map<String, Problem> all = new LinkedHashMap<>();
    Stream.concat(
            serverProblems.stream(),
            volumes.stream()
                .flatMap(volume -> volume.problems().stream())
                .filter(problem -> !problem.isDueToUnreachableServer()))
        .forEach(problem -> all.putIfAbsent(problem.id(), problem));
    return List.copyOf(all.values());
  }

  StatusReport withVolumesAndProblems(List<Volume> volumes, List<Problem> problems) {
    return new StatusReport(
        group,
        directory,
        time,
        supervisor,
        servers,
        temporal,
        catalogConfirmed,
        catalog,
        volumes,
        operations,
        protocol,
        simulated,
        deleted,
        buckets,
        newCopies,
        problems);
  }

  /** The servers that did not respond, including Temporal, with the reason if known. */
  public Map<String, String> unreachableProcesses() {
    Map<String, String> reasons = new LinkedHashMap<>();
    for (Server server : servers)
      if (server.state() != ProcessState.UP)
        reasons.put(server.name(), server.error().orElse("down"));
    if (temporal.state() != ProcessState.UP)
      reasons.put(HostInspection.TEMPORAL, temporal.error().orElse("down"));
    return reasons;
  }

  /** Whether the catalog has several voters, so that it can do without one of them. */
  boolean isCatalogReplicated() {
    return catalog.filter(CatalogStatus::hasMultipleVoters).isPresent();
  }

  /**
   * Whether no node answers for the catalog.
   *
   * @param first name of the first host's node
   */
  public boolean isCatalogUnreachable(String first) {
    return catalog
        .map(nodes -> nodes.leader().isEmpty())
        .orElseGet(() -> unreachableProcesses().containsKey(first));
  }

  /** Like {@link #unreachableProcesses}, without Temporal. */
  public Map<String, String> unreachableServers() {
    Map<String, String> reasons = unreachableProcesses();
    reasons.remove(HostInspection.TEMPORAL);
    return reasons;
  }

  /** The state of a process. */
  public enum ProcessState {
    /** The process has just responded and authenticated itself. */
    UP,
    /** The process belongs on this host but is not running. */
    DOWN,
    /** The process did not respond. */
    UNKNOWN
  }

  /** A process that cannot be queried over a connection. */
  public record ProcessStatus(Optional<Long> pid, ProcessState state) {}

  /**
   * @param since if the state is UNKNOWN, when the server was last UP, if ever
   * @param certificateDaysLeft days until its current certificate expires
   * @param error the reason why it is not UP
   * @param disk the disk that holds its data
   * @param space present for an archive that stores data of a known size
   * @param labels its location labels, from the catalog
   * @param otherCatalog present if the server's history has diverged from the catalog's
   * @param copies outdated duplicates of other servers that this server has stopped
   * @param crashes present if it has crashed within the last day
   * @param pool present for an archive that stores its data in a pool of disks
   * @param encryption present for an encrypted archive
   */
  public record Server(
      String name,
      Role role,
      String host,
      Optional<Long> pid,
      String address,
      ProcessState state,
      Optional<Instant> since,
      Optional<Instant> started,
      Optional<String> software,
      Optional<Long> certificateDaysLeft,
      Optional<String> error,
      Optional<ServerDiskUsage> disk,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<ArchiveSpaceUsage> space,
      Map<String, String> labels,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<CatalogCopyStatus> otherCatalog,
      @JsonIgnore List<Reply.DuplicateServerInfo> copies,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<CrashSeries> crashes,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<PoolInfo> pool,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<EncryptionInfo> encryption) {}

  /**
   * The log of a volume.
   *
   * @param capacityBytes maximum of {@code usedBytes}
   * @param bytesPerSecond average growth
   * @param notDurableBytes recent log bytes that a power failure would lose
   * @param notWrittenBytes recent log bytes that may not have reached the data device
   * @param secondsToFull time until the log is full at this rate, if no space is released
   * @param protectedNow whether the log is kept for an archive
   * @param discarded when the log overflowed and its oldest part was discarded
   */
  public record WriteLogStatus(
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
      Optional<NewestPoint> newestCut) {
    static WriteLogStatus of(Reply.LogInfo info) {
      return new WriteLogStatus(
          info.usedBytes(),
          info.capacityBytes(),
          info.bytesPerSecond(),
          info.notDurableBytes(),
          info.notWrittenBytes(),
          info.secondsToFull(),
          info.session(),
          info.protectedNow(),
          info.discarded(),
          info.cuts(),
          info.newestCut().map(cut -> new NewestPoint(cut.gid(), cut.time())));
    }
  }

  /** The Temporal server that runs the workflows. */
  public record Temporal(
      String address,
      String uiUrl,
      Optional<Long> pid,
      boolean embedded,
      String namespace,
      ProcessState state,
      Optional<Instant> since,
      Optional<String> error) {}

  /**
   * @param state from the storage server's state table; UNKNOWN if it is unreachable; DETACHED for
   *     a VM disk that needs no new points; RETIRED for a volume without a source
   * @param nbdUri present for a logged volume while it is served
   * @param attachment present if the volume is a block device on its storage server's host
   * @param clients the connected NBD clients, apart from that device
   * @param log present whenever {@code nbdUri} is
   * @param newestRestorable newest point at the primary archive; empty if there is none, or if the
   *     archive did not respond (see {@code problems})
   * @param upToDateAt time of the newest state that the primary archive can restore. For a logged
   *     volume, this time advances even without writes
   * @param ageSeconds age of that state
   * @param unknownSince when the primary archive last responded; empty if it is reachable now or
   *     has never responded
   * @param proven time of the newest point at the primary archive that was verified against the
   *     source
   * @param proxies the proxies for its log, in order of preference
   * @param standbys other servers that receive the same client writes
   * @param capture present for a volume of a VM that is backed up continuously
   * @param problems the volume's problems, including its unreachable servers
   */
  public record Volume(
      String name,
      VolumeKind kind,
      long sizeBytes,
      String state,
      Optional<String> nbdUri,
      Optional<AttachmentStatus> attachment,
      List<String> clients,
      Optional<WriteLogStatus> log,
      Optional<NewestPoint> newestRestorable,
      Optional<Instant> upToDateAt,
      Optional<Long> ageSeconds,
      Optional<Instant> unknownSince,
      Optional<Instant> proven,
      String device,
      String storage,
      List<String> archives,
      String primary,
      List<String> proxies,
      List<StandbyServerStatus> standbys,
      PipelineStatus hops,
      @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<ContinuousBackupStatus> capture,
      @JsonIgnore List<Problem> problems) {
    /** One line for each problem. */
    @JsonProperty
    public List<String> errors() {
      return problems.stream().map(Problem::summary).toList();
    }

    /** False for a retired volume or a detached VM disk, whose newest point may be of any age. */
    public boolean needsNewPoints() {
      return !state.equals(DETACHED) && !state.equals(RETIRED);
    }

    /** Computed from the other fields. */
    @JsonProperty
    public ProtectionLevel protection() {
      PipelineStatus.ArchiveStage archive = hops.archiveStage(primary);
      if (archive.state() != ProcessState.UP) return ProtectionLevel.UNKNOWN;
      if (newestRestorable.isEmpty()) return ProtectionLevel.NONE;
      if (state.equals(RETIRED)) return ProtectionLevel.RETIRED;
      if (capture.isPresent() && !state.equals(DETACHED))
        return capture.get().protection(ageSeconds.orElse(Long.MAX_VALUE));
      if (kind == VolumeKind.PLAIN) return ProtectionLevel.FULL_BACKUPS;
      if (state.equals(ProcessState.UNKNOWN.name())) return ProtectionLevel.UNKNOWN;
      boolean followed =
          state.startsWith(FOLLOWED) && log.map(WriteLogStatus::protectedNow).orElse(true);
      return followed && !proxies.isEmpty() && !archive.isStuck()
          ? ProtectionLevel.CONTINUOUS
          : ProtectionLevel.INTERRUPTED;
    }
  }

  /**
   * A second storage server of a logged volume.
   *
   * @param state from that server's state table; UNKNOWN if it is unreachable
   * @param nbdUri present while the volume is served there
   * @param successor whether it is about to become the target
   */
  public record StandbyServerStatus(
      String storage, String state, Optional<String> nbdUri, String device, boolean successor) {
    /** Human-readable text. */
    public String description() {
      return "%s, %s%s"
          .formatted(
              storage,
              nbdUri
                  .map(uri -> "served at " + uri)
                  .orElseGet(() -> describeVolumeState(state, false)),
              successor ? ", about to become the target" : "");
    }
  }

  /**
   * Describes a state from the storage's state table. The text does not say how the volume is
   * protected.
   *
   * @param served whether clients can connect; a fault can make this false in any state
   */
  public static String describeVolumeState(String state, boolean served) {
    return switch (state) {
      case "CLEAR" -> "unknown to its storage server";
      case "SYNC_READY", "TARGET" -> served ? "served" : "not served";
      case "TARGET_STOPPED" -> "stopped";
      case "RESTORING" -> "being restored";
      case "UNKNOWN" -> "state unknown";
      default -> state.toLowerCase(Locale.ROOT).replace('_', ' ');
    };
  }

  /** Name prefix of all states in which a storage keeps the log for an archive. */
  private static final String FOLLOWED = "TARGET";

  /** The state of a volume whose disk was detached from its VM, or excluded. */
  public static final String DETACHED = "DETACHED";

  /** The state of a volume that has released its source and keeps its points. */
  public static final String RETIRED = "RETIRED";

  /** The points in time to which the primary archive can restore a volume. */
  public enum ProtectionLevel {
    /** Any moment, up to a few seconds ago. */
    CONTINUOUS,
    /** Only the moments when backups were taken. Writes since the last backup are not included. */
    FULL_BACKUPS,
    /** Only older moments, because this volume's log is not currently reaching the archive. */
    INTERRUPTED,
    /** Only moments before the volume was retired. */
    RETIRED,
    /** Nothing can be restored. */
    NONE,
    /** Unknown, because a server did not respond. */
    UNKNOWN;

    /** Whether each write is expected to reach the archive through the log within seconds. */
    boolean isLogBased() {
      return this == CONTINUOUS || this == INTERRUPTED;
    }

    /** For example, "full backups". */
    public String description() {
      return name().toLowerCase(Locale.ROOT).replace('_', ' ');
    }
  }

  /** The newest point of a volume, or the newest cut of its log. */
  public record NewestPoint(long gid, Instant time) {}
}
