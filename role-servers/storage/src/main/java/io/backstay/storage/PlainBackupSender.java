package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Point.ConsistencyProof;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.operation.RunningOperation;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.CannotFreezeException;
import io.backstay.platform.ChangeStamp;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.FrozenDisk;
import io.backstay.platform.UnusablePathException;
import io.backstay.server.PathErrors;
import io.backstay.server.ServerContext;
import io.backstay.transfer.ChangedRangeSource;
import io.backstay.transfer.ImageSender;
import io.backstay.transfer.LiveRangeSource;
import io.backstay.transfer.RangeSource;
import io.backstay.transfer.SourceUnreadableException;
import io.backstay.wire.Channel;
import io.backstay.wire.Frame;
import io.backstay.wire.HashBackupLogStatus;
import io.backstay.wire.ImageSource;
import io.backstay.wire.Message;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.time.Instant;
import java.util.Optional;
import java.util.random.RandomGenerator;

/**
 * One attempt at a full or incremental backup of a plain volume. The attempt resumes where the
 * archive's durable data ends.
 *
 * <p>Steps: take the source's change stamp, ask the archive where to resume, read and send the
 * ranges, and take the change stamp again. If the stamps differ, no point is created. The archive
 * decides when the backup is committed; this storage server only records the result.
 */
final class PlainBackupSender {
  private final ServerContext context;
  private final VolumePathRegistry paths;
  private final VolumeRecord record;
  private final Work.Backup work;
  private final boolean reservesGids;
  private final Optional<StorageVolumeMetadata.LastBackup> last;
  private ChangeStamp sentStamp = ChangeStamp.UNKNOWN;

  PlainBackupSender(
      ServerContext context,
      VolumePathRegistry paths,
      VolumeRecord record,
      Work.Backup work,
      boolean reservesGids,
      Optional<StorageVolumeMetadata.LastBackup> last) {
    this.reservesGids = reservesGids;
    this.last = last;
    this.context = context;
    this.paths = paths;
    this.record = record;
    this.work = work;
  }

  WorkResult.BackedUp send(RunningOperation operation)
      throws BackstayException, IOException, InterruptedException {
    try (Source source = openSource()) {
      operation.setStep("connecting to " + work.archive(), record.sizeBytes());
      try (Channel channel = context.dialer().dial(work.archive(), work.archiveAddress())) {
        operation.closeOnStop(channel);
        WorkResult.BackedUp done = transfer(operation, source, channel);
        source.onCommitted();
        return done;
      } catch (BackstayException e) {
        if (e.error().code().retryAdvice() != ErrorCode.RetryAdvice.RETRY) source.onAborted();
        throw e;
      }
    } catch (SourceUnreadableException e) {
      if (e.getCause() instanceof CannotFreezeException lost) throw notFrozenError(lost);
      throw ErrorCode.SOURCE_UNREADABLE
          .exception(
              "the source cannot be read at offset %d of %s".formatted(e.offset(), record.device()))
          .attempted("read %s for the backup of %s".formatted(record.device(), record.volume()))
          .found(e.getMessage())
          .next("repair the source; the backup then continues automatically");
    }
  }

  private Source openSource() throws BackstayException, IOException {
    try {
      paths.requireSource(record);
      return Source.open(context, record);
    } catch (CannotFreezeException e) {
      throw notFrozenError(e);
    } catch (AccessDeniedException | UnusablePathException e) {
      throw PathErrors.throwIfPermanent(e, "read %s for a backup".formatted(record.device()));
    }
  }

  private BackstayException notFrozenError(CannotFreezeException e) {
    return ErrorCode.WRONG_STATE
        .exception(e.getMessage())
        .attempted("read %s at a single point in time".formatted(record.device()))
        .next(e.nextStep());
  }

  private WorkResult.BackedUp transfer(RunningOperation operation, Source source, Channel channel)
      throws BackstayException, IOException, InterruptedException {
    channel.send(
        Frame.of(
            new Message.OpenImage(
                operation.operationId(),
                record.volume(),
                operation.ledgerEntry().epoch(),
                record.sizeBytes(),
                source.stamp(),
                new ImageSource.Plain(source.time(), reservesGids),
                work instanceof Work.HashBackup
                    ? Optional.of(new HashBackupLogStatus(Optional.empty()))
                    : Optional.empty())));
    Message.ImageResume resume = receiveResume(channel);
    if (resume.committed().isPresent())
      return result(context, operation, resume.committed().get(), record.sizeBytes());
    operation.setStep("sending", record.sizeBytes());
    operation.beginAttemptAtOffset(resume.offset());
    RangeSource ranges = source.ranges(resume, last);
    ImageSender sender =
        new ImageSender(
            context.env(), context.bufferPool(), ranges, operation, work.bytesPerSecondMax());
    Message.Committed committed =
        sender.send(
            channel,
            resume,
            () ->
                new Message.ImageEnd(
                    source.consistencyProof(), operation.bytesSent(), operation.bytesResent()));
    sentStamp = source.stamp();
    long read = ranges instanceof ChangedRangeSource some ? some.bytesRead() : record.sizeBytes();
    return result(context, operation, committed, read);
  }

  /** The change stamp of the data sent. Unknown if an earlier process sent the data. */
  ChangeStamp sentStamp() {
    return sentStamp;
  }

  static Message.ImageResume receiveResume(Channel channel)
      throws BackstayException, IOException, InterruptedException {
    return switch (channel.receive().message()) {
      case Message.ImageResume resume -> resume;
      case Message.Response(Reply.Refused refused) -> throw new BackstayException(refused.error());
      case Message other ->
          throw new IOException(
              "unexpected reply from the archive when opening an image: "
                  + other.getClass().getSimpleName());
    };
  }

  /**
   * @param bytesRead number of bytes that were read from the volume
   */
  static WorkResult.BackedUp result(
      ServerContext context,
      RunningOperation operation,
      Message.Committed committed,
      long bytesRead) {
    return new WorkResult.BackedUp(
        committed.gid(),
        committed.time(),
        bytesRead,
        operation.bytesSent(),
        operation.bytesResent(),
        operation.startOffset(),
        operation.elapsedSeconds(),
        committed.proof());
  }

  /** The source, frozen if possible. Provides evidence of any writes during the backup. */
  private static final class Source implements AutoCloseable {
    private final ServerContext context;
    private final VolumeRecord record;
    private final ChangeStamp stamp;
    private final Optional<FrozenDisk> frozen;
    private final BlockDevice device;
    private DeviceProvider.QuiesceHandle programs = () -> {};

    private Source(
        ServerContext context, VolumeRecord record, ChangeStamp stamp, Optional<FrozenDisk> frozen)
        throws IOException {
      this.context = context;
      this.record = record;
      this.stamp = stamp;
      this.frozen = frozen;
      this.device =
          frozen.isPresent()
              ? frozen.get().device()
              : context.devices().openReadOnly(record.device());
    }

    /** Writes resume once the source is frozen or, if it cannot be frozen, after the backup. */
    static Source open(ServerContext context, VolumeRecord record) throws IOException {
      DeviceProvider.QuiesceHandle programs = context.devices().quiesce(record.volume());
      boolean isNeeded = false;
      try {
        Source source = opened(context, record);
        isNeeded = source.frozen.isEmpty();
        if (isNeeded) source.programs = programs;
        return source;
      } finally {
        if (!isNeeded) programs.close();
      }
    }

    private static Source opened(ServerContext context, VolumeRecord record) throws IOException {
      ChangeStamp before = context.devices().changeStamp(record.device());
      Optional<FrozenDisk> frozen =
          context.devices().freeze(record.device(), context.pathClaims().plainVolumePaths());
      Optional<FrozenDisk.FreezeInfo> moment = frozen.flatMap(FrozenDisk::freezeInfo);
      if (moment.isPresent()) return new Source(context, record, moment.get().stamp(), frozen);
      boolean ofBefore =
          frozen.isEmpty()
              || before.isKnown() && context.devices().changeStamp(record.device()).equals(before);
      ChangeStamp stamp = ofBefore ? before : cloneStamp(context);
      return new Source(context, record, stamp, frozen);
    }

    /**
     * A clone is a consistent image, even if clients wrote while it was taken. But each clone gets
     * a unique stamp, because data from two clones must never be combined.
     */
    private static ChangeStamp cloneStamp(ServerContext context) {
      RandomGenerator random = context.env().random();
      return new ChangeStamp("clone %016x%016x".formatted(random.nextLong(), random.nextLong()));
    }

    ChangeStamp stamp() {
      return stamp;
    }

    Optional<Instant> time() {
      return frozen.flatMap(FrozenDisk::freezeInfo).map(FrozenDisk.FreezeInfo::time);
    }

    /**
     * The ranges to read: the whole volume, or just the changes since the last backup. The latter
     * requires that the archive use the last backup's point as its base.
     */
    RangeSource ranges(
        Message.ImageResume resume, Optional<StorageVolumeMetadata.LastBackup> last) {
      RangeSource all = new LiveRangeSource(device, record.sizeBytes());
      boolean hasAll = resume.compareBelow() == record.sizeBytes();
      return last.filter(backup -> hasAll && resume.base().filter(backup::matches).isPresent())
          .flatMap(backup -> frozen.flatMap(disk -> disk.changesSince(backup.stamp())))
          .<RangeSource>map(changes -> new ChangedRangeSource(all, changes))
          .orElse(all);
    }

    /** Evidence of whether clients wrote during the read. Call after all data has been read. */
    ConsistencyProof consistencyProof() throws BackstayException, IOException {
      if (frozen.isPresent())
        return switch (frozen.get().consistencyAfterRead()) {
          case UNKNOWN -> ConsistencyProof.FROZEN;
          case CRASH_CONSISTENT -> ConsistencyProof.CRASH_CONSISTENT;
          case COMPLETE -> ConsistencyProof.CONSISTENT;
          case MAY_BE_MIXED -> ConsistencyProof.UNPROVEN;
        };
      ChangeStamp now = context.devices().changeStamp(record.device());
      if (stamp.isKnown() && now.isKnown() && !now.equals(stamp)) {
        throw ErrorCode.SOURCE_CHANGED
            .exception("the source changed while it was being read; no restore point was created")
            .attempted("back up %s from %s".formatted(record.volume(), record.device()))
            .found("before: %s, after: %s".formatted(stamp.evidence(), now.evidence()))
            .next(
                "stop all writes during the backup, or use a logged volume. For a logical volume, provide free space in its volume group or thin pool, so that Backstay can take a snapshot");
      }
      return stamp.isKnown() && now.isKnown()
          ? ConsistencyProof.UNCHANGED
          : ConsistencyProof.UNPROVEN;
    }

    void onCommitted() {
      frozen.ifPresent(FrozenDisk::onPointCommitted);
    }

    void onAborted() {
      frozen.ifPresent(FrozenDisk::onAbandoned);
    }

    @Override
    public void close() throws IOException {
      try {
        device.close();
      } finally {
        programs.close();
      }
    }
  }
}
