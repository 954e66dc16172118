package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.images.ImageInspector;
import io.backstay.model.ScrubRequest;
import io.backstay.model.WorkResult;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Env;
import io.backstay.wire.ScrubInfo;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Rule Q1: the scrub of a thin image is limited in rate, and continues after a restart. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class ScrubRateLimitTest {
  private static final long SIZE = 4L << 40;
  private static final String IMAGE = "/state/volumes/vol0/image-000000";
  private static final List<Long> DATA = List.of(0L, 1L << 40, 3L << 40, SIZE - MIB);

  private final JumpingClockEnv time = new JumpingClockEnv(Env.system());
  private final ScrubEnv clock = new ScrubEnv(time);
  @RegisterExtension final InMemoryGroup group = new InMemoryGroup(clock);

  @BeforeEach
  void backUp() throws Exception {
    group.start();
    byte[] content = new byte[MIB];
    new Random(1).nextBytes(content);
    try (BlockDevice device = group.storage.disk.devices().create(InMemoryGroup.SOURCE, SIZE)) {
      for (long offset : DATA)
        device.write(offset, BufferPool.allocateAligned(MIB).put(content).flip());
      device.flush();
    }
    for (InMemoryGroup.Server server : List.of(group.archive, group.storage)) {
      server.start("add/" + server.host, 1, InMemoryGroup.addWork(InMemoryGroup.record(SIZE)));
      server.await("add/" + server.host);
    }
    group.backUp("run/full", 2);
  }

  private ScrubInfo info() throws Exception {
    return ScrubIT.info(group.archive).scrubInfo().orElseThrow();
  }

  @Test
  void aYoungArchiveReadsNothingAndAnOldOneSkipsHoles() throws Exception {
    LoggedVolumeFixture.await(() -> ScrubIT.info(group.archive).scrubInfo().isPresent());
    assertThat(info().isOverdue(time.now())).isFalse();
    assertThat(info().isOverdue(time.now().plus(Duration.ofDays(15)))).isTrue();
    assertThat(clock.totalPause()).isZero();

    ScrubIT.awaitPass(time, group.archive);
    // At 4 MiB/s: one second for the data, and 1/16 second for each of its four sections.
    assertThat(clock.totalPause()).isBetween(Duration.ofMillis(1200), Duration.ofMillis(1400));
    assertThat(info().damage()).isEmpty();
  }

  @Test
  void aPassContinuesInTheMiddleOfAnImageAfterARestart() throws Exception {
    LoggedVolumeFixture.await(() -> ScrubIT.info(group.archive).scrubInfo().isPresent());
    Instant before = info().unreadSince();
    Semaphore held = new Semaphore(0);
    Semaphore released = new Semaphore(0);
    clock.whenPausing =
        () -> {
          // Two sections take 625 ms.
          if (clock.totalPause().toMillis() < 650) return;
          clock.whenPausing = () -> {};
          held.release();
          released.acquireUninterruptibly();
        };
    time.jump(Duration.ofDays(8));
    held.acquire();
    group.archive.service.stop();
    group.archive.kill();
    released.release();

    for (long offset : DATA) ImageInspector.flipBit(group.archive.disk, IMAGE, offset, 1);
    group.archive.start();
    LoggedVolumeFixture.await(() -> info().unreadSince().isAfter(before));
    assertThat(info().damage().orElseThrow().files())
        .containsExactly(
            "image-000000 is damaged near byte %d (2 places in all); this affects point 0"
                .formatted(SIZE - MIB));

    group.archive.start("run/scrub", 0, new ScrubRequest(ScrubRequest.Scope.VOLUME));
    var all = (WorkResult.Scrubbed) group.archive.await("run/scrub").result().orElseThrow();
    assertThat(all.damage()).singleElement().asString().contains("4 places");
  }
}
