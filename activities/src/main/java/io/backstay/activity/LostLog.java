package io.backstay.activity;

import io.backstay.activity.PointActivities.Awaited;
import io.backstay.model.Point;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.temporal.failure.ApplicationFailure;
import java.util.Optional;

/**
 * Decides if a gid can never become a point any more. This is so if the log up to the gid was
 * discarded (rule L6), if its session has ended (rule M2), or if a proxy has lost it after the
 * storage released it (rule X1), and no server is still sending or receiving it. The servers are
 * asked in the order of the data's way. So data that were in transfer have reached an archive when
 * the archives are asked last:
 *
 * <pre>
 *   storage:  sends no more of that log; where that was sent, no operation runs, of which an image
 *             may come
 *   proxies:  all of them were heard, none takes a log of that volume, none has a diff for an archive
 *   archives: where that log was sent all of them were heard, no image is on its way in
 *             have no such point                                             ({@link PointCalls})
 * </pre>
 *
 * <p>A server that does not answer may have the log: then nothing is lost yet.
 */
final class LostLog {
  private final ServerCalls calls;
  private final Awaited point;

  LostLog(ServerCalls calls, Awaited point) {
    this.calls = calls;
    this.point = point;
  }

  /**
   * The reason why the point can never exist, if no archive has it now; empty while it is still
   * possible.
   */
  Optional<Refusal> evidence() {
    if (point.storage().isEmpty()) return Optional.empty();
    try {
      Reply.VolumeFacts storage = facts(point.storage().get()).orElse(null);
      if (storage == null || storage.log().isEmpty()) return Optional.empty();
      Reply.LogFacts log = storage.log().get();
      boolean sent = !isGone(log);
      if (sent && !isLetGo(log) || isOnItsWay(log)) return Optional.empty();
      if (sent && (!storage.running().isEmpty() || isImageComing())) return Optional.empty();
      return Optional.of(refusal(log));
    } catch (ApplicationFailure e) {
      return Optional.empty();
    }
  }

  private Optional<Reply.VolumeFacts> facts(String server) {
    return calls
        .ask(server, new Command.ListVolumes(point.volume()), Reply.Volumes.class)
        .find(point.volume());
  }

  /**
   * Whether the storage has no log up to the gid any more: either it keeps none, or its log begins
   * with a later session.
   */
  private boolean isGone(Reply.LogFacts log) {
    return !log.protectedNow() || log.firstGid().orElse(0L) > point.gid();
  }

  private boolean isLetGo(Reply.LogFacts log) {
    return log.shipping()
        .flatMap(Reply.ShippingFacts::letGoGid)
        .filter(gid -> gid >= point.gid())
        .isPresent();
  }

  /**
   * An image that began before the gid can make it a point, together with diffs that are already
   * there.
   */
  private boolean isImageComing() {
    return !point.archives().stream()
        .allMatch(archive ->
            facts(archive)
                .flatMap(Reply.VolumeFacts::chain)
                .filter(chain -> !chain.imageComing())
                .isPresent());
  }

  private boolean isOnItsWay(Reply.LogFacts log) {
    return calls.catalog().servers(Role.PROXY).stream()
        .map(ServerRecord::name)
        .flatMap(proxy -> facts(proxy).flatMap(Reply.VolumeFacts::spool).stream())
        .anyMatch(spool -> isTaking(spool, log) || isWaitedFor(spool));
  }

  /**
   * Whether the proxy is receiving log of a former session. The current session began after the
   * gid, so its log does not help.
   */
  private static boolean isTaking(Reply.SpoolFacts spool, Reply.LogFacts log) {
    return spool
        .taking()
        .filter(session -> !log.protectedNow() || session != log.session())
        .isPresent();
  }

  private boolean isWaitedFor(Reply.SpoolFacts spool) {
    return spool.deliveries().stream()
        .anyMatch(one -> point.archives().contains(one.archive()) && one.diffs() > 0);
  }

  private Refusal refusal(Reply.LogFacts log) {
    Refusal never =
        Refusal.of(
                RefusalCode.NEVER_RESTORABLE,
                "gid %d of %s can never become restorable".formatted(point.gid(), point.volume()))
            .attempted(
                "wait until %s can restore it".formatted(String.join(" or ", point.archives())));
    Optional<Long> later = laterGid();
    if (later.isEmpty())
      return never
          .found(found(log) + ", and no proxy has it")
          .next("backstay backup full " + point.volume());
    return never
        .found(
            "it lies in a gap that a backup has closed since; gid %d is restorable"
                .formatted(later.get()))
        .next("backstay snapshot take " + point.volume());
  }

  /** The newest restorable gid, if any reachable archive has a point after the awaited one. */
  private Optional<Long> laterGid() {
    return calls
        .askThoseThere(
            point.archives(), new Command.ListVolumes(point.volume()), Reply.Volumes.class)
        .values()
        .stream()
        .flatMap(all -> all.find(point.volume()).flatMap(Reply.VolumeFacts::newest).stream())
        .map(Point::gid)
        .filter(gid -> gid > point.gid())
        .max(Long::compare);
  }

  private String found(Reply.LogFacts log) {
    if (!isGone(log))
      return "the log up to gid %d was sent and then discarded"
          .formatted(log.shipping().orElseThrow().letGoGid().orElseThrow());
    if (log.givenUp().isPresent())
      return "the log%s was discarded at %s, when it was full"
          .formatted(
              log.givenUpFrom().map(" from lsid %d on"::formatted).orElse(""), log.givenUp().get());
    return "the log of its session was discarded, and session %d began%s"
        .formatted(log.session(), log.firstGid().map(" with gid %d"::formatted).orElse(""));
  }
}
