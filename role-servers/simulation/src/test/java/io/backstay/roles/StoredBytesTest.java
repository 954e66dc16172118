package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.ShippingSettings;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** An archive reports the disk space of a volume. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class StoredBytesTest {
  private final InMemoryGroup group;
  private final LoggedVolumeFixture source;

  StoredBytesTest() throws Exception {
    group = new InMemoryGroup(AcceleratedEnv.withFactor(20));
    source = new LoggedVolumeFixture(group, 8 * MIB);
  }

  @AfterEach
  void stop() throws Exception {
    group.killAll();
  }

  private long storedBytes() throws Exception {
    Reply reply = group.archive.service.handle(InMemoryGroup.WORKER, new Command.ListVolumes());
    return ((Reply.Volumes) reply)
        .volumes()
        .getFirst()
        .archive()
        .orElseThrow()
        .storedBytes()
        .orElseThrow();
  }

  @Test
  void imagesAndDiffsCountAndZeroesDoNot() throws Exception {
    group.start();
    group.proxy.start();
    source.add(ShippingSettings.defaults(List.of("p0")));
    assertThat(storedBytes()).isZero();
    source.putRandom(0, 2 * MIB);
    source.backUp("run/full");
    long image = storedBytes();
    assertThat(image).isBetween(2L * MIB, 3L * MIB);
    source.putRandom(4 * MIB, MIB);
    source.snapshot("run/snapshot");
    source.awaitPoint(source.newestGid());
    assertThat(storedBytes()).isBetween(image + MIB, image + 2 * MIB);
    SimpleMeterRegistry registry = new SimpleMeterRegistry();
    group.archive.service.registerMetrics(registry);
    LoggedVolumeFixture.await(() -> registry.find("backstay.volume.stored").gauge() != null);
    Gauge gauge = registry.get("backstay.volume.stored").tag("volume", "vol0").gauge();
    assertThat(gauge.value()).isEqualTo((double) storedBytes());
  }
}
