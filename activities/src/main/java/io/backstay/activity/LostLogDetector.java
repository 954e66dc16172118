package io.backstay.activity;

import io.backstay.activity.PointActivities.AwaitedPoint;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Point;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.temporal.failure.ApplicationFailure;
import java.util.Optional;

/**
 * Detects that a gid can never become a point. This happens if the log up to the gid was discarded,
 * if the gid's log session has ended, or if a proxy lost that log after the storage released it. In
 * addition, no server may still be sending or receiving the log. The servers are queried in data
 * flow order, so any data in transit has reached an archive by the time the archives are queried:
 *
 * <pre>
 *   storage:  is no longer sending that log; if it was sent, is running no operation that could
 *             produce an image
 *   proxies:  all answered; none is receiving the volume's log or holds a diff for an archive
 *   archives: if the log was sent, all answered and none is receiving an image;
 *             none has the point                                             ({@link PointActivitiesImpl})
 * </pre>
 *
 * <p>A server that does not answer may have the log, so nothing counts as lost yet.
 */
final class LostLogDetector {
  private final ActivityRpcClient calls;
  private final AwaitedPoint point;

  LostLogDetector(ActivityRpcClient calls, AwaitedPoint point) {
    this.calls = calls;
    this.point = point;
  }

  /**
   * Why the point can never exist; empty if it may still arrive. Assumes that no archive has it.
   */
  Optional<ErrorInfo> detect() {
    if (point.storage().isEmpty()) return Optional.empty();
    try {
      Reply.VolumeInfo storage = info(point.storage().get()).orElse(null);
      if (storage == null || storage.log().isEmpty()) return Optional.empty();
      Reply.LogInfo log = storage.log().get();
      boolean sent = !isGone(log);
      if (sent && !isReleased(log) || isInTransit(log)) return Optional.empty();
      if (sent && (!storage.running().isEmpty() || isImagePending())) return Optional.empty();
      return Optional.of(lostError(log));
    } catch (ApplicationFailure e) {
      return Optional.empty();
    }
  }

  private Optional<Reply.VolumeInfo> info(String server) {
    return calls
        .call(server, new Command.ListVolumes(point.volume()), Reply.Volumes.class)
        .find(point.volume());
  }

  /**
   * Whether the storage no longer has the log up to the gid: it keeps no log at all, or its log
   * starts with a later session.
   */
  private boolean isGone(Reply.LogInfo log) {
    return !log.protectedNow() || log.firstGid().orElse(0L) > point.gid();
  }

  private boolean isReleased(Reply.LogInfo log) {
    return log.shipping()
        .flatMap(Reply.ShippingInfo::releasedGid)
        .filter(gid -> gid >= point.gid())
        .isPresent();
  }

  /** Existing diffs can still turn an image transfer begun before the gid into the point. */
  private boolean isImagePending() {
    return !point.archives().stream()
        .allMatch(archive ->
            info(archive)
                .flatMap(Reply.VolumeInfo::diffChainInfo)
                .filter(chain -> !chain.imageComing())
                .isPresent());
  }

  private boolean isInTransit(Reply.LogInfo log) {
    return calls.fetchCatalog().servers(Role.PROXY).stream()
        .map(ServerRecord::name)
        .flatMap(proxy -> info(proxy).flatMap(Reply.VolumeInfo::spool).stream())
        .anyMatch(spool -> isReceiving(spool, log) || isWaitedFor(spool));
  }

  /**
   * Whether the proxy is receiving the log of an earlier session. The current session started after
   * the gid, so its log does not help.
   */
  private static boolean isReceiving(Reply.SpoolInfo spool, Reply.LogInfo log) {
    return spool
        .receivingSession()
        .filter(session -> !log.protectedNow() || session != log.session())
        .isPresent();
  }

  private boolean isWaitedFor(Reply.SpoolInfo spool) {
    return spool.deliveries().stream()
        .anyMatch(
            delivery -> point.archives().contains(delivery.archive()) && delivery.diffs() > 0);
  }

  private ErrorInfo lostError(Reply.LogInfo log) {
    ErrorInfo never =
        ErrorInfo.of(
                ErrorCode.NEVER_RESTORABLE,
                "gid %d of %s can never become restorable".formatted(point.gid(), point.volume()))
            .attempted(
                "wait until %s can restore the point"
                    .formatted(String.join(" or ", point.archives())));
    Optional<Long> later = laterGid();
    if (later.isEmpty())
      return never
          .found(describeLoss(log) + ", and no proxy has a copy")
          .next("backstay backup full " + point.volume());
    return never
        .found(
            "the point lies in a gap that a later backup has closed; gid %d is restorable"
                .formatted(later.get()))
        .next("backstay snapshot take " + point.volume());
  }

  /** The newest restorable gid, if a reachable archive has a point newer than the awaited gid. */
  private Optional<Long> laterGid() {
    return calls
        .callAllReachable(
            point.archives(), new Command.ListVolumes(point.volume()), Reply.Volumes.class)
        .values()
        .stream()
        .flatMap(all -> all.find(point.volume()).flatMap(Reply.VolumeInfo::newestPoint).stream())
        .map(Point::gid)
        .filter(gid -> gid > point.gid())
        .max(Long::compare);
  }

  private String describeLoss(Reply.LogInfo log) {
    if (!isGone(log))
      return "the log up to gid %d was sent and then discarded"
          .formatted(log.shipping().orElseThrow().releasedGid().orElseThrow());
    if (log.discarded().isPresent())
      return "the log%s filled up and was discarded at %s"
          .formatted(
              log.discardedFrom().map(" from lsid %d on"::formatted).orElse(""),
              log.discarded().get());
    return "the log of the point's session was discarded, and session %d began%s"
        .formatted(log.session(), log.firstGid().map(" with gid %d"::formatted).orElse(""));
  }
}
