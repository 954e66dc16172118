package io.backstay.storage.log;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.Cut;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** When the data device is flushed, and how fast it is written. */
class CheckpointerTest extends CutsFixture {
  private static final int PART = 64 << 10;
  private static final long RING_BYTES = 8 << 20;

  /** Continuous backup releases log every few seconds. */
  @Test
  void releasingTheLogNeedsNoFlushOfTheDataDevice() throws Exception {
    checkpointInterval = Duration.ofHours(1);
    create(64 << 20);
    volume.startShippingSession(1, UUID, 0);
    write(PART);
    Cut sent = volume.makeCut();
    disk.powerLoss(random);
    open();
    assertThat(volume.logWatermarks().written()).isEqualTo(sent.lsid());
    AtomicInteger flushes = new AtomicInteger();
    disk.beforeEachOperation(operation -> {
      if (operation.startsWith("flush") && operation.contains("/dev/data"))
        flushes.incrementAndGet();
    });
    write(PART);
    assertThat(client.flush()).isZero();

    volume.releaseLogBelow(sent.lsid());

    while (volume.logWatermarks().oldest() < sent.lsid()) Thread.onSpinWait();
    assertThat(volume.logWatermarks().written()).isEqualTo(sent.lsid());
    assertThat(flushes).hasValue(0);
    volume.stop();
    assertThat(flushes).hasPositiveValue();
  }

  /** Otherwise, the clients would fill the log and then wait for a whole checkpoint. */
  @Test
  void clientsThatOutpaceTheFlushAreThrottledToTheDataDevice() throws Exception {
    checkpointInterval = Duration.ofHours(1);
    AtomicInteger begun = new AtomicInteger();
    CompletableFuture<Void> mayFlush = new CompletableFuture<>();
    create(RING_BYTES);
    disk.beforeEachOperation(operation -> {
      if (!operation.contains("/dev/data")) return;
      if (operation.startsWith("begin-writing")) begun.incrementAndGet();
      if (operation.startsWith("flush")) mayFlush.join();
    });
    try {
      fill(RING_BYTES * 3 / 8);
      assertThat(begun).hasValue(0);
      // More than half of the log and the whole tail, so that some of it has to be applied.
      fill(RING_BYTES * 5 / 16);
      assertThat(begun).hasPositiveValue();
    } finally {
      mayFlush.complete(null);
    }
    volume.stop();
  }

  private void fill(long bytes) {
    for (long at = 0; at < bytes; at += PART) write(PART);
    assertThat(client.flush()).isZero();
  }
}
