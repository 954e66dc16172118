package io.backstay.proxy;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.Session;
import io.backstay.seam.Gate;
import io.backstay.seam.Time;
import io.backstay.wire.Channel;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports to a storage server the gid up to which this proxy's diffs have reached all archives
 * (rule X1).
 */
final class Archived implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Archived.class);
  private static final Duration LOOK = Duration.ofSeconds(1);

  private final OpenVolume volume;
  private final Session session;
  private final Channel channel;
  private final Gate gate;
  private volatile boolean closed;

  private Archived(OpenVolume volume, Session session, Channel channel, Gate gate) {
    this.volume = volume;
    this.session = session;
    this.channel = channel;
    this.gate = gate;
  }

  static Archived begin(Time time, OpenVolume volume, Session session, Channel channel) {
    Archived archived = new Archived(volume, session, channel, volume.moved());
    time.fork("archived " + volume.name(), archived::run);
    return archived;
  }

  private void run() {
    long told = -1;
    int losses = volume.spool().losses();
    try {
      while (!closed) {
        gate.await(LOOK);
        Optional<Refusal> other = volume.contradiction(session.number());
        if (other.isPresent()) {
          end(other.get());
          return;
        }
        // Read the gid before the loss count: a lost diff leaves the spool just like a delivered
        // one.
        long gid = volume.archivedUpTo(session.number()).orElse(-1L);
        if (volume.spool().losses() > losses) {
          end(
              Refusal.of(RefusalCode.SERVER_FAILED, "a diff on the proxy is damaged")
                  .next("the storage server will resend the log data that it still has"));
          return;
        }
        if (gid <= told || closed) continue;
        channel.send(Frame.of(new Message.WlogArchived(session.number(), gid)));
        told = gid;
      }
    } catch (IOException e) {
      LOG.debug("{} left: {}", channel.peer().name(), e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void end(Refusal refusal) throws IOException, InterruptedException {
    channel.send(Frame.of(new Message.Answer(new Reply.Refused(refusal))));
    channel.close();
  }

  @Override
  public void close() {
    closed = true;
    gate.open();
  }
}
