package io.backstay.archive;

import io.backstay.chain.Diff;
import io.backstay.chain.DiffChain;
import io.backstay.chain.Snap;
import io.backstay.diff.CorruptDiffException;
import io.backstay.history.DiffStore;
import io.backstay.history.KeptDiff;
import io.backstay.images.PointImage;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.model.Work;
import io.backstay.model.WorkResult.Replicated;
import io.backstay.model.WorkResult.Way;
import io.backstay.points.ImageChain;
import io.backstay.points.Recipe;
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
import io.backstay.wire.Message;
import io.backstay.wire.Message.WdiffVerdict;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * One attempt at a replication. It repeats these steps until the other archive has the point (rule
 * R1):
 *
 * <pre>
 *   the other archive has no point                   send the oldest or the newest point as a whole
 *   diffs continue from the newest common point       send these diffs, merged if requested
 *   no such diffs, or they did not help              send the differences from its newest point to
 *                                                    the next one, from where diffs may continue
 *   that happens again and again                     ... to the newest point
 * </pre>
 */
final class Replication {
  /** Each of these steps compares a point, which means that the whole volume is read. */
  private static final int DETOURS_MAX = 3;

  private final ReplicateWork at;
  private final RunningOperation operation;
  private final Work.Replicate work;
  private final String volume;
  private final boolean isDamaged;
  private final Set<Long> tried = new HashSet<>();
  private Way way = Way.NOTHING;

  /** Number of times that diffs were sent although the other archive got no later point by them. */
  private int fruitless;

  /**
   * @param isDamaged whether older points may not be readable: then only the newest one is copied
   */
  Replication(
      ReplicateWork at, RunningOperation operation, Work.Replicate work, boolean isDamaged) {
    this.at = at;
    this.operation = operation;
    this.work = work;
    this.volume = operation.volume();
    this.isDamaged = isDamaged;
  }

  /** Identifies a point at all archives. */
  private record Mark(long gid, Instant time) {
    static Mark of(Point point) {
      return new Mark(point.gid(), point.time());
    }
  }

  Replicated upTo(long gid) throws RefusedException, IOException, InterruptedException {
    Set<Mark> before = null;
    while (true) {
      operation.checkpoint();
      List<Point> theirs = theirs();
      Set<Mark> marks = theirs.stream().map(Mark::of).collect(Collectors.toSet());
      if (before == null) before = marks;
      List<Point> mine = at.points().of(volume).points();
      // A later point is enough: after a backup of its own, the other archive cannot get this one.
      Optional<Point> reached =
          mine.stream().filter(one -> one.gid() >= gid && marks.contains(Mark.of(one))).findFirst();
      if (reached.isPresent()) {
        int more = marks.size() - before.size();
        return new Replicated(
            way,
            reached.get().gid(),
            Math.max(0, more),
            operation.bytesSent(),
            operation.seconds());
      }
      step(mine, theirs, marks, gid);
    }
  }

  private void step(List<Point> mine, List<Point> theirs, Set<Mark> marks, long gid)
      throws RefusedException, IOException, InterruptedException {
    Optional<Point> shared =
        mine.stream().filter(one -> marks.contains(Mark.of(one))).reduce((one, later) -> later);
    // Hold it before anything is sent, so that the next attempt can continue after an interruption
    // (rule R3).
    if (shared.isPresent()) at.keepShared(volume, work.archive(), shared.get().gid());
    if (theirs.isEmpty()) {
      Point first = next(mine, -1, gid).orElseThrow();
      at.keepShared(volume, work.archive(), first.gid());
      send(first, Way.FULL);
      return;
    }
    boolean isNew = shared.isPresent() && tried.add(shared.get().gid());
    List<KeptDiff> diffs = isNew && !isDamaged ? leading(shared.get().gid(), gid) : List.of();
    if (!diffs.isEmpty() && send(diffs)) return;
    if (!isNew || !diffs.isEmpty()) fruitless++;
    long newest = theirs.getLast().gid();
    send(next(mine, newest, gid).orElseThrow(() -> diverged(newest)), Way.BRIDGE);
  }

  /** The oldest point after that gid, or the wanted point if intermediate points are skipped. */
  private Optional<Point> next(List<Point> mine, long behind, long wanted) {
    boolean isStraight = work.newestOnly() || isDamaged || fruitless > DETOURS_MAX;
    return mine.stream()
        .filter(one -> one.gid() > behind && (!isStraight || one.gid() >= wanted))
        .findFirst();
  }

  private RefusedException diverged(long newest) {
    return new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "the other archive has points that are not here")
            .attempted("replicate %s to %s".formatted(volume, work.archive()))
            .found("its newest one has gid %d".formatted(newest))
            .next("replicate from the archive with the newest points"));
  }

  /** All restorable points of the other archive, oldest first. */
  private List<Point> theirs() throws RefusedException, IOException, InterruptedException {
    operation.step("comparing points with " + work.archive(), 0);
    List<Point> points = new ArrayList<>();
    Optional<ListPoints> ask = Optional.of(new ListPoints(volume));
    while (ask.isPresent()) {
      switch (at.parts().servers().call(work.archive(), ask.get())) {
        case Reply.Points page -> {
          page.points().stream().filter(Point::clean).forEach(points::add);
          ask = ask.get().next(page);
        }
        case Reply.Refused refused -> throw new RefusedException(refused.refusal());
        case Reply other ->
            throw new IOException("a request for points was answered with " + other);
      }
    }
    return points;
  }

  // ---- diffs

  /**
   * The diffs that follow a point, at most up to another one. They end before a gap that a full
   * backup has closed.
   */
  private List<KeptDiff> leading(long from, long to) throws IOException {
    List<KeptDiff> furthest = List.of();
    long reached = from;
    for (ImageChain chain : at.points().of(volume).chains()) {
      Map<Diff, KeptDiff> byDiff =
          chain.kept().stream()
              .collect(Collectors.toMap(KeptDiff::diff, Function.identity(), (one, _) -> one));
      Snap here = Snap.clean(from);
      List<Diff> diffs = DiffChain.chainWithin(here, byDiff.keySet(), to);
      for (int i = 0; i < diffs.size(); i++) {
        here = DiffChain.apply(here, diffs.get(i));
        if (!here.isClean() || here.begin() <= reached) continue;
        reached = here.begin();
        furthest = diffs.subList(0, i + 1).stream().map(byDiff::get).toList();
      }
    }
    return furthest;
  }

  /** Returns whether the other archive accepted all of them. */
  private boolean send(List<KeptDiff> diffs)
      throws RefusedException, IOException, InterruptedException {
    way = way.compareTo(Way.DIFFS) < 0 ? Way.DIFFS : way;
    Optional<DiffStore.Pin> pinned = at.histories().of(volume).pin(diffs);
    if (pinned.isEmpty()) return false;
    operation.step(
        "sending %d diffs to %s".formatted(diffs.size(), work.archive()),
        diffs.stream().mapToLong(KeptDiff::fileBytes).sum());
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
      for (List<KeptDiff> group : groups(diffs)) {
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

  /**
   * Groups of neighbouring diffs between which no point is needed at the other archive (rule R2).
   */
  private List<List<KeptDiff>> groups(List<KeptDiff> diffs) throws IOException {
    return work.merge()
        ? at.merges().groups(at.locks().noted(at.store().get(volume)), diffs)
        : diffs.stream().map(List::of).toList();
  }

  /**
   * Sends the group as one merged diff. If this returns false, the diffs have to be sent one by
   * one.
   */
  private boolean sendFolded(WdiffTransfer transfer, List<KeptDiff> group, long done)
      throws RefusedException, IOException, InterruptedException {
    long bytes = group.stream().mapToLong(KeptDiff::fileBytes).sum();
    long upTo = done + bytes;
    try {
      at.store().directory(volume).requireRoom(bytes);
      return at.merges()
          .merging(volume)
          .merge(group, operation, (draft, sidecar) -> offer(transfer, sidecar, draft::open, upTo));
    } catch (NoSpaceException e) {
      // No room here for the merged diff.
      return false;
    }
  }

  /** Returns false if the other archive has other points in that place. */
  private boolean offer(
      WdiffTransfer transfer, DiffSidecar sidecar, WdiffTransfer.File file, long upTo)
      throws RefusedException, IOException, InterruptedException {
    operation.checkpoint();
    WdiffVerdict verdict = transfer.offer(sidecar, file);
    // The first damage may come from the network, so try once more.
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
              "%s does not accept %s: %s"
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
      case Message other -> throw new IOException("an offer of diffs was answered with " + other);
    }
  }

  // ---- images

  /** Sends a point: all of it, or only the differences from the newest point there. */
  private void send(Point point, Way by)
      throws RefusedException, IOException, InterruptedException {
    way = way.compareTo(by) < 0 ? by : way;
    String to = work.archive();
    operation.step("connecting to " + to, point.sizeBytes());
    // A merge or the retention may have removed it since the points were compared.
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
                  Optional.of(origin),
                  by == Way.BRIDGE
                      ? Optional.of(new Comparison(Optional.of(Long.MAX_VALUE)))
                      : Optional.empty(),
                  Optional.of(point),
                  by == Way.FULL ? work.seed() : Optional.empty())));
      Message.ImageResume resume =
          switch (channel.receive().message()) {
            case Message.ImageResume answer -> answer;
            case Message.Answer(Reply.Refused(Refusal refusal, _))
                when refusal.code() == RefusalCode.ALREADY_RUNNING ->
                throw new IOException(
                    "%s: %s"
                        .formatted(
                            to, refusal.message())); // try again when that operation has ended
            case Message.Answer(Reply.Refused refused) ->
                throw new RefusedException(refused.refusal());
            case Message other -> throw new IOException("%s answered %s".formatted(to, other));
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
