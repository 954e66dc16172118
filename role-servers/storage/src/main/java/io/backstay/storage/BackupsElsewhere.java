package io.backstay.storage;

import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Shipping;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.BufferPool;
import io.backstay.server.RoleParts;
import io.backstay.volume.RunningOperation;
import io.backstay.wire.Command;
import io.backstay.wire.FindLastWrites;
import io.backstay.wire.LastWritten;
import io.backstay.wire.Payload;
import io.backstay.wire.Reply;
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
 * or has lost track of. An empty or outdated data device must not replace a better backup (rule
 * P3).
 */
record BackupsElsewhere(RoleParts parts, ProtectionRecord record) {
  /** How long to wait for an unreachable server. */
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  private static final Duration LOOK = Duration.ofSeconds(1);

  /**
   * @param newest newest point of each archive, if it has one
   * @param silent unreachable archives
   */
  private record Known(Map<String, Point> newest, List<String> silent) {}

  /**
   * Refuses an empty data device if the volume already has points: otherwise the newest point would
   * soon contain only zeroes.
   *
   * @param isNew whether the volume's name is new in the catalog; if so, unreachable servers are
   *     skipped
   */
  void requireNone(RunningOperation operation, boolean isNew)
      throws RefusedException, IOException, InterruptedException {
    Known known = isNew ? ask() : awaited(operation);
    for (Map.Entry<String, Point> one : known.newest().entrySet())
      throw hasPoints(one.getKey(), one.getValue());
    if (!isNew && !known.silent().isEmpty())
      throw unknown(known.silent(), "create %s with an empty data device");
  }

  /**
   * Checks that the data device contains the last writes of the newest point.
   *
   * @return a description of the data missing from the device; empty if nothing is missing
   */
  Optional<String> lacking(RunningOperation operation)
      throws RefusedException, IOException, InterruptedException {
    awaitProxies(operation);
    Known known = awaited(operation);
    Optional<String> best =
        known.newest().entrySet().stream()
            .max(Comparator.comparingLong(one -> one.getValue().gid()))
            .map(Map.Entry::getKey);
    if (best.isPresent()) return compared(best.get());
    if (known.silent().isEmpty()) return Optional.empty();
    throw unknown(known.silent(), "use the data device of %s without its log");
  }

  private Known awaited(RunningOperation operation)
      throws RefusedException, IOException, InterruptedException {
    long begun = parts.time().nanos();
    Known known = ask();
    while (!known.silent().isEmpty() && parts.time().nanos() - begun < PATIENCE.toNanos()) {
      operation.checkpoint();
      parts.time().sleep(LOOK);
      known = ask();
    }
    return known;
  }

  private Known ask() throws RefusedException, IOException, InterruptedException {
    Map<String, Point> newest = new TreeMap<>();
    List<String> silent = new ArrayList<>();
    for (String archive : record.copies()) {
      Optional<Reply.Volumes> answer = volumes(archive);
      if (answer.isEmpty()) silent.add(archive);
      answer
          .flatMap(volumes -> volumes.find(record.volume()))
          // A record older than 'born' belongs to an earlier volume with this name (rule R0).
          .filter(facts -> facts.recordVersion() >= record.born().orElse(0L))
          .flatMap(Reply.VolumeFacts::newest)
          .ifPresent(point -> newest.put(archive, point));
    }
    return new Known(newest, silent);
  }

  /** Empty if the server does not respond. */
  private Optional<Reply.Volumes> volumes(String server) throws IOException, InterruptedException {
    try {
      Reply reply = parts.servers().call(server, new Command.ListVolumes(record.volume()));
      return reply instanceof Reply.Volumes volumes ? Optional.of(volumes) : Optional.empty();
    } catch (UnreachableException e) {
      return Optional.empty();
    }
  }

  /** Diffs that proxies are still sending may be newer than all points. */
  private void awaitProxies(RunningOperation operation)
      throws RefusedException, IOException, InterruptedException {
    long begun = parts.time().nanos();
    while (isInTransit() && parts.time().nanos() - begun < PATIENCE.toNanos()) {
      operation.checkpoint();
      parts.time().sleep(LOOK);
    }
  }

  private boolean isInTransit() throws IOException, InterruptedException {
    for (String proxy : record.shipping().map(Shipping::proxies).orElse(List.of()))
      if (volumes(proxy)
          .flatMap(volumes -> volumes.find(record.volume()))
          .flatMap(Reply.VolumeFacts::spool)
          .filter(spool -> spool.diffs() > 0)
          .isPresent()) return true;
    return false;
  }

  private Optional<String> compared(String archive)
      throws RefusedException, IOException, InterruptedException {
    Reply reply = parts.servers().call(archive, new FindLastWrites(record.volume()));
    if (reply instanceof Reply.Refused refused) throw new RefusedException(refused.refusal());
    if (!(reply instanceof LastWritten last))
      throw new IOException("%s answered %s".formatted(archive, reply.words()));
    int missing = 0;
    try (BlockDevice data = parts.devices().openReadOnly(record.device())) {
      ByteBuffer block = BufferPool.aligned(LastWritten.BLOCK_BYTES);
      for (LastWritten.Block one : last.blocks()) {
        if (one.offset() + LastWritten.BLOCK_BYTES > data.sizeBytes()) continue;
        data.read(one.offset(), block.clear());
        // The write is missing only if the block still has its previous content. Any other content
        // is newer.
        if (Payload.checksumsOf(block.flip())[0] == one.before()) missing++;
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

  private RefusedException hasPoints(String archive, Point newest) {
    String volume = record.volume();
    return new RefusedException(
        Refusal.of(
                RefusalCode.WRONG_STATE,
                "the volume has restore points, but its data on %s is missing"
                    .formatted(parts.config().name()))
            .attempted("create %s with an empty data device".formatted(volume))
            .found("%s has gid %d, dated %s".formatted(archive, newest.gid(), newest.time()))
            .next(
                "to restore the newest point: backstay restore %1$s --in-place; to create an empty volume, choose another name"
                    .formatted(volume)));
  }

  private RefusedException unknown(List<String> silent, String attempted) {
    return new RefusedException(
        Refusal.of(
                RefusalCode.WRONG_STATE,
                "an unreachable archive may have newer data for the volume")
            .attempted(attempted.formatted(record.volume()))
            .found("no response from " + String.join(", ", silent))
            .next("start the archive ('backstay doctor' shows how), then retry the command"));
  }
}
