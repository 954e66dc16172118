package io.backstay.storage;

import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.RestoreInPlace;
import io.backstay.model.Signed;
import io.backstay.model.VolumeKind;
import io.backstay.model.WorkResult;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.Devices.Caching;
import io.backstay.seam.InUseException;
import io.backstay.seam.SourceIdentity;
import io.backstay.server.PathRefusal;
import io.backstay.server.RoleParts;
import io.backstay.storage.StorageVolume.Restoring;
import io.backstay.transfer.ImageReceiver;
import io.backstay.transfer.ProvenSink;
import io.backstay.volume.GrantUse;
import io.backstay.volume.LedgerEntry;
import io.backstay.volume.OperationRole.Conclusion;
import io.backstay.volume.RunningOperation;
import io.backstay.volume.Task;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * Restores a volume in place (rule P12). Each step is durable before the next, and an interrupted
 * restore resumes after a restart:
 *
 * <ol>
 *   <li>stop serving the volume; from now on, no backup reads it
 *   <li>create a point that contains the last writes ({@link FinalPoint}); if there is no log or no
 *       archive receives it, make a copy ({@link KeptCopy})
 *   <li>the archive confirms that it holds the requested point and can read it (rule P11)
 *   <li>write the point to the device, and read it back
 *   <li>start a new log
 *   <li>serve the volume
 * </ol>
 *
 * <p>If the restore is cancelled before the fourth step, the volume is served as before.
 */
record SourceRestore(RoleParts parts, VolumeStore<StorageVolume> store, LoggedVolumes logged)
    implements Task<StorageVolume, RestoreInPlace> {
  @Override
  public StorageVolume admit(StorageVolume found, Command.Start start, RestoreInPlace work)
      throws RefusedException, IOException {
    StorageVolume before = found.record().isPresent() ? found : adopted(found, work);
    ProtectionRecord record = before.record().orElseThrow();
    logged.requireUnused(start.volume());
    SourceDevice device = new SourceDevice(parts, store, logged);
    device.requireOwn(record, before.restoring());
    try {
      device.requireUnused(record);
    } catch (IOException e) {
      throw PathRefusal.unlessPassing(e, attempted(record.volume()));
    }
    return new GrantUse(parts).use(before, start, RestoreInPlace.COMMAND, "");
  }

  /** If the server has lost the volume's metadata, recreates it from the catalog's record. */
  private StorageVolume adopted(StorageVolume found, RestoreInPlace work)
      throws RefusedException, IOException {
    String volume = found.volume();
    Signed signed =
        work.record()
            .orElseThrow(() ->
                new RefusedException(
                    Refusal.of(RefusalCode.UNKNOWN_VOLUME, "this storage server has no such volume")
                        .attempted(attempted(volume))));
    ProtectionRecord record = parts.records().check(signed);
    if (!record.volume().equals(volume) || !record.storage().equals(parts.config().name()))
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.BAD_INPUT, "the record is for a different volume or storage server")
              .attempted(attempted(volume))
              .found("a record for %s on %s".formatted(record.volume(), record.storage())));
    logged.paths().requireFree(record);
    return found.adopted(signed, record);
  }

  private static String attempted(String volume) {
    return "restore %s in place".formatted(volume);
  }

  @Override
  public Conclusion<StorageVolume> attempt(RunningOperation operation, RestoreInPlace work)
      throws RefusedException, IOException, InterruptedException {
    try {
      return restore(operation, work);
    } catch (InUseException e) {
      throw PathRefusal.unlessPassing(e, attempted(operation.volume()));
    }
  }

  private Conclusion<StorageVolume> restore(RunningOperation operation, RestoreInPlace work)
      throws RefusedException, IOException, InterruptedException {
    String name = operation.volume();
    StorageVolume volume = store.update(name, StorageVolume::withdrawn);
    ProtectionRecord record = volume.record().orElseThrow();
    boolean isLogged = record.kind() == VolumeKind.LOGGED;
    operation.step("stopping the volume", record.sizeBytes());
    logged.paths().requirePermitted(record);
    logged.paths().take(record);
    if (isLogged) logged.abandon(name);
    SourceDevice device = new SourceDevice(parts, store, logged);
    try {
      device.make(record);
    } catch (NoSuchFileException e) {
      // The directory is not created, because it may be the mount point of a missing disk.
      String directory = Path.of(record.device()).getParent().toString();
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.NOT_FOUND,
                  "the directory %s does not exist on %s"
                      .formatted(directory, parts.config().node()))
              .attempted(attempted(name))
              .next("mount its disk or create the directory, then repeat the command"));
    } catch (IOException e) {
      throw PathRefusal.unlessPassing(e, attempted(name));
    }
    if (isLogged) {
      Optional<Long> former =
          new FinalPoint(parts, logged)
              .keep(operation, record, work.archive(), restoring(name).isBegun());
      if (former.isPresent()) change(name, stored -> stored.keeping(former.get()));
    }
    if (isLost(name, record, work)) {
      Optional<String> copy = new KeptCopy(parts, logged).keep(operation, record);
      if (copy.isPresent()) change(name, stored -> stored.copiedTo(copy.get()));
    }
    Point point = point(operation, work);
    write(operation, work, record, point);
    if (isLogged) logged.files().restartLog(record);
    Optional<SourceIdentity> other =
        logged.paths().isSource(record)
            ? Optional.empty()
            : Optional.of(SourceIdentity.at(parts.devices(), record.device()));
    return new Conclusion<>(
        new WorkResult.SourceRestored(
            point.gid(),
            restoring(name).former(),
            restoring(name).copy(),
            operation.bytesSent(),
            operation.seconds(),
            other),
        before -> before.restored(other),
        () -> logged.serveIfReady(name));
  }

  /** Whether the restore would lose data: the volume still has its own data, and no copy exists. */
  private boolean isLost(String name, ProtectionRecord record, RestoreInPlace work)
      throws IOException {
    Restoring known = restoring(name);
    return !work.discard()
        && !known.isBegun()
        && known.former().isEmpty()
        && known.copy().isEmpty()
        && logged.paths().isSource(record);
  }

  private Restoring restoring(String volume) {
    return store.get(volume).restoring().orElseThrow();
  }

  private interface Step {
    Restoring after(Restoring before);
  }

  private void change(String volume, Step step) throws IOException {
    store.update(volume, before -> before.with(step.after(before.restoring().orElseThrow())));
  }

  private Point point(RunningOperation operation, RestoreInPlace work)
      throws RefusedException, IOException, InterruptedException {
    String volume = operation.volume();
    // Once started, a restore does not switch to a newer point.
    Optional<Long> gid = work.gid().or(() -> restoring(volume).gid());
    var list =
        gid.isPresent()
            ? Command.ListPoints.of(volume, gid.get())
            : new Command.ListPoints(volume, 0, 1);
    Reply reply = parts.servers().call(work.archive(), list);
    if (reply instanceof Reply.Refused refused) throw new RefusedException(refused.refusal());
    if (!(reply instanceof Reply.Points found))
      throw new IOException("%s answered %s".formatted(work.archive(), reply.words()));
    List<Point> points =
        found.points().stream()
            .filter(Point::clean)
            .filter(one -> gid.isEmpty() || gid.get() == one.gid())
            .toList();
    if (!points.isEmpty()) return points.getLast();
    throw new RefusedException(
        Refusal.of(RefusalCode.POINT_NOT_FOUND, "the archive has no such point")
            .attempted(attempted(volume))
            .found(
                "no %s at %s"
                    .formatted(gid.map(number -> "gid " + number).orElse("point"), work.archive()))
            .next("choose another point: backstay point list " + volume));
  }

  private void write(
      RunningOperation operation, RestoreInPlace work, ProtectionRecord record, Point point)
      throws RefusedException, IOException, InterruptedException {
    long sizeBytes = record.sizeBytes();
    if (point.sizeBytes() > sizeBytes)
      throw new RefusedException(
          Refusal.of(RefusalCode.TOO_SMALL, "the point is larger than the volume")
              .attempted("restore %s to gid %d".formatted(record.volume(), point.gid()))
              .found("%d bytes, but the volume needs %d".formatted(point.sizeBytes(), sizeBytes)));
    operation.step("connecting to " + work.archive(), sizeBytes);
    try (BlockDevice device = parts.devices().openAlone(record.device(), Caching.DIRECT);
        Channel channel = parts.dialer().dial(work.archive(), work.archiveAddress())) {
      operation.whenStopped(channel);
      String identity = parts.devices().examine(record.device()).identity();
      Restoring known = restoring(record.volume());
      boolean continues =
          known.gid().equals(Optional.of(point.gid())) && known.device().equals(identity);
      long from = continues ? Math.min(operation.durableUpTo(), point.sizeBytes()) : 0;
      channel.send(
          Frame.of(
              new Message.OpenPoint(operation.operation(), record.volume(), point.gid(), from)));
      requireHeld(channel, work.archive());
      operation.checkpoint();
      if (record.kind() == VolumeKind.LOGGED)
        logged.replaceContent(record.volume(), "an in-place restore");
      // From here on, the volume's data is overwritten. The archive has a hold on the point. The
      // previous data is saved in a point or a copy, unless there was no space or the user opted
      // out.
      change(record.volume(), stored -> stored.writing(point.gid(), identity));
      operation.step("writing gid %d from %s".formatted(point.gid(), work.archive()), sizeBytes);
      operation.beginAt(from);
      ProvenSink sink = new ProvenSink(device, operation);
      if (from == 0) sink.clearBehind(point.sizeBytes(), sizeBytes);
      new ImageReceiver(parts.time(), parts.pool(), parts.config().transfers())
          .receiveAnswered(
              channel,
              sink,
              new Message.ImageResume(from, Optional.empty()),
              point.sizeBytes(),
              _ -> {});
      sink.finish(point.sizeBytes(), sizeBytes);
      channel.send(
          Frame.of(new Message.Committed(point.gid(), parts.time().now(), Point.Proof.FROZEN)));
    }
  }

  private static void requireHeld(Channel channel, String archive)
      throws RefusedException, IOException, InterruptedException {
    switch (channel.receive().message()) {
      case Message.Answer(Reply.Done _) -> {}
      case Message.Answer(Reply.Refused refused) -> throw new RefusedException(refused.refusal());
      case Message other ->
          throw new IOException("%s answered %s".formatted(archive, other.words()));
    }
  }

  @Override
  public StorageVolume givenUp(StorageVolume before, LedgerEntry entry, RestoreInPlace work) {
    return givenUp(before);
  }

  /** Serves the volume again after a cancelled restore, unless the volume's data is gone. */
  StorageVolume givenUp(StorageVolume before) {
    StorageVolume after = before.notRestored();
    if (!after.equals(before) && after.state().isServed()) logged.serveSoon(before.volume());
    return after;
  }
}
