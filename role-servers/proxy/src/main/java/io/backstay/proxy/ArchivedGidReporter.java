package io.backstay.proxy;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.LogSession;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import io.backstay.wire.Channel;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reports to a storage server the gid up to which this proxy's diffs have reached all archives. */
final class ArchivedGidReporter implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ArchivedGidReporter.class);
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  private final VolumeDiffForwarder volume;
  private final LogSession session;
  private final Channel channel;
  private final WakeSignal signal;
  private volatile boolean closed;

  private ArchivedGidReporter(
      VolumeDiffForwarder volume, LogSession session, Channel channel, WakeSignal signal) {
    this.volume = volume;
    this.session = session;
    this.channel = channel;
    this.signal = signal;
  }

  static ArchivedGidReporter start(
      Env env, VolumeDiffForwarder volume, LogSession session, Channel channel) {
    ArchivedGidReporter archived =
        new ArchivedGidReporter(volume, session, channel, volume.progressSignal());
    env.startVirtualThread("archived " + volume.name(), archived::run);
    return archived;
  }

  private void run() {
    long reported = -1;
    int losses = volume.spool().lostCount();
    try {
      while (!closed) {
        signal.await(POLL_INTERVAL);
        Optional<ErrorInfo> other = volume.conflictError(session.number());
        if (other.isPresent()) {
          stop(other.get());
          return;
        }
        // Read the gid before the loss count: a lost diff leaves the spool just like a delivered
        // one.
        long gid = volume.archivedUpTo(session.number()).orElse(-1L);
        if (volume.spool().lostCount() > losses) {
          stop(
              ErrorInfo.of(ErrorCode.SERVER_FAILED, "a diff on the proxy is damaged")
                  .next("the storage server will resend the log data that it still has"));
          return;
        }
        if (gid <= reported || closed) continue;
        channel.send(Frame.of(new Message.WlogArchived(session.number(), gid)));
        reported = gid;
      }
    } catch (IOException e) {
      LOG.debug("{} left: {}", channel.peer().name(), e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void stop(ErrorInfo error) throws IOException, InterruptedException {
    channel.send(Frame.of(new Message.Response(new Reply.Refused(error))));
    channel.close();
  }

  @Override
  public void close() {
    closed = true;
    signal.signal();
  }
}
