package io.backstay.archive.repair;

import io.backstay.archive.diffs.DamagedDiffException;
import io.backstay.archive.diffs.DiffLayer;
import io.backstay.archive.diffs.DiffList;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.points.BranchResolver;
import io.backstay.chain.Snap;
import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.Cut;
import io.backstay.model.Point;
import io.backstay.server.ServerContext;
import io.backstay.wire.BlocksForHeal;
import io.backstay.wire.Command;
import io.backstay.wire.Payload;
import io.backstay.wire.ReadBlocksForHeal;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A point at another archive that contains the data a local image should have. It is used when the
 * image's checksums are lost: this archive then cannot tell which data is correct, and no other
 * image has the same data.
 *
 * <p>The image was read between two cuts. Where the data differs between these cuts, either version
 * is acceptable, because the diffs after the image contain all writes between the cuts. The point
 * is held while it is read, so that it is not merged into a later point.
 *
 * <p>If the other archive's history starts later, its first point is used instead, but only for the
 * ranges that no diff up to that point changes.
 */
final class ReplicaPointReader implements AutoCloseable {
  /** How long the point is held: longer than healing one image can take. */
  private static final Duration HOLD_DURATION = Duration.ofDays(30);

  private final ServerContext context;
  private final String archive;
  private final String volume;
  private final String holder;
  private final long gid;

  /** The diffs from the image to the point, if that is a later one. */
  private Optional<DiffLayer> changes = Optional.empty();

  private long endOfZeroes;

  private ReplicaPointReader(
      ServerContext context, String archive, String volume, String holder, long gid) {
    this.context = context;
    this.archive = archive;
    this.volume = volume;
    this.holder = holder;
    this.gid = gid;
  }

  /**
   * @param holder the operation that reads the point
   * @return empty if that archive has no such point
   */
  static Optional<ReplicaPointReader> find(
      HealTask task, String archive, String volume, String holder, ImageRecord image)
      throws BackstayException, IOException, InterruptedException {
    ServerContext context = task.context();
    for (Cut cut : Stream.of(image.base().end(), image.base().begin()).distinct().toList()) {
      Command ask = Command.ListPoints.forGid(volume, cut.gid());
      boolean exists =
          call(context, archive, ask, Reply.Points.class).points().stream()
              .filter(Point::clean)
              .anyMatch(point -> point.gid() == cut.gid() && point.time().equals(cut.time()));
      if (exists)
        return Optional.of(
            new ReplicaPointReader(context, archive, volume, holder, cut.gid()).hold());
    }
    Command ask = new Command.ListPoints(volume, image.base().end().gid() + 1, 0);
    Optional<Point> later =
        call(context, archive, ask, Reply.Points.class).points().stream()
            .filter(Point::clean)
            .findFirst();
    if (later.isEmpty()) return Optional.empty();
    var found = new ReplicaPointReader(context, archive, volume, holder, later.get().gid()).hold();
    try {
      found.changes = openChanges(task, volume, image, later.get());
      return found.changes.map(_ -> found);
    } catch (DamagedDiffException e) {
      return Optional.empty();
    } finally {
      if (found.changes.isEmpty()) found.close();
    }
  }

  private ReplicaPointReader hold() throws BackstayException, IOException, InterruptedException {
    call(
        context,
        archive,
        new Command.TakeHold(holder, volume, gid, HOLD_DURATION),
        Reply.Done.class);
    return this;
  }

  /** Empty unless this archive's diffs lead from the image to exactly that point. */
  private static Optional<DiffLayer> openChanges(
      HealTask task, String volume, ImageRecord image, Point point) throws IOException {
    DiffStore diffs = task.diffStores().diffStore(volume);
    Snap from = image.base().snap();
    for (DiffList branch : BranchResolver.ofLogged(task.store().get(volume), image, diffs.all())) {
      DiffList chain = branch.longestChain(from, point.gid());
      if (!chain.snapAfterApplying(from).equals(Snap.clean(point.gid()))
          || !chain.getLast().end().time().equals(point.time())) continue;
      Optional<DiffStore.Pin> pin = diffs.pin(chain);
      if (pin.isPresent())
        return Optional.of(
            DiffLayer.openWithoutStoredIndexes(pin.get(), chain, task.diffStores().chainCache()));
    }
    return Optional.empty();
  }

  private static <T extends Reply> T call(
      ServerContext context, String archive, Command command, Class<T> expected)
      throws BackstayException, IOException, InterruptedException {
    Reply reply = context.servers().call(archive, command);
    if (reply instanceof Reply.Refused refused) throw new BackstayException(refused.error());
    if (!expected.isInstance(reply))
      throw new IOException("%s answered with %s".formatted(archive, reply.description()));
    return expected.cast(reply);
  }

  /**
   * @param offset a multiple of 64 KiB
   * @param into filled from position to limit
   * @return false if the other archive's data is damaged, too, or has changed since the image
   */
  boolean read(long offset, ByteBuffer into) throws IOException, InterruptedException {
    long unchangedUpTo =
        changes.isEmpty()
            ? Long.MAX_VALUE
            : changes.get().nextCoveredOffset(offset).orElse(Long.MAX_VALUE);
    if (unchangedUpTo < offset + into.remaining()) return false;
    List<Long> offsets = new ArrayList<>();
    for (int at = 0; at < into.remaining(); at += Payload.CHECKSUM_BLOCK) offsets.add(offset + at);
    for (int from = 0; from < offsets.size(); from += ReadBlocksForHeal.BLOCKS_MAX) {
      List<Long> some =
          offsets.subList(from, Math.min(offsets.size(), from + ReadBlocksForHeal.BLOCKS_MAX));
      ReadBlocksForHeal wanted = new ReadBlocksForHeal(volume, gid, Optional.empty(), some);
      if (!(context.servers().call(archive, wanted) instanceof BlocksForHeal found)) return false;
      endOfZeroes = Math.min(found.zeroesUpTo(), unchangedUpTo);
      for (Bytes block : found.blocks()) {
        if (block.size() != Math.min(Payload.CHECKSUM_BLOCK, into.remaining())) return false;
        into.put(block.toArray());
      }
    }
    return true;
  }

  /** After a successful {@link #read}: the end of the run of zeroes that follows the data read. */
  long endOfZeroes() {
    return endOfZeroes;
  }

  /** If the hold cannot be released now, it expires later. */
  @Override
  public void close() throws InterruptedException {
    try (var _ = changes.orElse(null)) {
      context.servers().call(archive, new Command.ReleaseHold(holder, volume));
    } catch (IOException e) {
      // the hold will expire by itself
    }
  }
}
