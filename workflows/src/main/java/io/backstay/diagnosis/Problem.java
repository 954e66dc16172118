package io.backstay.diagnosis;

import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A problem and its remedy.
 *
 * @param since when the server last responded, if it is now unreachable
 * @param evidence human-readable sentences; no program parses them
 * @param ruledOut preferable remedies that are not currently possible
 * @param fallbacks remedies for the volumes if the server is permanently lost
 */
public record Problem(
    Kind kind,
    Subject subject,
    Optional<Instant> since,
    List<String> evidence,
    Remedy remedy,
    List<RemedyChoice.RejectedRemedy> ruledOut,
    List<ServerLossRemedy> fallbacks) {
  /** The affected part and its condition. */
  public enum Kind {
    GROUP_STOPPED(true),
    /** Keys or configuration are missing. */
    GROUP_DAMAGED(true),
    CATALOG_UNREACHABLE(true),
    CATALOG_LOST(true),
    /** The catalog's files are older than the copies on other servers. */
    CATALOG_OUTDATED(true),
    /** One of several catalog nodes is unavailable. The catalog works while two voters answer. */
    NODE_UNREACHABLE(false),
    /** A catalog node answers, but its log is damaged or lacks committed changes. */
    NODE_BEHIND(false),
    /** Two catalog nodes have different states at the same revision. */
    NODE_DIVERGED(true),
    /** The clock of a host with a catalog node differs from the others. */
    CLOCK_SKEWED(false),
    /** The catalog works, but the host that renews certificates is unavailable. */
    FIRST_HOST_UNREACHABLE(false),
    /** The loss of one host or rack would cost the catalog its majority. */
    VOTERS_NOT_SPREAD(false),
    /** A host that may become the active one cannot send notifications. */
    NOTIFY_MISSING(false),
    /** The last notification to a target could not be delivered. */
    NOTIFY_FAILING(false),
    /** The catalog has several nodes, but only the first host has an operator's key. */
    KEYS_NOT_SPREAD(false),
    /** The server's data has diverged from the group, for example in a rehearsal. */
    HISTORY_DIVERGED(true),
    /** Two hosts have the same server identity, and the older instance was stopped. */
    SERVER_CLONED(true),
    /** A process has crashed several times, and may do so again. */
    SERVER_CRASHING(true),
    /** A background task of a process keeps failing or hangs. */
    TASK_FAILING(false),
    WORKER_UNREACHABLE(true),
    /** The web console is unavailable. Backups and restores do not depend on it. */
    GATEWAY_UNREACHABLE(false),
    TEMPORAL_UNREACHABLE(true),
    SUPERVISOR_UNREACHABLE(false),
    STORAGE_UNREACHABLE(true),
    /** A volume's data is lost, or a storage server has lost all its files. */
    STORAGE_LOST(true),
    /** A storage server's data is older than the backups. */
    STORAGE_OUTDATED(true),
    /** A volume's metadata or log is missing or damaged. */
    STORAGE_DAMAGED(true),
    /** An in-place restore was not completed. */
    RESTORE_INCOMPLETE(true),
    /** A volume exists on servers but is missing from the catalog. */
    VOLUME_UNKNOWN(true),
    /** Clients cannot use the volume. */
    STORAGE_NOT_SERVING(true),
    /** An attached volume's device does not exist, or is not mounted. */
    DEVICE_MISSING(true),
    /** The requests of an attached volume's device have been waiting for a minute or more. */
    DEVICE_STALLED(true),
    /** A served volume's file was deleted, and will be lost when the storage server closes it. */
    FILE_DELETED(true),
    /** The device of a plain volume differs in size from the volume. */
    SIZE_CHANGED(false),
    /** A converted disk has not been compared with its backups since it was last unprotected. */
    SOURCE_UNVERIFIED(false),
    /** The host could mount a converted disk directly, and bypass the log. */
    SOURCE_EXPOSED(false),
    /** New writes are not backed up. */
    LOG_OVERFLOW(false),
    LOG_FILLING(false),
    /** Changes reach the proxies or an archive later than usual. */
    LOG_LATE(false),
    STANDBY_UNREACHABLE(false),
    STANDBY_LOST(false),
    PROXY_UNREACHABLE(true),
    PROXY_LOST(true),
    PROXY_FILLING(false),
    /** An archive does not accept diffs. */
    DIFFS_REJECTED(false),
    ARCHIVE_UNREACHABLE(true),
    ARCHIVE_LOST(true),
    ARCHIVE_OUTDATED(false),
    /** The archive has just started and has yet to index a volume with a long history. */
    ARCHIVE_INDEXING(false),
    ARCHIVE_DAMAGED(false),
    /** Some points depend on damage that the scrub has found and nothing has healed. */
    POINTS_DAMAGED(false),
    /** An archive has not read all its data for too long. */
    SCRUB_OVERDUE(false),
    /** There is no complete backup yet. */
    BACKUP_INCOMPLETE(false),
    EXPORT_FAILING(false),
    /** libvirt does not respond on a host with backed-up VMs, so their state is unknown. */
    LIBVIRT_UNREACHABLE(true),
    /** The group backs up VMs, but a host has some that are neither backed up nor excluded. */
    VM_UNPROTECTED(false),
    /** A disk or another part of a VM is neither backed up nor excluded. */
    VM_INCOMPLETE(false),
    /** A VM's backups keep running out of scratch space. */
    VM_SCRATCH_FULL(true),
    /** The last rehearsal did not boot a VM, or a scheduled one is overdue. */
    VM_DRILL_FAILED(false),
    /** A continuous VM has changes older than a minute that an archive lacks. */
    VM_CONTINUOUS_LATE(false),
    /** A VM's standby host could not take it over, or has not been checked. */
    VM_STANDBY_NOT_READY(false),
    /** Most of the volume was rewritten, as ransomware would do. */
    VOLUME_REWRITTEN(true),
    SCHEDULE_LATE(false),
    /** The schedule does nothing for some of its volumes. */
    SCHEDULE_IDLE(false),
    /** A copy has a retention policy, but no schedule applies it. */
    RETENTION_UNSCHEDULED(false),
    /** The last two rounds of a retention schedule failed. */
    RETENTION_FAILING(false),
    /** A run will not continue without intervention. */
    RUN_STUCK(false),
    /** Somebody paused a run in Temporal. */
    RUN_PAUSED(false),
    /** A server keeps retrying an operation that will fail until an operator removes the cause. */
    RUN_BLOCKED(true),
    /**
     * Since a takeover, backups use a restored copy as the source, but the original host is back.
     */
    SOURCE_MOVED(true),
    /** All copies are in one place. */
    COPIES_NOT_SPREAD(false),
    /** An archive is down, and its volumes get new copies elsewhere, or wait for them. */
    REPLICAS_REBUILDING(false),
    /** The disk is full: the server stores nothing new. */
    DISK_FULL(true),
    DISK_FILLING(false),
    /** Too many disks of a pool are missing. Nothing is lost if they return. */
    POOL_UNAVAILABLE(true),
    /** A pool has no redundancy left, so backups wait. */
    POOL_RESTORE_ONLY(true),
    POOL_DISK_MISSING(false),
    /** A disk was given up, and no other disk can take its shards. */
    POOL_DISK_FAILED(false),
    POOL_DISK_SUSPECT(false),
    /** A disk was initialized, but not added. */
    POOL_DISK_UNUSED(false),
    POOL_REBUILDING(false),
    /** The repair of a pool, or its other background work, fails again and again. */
    POOL_REPAIR_FAILING(false),
    /** Files in a pool have too few shards to be read. */
    POOL_FILES_LOST(true),
    /** An archive cannot upload to a bucket, or cannot check it. */
    BUCKET_FAILING(false),
    /** The group was restarted from a copy, so it does not write to a bucket. */
    BUCKET_READ_ONLY(false),
    /** Some points of a volume cannot be restored from a bucket. */
    BUCKET_DAMAGED(false),
    /** Somebody has overwritten objects in a bucket, or tried to delete them. */
    BUCKET_TAMPERED(true),
    /** A bucket's lifecycle rules expire or freeze objects that points need. */
    BUCKET_LIFECYCLE_UNSAFE(false),
    CERTIFICATE_EXPIRED(false),
    /** The certificate that a gateway shows to browsers expires soon, or has expired. */
    CONSOLE_CERTIFICATE_EXPIRING(false),
    /** An encrypted archive accepts no backups, because its disks have no kit with its key. */
    ENCRYPTION_KIT_MISSING(true),
    /** Whoever gets the disk of an encrypted archive also gets its key. */
    ENCRYPTION_KEY_EXPOSED(false),
    /** It is unknown whether an archive's key is on one of its data disks. */
    ENCRYPTION_KEY_UNCHECKED(false),
    /** A host's invitation was used with a different key. */
    INVITATION_MISUSED(true),
    SIMULATED_FAILURE(false);

    private final boolean critical;

    Kind(boolean critical) {
      this.critical = critical;
    }

    /** The name in output, such as "archive-unreachable". */
    public String externalName() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    /** Whether a monitoring system should page an operator. */
    public boolean isCritical() {
      return critical;
    }

    /** Whether a process or host does not respond. */
    public boolean isUnreachable() {
      return name().endsWith("_UNREACHABLE");
    }

    /** Whether the problem is about a pool of disks. */
    public boolean isPoolProblem() {
      return name().startsWith("POOL_");
    }

    /**
     * Whether the problem may keep workflows from running, so that it must be repaired without one.
     */
    public boolean blocksWorkflows() {
      return switch (this) {
        case GROUP_STOPPED,
            GROUP_DAMAGED,
            CATALOG_UNREACHABLE,
            CATALOG_LOST,
            CATALOG_OUTDATED,
            NODE_UNREACHABLE,
            NODE_BEHIND,
            NODE_DIVERGED,
            HISTORY_DIVERGED,
            SERVER_CRASHING,
            WORKER_UNREACHABLE,
            TEMPORAL_UNREACHABLE,
            SUPERVISOR_UNREACHABLE,
            RUN_STUCK,
            DISK_FULL,
            CERTIFICATE_EXPIRED,
            SIMULATED_FAILURE ->
            true;
        default -> false;
      };
    }

    /** The finding for a copy in this condition. */
    public static Kind forCopyCondition(VolumeCopy.Kind copy, CopyCondition condition) {
      return switch (copy) {
        case RECORD -> condition == CopyCondition.UNREACHABLE ? CATALOG_UNREACHABLE : CATALOG_LOST;
        case SOURCE -> ofStorage(condition);
        case LOG ->
            switch (condition) {
              case DAMAGED -> LOG_OVERFLOW;
              case LOST -> STORAGE_DAMAGED;
              case HEALTHY, UNREACHABLE, OUTDATED, INCOMPLETE -> ofStorage(condition);
            };
        case STANDBY -> condition == CopyCondition.UNREACHABLE ? STANDBY_UNREACHABLE : STANDBY_LOST;
        case SPOOL -> condition == CopyCondition.UNREACHABLE ? PROXY_UNREACHABLE : PROXY_LOST;
        case ARCHIVE ->
            switch (condition) {
              case UNREACHABLE -> ARCHIVE_UNREACHABLE;
              case LOST -> ARCHIVE_LOST;
              case OUTDATED -> ARCHIVE_OUTDATED;
              case INCOMPLETE -> BACKUP_INCOMPLETE;
              case HEALTHY, DAMAGED -> ARCHIVE_DAMAGED;
            };
      };
    }

    private static Kind ofStorage(CopyCondition condition) {
      return switch (condition) {
        case UNREACHABLE -> STORAGE_UNREACHABLE;
        case OUTDATED -> STORAGE_OUTDATED;
        case INCOMPLETE -> RESTORE_INCOMPLETE;
        case DAMAGED -> STORAGE_DAMAGED;
        case HEALTHY, LOST -> STORAGE_LOST;
      };
    }
  }

  /**
   * The affected server, volume or schedule. The other names are empty.
   *
   * @param copy the affected copy of the volume
   */
  public record Subject(
      Optional<String> volume,
      Optional<String> server,
      Optional<String> schedule,
      Optional<VolumeCopy.Kind> copy) {
    public static Subject server(String name) {
      return new Subject(Optional.empty(), Optional.of(name), Optional.empty(), Optional.empty());
    }

    static Subject volume(String name) {
      return new Subject(Optional.of(name), Optional.empty(), Optional.empty(), Optional.empty());
    }

    public static Subject volumeOnServer(String name, String server) {
      return new Subject(
          Optional.of(name), Optional.of(server), Optional.empty(), Optional.empty());
    }

    static Subject copy(String volume, VolumeCopy copy) {
      return new Subject(
          Optional.of(volume),
          Optional.of(copy.server()),
          Optional.empty(),
          Optional.of(copy.kind()));
    }

    static Subject schedule(String schedule) {
      return new Subject(
          Optional.empty(), Optional.empty(), Optional.of(schedule), Optional.empty());
    }

    static Subject schedule(String volume, String schedule) {
      return new Subject(
          Optional.of(volume), Optional.empty(), Optional.of(schedule), Optional.empty());
    }
  }

  /** The remedy for one volume if a server never returns. */
  public record ServerLossRemedy(String volume, Remedy remedy) {}

  public Problem {
    evidence = List.copyOf(evidence);
    ruledOut = List.copyOf(ruledOut);
    fallbacks = List.copyOf(fallbacks);
  }

  /** Creates a problem that has only evidence and a remedy. */
  public Problem(Kind kind, Subject subject, String evidence, Remedy remedy) {
    this(kind, subject, Optional.empty(), List.of(evidence), remedy, List.of(), List.of());
  }

  /**
   * This problem as shown on any host other than the catalog's.
   *
   * @param host the catalog's host
   */
  public Problem asShownOnOtherHosts(String host) {
    return new Problem(
        kind,
        subject,
        since,
        evidence,
        remedy.forRemoteHost(host),
        ruledOut,
        fallbacks.stream()
            .map(lossRemedy ->
                new ServerLossRemedy(lossRemedy.volume(), lossRemedy.remedy().forRemoteHost(host)))
            .toList());
  }

  /** This problem with a different remedy. */
  public Problem withRemedy(Remedy other) {
    return new Problem(kind, subject, since, evidence, other, ruledOut, fallbacks);
  }

  /** The id stays the same as long as the problem lasts. */
  public String id() {
    return Stream.of(
            Optional.of(kind.externalName()),
            subject.volume(),
            subject.server(),
            subject.schedule())
        .flatMap(Optional::stream)
        .collect(Collectors.joining("/"));
  }

  /** Whether the problem is relevant to this volume. */
  public boolean affectsVolume(String volume) {
    return subject.volume().isEmpty() || subject.volume().get().equals(volume);
  }

  /** Whether a recovery of the volume solves this problem; false for problems with settings. */
  public boolean isFixedByVolumeRecovery() {
    return subject.copy().isPresent()
        || kind == Kind.ARCHIVE_DAMAGED
        || kind == Kind.STORAGE_NOT_SERVING;
  }

  /** Whether the cause is an unreachable server, which is reported as a separate problem. */
  public boolean isDueToUnreachableServer() {
    return switch (kind) {
      case STORAGE_UNREACHABLE,
          STANDBY_UNREACHABLE,
          PROXY_UNREACHABLE,
          ARCHIVE_UNREACHABLE,
          SERVER_CRASHING,
          DISK_FULL,
          POOL_UNAVAILABLE,
          POOL_RESTORE_ONLY ->
          subject.volume().isPresent();
      default -> false;
    };
  }

  /**
   * Whether this problem must be fixed before any other. All runs need the catalog, and 'up' waits
   * for every server on the local host. A server on another host blocks nothing.
   */
  public boolean blocksOtherRepairs() {
    return subject.volume().isEmpty()
        && (kind == Kind.CATALOG_UNREACHABLE
            || remedy.steps().stream().anyMatch(RemedyStep.StartServers.class::isInstance));
  }

  /** The name of the volume, server or schedule, in that order of preference; otherwise "group". */
  public String subjectName() {
    return subject.volume().or(subject::server).or(subject::schedule).orElse("group");
  }

  /**
   * The evidence and the command on one line. If the command may lose data, the line instead points
   * to {@code doctor}, which explains the risk.
   */
  public String summary() {
    String found = String.join("; ", evidence);
    // A command that gives up a disk must not be shown without its condition.
    boolean isConditional = kind.isPoolProblem() && remedy.manualTask().isPresent();
    if (isConditional
        || remedy.needsApproval()
        || !remedy.loses().isEmpty() && remedy.command().isEmpty())
      return "%s; see: backstay doctor".formatted(found);
    String command = remedy.command();
    return command.isEmpty() ? found : "%s; run: %s".formatted(found, command);
  }
}
