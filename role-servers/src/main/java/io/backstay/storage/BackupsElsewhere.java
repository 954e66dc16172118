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
 * Asks archives and proxies for their data of a volume that this storage does not know (any more).
 * An empty or older data device must not replace the better copy (rule P3).
 */
record BackupsElsewhere(RoleParts parts, ProtectionRecord record) {
  /** Maximum wait for a server that does not answer. */
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  private static final Duration LOOK = Duration.ofSeconds(1);

  /**
   * @param newest newest point of each archive, if it has one
   * @param silent archives that do not answer
   */
  private record Known(Map<String, Point> newest, List<String> silent) {}

  /**
   * Refuses an empty data device if the volume already has points: its zeroes would soon become the
   * newest point.
   *
   * @param isNew whether the volume's name is new in the catalog: then this does not wait for
   *     servers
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
   * Compares the data device with the last writes before the newest point.
   *
   * @return the data that the device lacks, in words; empty if it has all of them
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
          .flatMap(its -> its.find(record.volume()))
          // An older record belongs to another volume that had the same name (rule R0).
          .filter(its -> its.recordVersion() >= record.born().orElse(0L))
          .flatMap(Reply.VolumeFacts::newest)
          .ifPresent(point -> newest.put(archive, point));
    }
    return new Known(newest, silent);
  }

  /** Empty if the server does not answer. */
  private Optional<Reply.Volumes> volumes(String server) throws IOException, InterruptedException {
    try {
      Reply reply = parts.servers().call(server, new Command.ListVolumes(record.volume()));
      return reply instanceof Reply.Volumes its ? Optional.of(its) : Optional.empty();
    } catch (UnreachableException e) {
      return Optional.empty();
    }
  }

  /** Diffs that proxies are still sending may be newer than all points. */
  private void awaitProxies(RunningOperation operation)
      throws RefusedException, IOException, InterruptedException {
    long begun = parts.time().nanos();
    while (isOnItsWay() && parts.time().nanos() - begun < PATIENCE.toNanos()) {
      operation.checkpoint();
      parts.time().sleep(LOOK);
    }
  }

  private boolean isOnItsWay() throws IOException, InterruptedException {
    for (String proxy : record.shipping().map(Shipping::proxies).orElse(List.of()))
      if (volumes(proxy)
          .flatMap(its -> its.find(record.volume()))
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
        // Only the content from before the last write means that the write is missing. Any other
        // content is newer.
        if (Payload.checksumsOf(block.flip())[0] == one.before()) missing++;
      }
    }
    if (missing == 0) return Optional.empty();
    Point newest = last.newest().orElseThrow();
    return Optional.of(
        "%s has gid %d of %s. Of %d blocks that were written last before it, %d are older on %s"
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
                "the volume has points, but its data at %s are gone"
                    .formatted(parts.config().name()))
            .attempted("create %s with an empty data device".formatted(volume))
            .found("%s has gid %d of %s".formatted(archive, newest.gid(), newest.time()))
            .next(
                "backstay restore %1$s --in-place brings back the newest point; for an empty volume, take another name"
                    .formatted(volume)));
  }

  private RefusedException unknown(List<String> silent, String attempted) {
    return new RefusedException(
        Refusal.of(
                RefusalCode.WRONG_STATE,
                "an archive that does not answer may have newer data of the volume")
            .attempted(attempted.formatted(record.volume()))
            .found("no answer from " + String.join(", ", silent))
            .next("start it ('backstay doctor' says how), then repeat the command"));
  }
}
