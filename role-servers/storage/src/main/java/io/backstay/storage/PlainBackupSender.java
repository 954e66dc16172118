package io.backstay.storage;

import io.backstay.model.Point.Proof;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.CannotFreezeException;
import io.backstay.seam.ChangeStamp;
import io.backstay.seam.Devices;
import io.backstay.seam.FrozenDisk;
import io.backstay.seam.UnusablePathException;
import io.backstay.server.PathRefusal;
import io.backstay.server.RoleParts;
import io.backstay.transfer.ChangedSource;
import io.backstay.transfer.ImageSender;
import io.backstay.transfer.LiveSource;
import io.backstay.transfer.RangeSource;
import io.backstay.transfer.SourceUnreadableException;
import io.backstay.volume.RunningOperation;
import io.backstay.wire.Channel;
import io.backstay.wire.Comparison;
import io.backstay.wire.Frame;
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
 * ranges, and take the change stamp again. If the stamps differ, no point is created (rule L10).
 * The archive decides when the backup is committed; this storage server only records the result.
 */
final class PlainBackupSender {
  private final RoleParts parts;
  private final VolumePaths paths;
  private final ProtectionRecord record;
  private final Work.Backup work;
  private final boolean compares;
  private final Optional<StorageVolume.Backup> last;
  private ChangeStamp sent = ChangeStamp.UNKNOWN;

  PlainBackupSender(
      RoleParts parts,
      VolumePaths paths,
      ProtectionRecord record,
      Work.Backup work,
      boolean compares,
      Optional<StorageVolume.Backup> last) {
    this.compares = compares;
    this.last = last;
    this.parts = parts;
    this.paths = paths;
    this.record = record;
    this.work = work;
  }

  WorkResult.BackedUp send(RunningOperation operation)
      throws RefusedException, IOException, InterruptedException {
    try (Source source = source()) {
      operation.step("connecting to " + work.archive(), record.sizeBytes());
      try (Channel channel = parts.dialer().dial(work.archive(), work.archiveAddress())) {
        operation.whenStopped(channel);
        WorkResult.BackedUp done = converse(operation, source, channel);
        source.committed();
        return done;
      } catch (RefusedException e) {
        if (e.refusal().code().advice() != RefusalCode.Advice.RETRY) source.abandoned();
        throw e;
      }
    } catch (SourceUnreadableException e) {
      if (e.getCause() instanceof CannotFreezeException lost) throw notFrozen(lost);
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.SOURCE_UNREADABLE,
                  "the source cannot be read at offset %d of %s"
                      .formatted(e.offset(), record.device()))
              .attempted("read %s for the backup of %s".formatted(record.device(), record.volume()))
              .found(e.getMessage())
              .next("repair the source; the backup then continues automatically"));
    }
  }

  private Source source() throws RefusedException, IOException {
    try {
      paths.requireSource(record);
      return Source.open(parts, record);
    } catch (CannotFreezeException e) {
      throw notFrozen(e);
    } catch (AccessDeniedException | UnusablePathException e) {
      throw PathRefusal.unlessPassing(e, "read %s for a backup".formatted(record.device()));
    }
  }

  private RefusedException notFrozen(CannotFreezeException e) {
    return new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, e.getMessage())
            .attempted("read %s at a single point in time".formatted(record.device()))
            .next(e.next()));
  }

  private WorkResult.BackedUp converse(RunningOperation operation, Source source, Channel channel)
      throws RefusedException, IOException, InterruptedException {
    channel.send(
        Frame.of(
            new Message.OpenImage(
                operation.operation(),
                record.volume(),
                operation.entry().epoch(),
                record.sizeBytes(),
                source.stamp(),
                new ImageSource.Plain(source.time()),
                compares ? Optional.of(new Comparison(Optional.empty())) : Optional.empty())));
    Message.ImageResume resume = resume(channel);
    if (resume.committed().isPresent())
      return result(parts, operation, resume.committed().get(), record.sizeBytes());
    operation.step("sending", record.sizeBytes());
    operation.beginAt(resume.offset());
    RangeSource ranges = source.ranges(resume, last);
    ImageSender sender =
        new ImageSender(parts.time(), parts.pool(), ranges, operation, work.bytesPerSecondMax());
    Message.Committed committed =
        sender.send(
            channel,
            resume,
            () ->
                new Message.ImageEnd(
                    source.prove(), operation.bytesSent(), operation.bytesResent()));
    sent = source.stamp();
    long read = ranges instanceof ChangedSource some ? some.bytesRead() : record.sizeBytes();
    return result(parts, operation, committed, read);
  }

  /** The change stamp of the data sent. Unknown if an earlier process sent the data. */
  ChangeStamp sent() {
    return sent;
  }

  static Message.ImageResume resume(Channel channel)
      throws RefusedException, IOException, InterruptedException {
    return switch (channel.receive().message()) {
      case Message.ImageResume resume -> resume;
      case Message.Answer(Reply.Refused refused) -> throw new RefusedException(refused.refusal());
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
      RoleParts parts, RunningOperation operation, Message.Committed committed, long bytesRead) {
    return new WorkResult.BackedUp(
        committed.gid(),
        committed.time(),
        bytesRead,
        operation.bytesSent(),
        operation.bytesResent(),
        operation.startedAt(),
        operation.seconds(),
        committed.proof());
  }

  /** The source, frozen if possible. Provides evidence of any writes during the backup. */
  private static final class Source implements AutoCloseable {
    private final RoleParts parts;
    private final ProtectionRecord record;
    private final ChangeStamp stamp;
    private final Optional<FrozenDisk> frozen;
    private final BlockDevice device;
    private Devices.Prepared programs = () -> {};

    private Source(
        RoleParts parts, ProtectionRecord record, ChangeStamp stamp, Optional<FrozenDisk> frozen)
        throws IOException {
      this.parts = parts;
      this.record = record;
      this.stamp = stamp;
      this.frozen = frozen;
      this.device =
          frozen.isPresent()
              ? frozen.get().device()
              : parts.devices().openReadOnly(record.device());
    }

    /** Writes resume once the source is frozen or, if it cannot be frozen, after the backup. */
    static Source open(RoleParts parts, ProtectionRecord record) throws IOException {
      Devices.Prepared programs = parts.devices().prepare(record.volume());
      boolean isNeeded = false;
      try {
        Source source = opened(parts, record);
        isNeeded = source.frozen.isEmpty();
        if (isNeeded) source.programs = programs;
        return source;
      } finally {
        if (!isNeeded) programs.close();
      }
    }

    private static Source opened(RoleParts parts, ProtectionRecord record) throws IOException {
      ChangeStamp before = parts.devices().changeStamp(record.device());
      Optional<FrozenDisk> frozen = parts.devices().freeze(record.device(), parts.uses().sources());
      Optional<FrozenDisk.Moment> moment = frozen.flatMap(FrozenDisk::moment);
      if (moment.isPresent()) return new Source(parts, record, moment.get().stamp(), frozen);
      boolean ofBefore =
          frozen.isEmpty()
              || before.known() && parts.devices().changeStamp(record.device()).equals(before);
      ChangeStamp stamp = ofBefore ? before : ofThisClone(parts);
      return new Source(parts, record, stamp, frozen);
    }

    /**
     * A clone is a consistent image, even if clients wrote while it was taken. But each clone gets
     * a unique stamp, because data from two clones must never be combined (rule L10).
     */
    private static ChangeStamp ofThisClone(RoleParts parts) {
      RandomGenerator random = parts.time().random();
      return new ChangeStamp("clone %016x%016x".formatted(random.nextLong(), random.nextLong()));
    }

    ChangeStamp stamp() {
      return stamp;
    }

    Optional<Instant> time() {
      return frozen.flatMap(FrozenDisk::moment).map(FrozenDisk.Moment::time);
    }

    /**
     * The ranges to read: the whole volume, or just the changes since the last backup. The latter
     * requires that the archive use the last backup's point as its base (rule V3).
     */
    RangeSource ranges(Message.ImageResume resume, Optional<StorageVolume.Backup> last) {
      RangeSource all = new LiveSource(device, record.sizeBytes());
      boolean hasAll = resume.compareBelow() == record.sizeBytes();
      return last.filter(backup -> hasAll && resume.base().filter(backup::isAt).isPresent())
          .flatMap(backup -> frozen.flatMap(disk -> disk.since(backup.stamp())))
          .<RangeSource>map(changes -> new ChangedSource(all, changes))
          .orElse(all);
    }

    /** Evidence of whether clients wrote during the read. Call after all data has been read. */
    Proof prove() throws RefusedException, IOException {
      if (frozen.isPresent())
        return switch (frozen.get().consistency()) {
          case UNKNOWN -> Proof.FROZEN;
          case AS_AFTER_A_CRASH -> Proof.CRASH_CONSISTENT;
          case COMPLETE -> Proof.CONSISTENT;
          case MAY_BE_MIXED -> Proof.UNPROVEN;
        };
      ChangeStamp now = parts.devices().changeStamp(record.device());
      if (stamp.known() && now.known() && !now.equals(stamp)) {
        throw new RefusedException(
            Refusal.of(
                    RefusalCode.SOURCE_CHANGED,
                    "the source changed while it was being read; no restore point was created")
                .attempted("back up %s from %s".formatted(record.volume(), record.device()))
                .found("before: %s, after: %s".formatted(stamp.evidence(), now.evidence()))
                .next(
                    "stop all writes during the backup, or use a logged volume. For a logical volume, provide free space in its volume group or thin pool, so that Backstay can take a snapshot"));
      }
      return stamp.known() && now.known() ? Proof.UNCHANGED : Proof.UNPROVEN;
    }

    void committed() {
      frozen.ifPresent(FrozenDisk::committed);
    }

    void abandoned() {
      frozen.ifPresent(FrozenDisk::abandoned);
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
