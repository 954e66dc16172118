package io.backstay.client.status;

import com.fasterxml.jackson.annotation.JsonIgnore;
import io.backstay.client.status.StatusReport.NewestPoint;
import io.backstay.client.status.StatusReport.ProcessState;
import io.backstay.diagnosis.CopyRetention;
import io.backstay.wire.Reply;
import io.backstay.wire.VolumeSpaceUsage;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The progress of a volume's data on its way to the archives. Each value was reported by the server
 * at the end of that hop.
 *
 * @param storage present while the storage retains the log for an archive
 * @param proxies in the order of the volume's record, followed by other proxies that still hold
 *     diffs
 * @param archives in the order of the volume's record
 * @param replicas other archives, which receive their points by replication
 */
public record PipelineStatus(
    Optional<StorageStage> storage,
    List<ProxyStage> proxies,
    List<ArchiveStage> archives,
    List<ArchiveStage> replicas) {
  public PipelineStatus {
    proxies = List.copyOf(proxies);
    archives = List.copyOf(archives);
    replicas = List.copyOf(replicas);
  }

  /** The state at one of the volume's archives. */
  public ArchiveStage archiveStage(String server) {
    return archives.stream()
        .filter(stage -> stage.server().equals(server))
        .findFirst()
        .orElseThrow();
  }

  /**
   * The hop from the storage to a proxy.
   *
   * @param proxy the proxy that currently receives the log
   * @param unsentBytes log bytes not yet stored by any proxy
   * @param unarchivedBytes log bytes not yet confirmed by all archives
   * @param lagSeconds age of the oldest write that has not reached a proxy; 0 if there is none,
   *     empty if unknown
   * @param sent newest cut that has reached a proxy
   * @param failingSince when proxies stopped accepting the log; {@code error} is the reason
   */
  public record StorageStage(
      String server,
      Optional<String> proxy,
      long unsentBytes,
      long unarchivedBytes,
      Optional<Long> lagSeconds,
      Optional<NewestPoint> sent,
      Optional<Instant> failingSince,
      Optional<String> error) {
    static StorageStage of(String server, Reply.ShippingInfo info, Instant now) {
      return new StorageStage(
          server,
          info.proxy(),
          info.unsentBytes(),
          info.unarchivedBytes(),
          info.unsentBytes() == 0
              ? Optional.of(0L)
              : info.oldestUnsent().map(at -> ageSeconds(at, now)),
          info.sent().map(cut -> new NewestPoint(cut.gid(), cut.time())),
          info.failingSince(),
          info.error());
    }
  }

  /**
   * @param since if the state is UNKNOWN, when the proxy last responded, if ever
   * @param spool empty if the proxy did not respond, or never had data for the volume
   */
  public record ProxyStage(
      String server, ProcessState state, Optional<Instant> since, Optional<Spool> spool) {}

  /**
   * The diffs that a proxy holds for the volume.
   *
   * @param diffs number of diffs that have not reached all archives yet
   * @param quarantined number of diffs that an archive rejected permanently
   */
  public record Spool(
      int diffs,
      long bytes,
      Optional<Long> receivedGid,
      int quarantined,
      List<ArchiveDelivery> deliveries) {
    static Spool of(Reply.SpoolInfo info, Instant now) {
      return new Spool(
          info.diffs(),
          info.bytes(),
          info.receivedGid(),
          info.quarantined(),
          info.deliveries().stream().map(delivery -> ArchiveDelivery.of(delivery, now)).toList());
    }
  }

  /**
   * The hop from a proxy to an archive.
   *
   * @param lagSeconds age of the oldest waiting diff; 0 if there is none
   * @param failingSince when the current series of failed deliveries began (wdiff-send-error in
   *     walb)
   */
  public record ArchiveDelivery(
      String archive,
      int diffs,
      long bytes,
      long lagSeconds,
      Optional<Instant> failingSince,
      Optional<String> error) {
    static ArchiveDelivery of(Reply.DiffDeliveryInfo info, Instant now) {
      return new ArchiveDelivery(
          info.archive(),
          info.diffs(),
          info.bytes(),
          info.oldest().map(oldest -> ageSeconds(oldest, now)).orElse(0L),
          info.failingSince(),
          info.error());
    }
  }

  /**
   * The points of an archive, as the archive itself reported them.
   *
   * @param since if the state is UNKNOWN, when the archive last responded, if ever
   * @param upToDateAt time of the newest restorable state; empty if nothing is restorable or the
   *     archive is unreachable
   * @param ageSeconds age of that state
   * @param behindDiffs number of diffs queued for this archive at the responding proxies
   * @param chain present for a logged volume
   * @param storedBytes disk space used by images and diffs, with each shared file divided among its
   *     users; empty if the archive is unreachable
   * @param fedBy description of where new points come from: the log, schedules or manual runs
   * @param schedule the times of the first active schedule that adds points; "unknown" if the
   *     catalog is unreachable
   * @param retention empty if the archive or the catalog is unreachable
   * @param unreadSince the scrub has read every byte that is older than this; empty if the archive
   *     is unreachable or the copy is new
   */
  public record ArchiveStage(
      String server,
      ProcessState state,
      Optional<Instant> since,
      Optional<NewestPoint> newestRestorable,
      Optional<Instant> upToDateAt,
      Optional<Long> ageSeconds,
      int behindDiffs,
      long behindBytes,
      Optional<DiffChainStatus> chain,
      Optional<Long> storedBytes,
      Optional<VolumeSpaceUsage> space,
      List<String> fedBy,
      @JsonIgnore Optional<String> schedule,
      Optional<CopyRetention> retention,
      Optional<Instant> unreadSince) {
    /**
     * Whether the archive is missing a diff and no reachable proxy has diffs queued for the
     * archive.
     */
    boolean isStuck() {
      return behindDiffs == 0 && chain.flatMap(DiffChainStatus::missing).isPresent();
    }
  }

  /**
   * The diffs of a volume at an archive.
   *
   * @param pendingSessions new sessions whose diffs are stored but not yet usable
   * @param latestGid end of the unbroken chain
   * @param missing describes the gap in the chain, if later diffs exist
   */
  public record DiffChainStatus(
      Optional<Integer> session,
      List<Integer> pendingSessions,
      int diffs,
      long diffBytes,
      Optional<Long> latestGid,
      Optional<String> missing) {
    static DiffChainStatus of(Reply.DiffChainInfo info) {
      return new DiffChainStatus(
          info.session(),
          info.pending(),
          info.diffs(),
          info.diffBytes(),
          info.latestGid(),
          info.missing());
    }
  }

  /** In whole seconds, and never negative, even if the clocks of two hosts differ slightly. */
  static long ageSeconds(Instant at, Instant now) {
    return Math.max(0, Duration.between(at, now).toSeconds());
  }
}
