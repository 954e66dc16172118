package io.backstay.archive.diffs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.archive.diffs.DiffBlockReader.BlockId;
import io.backstay.fake.MemoryDisk;
import io.backstay.platform.Env;
import io.backstay.wdiff.DiffRecord.Kind;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Random;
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
