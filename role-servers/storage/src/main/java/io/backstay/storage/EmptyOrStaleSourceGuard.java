package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Point;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.RunningOperation;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.server.ServerContext;
import io.backstay.wire.Command;
import io.backstay.wire.LastArchivedWrites;
import io.backstay.wire.Payload;
import io.backstay.wire.Reply;
import io.backstay.wire.SampleLastArchivedWrites;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Asks archives and proxies what data they have for a volume that this storage server has never had
 * or has lost track of. An empty or outdated data device must not replace a better backup.
 */
final class EmptyOrStaleSourceGuard {
  /** How long to wait for an unreachable server. */
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  private final ServerContext context;
  private final VolumeRecord record;

  EmptyOrStaleSourceGuard(ServerContext context, VolumeRecord record) {
    this.context = context;
    this.record = record;
  }

  /**
   * @param newest newest point of each archive, if it has one
   * @param unreachable archives that do not respond, or cannot read the volume's files
   */
  private record NewestPoints(Map<String, Point> newest, List<String> unreachable) {}

  /**
   * Refuses an empty data device if the volume already has points: otherwise the newest point would
   * soon contain only zeroes.
   *
   * @param isNew whether the volume's name is new in the catalog; if so, unreachable servers are
   *     skipped
   */
  void requireNoPoints(RunningOperation operation, boolean isNew)
      throws BackstayException, IOException, InterruptedException {
    NewestPoints newestPoints = isNew ? queryArchives() : awaitArchives(operation);
    for (Map.Entry<String, Point> entry : newestPoints.newest().entrySet())
      throw existingPointsError(entry.getKey(), entry.getValue());
    if (!isNew && !newestPoints.unreachable().isEmpty())
      throw unknownStateError(newestPoints.unreachable(), "create %s with an empty data device");
  }

  /**
   * Checks that the data device contains the last writes of the newest point.
   *
   * @return a description of the data missing from the device; empty if nothing is missing
   */
  Optional<String> findMissingWrites(RunningOperation operation)
      throws BackstayException, IOException, InterruptedException {
    awaitProxies(operation);
    NewestPoints newestPoints = awaitArchives(operation);
    Optional<String> best =
        newestPoints.newest().entrySet().stream()
            .max(Comparator.comparingLong(entry -> entry.getValue().gid()))
            .map(Map.Entry::getKey);
    if (best.isPresent()) return compare(best.get());
    if (newestPoints.unreachable().isEmpty()) return Optional.empty();
    throw unknownStateError(
        newestPoints.unreachable(), "use the data device of %s without its log");
  }

  private NewestPoints awaitArchives(RunningOperation operation)
      throws BackstayException, IOException, InterruptedException {
    long begun = context.env().nanoTime();
    NewestPoints newestPoints = queryArchives();
    while (!newestPoints.unreachable().isEmpty()
        && context.env().nanoTime() - begun < TIMEOUT.toNanos()) {
      operation.throwIfStopped();
      context.env().sleep(POLL_INTERVAL);
      newestPoints = queryArchives();
    }
    return newestPoints;
  }

  private NewestPoints queryArchives() throws BackstayException, IOException, InterruptedException {
    Map<String, Point> newest = new TreeMap<>();
    List<String> unreachable = new ArrayList<>();
    for (String archive : record.allArchives()) {
      Optional<Reply.Volumes> answer = queryVolumes(archive);
      if (answer.isEmpty()) unreachable.add(archive);
      Optional<Reply.VolumeInfo> copy =
          answer
              .flatMap(volumes -> volumes.find(record.volume()))
              // A record older than createdVersion belongs to an earlier volume with this name.
              .filter(info -> info.recordVersion() >= record.createdVersion().orElse(0L));
      if (copy.isEmpty()) continue;
      copy.get().requireIndexed();
      if (copy.get().hasUnknownPoints()) unreachable.add(archive);
      copy.get().newestPoint().ifPresent(point -> newest.put(archive, point));
    }
    return new NewestPoints(newest, unreachable);
  }

  /** Empty if the server does not respond. */
  private Optional<Reply.Volumes> queryVolumes(String server)
      throws IOException, InterruptedException {
    try {
      Reply reply = context.servers().call(server, new Command.ListVolumes(record.volume()));
      return reply instanceof Reply.Volumes volumes ? Optional.of(volumes) : Optional.empty();
    } catch (UnreachableException e) {
      return Optional.empty();
    }
  }

  /** Diffs that proxies are still sending may be newer than all points. */
  private void awaitProxies(RunningOperation operation)
      throws BackstayException, IOException, InterruptedException {
    long begun = context.env().nanoTime();
    while (isInTransit() && context.env().nanoTime() - begun < TIMEOUT.toNanos()) {
      operation.throwIfStopped();
      context.env().sleep(POLL_INTERVAL);
    }
  }

  private boolean isInTransit() throws IOException, InterruptedException {
    for (String proxy : record.shipping().map(ShippingSettings::proxies).orElse(List.of()))
      if (queryVolumes(proxy)
          .flatMap(volumes -> volumes.find(record.volume()))
          .flatMap(Reply.VolumeInfo::spool)
          .filter(spool -> spool.diffs() > 0)
          .isPresent()) return true;
    return false;
  }

  private Optional<String> compare(String archive)
      throws BackstayException, IOException, InterruptedException {
    Reply reply = context.servers().call(archive, new SampleLastArchivedWrites(record.volume()));
    if (reply instanceof Reply.Refused refused) throw new BackstayException(refused.error());
    if (!(reply instanceof LastArchivedWrites last))
      throw new IOException("%s answered %s".formatted(archive, reply.description()));
    int missing = 0;
    try (BlockDevice data = context.devices().openReadOnly(record.device())) {
      ByteBuffer block = BufferPool.allocateAligned(LastArchivedWrites.BLOCK_BYTES);
      for (LastArchivedWrites.Block written : last.blocks()) {
        if (written.offset() + LastArchivedWrites.BLOCK_BYTES > data.sizeBytes()) continue;
        data.read(written.offset(), block.clear());
        // The write is missing only if the block still has its previous content. Any other content
        // is newer.
        if (Payload.checksumsOf(block.flip())[0] == written.before()) missing++;
      }
    }
    if (missing == 0) return Optional.empty();
    Point newest = last.newest().orElseThrow();
    return Optional.of(
        "%s has gid %d, dated %s. Of the last %d blocks written before that point, %d still contain older data on %s"
            .formatted(
                archive,
                newest.gid(),
                newest.time(),
                last.blocks().size(),
                missing,
                record.device()));
  }

  private BackstayException existingPointsError(String archive, Point newest) {
    String volume = record.volume();
    return ErrorCode.WRONG_STATE
        .exception(
            "the volume has restore points, but its data on %s is missing"
                .formatted(context.config().name()))
        .attempted("create %s with an empty data device".formatted(volume))
        .found("%s has gid %d, dated %s".formatted(archive, newest.gid(), newest.time()))
        .next(
            "to restore the newest point: backstay restore %1$s --in-place; to create an empty volume, choose another name"
                .formatted(volume));
  }

  private BackstayException unknownStateError(List<String> unreachable, String attempted) {
    return ErrorCode.WRONG_STATE
        .exception("an unreachable archive may have newer data for the volume")
        .attempted(attempted.formatted(record.volume()))
        .found("cannot list the restore points on " + String.join(", ", unreachable))
        .next("start or repair the archive ('backstay doctor' shows how), then retry the command");
  }
}
