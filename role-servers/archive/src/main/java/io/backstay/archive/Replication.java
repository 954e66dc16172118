package io.backstay.archive;

import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.Diffs;
import io.backstay.archive.diffs.KeptDiff;
import io.backstay.archive.diffs.Span;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.points.ImageChain;
import io.backstay.archive.points.Recipe;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.archive.retention.MergePlan;
import io.backstay.chain.Snap;
import io.backstay.diff.CorruptDiffException;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.model.Work;
import io.backstay.model.WorkResult.Replicated;
import io.backstay.model.WorkResult.Way;
import io.backstay.pool.NoRedundancyException;
import io.backstay.seam.ChangeStamp;
import io.backstay.seam.NoSpaceException;
import io.backstay.transfer.ImageSender;
import io.backstay.transfer.Pace;
import io.backstay.transfer.WdiffTransfer;
import io.backstay.volume.RunningOperation;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Channel;
import io.backstay.wire.Command.ListPoints;
import io.backstay.wire.Comparison;
import io.backstay.wire.Frame;
import io.backstay.wire.FrameCodec;
import io.backstay.wire.ImageSource;
import io.backstay.wire.Message;
import io.backstay.wire.Message.WdiffVerdict;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongPredicate;

/**
 * One attempt at a replication. It repeats these steps until the other archive has the point (rule
 * R1):
 *
 * <pre>
 *   the other archive has no point                   send the oldest or the newest point in full
 *   diffs continue from the newest common point       send these diffs, merged if requested
 *   no such diffs, or they did not help              send the differences from its newest point to
 *                                                    the next one, from which diffs may continue
 *   that happens several times                     ... to the newest point
 * </pre>
 */
final class Replication {
  /** A detour sends a point by comparing checksums, which reads the whole volume. */
  private static final int DETOURS_MAX = 3;

  /** Number of points in the first page when searching for a shared point. */
  private static final int FIRST_PAGE = 16;

  private final ReplicateWork at;
  private final RunningOperation operation;
  private final Work.Replicate work;
  private final String volume;
  private final boolean isDamaged;
  private final Set<Long> tried = new HashSet<>();
  private Way way = Way.NOTHING;

  /** Number of times that sending diffs failed to produce a newer point at the other archive. */
  private int fruitless;

  /**
   * @param isDamaged whether older points may be unreadable, in which case only the newest is
   *     copied
   */
  Replication(
      ReplicateWork at, RunningOperation operation, Work.Replicate work, boolean isDamaged) {
    this.at = at;
    this.operation = operation;
    this.work = work;
    this.volume = operation.volume();
    this.isDamaged = isDamaged;
  }

  Replicated upTo(long gid) throws RefusedException, IOException, InterruptedException {
    Optional<Integer> before = Optional.empty();
    while (true) {
      operation.checkpoint();
      operation.step("comparing points with " + work.archive(), 0);
      Reply.Points theirs = ask(new ListPoints(volume, 0, 1));
      int count = theirs.count().orElse(0);
      if (before.isEmpty()) before = Optional.of(count);
      RestorablePoints mine = at.points().of(volume);
      Optional<Point> shared = newestShared(mine);
      // A later point is good enough: once the other archive has made a newer backup of its own, it
      // can no longer accept the requested point.
      if (shared.isPresent() && shared.get().gid() >= gid)
        return new Replicated(
            way,
            firstShared(mine, gid).orElse(shared.get()).gid(),
            Math.max(0, count - before.get()),
            operation.bytesSent(),
            operation.seconds());
      step(mine, theirs.points(), shared, gid);
    }
  }

  /**
   * @param theirs the newest point of the other archive, if it has one
   */
  private void step(RestorablePoints mine, List<Point> theirs, Optional<Point> shared, long gid)
      throws RefusedException, IOException, InterruptedException {
    // Hold the shared point before sending anything, so that an interrupted attempt can be resumed
    // (rule R3).
    if (shared.isPresent()) at.keepShared(volume, work.archive(), shared.get().gid());
    if (theirs.isEmpty()) {
      Point first = next(mine, -1, gid).orElseThrow();
      at.keepShared(volume, work.archive(), first.gid());
      send(first, Way.FULL);
      return;
    }
    boolean isNew = shared.isPresent() && tried.add(shared.get().gid());
    Diffs diffs = isNew && !isDamaged ? leading(shared.get().gid(), gid) : Diffs.NONE;
    if (!diffs.isEmpty() && send(diffs)) return;
    if (!isNew || !diffs.isEmpty()) fruitless++;
    long newest = theirs.getLast().gid();
    send(next(mine, newest, gid).orElseThrow(() -> diverged(newest)), Way.BRIDGE);
  }

  /** The oldest point past gid {@code behind}. Skipping ahead starts at gid {@code wanted}. */
  private Optional<Point> next(RestorablePoints mine, long behind, long wanted) {
    boolean isStraight = work.newestOnly() || isDamaged || fruitless > DETOURS_MAX;
    return mine.between(Math.max(behind + 1, isStraight ? wanted : 0), Long.MAX_VALUE).stream()
        .findFirst();
  }

  private RefusedException diverged(long newest) {
    return new RefusedException(
        Refusal.of(
                RefusalCode.WRONG_STATE,
                "the destination archive has points that this archive lacks")
            .attempted("replicate %s to %s".formatted(volume, work.archive()))
            .found("the destination's newest point has gid %d".formatted(newest))
            .next("replicate from the archive with the newest points"));
  }

  /** The newest point that both archives have. This is usually the other archive's newest point. */
  private Optional<Point> newestShared(RestorablePoints mine)
      throws RefusedException, IOException, InterruptedException {
    if (mine.newest().isEmpty()) return Optional.empty();
    long oldest = mine.points().getFirst().gid();
    long upTo = mine.newest().get().gid();
    for (int most = FIRST_PAGE; ; most = ListPoints.POINTS_MAX) {
      Reply.Points page = ask(new ListPoints(volume, oldest, most).upTo(upTo));
      Optional<Point> found = shared(mine, page.points()).reversed().stream().findFirst();
      if (found.isPresent() || !page.more()) return found;
      upTo = page.points().getFirst().gid() - 1;
      operation.checkpoint();
    }
  }

  private Optional<Point> firstShared(RestorablePoints mine, long fromGid)
      throws RefusedException, IOException, InterruptedException {
    return shared(mine, ask(new ListPoints(volume, fromGid, 0)).points()).stream().findFirst();
  }

  /** Gid and time together identify a point across archives. */
  private static List<Point> shared(RestorablePoints mine, List<Point> theirs) {
    List<Point> points = mine.points();
    return theirs.stream()
        .filter(one -> one.clean() && mine.has(one.gid()))
        .filter(one -> points.get(mine.before(one.gid())).time().equals(one.time()))
        .toList();
  }

  private Reply.Points ask(ListPoints which)
      throws RefusedException, IOException, InterruptedException {
    return switch (at.parts().servers().call(work.archive(), which)) {
      case Reply.Points page -> page;
      case Reply.Refused refused -> throw new RefusedException(refused.refusal());
      case Reply other ->
          throw new IOException("unexpected reply to a request for points: " + other.words());
    };
  }

  // ---- diffs

  /**
   * The diffs that lead from point {@code from} towards {@code to}, but not beyond. The list stops
   * at any gap, even if a full backup has since closed that gap.
   */
  private Diffs leading(long from, long to) throws IOException {
    Diffs furthest = Diffs.NONE;
    long reached = from;
    for (ImageChain chain : at.points().of(volume).chains()) {
      Snap here = Snap.clean(from);
      Diffs diffs = chain.kept().chain(here, to);
      int count = 0;
      // Check only the last state of each span: if any state in a span is clean, so is the last.
      for (Span span : diffs.spans()) {
        here = Diffs.reaches(here, span);
        count += span.size();
        if (!here.isClean() || here.begin() <= reached) continue;
        reached = here.begin();
        furthest = diffs.subList(0, count);
      }
    }
    return furthest;
  }

  /** Returns whether the other archive accepted all the diffs. */
  private boolean send(Diffs diffs) throws RefusedException, IOException, InterruptedException {
    way = way.compareTo(Way.DIFFS) < 0 ? Way.DIFFS : way;
    Optional<DiffStore.Pin> pinned = at.histories().of(volume).pin(diffs);
    if (pinned.isEmpty()) return false;
    operation.step("sending %d diffs to %s".formatted(diffs.size(), work.archive()), diffs.bytes());
    operation.beginAt(0);
    try (DiffStore.Pin pin = pinned.get();
        Channel channel = at.parts().dial(work.archive())) {
      operation.whenStopped(channel);
      begin(channel);
      WdiffTransfer transfer =
          new WdiffTransfer(
              channel,
              at.parts().pool(),
              new Pace(at.parts().time(), work.bytesPerSecondMax()),
              () -> false);
      long done = 0;
      LongPredicate stays = stays();
      for (int sent = 0; sent < diffs.size(); ) {
        List<KeptDiff> group = MergePlan.group(diffs, sent, stays);
        sent += group.size();
        if (group.size() > 1 && sendFolded(transfer, group, done)) {
          done += group.stream().mapToLong(KeptDiff::fileBytes).sum();
          continue;
        }
        for (KeptDiff diff : group) {
          done += diff.fileBytes();
          if (!offer(transfer, pin.sidecar(diff), () -> pin.open(diff), done)) return false;
        }
      }
      return true;
    }
  }

  /** Selects the points to send. The diffs between these points are merged (rule R2). */
  private LongPredicate stays() throws IOException {
    return work.merge() ? at.merges().stays(at.locks().noted(at.store().get(volume))) : _ -> true;
  }

  /** Sends the group as one merged diff. Returns false if the diffs must be sent one by one. */
  private boolean sendFolded(WdiffTransfer transfer, List<KeptDiff> group, long done)
      throws RefusedException, IOException, InterruptedException {
    long bytes = group.stream().mapToLong(KeptDiff::fileBytes).sum();
    long upTo = done + bytes;
    try {
      at.store().directory(volume).requireRoom(bytes);
      return at.merges()
          .merging(volume)
          .merge(group, operation, (draft, sidecar) -> offer(transfer, sidecar, draft::open, upTo));
    } catch (NoSpaceException | NoRedundancyException e) {
      // The merged diff cannot be stored here now.
      return false;
    }
  }

  /** Returns false if the other archive has conflicting points or cannot receive the diff. */
  private boolean offer(
      WdiffTransfer transfer, DiffSidecar sidecar, WdiffTransfer.File file, long upTo)
      throws RefusedException, IOException, InterruptedException {
    operation.checkpoint();
    // The sidecar must fit into one message.
    if (sidecar.encode().length > FrameCodec.HEAD_BYTES_MAX * 3 / 4) return false;
    WdiffVerdict verdict = transfer.offer(sidecar, file);
    // The data may have been corrupted in transit, so retry once.
    if (verdict.verdict() == WdiffVerdict.Verdict.DAMAGED) verdict = transfer.offer(sidecar, file);
    switch (verdict.verdict()) {
      case HAVE_IT -> {}
      case CLOSED_SESSION, GID_CONFLICT -> {
        return false;
      }
      case DAMAGED ->
          throw new CorruptDiffException(
              "%s is damaged: %s".formatted(sidecar.diff(true), verdict.found()));
      default ->
          throw new IOException(
              "%s rejected %s: %s"
                  .formatted(work.archive(), sidecar.diff(true), verdict.verdict().word()));
    }
    operation.moved(upTo, sidecar.fileBytes());
    operation.durable(upTo);
    return true;
  }

  private void begin(Channel channel) throws RefusedException, IOException, InterruptedException {
    Signed signed =
        at.store().get(volume).signed().orElseThrow(() -> new IOException("it was cleared"));
    channel.send(Frame.of(new Message.OpenWdiffs(signed)));
    switch (channel.receive().message()) {
      case Message.WdiffsReady(Optional<Signed> newer) -> {
        if (newer.isEmpty()) return;
        ProtectionRecord record = at.parts().records().check(newer.get());
        at.store().update(volume, before -> before.under(newer.get(), record));
      }
      case Message.Answer(Reply.Refused refused) -> throw new RefusedException(refused.refusal());
      case Message other ->
          throw new IOException("unexpected reply to an offer of diffs: " + other.words());
    }
  }

  // ---- images

  /** Sends a point in full, or only what differs from the other archive's newest point. */
  private void send(Point point, Way by)
      throws RefusedException, IOException, InterruptedException {
    way = way.compareTo(by) < 0 ? by : way;
    String to = work.archive();
    operation.step("connecting to " + to, point.sizeBytes());
    // A merge or retention may have removed the point since the comparison.
    Recipe recipe =
        at.points()
            .of(volume)
            .recipe(point.gid())
            .orElseThrow(() -> new IOException("point %d was just removed".formatted(point.gid())));
    Message.LogOrigin origin = new Message.LogOrigin(recipe.session(), recipe.end());
    try (PointImage image = at.points().open(volume, point.gid());
        Channel channel = at.parts().dial(to)) {
      operation.whenStopped(channel);
      channel.send(
          Frame.of(
              new Message.OpenImage(
                  "%s/%d".formatted(operation.operation(), point.gid()),
                  volume,
                  0,
                  point.sizeBytes(),
                  new ChangeStamp("point %d of %s".formatted(point.gid(), point.time())),
                  new ImageSource.Replica(
                      origin, point, by == Way.FULL ? work.seed() : Optional.empty()),
                  by == Way.BRIDGE
                      ? Optional.of(new Comparison(Optional.of(Long.MAX_VALUE)))
                      : Optional.empty())));
      Message.ImageResume resume =
          switch (channel.receive().message()) {
            case Message.ImageResume answer -> answer;
            case Message.Answer(Reply.Refused(Refusal refusal, _))
                when refusal.code() == RefusalCode.ALREADY_RUNNING ->
                throw new IOException(
                    "%s: %s"
                        .formatted(
                            to, refusal.message())); // retry when that operation has finished
            case Message.Answer(Reply.Refused refused) ->
                throw new RefusedException(refused.refusal());
            case Message other ->
                throw new IOException("%s answered %s".formatted(to, other.words()));
          };
      if (resume.committed().isPresent()) return;
      operation.step("sending point %d to %s".formatted(point.gid(), to), point.sizeBytes());
      operation.beginAt(resume.offset());
      new ImageSender(
              at.parts().time(), at.parts().pool(), image, operation, work.bytesPerSecondMax())
          .send(
              channel,
              resume,
              () ->
                  new Message.ImageEnd(
                      point.proof(),
                      operation.bytesSent(),
                      operation.bytesResent(),
                      Optional.of(origin.begin())));
    }
  }
}
