package io.backstay.storage.log;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.MemoryDisk;
import io.backstay.nbd.BlockingExportClient;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Env;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Rule X4: a backup receives data only once the log for that data is durable. */
class LiveImageTest {
  private static final int BYTES = 1 << 20;
  private static final int TAIL_BYTES = 256 << 10;

  private final MemoryDisk disk = new MemoryDisk();
  private final CountDownLatch flushBegun = new CountDownLatch(1);
  private final CountDownLatch mayFlush = new CountDownLatch(1);
  private final AtomicBoolean flushed = new AtomicBoolean();
  private LoggedVolume volume;
  private BlockingExportClient client;

  /** Two writes: the first one is durable, the second one is not durable yet. */
  @BeforeEach
  void begin() throws IOException {
    disk.addBlockDevice("/dev/log", 4 * TAIL_BYTES + 10 * 4096);
    disk.addBlockDevice("/dev/data", BYTES);
    LogContext context =
        FakeLogContexts.of(disk, Env.system(), new LogSettings(TAIL_BYTES, Duration.ofMillis(50)));
    LoggedVolume.formatLog(context, BYTES);
    volume = LoggedVolume.open(context, false);
    client = new BlockingExportClient(volume);
    assertThat(client.write(0, new byte[4096], true)).isZero();
    disk.beforeEachOperation(operation -> {
      if (!operation.startsWith("flush") || !operation.contains("/dev/log")) return;
      flushBegun.countDown();
      await(mayFlush);
      flushed.set(true);
    });
    assertThat(client.write(512 << 10, new byte[4096], false)).isZero();
  }

  @AfterEach
  void end() throws Exception {
    mayFlush.countDown();
    volume.stop();
  }

  private static void await(CountDownLatch latch) {
    try {
      latch.await(20, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  private boolean readFlushesTheLog(long offset) {
    try (BlockDevice image = volume.liveImage()) {
      image.read(offset, BufferPool.allocateAligned(64 << 10));
      return flushed.get();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void aFullyDurableRangeIsDeliveredImmediately() {
    assertThat(readFlushesTheLog(0)).isFalse();
  }

  @Test
  void aRangeWithANonDurableWriteWaitsUntilItIsDurable() {
    CompletableFuture<Boolean> read =
        CompletableFuture.supplyAsync(() -> readFlushesTheLog(512 << 10));
    await(flushBegun);
    mayFlush.countDown();
    assertThat(read.join()).isTrue();
  }
}
