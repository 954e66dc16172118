package io.backstay.storage.continuous;

import io.backstay.model.BackstayException;
import io.backstay.model.CaptureStatus;
import io.backstay.platform.BufferPool;
import io.backstay.platform.PeriodicTask;
import io.backstay.server.ServerContext;
import io.backstay.transfer.RateLimiter;
import io.backstay.transfer.WdiffStreamSender;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Channel;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Sends one volume's diffs from the spool to one archive, so that no archive delays another. */
final class SpoolSender {
  private static final Logger LOG = LoggerFactory.getLogger(SpoolSender.class);
  private static final Duration RETRY_INTERVAL = Duration.ofSeconds(5);

  /**
   * @param backup identifies the series to which the rest applies
   * @param deliveredGid the newest point that the archive has confirmed; 0 if none
   */
  record Progress(
      CapturedVolume.StampedPoint backup,
      long deliveredGid,
      Optional<CaptureStatus.DeliveryProblem> problem) {}

  private final ServerContext context;
  private final CaptureSpool spool;
  private final CapturedVolume volume;
  private final String archive;
  private final PeriodicTask task;
  private final ArchiveChannels channels;
  private Optional<CaptureSpool.Head> sent = Optional.empty();
  private long lastDials;
  private volatile Optional<Progress> progress = Optional.empty();
  private volatile boolean isStopped;

  SpoolSender(
      ServerContext context,
      CaptureSpool spool,
      CapturedVolume volume,
      String archive,
      ArchiveChannels channels) {
    this.channels = channels;
    this.context = context;
    this.spool = spool;
    this.volume = volume;
    this.archive = archive;
    this.task =
        new PeriodicTask(
            context.env(),
            "send the points of %s to %s".formatted(volume.name(), archive),
            RETRY_INTERVAL,
            this::run);
    task.startNow();
  }

  private void run() throws InterruptedException {
    Optional<CaptureSpool.Head> head =
        spool.head(volume.name()).filter(CaptureSpool.Head::isCaptured);
    if (head.isEmpty() || head.equals(sent) && problem().isEmpty()) return;
    try {
      channels.use(volume.signed(), (channel, dials) -> send(head.get(), channel, dials));
      sent = head;
    } catch (BackstayException | IOException | RuntimeException e) {
      report(head.get(), false, String.valueOf(e.getMessage()));
    }
  }

  private void send(CaptureSpool.Head head, Channel open, long dials)
      throws BackstayException, IOException, InterruptedException {
    // An archive that was restarted may have lost points, so all diffs are then offered again.
    long delivered = dials == lastDials && problem().isEmpty() ? progress(head).deliveredGid() : 0;
    lastDials = dials;
    long newest = head.cut().gid();
    // Only the verdict on the newest diff matters: a replication may have brought the others.
    for (SpoolFile file : spool.between(volume.name(), delivered, newest)) offer(open, head, file);
    Optional<String> refusal =
        delivered < newest
            ? offer(open, head, new SpoolFile(volume.name(), newest))
            : Optional.empty();
    if (refusal.isPresent()) report(head, true, refusal.get());
    else if (head.unchangedUntil().isPresent())
      open.send(
          Frame.of(
              new Message.WdiffIdle(head.cut().session(), newest, head.unchangedUntil().get())));
  }

  /** Returns the reason if the diff cannot be delivered, and repeating the offer would not help. */
  private Optional<String> offer(Channel open, CaptureSpool.Head head, SpoolFile file)
      throws BackstayException, IOException, InterruptedException {
    if (isStopped) throw new IOException("the sender was stopped");
    task.heartbeat();
    DiffSidecar sidecar;
    try (BufferPool.Lease lease = context.bufferPool().acquire()) {
      sidecar = file.readSidecar(spool.directory(), lease.buffer());
    } catch (IOException e) {
      return Optional.of("a spooled diff cannot be read: " + e.getMessage());
    }
    Message.WdiffVerdict verdict =
        new WdiffStreamSender(
                open, context.bufferPool(), new RateLimiter(context.env(), 0), () -> isStopped)
            .offerAndSend(sidecar, () -> spool.directory().openDevice(file.name()));
    return switch (verdict.verdict()) {
      case HAVE_IT -> {
        progress = Optional.of(new Progress(head.backup(), file.gid(), Optional.empty()));
        yield Optional.empty();
      }
      case GID_CONFLICT, CLOSED_SESSION, DAMAGED -> Optional.of(verdict.found());
      case ACCEPT, NEWER_RECORD, STOPPED, TOO_SMALL, UNKNOWN_VOLUME, NO_SPACE ->
          throw new IOException(
              "%s (%s)".formatted(verdict.found(), verdict.verdict().externalName()));
    };
  }

  private void report(CaptureSpool.Head head, boolean lacksBase, String reason) {
    Progress before = progress(head);
    if (before.problem().isEmpty() && !isStopped)
      LOG.info("{}: cannot deliver points to {}: {}", volume.name(), archive, reason);
    progress =
        Optional.of(
            new Progress(
                head.backup(),
                before.deliveredGid(),
                Optional.of(
                    new CaptureStatus.DeliveryProblem(volume.name(), archive, lacksBase, reason))));
  }

  Progress progress(CaptureSpool.Head head) {
    return progress
        .filter(last -> last.backup().equals(head.backup()))
        .orElse(new Progress(head.backup(), 0, Optional.empty()));
  }

  Optional<CaptureStatus.DeliveryProblem> problem() {
    return spool.head(volume.name()).flatMap(head -> progress(head).problem());
  }

  void wake() {
    task.wake();
  }

  void stop() {
    isStopped = true;
    task.stop();
  }
}
