package io.backstay.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.Bytes;
import io.backstay.wire.Message;
import io.backstay.wire.Message.ImageChunk;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;

class ReceiverHashesTest {
  private final ReceiverHashes hashes = new ReceiverHashes();

  private void receiveHashes(int first, int ranges) {
    ByteBuffer all = ByteBuffer.allocate(ranges * ImageChunk.HASH_BYTES);
    for (int i = 0; i < ranges; i++) all.putLong(i * ImageChunk.HASH_BYTES, first + i);
    hashes.add(new Message.ImageHashes(offset(first), Bytes.of(all.array()), null));
  }

  private static long offset(int range) {
    return (long) range * ImageChunk.RANGE_BYTES;
  }

  private long taken(int range) throws InterruptedException {
    return ByteBuffer.wrap(hashes.take(offset(range)).orElseThrow().hash().toArray()).getLong();
  }

  /** Rule G8: without the next message, the sender would wait forever. */
  @Test
  void theHolesOfTheReceiverHaveNoHashes() throws Exception {
    receiveHashes(0, 2);
    receiveHashes(1000, 1);
    receiveHashes(5000, 0);

    assertThat(hashes.take(offset(2))).isEmpty();
    assertThat(taken(1000)).isEqualTo(1000);
    assertThat(hashes.take(offset(4999))).isEmpty();
  }

  /** Rule H4: the source does not ask for the hashes of its zero ranges. */
  @Test
  void rangesMayBeLeftOut() throws Exception {
    receiveHashes(0, 64);
    receiveHashes(64, 64);
    receiveHashes(128, 3);
    for (int range : new int[] {0, 1, 63, 64, 127, 130}) assertThat(taken(range)).isEqualTo(range);
    hashes.finish();
    assertThat(hashes.take(offset(131))).isEmpty();
  }
}
