package io.backstay.net;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.CaseSampler;
import io.backstay.net.PayloadAllocator.Lease;
import io.backstay.net.PayloadAllocator.Priority;
import io.backstay.wire.Payload;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class PayloadAllocatorTest {
  private static final int MIB = 1 << 20;
  private final PayloadAllocator memory = new PayloadAllocator(8 * MIB);
  private final AtomicInteger woken = new AtomicInteger();

  @Test
  void theLastQuarterIsReservedForCallersThatHoldNothing() {
    List<Lease> held = new ArrayList<>();
    for (int i = 0; i < 6; i++) held.add(take(MIB, Priority.FURTHER).orElseThrow());

    assertThat(take(1, Priority.FURTHER)).isEmpty();
    assertThat(take(MIB, Priority.FIRST)).isPresent();
    assertThat(take(MIB, Priority.FIRST)).isPresent();
    assertThat(take(1, Priority.FIRST)).isEmpty();

    held.getFirst().release().run();
    assertThat(woken).hasValue(2);
    assertThat(take(1, Priority.FIRST)).isPresent();
  }

  @Test
  void theLargestPayloadNeedsAChunkOfItsOwn() {
    Lease whole = take(Payload.BYTES_MAX, Priority.FIRST).orElseThrow();
    Lease small = take(1, Priority.FIRST).orElseThrow();
    assertThat(take(Payload.BYTES_MAX, Priority.FIRST)).isEmpty();
    small.release().run();
    assertThat(take(Payload.BYTES_MAX, Priority.FIRST)).isPresent();
    assertThat(whole.buffer().remaining()).isEqualTo(Payload.BYTES_MAX);
  }

  @Test
  void releasingTwiceIsReported() {
    Lease lease = take(1, Priority.FIRST).orElseThrow();
    lease.release().run();
    assertThatThrownBy(() -> lease.release().run()).isInstanceOf(IllegalStateException.class);
  }

  @Test
  void buffersNeverOverlapInAnySequenceOfAllocationsAndReleases() {
    long seed = CaseSampler.seed();
    Random random = new Random(seed);
    List<Lease> held = new ArrayList<>();
    for (int i = 0; i < 20_000; i++) {
      if (random.nextBoolean() && !held.isEmpty()) {
        Lease given = held.remove(random.nextInt(held.size()));
        ByteBuffer bytes = given.buffer();
        for (int at : places(bytes)) {
          assertThat(bytes.get(at)).as("seed %d", seed).isEqualTo(bytes.get(0));
        }
        given.release().run();
      } else {
        byte mark = (byte) i;
        take(1 + random.nextInt(MIB), Priority.FURTHER)
            .ifPresent(lease -> {
              for (int at : places(lease.buffer())) lease.buffer().put(at, mark);
              held.add(lease);
            });
      }
      assertThat(memory.buffersInUse()).as("seed %d", seed).isEqualTo(held.size());
    }
    held.forEach(lease -> lease.release().run());
    assertThat(memory.buffersInUse()).isZero();
    assertThat(take(Payload.BYTES_MAX, Priority.FIRST)).isPresent();
    assertThat(take(Payload.BYTES_MAX, Priority.FIRST)).isPresent();
  }

  private static int[] places(ByteBuffer bytes) {
    int last = bytes.limit() - 1;
    return new int[] {0, last / 4, last / 3, last / 2, last};
  }

  @Test
  void runsOfFreeBlocksAreFound() {
    assertThat(PayloadAllocator.freeRunMask(0b0111_0110L, 3)).isEqualTo(0b0001_0000L);
    assertThat(PayloadAllocator.freeRunMask(0b0111_0110L, 2)).isEqualTo(0b0011_0010L);
    assertThat(PayloadAllocator.freeRunMask(-1L, 64)).isEqualTo(1L);
    assertThat(PayloadAllocator.freeRunMask(-2L, 64)).isZero();
    assertThat(PayloadAllocator.freeRunMask(-2L, 63)).isEqualTo(2L);
  }

  private Optional<Lease> take(int bytes, Priority priority) {
    return memory.tryAllocate(bytes, priority, woken::incrementAndGet);
  }
}
