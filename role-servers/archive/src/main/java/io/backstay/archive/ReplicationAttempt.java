package io.backstay.archive;

import io.backstay.archive.diffs.BundlePlan;
import io.backstay.archive.diffs.DiffList;
import io.backstay.archive.diffs.DiffListSpan;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.StoredDiff;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.points.ImageChain;
import io.backstay.archive.points.PointRecipe;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.archive.retention.MergePlanner;
import io.backstay.chain.Snap;
import io.backstay.diff.CorruptDiffException;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Point;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult.Replicated;
import io.backstay.model.WorkResult.ReplicationMethod;
import io.backstay.operation.RunningOperation;
import io.backstay.platform.ChangeStamp;
import io.backstay.platform.NoSpaceException;
import io.backstay.pool.NoRedundancyException;
import io.backstay.transfer.ImageSender;
import io.backstay.transfer.RateLimiter;
import io.backstay.transfer.WdiffStreamSender;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Channel;
import io.backstay.wire.Command.ListPoints;
import io.backstay.wire.Frame;
import io.backstay.wire.FrameCodec;
import io.backstay.wire.HashBackupLogStatus;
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
 * One attempt at a replication. It repeats these steps until the other archive has the point:
 *
 * <pre>
 *   the other archive has no point                   send the oldest or the newest point in full
 *   diffs continue from the newest common point       send these diffs, merged if requested
 *   no such diffs, or they did not help              send the differences from its newest point to
 *                                                    the next one, from which diffs may continue
 *   that happens several times                     ... to the newest point
 * </pre>
 */
final class ReplicationAttempt {
  /** A detour sends a point by comparing checksums, which reads the whole volume. */
  private static final int DETOURS_MAX = 3;

  /** Number of points in the first page when searching for a shared point. */
  private static final int FIRST_PAGE = 16;

  private final ReplicateTask owner;
  private final RunningOperation operation;
  private final Work.Replicate work;
  private final String volume;
  private final boolean isDamaged;
  private final Set<Long> tried = new HashSet<>();
  private ReplicationMethod transferKind = ReplicationMethod.NOTHING;

  /** Number of times that sending diffs failed to produce a newer point at the other archive. */
  private int stepsWithoutProgress;

  /**
   * @param isDamaged whether older points may be unreadable, in which case only the newest is
   *     copied
   */
  ReplicationAttempt(
      ReplicateTask owner, RunningOperation operation, Work.Replicate work, boolean isDamaged) {
    this.owner = owner;
    this.operation = operation;
    this.work = work;
    this.volume = operation.volume();
    this.isDamaged = isDamaged;
  }

  Replicated replicateUpTo(long gid) throws BackstayException, IOException, InterruptedException {
    Optional<Integer> before = Optional.empty();
    while (true) {
      operation.throwIfStopped();
      operation.setStep("comparing points with " + work.archive(), 0);
      Reply.Points remote = queryPoints(new ListPoints(volume, 0, 1));
      int count = remote.count().orElse(0);
      if (before.isEmpty()) before = Optional.of(count);
      RestorablePoints local = owner.points().restorablePoints(volume);
      Optional<Point> shared = newestCommonPoint(local);
      // A later point is good enough: once the other archive has made a newer backup of its own, it
      // can no longer accept the requested point.
      if (shared.isPresent() && shared.get().gid() >= gid)
        return new Replicated(
            transferKind,
            firstCommonPoint(local, gid).orElse(shared.get()).gid(),
            Math.max(0, count - before.get()),
            operation.bytesSent(),
            operation.elapsedSeconds());
      step(local, remote.points(), shared, gid);
    }
  }

  /**
   * @param remote the newest point of the other archive, if it has one
   */
  private void step(RestorablePoints local, List<Point> remote, Optional<Point> shared, long gid)
      throws BackstayException, IOException, InterruptedException {
    // Hold the shared point before sending anything, so that an interrupted attempt can be resumed.
    if (shared.isPresent()) owner.holdCommonPoint(volume, work.archive(), shared.get().gid());
    if (remote.isEmpty()) {
      Point first = next(local, -1, gid).orElseThrow();
      owner.holdCommonPoint(volume, work.archive(), first.gid());
      send(first, ReplicationMethod.FULL);
      return;
    }
    boolean isNew = shared.isPresent() && tried.add(shared.get().gid());
    DiffList diffs = isNew && !isDamaged ? longestChain(shared.get().gid(), gid) : DiffList.NONE;
    if (!diffs.isEmpty() && send(diffs)) return;
    if (!isNew || !diffs.isEmpty()) stepsWithoutProgress++;
    long newest = remote.getLast().gid();
    send(
        next(local, newest, gid).orElseThrow(() -> divergedError(newest)),
        ReplicationMethod.BRIDGE);
  }

  /** The oldest point past gid {@code behind}. Skipping ahead starts at gid {@code wanted}. */
  private Optional<Point> next(RestorablePoints local, long behind, long wanted) {
    boolean isStraight = work.newestOnly() || isDamaged || stepsWithoutProgress > DETOURS_MAX;
    return local.betweenGids(Math.max(behind + 1, isStraight ? wanted : 0), Long.MAX_VALUE).stream()
        .findFirst();
  }

  private BackstayException divergedError(long newest) {
    return ErrorCode.WRONG_STATE
        .exception("the destination archive has points that this archive lacks")
        .attempted("replicate %s to %s".formatted(volume, work.archive()))
        .found("the destination's newest point has gid %d".formatted(newest))
        .next("replicate from the archive with the newest points");
  }

  /** The newest point that both archives have. This is usually the other archive's newest point. */
  private Optional<Point> newestCommonPoint(RestorablePoints local)
      throws BackstayException, IOException, InterruptedException {
    if (local.newest().isEmpty()) return Optional.empty();
    long oldest = local.points().getFirst().gid();
    long upTo = local.newest().get().gid();
    for (int most = FIRST_PAGE; ; most = ListPoints.POINTS_MAX) {
      Reply.Points page = queryPoints(new ListPoints(volume, oldest, most).upToGid(upTo));
      Optional<Point> found = commonPoints(local, page.points()).reversed().stream().findFirst();
      if (found.isPresent() || !page.more()) return found;
      upTo = page.points().getFirst().gid() - 1;
      operation.throwIfStopped();
    }
  }

  private Optional<Point> firstCommonPoint(RestorablePoints local, long fromGid)
      throws BackstayException, IOException, InterruptedException {
    return commonPoints(local, queryPoints(new ListPoints(volume, fromGid, 0)).points()).stream()
        .findFirst();
  }

  /** Gid and time together identify a point across archives. */
  private static List<Point> commonPoints(RestorablePoints local, List<Point> remote) {
    List<Point> points = local.points();
    return remote.stream()
        .filter(point -> point.clean() && local.has(point.gid()))
        .filter(point -> points.get(local.countBefore(point.gid())).time().equals(point.time()))
        .toList();
  }

  private Reply.Points queryPoints(ListPoints which)
      throws BackstayException, IOException, InterruptedException {
    return switch (owner.context().servers().call(work.archive(), which)) {
      case Reply.Points page -> page;
      case Reply.Refused refused -> throw new BackstayException(refused.error());
      case Reply other ->
          throw new IOException("unexpected reply to a request for points: " + other.description());
    };
  }

  // ---- diffs

  /**
   * The diffs that lead from point {@code from} towards {@code to}, but not beyond. The list stops
   * at any gap, even if a full backup has since closed that gap.
   */
  private DiffList longestChain(long from, long to) throws IOException {
    DiffList furthest = DiffList.NONE;
    long reached = from;
    for (ImageChain chain : owner.points().restorablePoints(volume).chains()) {
      Snap here = Snap.clean(from);
      DiffList diffs = chain.branch().longestChain(here, to);
      int count = 0;
      // Check only the last state of each span: if any state in a span is clean, so is the last.
      for (DiffListSpan span : diffs.spans()) {
        here = DiffList.snapAfterApplying(here, span);
        count += span.size();
        if (!here.isClean() || here.begin() <= reached) continue;
        reached = here.begin();
        furthest = diffs.subList(0, count);
      }
    }
    return furthest;
  }

  /** Returns whether the other archive accepted all the diffs. */
  private boolean send(DiffList diffs) throws BackstayException, IOException, InterruptedException {
    transferKind =
        transferKind.compareTo(ReplicationMethod.DIFFS) < 0
            ? ReplicationMethod.DIFFS
            : transferKind;
    Optional<DiffStore.Pin> pinned = owner.diffStores().diffStore(volume).pin(diffs);
    if (pinned.isEmpty()) return false;
    operation.setStep(
        "sending %d diffs to %s".formatted(diffs.size(), work.archive()), diffs.bytes());
    operation.beginAttemptAtOffset(0);
    try (DiffStore.Pin pin = pinned.get();
        Channel channel = owner.context().dial(work.archive())) {
      operation.closeOnStop(channel);
      begin(channel);
      WdiffStreamSender transfer =
          new WdiffStreamSender(
              channel,
              owner.context().bufferPool(),
              new RateLimiter(owner.context().env(), work.bytesPerSecondMax()),
              () -> false);
      long done = 0;
      LongPredicate stays = retainedGids();
      for (int sent = 0; sent < diffs.size(); ) {
        List<StoredDiff> group = MergePlanner.mergeGroupFromIndex(diffs, sent, stays);
        boolean isSent;
        if (group.size() > 1) isSent = sendMerged(transfer, group, done);
        else {
          group = nextBatch(diffs, sent, stays);
          int stored = sendBatch(transfer, pin, group, done);
          isSent = stored > 0;
          if (isSent) group = group.subList(0, stored);
        }
        sent += group.size();
        if (isSent) {
          done += group.stream().mapToLong(StoredDiff::fileBytes).sum();
          continue;
        }
        for (StoredDiff diff : group) {
          done += diff.fileBytes();
          if (!offer(transfer, pin.readSidecar(diff), () -> pin.openDiff(diff), done)) return false;
        }
      }
      return true;
    }
  }

  /**
   * The diff at this index. If it is small, also the next small diffs that are not to be merged.
   */
  private List<StoredDiff> nextBatch(DiffList diffs, int first, LongPredicate stays) {
    int limit = Math.min(diffs.size(), first + owner.diffStores().diffsPerBundle());
    int end = first;
    while (end < limit
        && BundlePlan.isEligible(diffs.get(end))
        && MergePlanner.mergeGroupFromIndex(diffs, end, stays).size() == 1) end++;
    return diffs.subList(first, Math.max(end, first + 1));
  }

  /**
   * Sends the first diffs as one bundle, and returns their number: 0 if they must be sent one by
   * one. A few diffs are not worth a bundle; the other archive collects them into a full one later.
   */
  private int sendBatch(
      WdiffStreamSender transfer, DiffStore.Pin pin, List<StoredDiff> batch, long done)
      throws BackstayException, IOException, InterruptedException {
    operation.throwIfStopped();
    if (batch.size() < Math.max(2, owner.diffStores().diffsPerBundle() / 4)
        || !owner.batches().tryAcquire()) return 0;
    try {
      BundlePlan plan = new BundlePlan();
      for (StoredDiff diff : batch)
        if (!plan.add(pin.readSidecar(diff), diff.diff().mergeable())) break;
      if (plan.diffs().isEmpty()) return 0;
      WdiffVerdict verdict =
          transfer.offerAndSendBatch(
              plan.sidecars(), index -> () -> pin.openDiff(plan.diffs().get(index)));
      if (verdict.verdict() != WdiffVerdict.Verdict.HAVE_IT) return 0;
      operation.onTransferred(done + plan.wdiffBytes(), plan.wdiffBytes());
      operation.onDurable(done + plan.wdiffBytes());
      return plan.diffs().size();
    } finally {
      owner.batches().release();
    }
  }

  /** Selects the points to send. The diffs between these points are merged. */
  private LongPredicate retainedGids() throws IOException {
    return work.merge()
        ? owner
            .mergeWork()
            .retainedGids(owner.locks().metadataWithRequiredLocks(owner.store().get(volume)))
        : _ -> true;
  }

  /** Sends the group as one merged diff. Returns false if the diffs must be sent one by one. */
  private boolean sendMerged(WdiffStreamSender transfer, List<StoredDiff> group, long done)
      throws BackstayException, IOException, InterruptedException {
    long bytes = group.stream().mapToLong(StoredDiff::fileBytes).sum();
    long upTo = done + bytes;
    try {
      owner.store().ensureVolumeDirectory(volume).requireSpace(bytes);
      return owner
          .mergeWork()
          .merger(volume)
          .merge(
              group,
              operation,
              (draft, sidecar) -> offer(transfer, sidecar, draft::openFinishedForReading, upTo));
    } catch (NoSpaceException | NoRedundancyException e) {
      // The merged diff cannot be stored here now.
      return false;
    }
  }

  /** Returns false if the other archive has conflicting points or cannot receive the diff. */
  private boolean offer(
      WdiffStreamSender transfer,
      DiffSidecar sidecar,
      WdiffStreamSender.WdiffSupplier wdiffSupplier,
      long upTo)
      throws BackstayException, IOException, InterruptedException {
    operation.throwIfStopped();
    // The sidecar must fit into one message.
    if (sidecar.encode().length > FrameCodec.HEAD_BYTES_MAX * 3 / 4) return false;
    WdiffVerdict verdict = transfer.offerAndSend(sidecar, wdiffSupplier);
    // The data may have been corrupted in transit, so retry once.
    if (verdict.verdict() == WdiffVerdict.Verdict.DAMAGED)
      verdict = transfer.offerAndSend(sidecar, wdiffSupplier);
    switch (verdict.verdict()) {
      case HAVE_IT -> {}
      case CLOSED_SESSION, GID_CONFLICT -> {
        return false;
      }
      case DAMAGED ->
          throw new CorruptDiffException(
              "%s is damaged: %s".formatted(sidecar.toDiff(true), verdict.found()));
      default ->
          throw new IOException(
              "%s rejected %s: %s"
                  .formatted(
                      work.archive(), sidecar.toDiff(true), verdict.verdict().externalName()));
    }
    operation.onTransferred(upTo, sidecar.fileBytes());
    operation.onDurable(upTo);
    return true;
  }

  private void begin(Channel channel) throws BackstayException, IOException, InterruptedException {
    SignedContent signed =
        owner.store().get(volume).signed().orElseThrow(() -> new IOException("it was deleted"));
    Optional<SignedContent> newer = WdiffStreamSender.open(channel, signed);
    if (newer.isEmpty()) return;
    VolumeRecord record = owner.context().recordVerifier().verify(newer.get());
    owner.store().update(volume, before -> before.withNewerRecord(newer.get(), record));
  }

  // ---- images

  /** Sends a point in full, or only what differs from the other archive's newest point. */
  private void send(Point point, ReplicationMethod by)
      throws BackstayException, IOException, InterruptedException {
    transferKind = transferKind.compareTo(by) < 0 ? by : transferKind;
    String to = work.archive();
    operation.setStep("connecting to " + to, point.sizeBytes());
    // A merge or retention may have removed the point since the comparison.
    PointRecipe recipe =
        owner
            .points()
            .restorablePoints(volume)
            .recipe(point.gid())
            .orElseThrow(() -> new IOException("point %d was just removed".formatted(point.gid())));
    Message.ImageLogStart origin = new Message.ImageLogStart(recipe.session(), recipe.endCut());
    try (PointImage image = owner.points().open(volume, point.gid());
        Channel channel = owner.context().dial(to)) {
      operation.closeOnStop(channel);
      channel.send(
          Frame.of(
              new Message.OpenImage(
                  "%s/%d".formatted(operation.operationId(), point.gid()),
                  volume,
                  0,
                  point.sizeBytes(),
                  new ChangeStamp("point %d of %s".formatted(point.gid(), point.time())),
                  new ImageSource.Replica(
                      origin, point, by == ReplicationMethod.FULL ? work.seed() : Optional.empty()),
                  by == ReplicationMethod.BRIDGE
                      ? Optional.of(new HashBackupLogStatus(Optional.of(Long.MAX_VALUE)))
                      : Optional.empty())));
      Message.ImageResume resume =
          switch (channel.receive().message()) {
            case Message.ImageResume answer -> answer;
            case Message.Response(Reply.Refused(ErrorInfo error, _))
                when error.code() == ErrorCode.ALREADY_RUNNING ->
                throw new IOException(
                    "%s: %s"
                        .formatted(to, error.message())); // retry when that operation has finished
            case Message.Response(Reply.Refused refused) ->
                throw new BackstayException(refused.error());
            case Message other ->
                throw new IOException("%s answered %s".formatted(to, other.description()));
          };
      if (resume.committed().isPresent()) return;
      operation.setStep("sending point %d to %s".formatted(point.gid(), to), point.sizeBytes());
      operation.beginAttemptAtOffset(resume.offset());
      new ImageSender(
              owner.context().env(),
              owner.context().bufferPool(),
              image,
              operation,
              work.bytesPerSecondMax())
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
