package io.backstay.storage.log;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class ClientWriteTest {
  private static ClientWrite zeroes(long lengthBytes) {
    return ClientWrite.zeroes(0, lengthBytes, false, _ -> {});
  }

  /** Regression test: 400 requests of 28 bytes each used up all of a storage's memory. */
  @Test
  void thousandsOfLongZeroWritesCanBeQueued() {
    List<ClientWrite> waiting = new ArrayList<>();
    for (int i = 0; i < 64 * 4096; i++) waiting.add(zeroes(0xffff_fe00L));
    assertThat(waiting.getLast().nextData(512)).containsExactly(ByteBuffer.allocate(512));
  }

  @Test
  void theRecordsOfLongZeroWritesCoverTheWholeLength() {
    ClientWrite write = zeroes((5 << 20) + 512);
    long total = 0;
    while (write.remainingBytes() > 0) {
      int next = (int) write.nextLength(700 * 1024);
      long given = write.nextData(next).stream().mapToLong(ByteBuffer::remaining).sum();
      assertThat(given).isEqualTo(next);
      write.advance(next);
      total += next;
    }
    assertThat(total).isEqualTo((5 << 20) + 512);
  }
}
