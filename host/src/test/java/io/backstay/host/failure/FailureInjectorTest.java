package io.backstay.host.failure;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.client.status.SimulatedFailure;
import io.backstay.fake.MemoryDisk;
import io.backstay.fake.MemoryNetwork;
import io.backstay.fake.MemoryNetworkFabric;
import io.backstay.model.Role;
import io.backstay.platform.AppendFile;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.PoolMounts;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Network;
import io.backstay.wire.Peer;
import java.io.IOException;
import java.net.ConnectException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Simulated failures of a server (rule P18). */
class FailureInjectorTest {
  private static final Instant T = Instant.parse("2026-11-21T03:00:00Z");
  private final AtomicBoolean failing = new AtomicBoolean();

  @Test
  void aSimulatedFailureExpiresOnItsOwn(@TempDir Path directory) throws IOException {
    SimulatedFailureStore failures = new SimulatedFailureStore(directory.resolve("failures"));
    assertThat(failures.activeAt(T)).isEmpty();
    SimulatedFailure partition =
        new SimulatedFailure(
            SimulatedFailure.Kind.PARTITION, List.of("s0", "p0"), T, T.plusSeconds(60));
    failures.add(partition);

    assertThat(failures.activeAt(T.plusSeconds(59))).containsExactly(partition);
    assertThat(failures.activeAt(T.plusSeconds(60))).isEmpty();
    assertThat(failures.activeAt(T.minusSeconds(1))).as("the clock was put back").isEmpty();
    failures.clear();
    assertThat(failures.activeAt(T.plusSeconds(1))).isEmpty();
  }

  @Test
  void onlyPathsBelowTheDirectoryFail() throws IOException {
    MemoryDisk real = new MemoryDisk();
    FailingDisk disk = new FailingDisk(Path.of("/srv/a0"), failing::get);
    Directory directory = disk.wrap(real.directory("/srv/a0"));
    AppendFile file = directory.child("archive").openForAppend("log");
    DeviceProvider devices = disk.wrap(real.devices());
    try (BlockDevice inside = devices.create("/srv/a0/data", 8192);
        BlockDevice outside = devices.create("/srv/data", 8192)) {
      failing.set(true);

      assertThatThrownBy(() -> file.append(ByteBuffer.allocate(1)))
          .isInstanceOf(IOException.class)
          .hasMessageContaining("simulated)");
      assertThatThrownBy(directory::list).isInstanceOf(IOException.class);
      assertThatThrownBy(inside::flush).isInstanceOf(IOException.class);
      outside.flush();

      failing.set(false);
      inside.flush();
      file.append(ByteBuffer.allocate(1));
      assertThat(file.sizeBytes()).isEqualTo(1);
    }
  }

  @Test
  void oneDiskOfAPoolFailsWithItsOpenFiles() throws IOException {
    MemoryDisk real = new MemoryDisk();
    PoolMounts mounts =
        FailingDisk.wrap(
            new PoolMounts() {
              @Override
              public Optional<Directory> openPoolDirectory(String path) {
                return Optional.of(createPoolDirectory(path));
              }

              @Override
              public void requireBlank(String path, Collection<String> others) {}

              @Override
              public Directory createPoolDirectory(String path) {
                return real.directory(path);
              }

              @Override
              public Optional<String> readSmartWarning(String path) {
                return Optional.empty();
              }
            },
            path -> failing.get() && path.equals("/d1"));
    try (AppendFile first = mounts.openPoolDirectory("/d1").orElseThrow().openForAppend("shard");
        AppendFile other = mounts.openPoolDirectory("/d10").orElseThrow().openForAppend("shard")) {
      failing.set(true);
      assertThatThrownBy(first::sync).hasMessageContaining("simulated)");
      assertThatThrownBy(() -> mounts.openPoolDirectory("/d1"))
          .hasMessageStartingWith("/d1: Input/output error");
      other.sync();
      failing.set(false);
      first.sync();
    }
  }

  @Test
  void severalDisksOfAPoolCanFailAtOnce(@TempDir Path directory) throws IOException {
    SimulatedFailureStore failures = new SimulatedFailureStore(directory);
    for (String disk : List.of("/mnt/d1", "/mnt/d2"))
      failures.add(
          new SimulatedFailure(
              SimulatedFailure.Kind.DISK, List.of("a0"), T, T.plusSeconds(1), Optional.of(disk)));
    assertThat(failures.activeAt(T))
        .extracting(SimulatedFailure::description)
        .containsExactlyInAnyOrder(
            "a0 is getting I/O errors from /mnt/d1", "a0 is getting I/O errors from /mnt/d2");
  }

  @Test
  void aMissingFileIsStillReportedAsMissing() {
    Directory directory =
        new FailingDisk(Path.of("/a0"), failing::get).wrap(new MemoryDisk().directory("/a0"));
    assertThatThrownBy(() -> directory.read("nothing"))
        .isInstanceOf(java.nio.file.NoSuchFileException.class);
  }

  @Test
  void aPartitionClosesConnectionsAndAllowsNoNewOnes() throws IOException, InterruptedException {
    MemoryNetworkFabric wire = new MemoryNetworkFabric(Env.system());
    Network p0 = new MemoryNetwork(wire, new Peer("g", "p0", Role.PROXY));
    PartitionedNetwork s0 =
        new PartitionedNetwork(
            new MemoryNetwork(wire, new Peer("g", "s0", Role.STORAGE)),
            name -> failing.get() && name.equals("p0"));
    try (Network.Listener listener = p0.listen("p0:1")) {
      Channel channel = s0.connect(listener.address());
      failing.set(true);
      s0.closeBlockedChannels();

      assertThatThrownBy(channel::receive).isInstanceOf(ChannelClosedException.class);
      assertThatThrownBy(() -> s0.connect(listener.address())).isInstanceOf(ConnectException.class);
      failing.set(false);
      s0.connect(listener.address()).close();
    }
  }
}
