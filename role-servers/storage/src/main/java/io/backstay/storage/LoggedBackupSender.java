package io.backstay.storage;

import io.backstay.model.Cut;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Session;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.seam.BufferPool;
import io.backstay.seam.ChangeStamp;
import io.backstay.server.RoleParts;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.transfer.ImageSender;
import io.backstay.transfer.LiveSource;
import io.backstay.transfer.Range;
import io.backstay.transfer.RangeSource;
import io.backstay.volume.RunningOperation;
import io.backstay.wire.Channel;
import io.backstay.wire.Comparison;
import io.backstay.wire.Frame;
import io.backstay.wire.ImageSource;
import io.backstay.wire.Message;
import java.io.IOException;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One attempt to back up a logged volume while it is in use. The attempt resumes where the
 * archive's durable data ends (rule X4):
 *
 * <pre>
 *   start a session if the log is not yet kept for the archive    ({@link SessionBegin})
 *   make the begin cut, durable before the first read
 *   read ranges through the volume; send each once all its writes are durable in the log
 *     meanwhile the log itself goes to the proxies                ({@link WlogSender})
 *   make the end cut, after the last read
 *   the archive commits the image |begin,end| and follows the session
 * </pre>
 *
 * <p>If log data is lost during the backup, this attempt fails. The next attempt starts a new
 * session, compares the data that the archive already has, and keeps the ranges that are still
 * correct (rule X5).
 */
record LoggedBackupSender(
    RoleParts parts,
    ProtectionRecord record,
    Work.Backup work,
    LoggedVolume volume,
    Optional<Comparison> comparison) {
  private static final Logger LOG = LoggerFactory.getLogger(LoggedBackupSender.class);

  WorkResult.BackedUp send(RunningOperation operation)
      throws RefusedException, IOException, InterruptedException {
    OldCopyCheck oldCopyCheck = new OldCopyCheck(parts, record, volume);
    oldCopyCheck.requireNone(work.archive());
    try {
      return pass(operation);
    } catch (RefusedException e) {
      if (e.refusal().code() == RefusalCode.SOURCE_OUTDATED) {
        OldCopyCheck.note(volume, volume.history().session(), e.refusal().found());
        throw oldCopyCheck.refused();
      }
      if (e.refusal().code() != RefusalCode.LOG_DIVERGED) throw e;
      LOG.warn(
          "volume {}: {} no longer accepts this log session; starting a new session",
          volume.name(),
          work.archive());
      volume.reset();
      return pass(operation);
    }
  }

  private WorkResult.BackedUp pass(RunningOperation operation)
      throws RefusedException, IOException, InterruptedException {
    operation.step("starting to track the log", volume.sizeBytes());
    Session session =
        new SessionBegin(parts, record, operation.entry()).ensure(volume, work.archive());
    Cut begin = volume.cut();
    operation.step("connecting to " + work.archive(), volume.sizeBytes());
    try (Channel channel = parts.dialer().dial(work.archive(), work.archiveAddress())) {
      operation.whenStopped(channel);
      return converse(operation, channel, new Message.LogOrigin(session, begin));
    }
  }

  private WorkResult.BackedUp converse(
      RunningOperation operation, Channel channel, Message.LogOrigin origin)
      throws RefusedException, IOException, InterruptedException {
    long sizeBytes = volume.sizeBytes();
    channel.send(
        Frame.of(
            new Message.OpenImage(
                operation.operation(),
                record.volume(),
                operation.entry().epoch(),
                sizeBytes,
                new ChangeStamp("session " + origin.session().uuid()),
                new ImageSource.Logged(origin),
                comparison)));
    Message.ImageResume resume = PlainBackupSender.resume(channel);
    if (resume.committed().isPresent()) return result(operation, resume.committed().get());
    operation.step("sending", sizeBytes);
    operation.beginAt(resume.offset());
    Unbroken source =
        new Unbroken(volume, origin.session(), new LiveSource(volume.liveImage(), sizeBytes));
    ImageSender sender =
        new ImageSender(parts.time(), parts.pool(), source, operation, work.bytesPerSecondMax());
    Message.Committed committed = sender.send(channel, resume, () -> end(operation, source));
    return result(operation, committed);
  }

  private Message.ImageEnd end(RunningOperation operation, Unbroken source)
      throws RefusedException, IOException, InterruptedException {
    source.requireUnbroken();
    Cut end = volume.cut();
    source.requireUnbroken();
    return new Message.ImageEnd(
        Point.Proof.FROZEN, operation.bytesSent(), operation.bytesResent(), Optional.of(end));
  }

  private WorkResult.BackedUp result(RunningOperation operation, Message.Committed committed) {
    return PlainBackupSender.result(parts, operation, committed, volume.sizeBytes());
  }

  /** Reads ranges. Fails if the log has a gap, as the log can then no longer correct them. */
  private record Unbroken(LoggedVolume volume, Session session, LiveSource ranges)
      implements RangeSource {
    @Override
    public long sizeBytes() {
      return ranges.sizeBytes();
    }

    @Override
    public long nextData(long offset) throws IOException {
      return ranges.nextData(offset);
    }

    @Override
    public Range read(long offset, BufferPool.Lease lease) throws IOException {
      try {
        requireUnbroken();
      } catch (IOException | RuntimeException e) {
        lease.close();
        throw e;
      }
      return ranges.read(offset, lease);
    }

    void requireUnbroken() throws IOException {
      if (volume.feed().session().equals(Optional.of(session))) return;
      throw new IOException(
          "part of the log of %s was lost during the backup; the backup will restart in a new session"
              .formatted(volume.name()));
    }
  }
}
