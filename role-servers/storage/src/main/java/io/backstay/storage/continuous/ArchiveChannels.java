package io.backstay.storage.continuous;

import io.backstay.model.BackstayException;
import io.backstay.model.SignedContent;
import io.backstay.server.ServerContext;
import io.backstay.transfer.WdiffStreamSender;
import io.backstay.wire.Channel;
import java.io.IOException;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The connections to one archive that all continuous VMs of a server share. One for each volume
 * would exceed the archive's limit with a few hundred guests. Thread-safe.
 */
final class ArchiveChannels {
  private static final int CHANNELS_MAX = 4;

  /** A conversation about one volume. */
  interface Conversation {
    /**
     * @param dials the number of connections so far; if it has changed, the archive may have been
     *     restarted
     */
    void run(Channel channel, long dials)
        throws BackstayException, IOException, InterruptedException;
  }

  private final ServerContext context;
  private final String archive;
  private final Semaphore permits = new Semaphore(CHANNELS_MAX, true);
  private final Queue<Channel> idle = new ConcurrentLinkedQueue<>();
  private final AtomicLong dials = new AtomicLong();

  ArchiveChannels(ServerContext context, String archive) {
    this.context = context;
    this.archive = archive;
  }

  /** Waits for a connection, and reuses it later unless the conversation fails. */
  void use(SignedContent record, Conversation conversation)
      throws BackstayException, IOException, InterruptedException {
    permits.acquire();
    Channel channel = idle.poll();
    try {
      if (channel == null) {
        channel = context.dial(archive);
        dials.incrementAndGet();
      }
      WdiffStreamSender.open(channel, record);
      conversation.run(channel, dials.get());
      idle.add(channel);
      channel = null;
    } finally {
      if (channel != null) channel.close();
      permits.release();
    }
  }

  void closeIdle() {
    for (Channel channel; (channel = idle.poll()) != null; ) channel.close();
  }
}
