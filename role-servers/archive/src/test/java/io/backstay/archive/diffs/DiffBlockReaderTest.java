package io.backstay.archive.diffs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.archive.diffs.DiffBlockReader.BlockId;
import io.backstay.fake.Await;
import io.backstay.fake.MemoryDisk;
import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import io.backstay.wdiff.DiffRecord.Kind;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Which blocks of wdiffs are read together, and when. */
class DiffBlockReaderTest {
  private static final int SECTORS = 6000;
  private static final int RUN = 8;

  private final MemoryDisk disk = new MemoryDisk();
  private final ChainReadCache memory = new ChainReadCache();
  private StoredDiff storedDiff;
  private DiffBlockReader files;

  @BeforeEach
  void openADiffOfManyBlocks() throws IOException {
    DiffStore store = DiffStore.open(disk.directory("/volume"));
    DiffGenerator history = new DiffGenerator(new Random(1), SECTORS, 1, 0);
    history.write(0, SECTORS, Kind.NORMAL);
    storedDiff = DiffGenerator.store(store, history.cut());
    files =
        new DiffBlockReader(
            store.pin(List.of(storedDiff)).orElseThrow(), List.of(storedDiff), memory);
    assertThat(blocks()).isGreaterThan(2 * RUN);
  }

  @AfterEach
  void nothingStaysInMemory() throws IOException {
    files.close();
    assertThat(memory.blocksInUse()).isZero();
  }

  private int blocks() {
    return (int) ((storedDiff.fileBytes() + Payload.CHECKSUM_BLOCK - 1) / Payload.CHECKSUM_BLOCK);
  }

  private void readOn(int block) {
    files.continueReadAhead(new BlockId(0, block), Env.system());
    files.awaitReadAhead();
  }

  private boolean isThere(int block) {
    return files.isCached(new BlockId(0, block));
  }

  @Test
  void theNextRunIsPrefetchedWhenTheLastBlockOfARunIsUsed() throws IOException {
    files.fetch(new BlockId(0, 0));
    for (int block = 0; block < RUN - 1; block++) readOn(block);
    assertThat(isThere(RUN)).isFalse();
    readOn(RUN - 1);
    for (int block = 0; block < 2 * RUN; block++) assertThat(isThere(block)).isTrue();
    assertThat(isThere(2 * RUN)).isFalse();
  }

  @Test
  void nothingIsPrefetchedPastTheLastBlock() throws IOException {
    files.fetch(new BlockId(0, blocks() - 1));
    readOn(blocks() - 1);
    assertThat(isThere(blocks() - 1)).isTrue();
  }

  /** Each block once got its own thread and buffer, which ran an archive out of memory. */
  @Test
  void prefetchesThatWaitForASlowDiskUseFewThreadsAndBuffers() throws IOException {
    int ranges = 4;
    int diffs = 120;
    int rangeBytes = Payload.CHECKSUM_BLOCK;
    int sectors = ranges * rangeBytes / 512;
    DiffStore store = DiffStore.open(disk.directory("/scattered"));
    DiffGenerator history = new DiffGenerator(new Random(1), sectors, 1, 0);
    List<StoredDiff> chain = new ArrayList<>();
    for (int i = 0; i < diffs; i++) {
      history.write(i * (sectors / diffs), 1, Kind.NORMAL);
      chain.add(DiffGenerator.store(store, history.cut()));
    }
    List<Thread> threads = new ArrayList<>();
    Env env =
        new ForwardingEnv(Env.system()) {
          @Override
          public Thread startVirtualThread(String name, Runnable task) {
            threads.add(delegate.startVirtualThread(name, task));
            return threads.getLast();
          }
        };
    CompletableFuture<Void> diskResumes = new CompletableFuture<>();

    try (DiffLayer layer = DiffLayer.open(store.pin(chain).orElseThrow(), chain, memory)) {
      disk.beforeEachOperation(operation -> {
        if (operation.contains(".wdiff")) diskResumes.join();
      });
      List<DiffLayer.Prefetch> prefetches = new ArrayList<>();
      for (long range = 0; range < ranges; range++)
        prefetches.add(layer.overlayForRange(range * rangeBytes, rangeBytes).prefetch(env));
      Await.until(
          "all prefetches to wait",
          () -> threads.stream().allMatch(thread -> thread.getState() == Thread.State.WAITING));
      int buffersWhileWaiting = memory.blocksInUse();
      diskResumes.complete(null);
      prefetches.forEach(DiffLayer.Prefetch::close);

      assertThat(buffersWhileWaiting).isLessThanOrEqualTo(8);
      assertThat(threads).hasSizeLessThanOrEqualTo(8 * ranges);
      assertThat(memory.blocksInUse()).as("cached blocks").isEqualTo(diffs);
    }
  }

  @Test
  void aPrefetchErrorIsRaisedOnlyWhenTheBlockIsRead() throws IOException {
    files.fetch(new BlockId(0, 0));
    disk.flipBit(
        "/volume/diffs/" + storedDiff.diff().fileName(), (RUN + 1) * Payload.CHECKSUM_BLOCK + 5, 3);
    readOn(RUN - 1);
    ByteBuffer into = ByteBuffer.allocate(100);
    assertThat(files.read(0, 5, into).remaining()).isEqualTo(100);
    assertThatThrownBy(() -> files.read(0, (RUN + 1) * Payload.CHECKSUM_BLOCK, into))
        .isInstanceOf(DamagedDiffException.class)
        .hasMessageContaining("the sidecar says");
  }
}
