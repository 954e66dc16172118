package io.backstay.device;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.JavaErasureCode;
import io.backstay.model.BackstayException;
import io.backstay.model.ErasureScheme;
import io.backstay.platform.ErasureCode;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Rule Q18. */
class IsalErasureCodeIT {
  private static final int OFFSET = 64;
  private static final int LENGTH = 192;

  private final Random random = new Random(1);

  @Test
  void bothCodersRebuildWhatTheOtherEncodedAfterAnyLoss() {
    for (String text : List.of("4+2", "1+0", "1+2")) {
      ErasureScheme scheme = ErasureScheme.parse(text);
      compare(
          scheme,
          IntStream.range(0, 1 << scheme.shardCount())
              .filter(lost -> Integer.bitCount(lost) <= scheme.parity()));
    }
  }

  @Test
  void bothCodersAgreeOnTheWidestScheme() {
    compare(
        new ErasureScheme(20, 4),
        IntStream.generate(() -> random.ints(4, 0, 24).reduce(0, (lost, at) -> lost | 1 << at))
            .limit(300));
  }

  @Test
  void aRangeBeyondAShardIsRefused() {
    ErasureCode code = isal(new ErasureScheme(1, 1));
    ByteBuffer[] shards = {ByteBuffer.allocateDirect(128), ByteBuffer.allocateDirect(64)};
    assertThatThrownBy(() -> code.computeShards(shards, new int[] {0}, new int[] {1}, 0, 128))
        .isInstanceOf(IndexOutOfBoundsException.class);
  }

  /** Each loss is a set of positions, as bits. */
  private void compare(ErasureScheme scheme, IntStream losses) {
    ErasureCode isal = isal(scheme);
    ErasureCode java = new JavaErasureCode(scheme);
    losses.forEach(lost -> {
      rebuild(scheme, isal, java, lost);
      rebuild(scheme, java, isal, lost);
    });
  }

  private void rebuild(ErasureScheme scheme, ErasureCode encoder, ErasureCode decoder, int lost) {
    ByteBuffer[] shards = new ByteBuffer[scheme.shardCount()];
    for (int i = 0; i < shards.length; i++) {
      byte[] bytes = new byte[OFFSET + LENGTH + 64];
      random.nextBytes(bytes);
      shards[i] = ByteBuffer.allocateDirect(bytes.length).put(bytes).limit(7);
    }
    int[] all = IntStream.range(0, shards.length).toArray();
    encoder.computeShards(
        shards,
        IntStream.of(all).limit(scheme.data()).toArray(),
        IntStream.of(all).skip(scheme.data()).toArray(),
        OFFSET,
        LENGTH);
    byte[][] expected = contents(shards);
    int[] targets = IntStream.of(all).filter(at -> (lost >> at & 1) == 1).toArray();
    int[] sources =
        IntStream.of(all).filter(at -> (lost >> at & 1) == 0).limit(scheme.data()).toArray();
    for (int target : targets) shards[target].duplicate().clear().put(OFFSET, new byte[LENGTH]);

    decoder.computeShards(shards, sources, targets, OFFSET, LENGTH);

    assertThat(contents(shards)).as("%s without %x", scheme, lost).isEqualTo(expected);
  }

  private static byte[][] contents(ByteBuffer[] shards) {
    byte[][] contents = new byte[shards.length][shards[0].capacity()];
    for (int i = 0; i < shards.length; i++) shards[i].duplicate().clear().get(contents[i]);
    return contents;
  }

  private static ErasureCode isal(ErasureScheme scheme) {
    try {
      return IsalErasureCode.load(scheme);
    } catch (BackstayException e) {
      throw new AssertionError("libisal2 is not installed", e);
    }
  }
}
