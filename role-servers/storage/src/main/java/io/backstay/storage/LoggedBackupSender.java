package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.model.LogSession;
import io.backstay.model.Point;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.operation.RunningOperation;
import io.backstay.platform.BufferPool;
import io.backstay.platform.ChangeStamp;
import io.backstay.server.ServerContext;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.transfer.ImageRange;
import io.backstay.transfer.ImageSender;
import io.backstay.transfer.LiveRangeSource;
import io.backstay.transfer.RangeSource;
import io.backstay.wire.Channel;
import io.backstay.wire.Frame;
import io.backstay.wire.HashBackupLogStatus;
import io.backstay.wire.ImageSource;
import io.backstay.wire.Message;
import java.io.IOException;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One attempt to back up a logged volume while it is in use. The attempt resumes where the
 * archive's durable data ends:
 *
 * <pre>
 *   start a session if the log is not yet kept for the archive    ({@link LogSessionStarter})
 *   make the begin cut, durable before the first read
 *   read ranges through the volume; send each once all its writes are durable in the log
 *     meanwhile the log itself goes to the proxies                ({@link WlogSender})
 *   make the end cut, after the last read
 *   the archive commits the image |begin,end| and follows the session
 * </pre>
 *
 * <p>If log data is lost during the backup, this attempt fails. The next attempt starts a new
 * session, compares the data that the archive already has, and keeps the ranges that are still
 * correct.
 */
final class LoggedBackupSender {
  private static final Logger LOG = LoggerFactory.getLogger(LoggedBackupSender.class);

  private final ServerContext context;
  private final VolumeRecord record;
  private final Work.Backup work;
  private final LoggedVolume volume;
  private final Optional<HashBackupLogStatus> comparison;

  LoggedBackupSender(
      ServerContext context,
      VolumeRecord record,
      Work.Backup work,
      LoggedVolume volume,
      Optional<HashBackupLogStatus> comparison) {
    this.context = context;
    this.record = record;
    this.work = work;
    this.volume = volume;
    this.comparison = comparison;
  }

  WorkResult.BackedUp send(RunningOperation operation)
      throws BackstayException, IOException, InterruptedException {
    StorageRollbackDetector rollbackDetector = new StorageRollbackDetector(context, record, volume);
    rollbackDetector.requireNoRollback(work.archive());
    try {
      return sendPass(operation);
    } catch (BackstayException e) {
      if (e.error().code() == ErrorCode.SOURCE_OUTDATED) {
        StorageRollbackDetector.recordRollback(
            volume, volume.sessionStatus().session(), e.error().found());
        throw rollbackDetector.rollbackError();
      }
      if (e.error().code() != ErrorCode.LOG_DIVERGED) throw e;
      LOG.warn(
          "volume {}: {} no longer accepts this log session; starting a new session",
          volume.name(),
          work.archive());
      volume.resetToLocalSession();
      return sendPass(operation);
    }
  }

  private WorkResult.BackedUp sendPass(RunningOperation operation)
      throws BackstayException, IOException, InterruptedException {
    operation.setStep("starting to track the log", volume.sizeBytes());
    LogSession session =
        new LogSessionStarter(context, record, operation.ledgerEntry())
            .ensureSession(volume, work.archive());
    Cut begin = volume.makeCut();
    operation.setStep("connecting to " + work.archive(), volume.sizeBytes());
    try (Channel channel = context.dialer().dial(work.archive(), work.archiveAddress())) {
      operation.closeOnStop(channel);
      return transfer(operation, channel, new Message.ImageLogStart(session, begin));
    }
  }

  private WorkResult.BackedUp transfer(
      RunningOperation operation, Channel channel, Message.ImageLogStart origin)
      throws BackstayException, IOException, InterruptedException {
    long sizeBytes = volume.sizeBytes();
    channel.send(
        Frame.of(
            new Message.OpenImage(
                operation.operationId(),
                record.volume(),
                operation.ledgerEntry().epoch(),
                sizeBytes,
                new ChangeStamp("session " + origin.session().uuid()),
                new ImageSource.Logged(origin),
                comparison)));
    Message.ImageResume resume = PlainBackupSender.receiveResume(channel);
    if (resume.committed().isPresent()) return result(operation, resume.committed().get());
    operation.setStep("sending", sizeBytes);
    operation.beginAttemptAtOffset(resume.offset());
    GapCheckingSource source =
        new GapCheckingSource(
            volume, origin.session(), new LiveRangeSource(volume.liveImage(), sizeBytes));
    ImageSender sender =
        new ImageSender(
            context.env(), context.bufferPool(), source, operation, work.bytesPerSecondMax());
    Message.Committed committed = sender.send(channel, resume, () -> endMessage(operation, source));
    return result(operation, committed);
  }

  private Message.ImageEnd endMessage(RunningOperation operation, GapCheckingSource source)
      throws BackstayException, IOException, InterruptedException {
    source.requireNoGap();
    Cut end = volume.makeCut();
    source.requireNoGap();
    return new Message.ImageEnd(
        Point.ConsistencyProof.FROZEN,
        operation.bytesSent(),
        operation.bytesResent(),
        Optional.of(end));
  }

  private WorkResult.BackedUp result(RunningOperation operation, Message.Committed committed) {
    return PlainBackupSender.result(context, operation, committed, volume.sizeBytes());
  }

  /** Reads ranges. Fails if the log has a gap, as the log can then no longer correct them. */
  private static final class GapCheckingSource implements RangeSource {
    private final LoggedVolume volume;
    private final LogSession session;
    private final LiveRangeSource ranges;

    GapCheckingSource(LoggedVolume volume, LogSession session, LiveRangeSource ranges) {
      this.volume = volume;
      this.session = session;
      this.ranges = ranges;
    }

    @Override
    public long sizeBytes() {
      return ranges.sizeBytes();
    }

    @Override
    public long nextDataOffset(long offset) throws IOException {
      return ranges.nextDataOffset(offset);
    }

    @Override
    public ImageRange read(long offset, BufferPool.Lease lease) throws IOException {
      try {
        requireNoGap();
      } catch (IOException | RuntimeException e) {
        lease.close();
        throw e;
      }
      return ranges.read(offset, lease);
    }

    void requireNoGap() throws IOException {
      if (volume.cutFeed().session().equals(Optional.of(session))) return;
      throw new IOException(
          "part of the log of %s was lost during the backup; the backup will restart in a new session"
              .formatted(volume.name()));
    }
  }
}
