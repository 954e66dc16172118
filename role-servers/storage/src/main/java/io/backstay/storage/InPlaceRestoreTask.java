package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Point;
import io.backstay.model.RestoreInPlaceRequest;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WorkResult;
import io.backstay.operation.GrantRedeemer;
import io.backstay.operation.LedgerEntry;
import io.backstay.operation.OperationHandler.Completion;
import io.backstay.operation.OperationTask;
import io.backstay.operation.RunningOperation;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.DeviceInUseException;
import io.backstay.platform.DeviceProvider.CacheMode;
import io.backstay.platform.SourceIdentity;
import io.backstay.server.PathErrors;
import io.backstay.server.ServerContext;
import io.backstay.storage.StorageVolumeMetadata.InPlaceRestoreState;
import io.backstay.transfer.ImageReceiver;
import io.backstay.transfer.ReadBackVerifyingSink;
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
 * Restores a volume in place. Each step is durable before the next, and an interrupted restore
 * resumes after a restart:
 *
 * <ol>
 *   <li>stop serving the volume; from now on, no backup reads it
 *   <li>create a point that contains the last writes ({@link FinalPointCreator}); if there is no
 *       log or no archive receives it, make a copy ({@link PreRestoreCopier})
 *   <li>the archive confirms that it holds the requested point and can read it
 *   <li>write the point to the device, and read it back
 *   <li>start a new log
 *   <li>serve the volume
 * </ol>
 *
 * <p>If the restore is cancelled before the fourth step, the volume is served as before.
 */
final class InPlaceRestoreTask
    implements OperationTask<StorageVolumeMetadata, RestoreInPlaceRequest> {
  private final ServerContext context;
  private final VolumeMetadataStore<StorageVolumeMetadata> store;
  private final LoggedVolumeService logged;

  InPlaceRestoreTask(
      ServerContext context,
      VolumeMetadataStore<StorageVolumeMetadata> store,
      LoggedVolumeService logged) {
    this.context = context;
    this.store = store;
    this.logged = logged;
  }

  @Override
  public StorageVolumeMetadata admit(
      StorageVolumeMetadata found, Command.StartOperation start, RestoreInPlaceRequest work)
      throws BackstayException, IOException {
    StorageVolumeMetadata before = found.record().isPresent() ? found : adopt(found, work);
    VolumeRecord record = before.record().orElseThrow();
    logged.requireUnused(start.volume());
    RestoreDevicePreparer device = new RestoreDevicePreparer(context, store, logged);
    device.requireVolumeDevice(record, before.restoring());
    try {
      device.requireUnused(record);
    } catch (IOException e) {
      throw PathErrors.throwIfPermanent(e, describeAttempt(record.volume()));
    }
    return new GrantRedeemer(context).redeem(before, start, RestoreInPlaceRequest.COMMAND, "");
  }

  /** If the server has lost the volume's metadata, recreates it from the catalog's record. */
  private StorageVolumeMetadata adopt(StorageVolumeMetadata found, RestoreInPlaceRequest work)
      throws BackstayException, IOException {
    String volume = found.volume();
    SignedContent signed =
        work.record()
            .orElseThrow(() ->
                ErrorCode.UNKNOWN_VOLUME
                    .exception("this storage server has no such volume")
                    .attempted(describeAttempt(volume)));
    VolumeRecord record = context.recordVerifier().verify(signed);
    if (!record.volume().equals(volume) || !record.storage().equals(context.config().name()))
      throw ErrorCode.BAD_INPUT
          .exception("the record is for a different volume or storage server")
          .attempted(describeAttempt(volume))
          .found("a record for %s on %s".formatted(record.volume(), record.storage()));
    logged.paths().requireFree(record);
    return found.withAdoptedRecord(signed, record);
  }

  private static String describeAttempt(String volume) {
    return "restore %s in place".formatted(volume);
  }

  @Override
  public Completion<StorageVolumeMetadata> attempt(
      RunningOperation operation, RestoreInPlaceRequest work)
      throws BackstayException, IOException, InterruptedException {
    try {
      return restore(operation, work);
    } catch (DeviceInUseException e) {
      throw PathErrors.throwIfPermanent(e, describeAttempt(operation.volume()));
    }
  }

  private Completion<StorageVolumeMetadata> restore(
      RunningOperation operation, RestoreInPlaceRequest work)
      throws BackstayException, IOException, InterruptedException {
    String name = operation.volume();
    StorageVolumeMetadata volume = store.update(name, StorageVolumeMetadata::asOffline);
    VolumeRecord record = volume.record().orElseThrow();
    boolean isLogged = record.kind() == VolumeKind.LOGGED;
    operation.setStep("stopping the volume", record.sizeBytes());
    logged.paths().requirePermitted(record);
    logged.paths().claim(record);
    if (isLogged) logged.forceStop(name);
    RestoreDevicePreparer device = new RestoreDevicePreparer(context, store, logged);
    try {
      device.createOrExtend(record);
    } catch (NoSuchFileException e) {
      // The directory is not created, because it may be the mount point of a missing disk.
      String directory = Path.of(record.device()).getParent().toString();
      throw ErrorCode.NOT_FOUND
          .exception(
              "the directory %s does not exist on %s".formatted(directory, context.config().host()))
          .attempted(describeAttempt(name))
          .next("mount its disk or create the directory, then repeat the command");
    } catch (IOException e) {
      throw PathErrors.throwIfPermanent(e, describeAttempt(name));
    }
    if (isLogged) {
      Optional<Long> former =
          new FinalPointCreator(context, logged)
              .create(operation, record, work.archive(), progress(name).isBegun());
      if (former.isPresent()) updateProgress(name, stored -> stored.withFormerPoint(former.get()));
    }
    if (isLost(name, record, work)) {
      Optional<String> copy = new PreRestoreCopier(context, logged).saveCopy(operation, record);
      if (copy.isPresent()) updateProgress(name, stored -> stored.withCopy(copy.get()));
    }
    Point point = point(operation, work);
    write(operation, work, record, point);
    if (isLogged) logged.files().restartLog(record);
    Optional<SourceIdentity> other =
        logged.paths().matchesRecordedSource(record)
            ? Optional.empty()
            : Optional.of(SourceIdentity.read(context.devices(), record.device()));
    return new Completion<>(
        new WorkResult.SourceRestored(
            point.gid(),
            progress(name).former(),
            progress(name).copy(),
            operation.bytesSent(),
            operation.elapsedSeconds(),
            other),
        before -> before.asRestored(other),
        () -> logged.serveIfReady(name));
  }

  /** Whether the restore would lose data: the volume still has its own data, and no copy exists. */
  private boolean isLost(String name, VolumeRecord record, RestoreInPlaceRequest work)
      throws IOException {
    InPlaceRestoreState known = progress(name);
    return !work.discard()
        && !known.isBegun()
        && known.former().isEmpty()
        && known.copy().isEmpty()
        && logged.paths().matchesRecordedSource(record);
  }

  private InPlaceRestoreState progress(String volume) {
    return store.get(volume).restoring().orElseThrow();
  }

  private interface ProgressUpdater {
    InPlaceRestoreState apply(InPlaceRestoreState before);
  }

  private void updateProgress(String volume, ProgressUpdater progressUpdater) throws IOException {
    store.update(
        volume,
        before -> before.withRestoreState(progressUpdater.apply(before.restoring().orElseThrow())));
  }

  private Point point(RunningOperation operation, RestoreInPlaceRequest work)
      throws BackstayException, IOException, InterruptedException {
    String volume = operation.volume();
    // Once started, a restore does not switch to a newer point.
    Optional<Long> gid = work.gid().or(() -> progress(volume).gid());
    var list =
        gid.isPresent()
            ? Command.ListPoints.forGid(volume, gid.get())
            : new Command.ListPoints(volume, 0, 1);
    Reply reply = context.servers().call(work.archive(), list);
    if (reply instanceof Reply.Refused refused) throw new BackstayException(refused.error());
    if (!(reply instanceof Reply.Points found))
      throw new IOException("%s answered %s".formatted(work.archive(), reply.description()));
    List<Point> points =
        found.points().stream()
            .filter(Point::clean)
            .filter(point -> gid.isEmpty() || gid.get() == point.gid())
            .toList();
    if (!points.isEmpty()) return points.getLast();
    throw ErrorCode.POINT_NOT_FOUND
        .exception("the archive has no such point")
        .attempted(describeAttempt(volume))
        .found(
            "no %s at %s"
                .formatted(gid.map(number -> "gid " + number).orElse("point"), work.archive()))
        .next("choose another point: backstay point list " + volume);
  }

  private void write(
      RunningOperation operation, RestoreInPlaceRequest work, VolumeRecord record, Point point)
      throws BackstayException, IOException, InterruptedException {
    long sizeBytes = record.sizeBytes();
    if (point.sizeBytes() > sizeBytes)
      throw ErrorCode.TOO_SMALL
          .exception("the point is larger than the volume")
          .attempted("restore %s to gid %d".formatted(record.volume(), point.gid()))
          .found("%d bytes, but the volume needs %d".formatted(point.sizeBytes(), sizeBytes));
    operation.setStep("connecting to " + work.archive(), sizeBytes);
    try (BlockDevice device = context.devices().openExclusive(record.device(), CacheMode.DIRECT);
        Channel channel = context.dialer().dial(work.archive(), work.archiveAddress())) {
      operation.closeOnStop(channel);
      String identity = context.devices().examine(record.device()).identity();
      InPlaceRestoreState known = progress(record.volume());
      boolean continues =
          known.gid().equals(Optional.of(point.gid())) && known.device().equals(identity);
      long from = continues ? Math.min(operation.durableUpTo(), point.sizeBytes()) : 0;
      channel.send(
          Frame.of(
              new Message.OpenPoint(operation.operationId(), record.volume(), point.gid(), from)));
      requireHeld(channel, work.archive());
      operation.throwIfStopped();
      if (record.kind() == VolumeKind.LOGGED)
        logged.renewContentId(record.volume(), "an in-place restore");
      // From here on, the volume's data is overwritten. The archive has a hold on the point. The
      // previous data is saved in a point or a copy, unless there was no space or the user opted
      // out.
      updateProgress(record.volume(), stored -> stored.withTarget(point.gid(), identity));
      operation.setStep("writing gid %d from %s".formatted(point.gid(), work.archive()), sizeBytes);
      operation.beginAttemptAtOffset(from);
      ReadBackVerifyingSink sink = new ReadBackVerifyingSink(device, operation);
      if (from == 0) sink.zeroRemainder(point.sizeBytes(), sizeBytes);
      new ImageReceiver(context.env(), context.bufferPool(), context.config().transfers())
          .receiveAfterResume(
              channel,
              sink,
              new Message.ImageResume(from, Optional.empty()),
              point.sizeBytes(),
              _ -> {});
      sink.verifyRemainderIsZero(point.sizeBytes(), sizeBytes);
      channel.send(
          Frame.of(
              new Message.Committed(
                  point.gid(), context.env().now(), Point.ConsistencyProof.FROZEN)));
    }
  }

  private static void requireHeld(Channel channel, String archive)
      throws BackstayException, IOException, InterruptedException {
    switch (channel.receive().message()) {
      case Message.Response(Reply.Done _) -> {}
      case Message.Response(Reply.Refused refused) -> throw new BackstayException(refused.error());
      case Message other ->
          throw new IOException("%s answered %s".formatted(archive, other.description()));
    }
  }

  @Override
  public StorageVolumeMetadata metadataAfterAbort(
      StorageVolumeMetadata before, LedgerEntry entry, RestoreInPlaceRequest work) {
    return metadataAfterAbort(before);
  }

  /** Serves the volume again after a cancelled restore, unless the volume's data is gone. */
  StorageVolumeMetadata metadataAfterAbort(StorageVolumeMetadata before) {
    StorageVolumeMetadata after = before.withRestoreCancelled();
    if (!after.equals(before) && after.state().isServed()) logged.scheduleServe(before.volume());
    return after;
  }
}
