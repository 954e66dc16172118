package io.backstay.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.Role;
import io.backstay.platform.Env;
import io.backstay.wire.Channel;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Memory use on each side is bounded, whatever the other side does. */
@Timeout(120)
class BackPressureIT {
  private static final int FRAME_BYTES = 1 << 20;
  private static final int FRAMES = 96;

  @TempDir private Path directory;
  private TlsGroupFixture group;
  private NettyNetwork storage;

  @BeforeEach
  void makeTheGroup() throws Exception {
    group = new TlsGroupFixture("home", directory);
    storage = group.network("s0", Role.STORAGE);
  }

  @AfterEach
  void close() {
    group.close();
  }

  @Test
  void aReceiverThatReadsNothingBlocksTheSender() throws Exception {
    NettyNetwork archive = group.network("a0", Role.ARCHIVE);
    TlsGroupFixture.ChannelPair pair =
        TlsGroupFixture.ChannelPair.connect(storage, archive.listen(TlsGroupFixture.ANY_PORT));
    Flood flood = new Flood(pair);
    flood.awaitBlocked();

    assertThat(flood.sent()).isLessThan(FRAMES);
    int queued = Math.toIntExact(NetworkLimits.DEFAULT.queuedBytes() / FRAME_BYTES);
    for (int i = 0; i < FRAMES; i++) {
      // The queued frames and the one being received. The reader closes its payload immediately.
      assertThat(archive.payloadBuffersInUse()).isLessThanOrEqualTo(queued + 1);
      pair.server().receive().payload().close();
    }
    flood.awaitDone();
    assertThat(flood.heldMax() * (long) FRAME_BYTES)
        .isLessThanOrEqualTo(NetworkLimits.DEFAULT.sendingBytes() + FRAME_BYTES);
    assertThat(archive.payloadBuffersInUse()).isZero();
  }

  @Test
  void manyConnectionsShareOneLimitAndAllMakeProgress() throws Exception {
    int connections = 6;
    int budget = 8;
    NetworkLimits narrow =
        new NetworkLimits(
            Duration.ofSeconds(5),
            Duration.ofSeconds(24),
            16,
            16,
            8L << 20,
            2L << 20,
            budget * (long) FRAME_BYTES);
    NettyNetwork archive = group.network(group.credentials("a0", Role.ARCHIVE), narrow);
    var listener = archive.listen(TlsGroupFixture.ANY_PORT);
    List<Flood> floods = new ArrayList<>();
    List<CompletableFuture<Integer>> takers = new ArrayList<>();
    for (int i = 0; i < connections; i++) {
      TlsGroupFixture.ChannelPair pair = TlsGroupFixture.ChannelPair.connect(storage, listener);
      floods.add(new Flood(pair));
      takers.add(takeAll(pair.server(), archive));
    }
    for (CompletableFuture<Integer> taker : takers) {
      assertThat(taker.get()).isLessThanOrEqualTo(budget);
    }
    for (Flood flood : floods) flood.awaitDone();
    assertThat(archive.payloadBuffersInUse()).isZero();
  }

  /**
   * Rule G7. A proxy receives the logs of two volumes at a time. Frames of other volumes wait, and
   * must leave memory for those two.
   */
  @Test
  @Timeout(30)
  void unreadConnectionsDoNotBlockAnActiveOne() throws Exception {
    NettyNetwork proxy = group.network("p0", Role.PROXY);
    var listener = proxy.listen(TlsGroupFixture.ANY_PORT);
    for (int i = 0; i < 8; i++)
      new Flood(TlsGroupFixture.ChannelPair.connect(storage, listener)).awaitBlocked();
    TlsGroupFixture.ChannelPair read = TlsGroupFixture.ChannelPair.connect(storage, listener);
    Flood flood = new Flood(read);

    for (int i = 0; i < FRAMES; i++) read.server().receive().payload().close();

    flood.awaitDone();
  }

  /** Reads all frames on its own thread. Returns the highest number of buffers in use. */
  private static CompletableFuture<Integer> takeAll(Channel from, NettyNetwork memory) {
    CompletableFuture<Integer> most = new CompletableFuture<>();
    Env.system()
        .startVirtualThread(
            "taker",
            () -> {
              int seen = 0;
              try {
                for (int i = 0; i < FRAMES; i++) {
                  seen = Math.max(seen, memory.payloadBuffersInUse());
                  from.receive().payload().close();
                }
                most.complete(seen);
              } catch (IOException | InterruptedException e) {
                most.completeExceptionally(e);
              }
            });
    return most;
  }

  /** Sends frames continuously on its own thread. */
  private static final class Flood {
    private final AtomicInteger sent = new AtomicInteger();
    private final AtomicInteger held = new AtomicInteger();
    private final AtomicInteger heldMax = new AtomicInteger();
    private final CompletableFuture<Void> done = new CompletableFuture<>();
    private final Thread thread;

    Flood(TlsGroupFixture.ChannelPair pair) {
      ByteBuffer content = ByteBuffer.allocateDirect(FRAME_BYTES);
      thread =
          Env.system()
              .startVirtualThread(
                  "flood",
                  () -> {
                    try {
                      for (int i = 0; i < FRAMES; i++) {
                        heldMax.accumulateAndGet(held.incrementAndGet() - 1, Math::max);
                        pair.client()
                            .send(
                                new Frame(
                                    new Message.ImageDurable(i),
                                    Payload.of(content, held::decrementAndGet)));
                        sent.incrementAndGet();
                      }
                      done.complete(null);
                    } catch (IOException | InterruptedException e) {
                      done.completeExceptionally(e);
                    }
                  });
    }

    void awaitBlocked() {
      while (thread.getState() != Thread.State.WAITING) Thread.onSpinWait();
    }

    int sent() {
      return sent.get();
    }

    /** The highest number of sent payloads that were not closed yet. */
    int heldMax() {
      return heldMax.get();
    }

    void awaitDone() throws Exception {
      done.get();
    }
  }
}
