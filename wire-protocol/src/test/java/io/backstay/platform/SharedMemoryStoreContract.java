package io.backstay.platform;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The behaviour of every {@link SharedMemoryStore}. */
public abstract class SharedMemoryStoreContract {
  private static final String NAME = "contract-%d".formatted(ProcessHandle.current().pid());
  private static final int BYTES = 16 * 4096;

  protected abstract SharedMemoryStore memories();

  @AfterEach
  void forget() throws IOException {
    memories().deleteSegment(NAME);
  }

  @Test
  void writtenDataSurvivesReopening() throws IOException {
    try (SharedMemory memory = memories().createSegment(NAME, BYTES)) {
      assertThat(memory.sizeBytes()).isEqualTo(BYTES);
      assertThat(memory.readLong(4096)).as("zero at first").isZero();
      ByteBuffer text = ByteBuffer.wrap("a block".getBytes(StandardCharsets.US_ASCII));
      memory.put(5000, text);
      assertThat(text.remaining()).as("the buffer stays").isEqualTo(7);
      memory.writeLong(4096, 0x0102030405060708L);
    }
    try (SharedMemory again = memories().openSegment(NAME).orElseThrow()) {
      assertThat(again.readLong(4096)).isEqualTo(0x0102030405060708L);
      assertThat(again.slice(4096, 8).get(0)).as("little-endian").isEqualTo((byte) 8);
      byte[] found = new byte[7];
      again.slice(5000, 7).get(found);
      assertThat(new String(found, StandardCharsets.US_ASCII)).isEqualTo("a block");
    }
  }

  @Test
  void slicesAreSuitableForDirectIo() throws IOException {
    try (SharedMemory memory = memories().createSegment(NAME, BYTES)) {
      assertThat(BufferPool.isAligned(memory.slice(8192, 4096))).isTrue();
    }
  }

  @Test
  void aNewMemoryReplacesTheOldAndADeletedOneIsGone() throws IOException {
    try (SharedMemory memory = memories().createSegment(NAME, BYTES)) {
      memory.writeLong(0, 1);
    }
    try (SharedMemory memory = memories().createSegment(NAME, BYTES)) {
      assertThat(memory.readLong(0)).isZero();
    }
    memories().deleteSegment(NAME);
    memories().deleteSegment(NAME);
    assertThat(memories().openSegment(NAME)).isEmpty();
  }

  @Test
  void theBootHasAnId() throws IOException {
    assertThat(memories().bootId()).isNotBlank().isEqualTo(memories().bootId());
  }
}
