package io.backstay.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.PoolScheme;
import io.backstay.seam.Directory;
import io.backstay.seam.Time;
import io.backstay.server.ServerProcess;
import io.backstay.twin.MemoryDisk;
import io.backstay.twin.MemoryMounts;
import io.backstay.wire.PoolFacts;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class KitsOnDisksTest {
  @Test
  void aHangingDiskDoesNotKeepTheKitFromTheOthers() throws Exception {
    MemoryMounts mounts = new MemoryMounts();
    List<PoolFacts.Disk> disks = new ArrayList<>();
    for (String path : List.of("/d0", "/d1")) {
      mounts.mount(path);
      mounts.create(path);
      disks.add(new PoolFacts.Disk(path, PoolFacts.DiskState.HEALTHY, 0, 0, 0, 0, ""));
    }
    Directory server = new MemoryDisk().directory("/a0");
    server.publish(ServerProcess.KIT_FILE, new byte[] {1});
    CompletableFuture<Boolean> secondReached =
        new CompletableFuture<Boolean>().completeOnTimeout(false, 30, TimeUnit.SECONDS);
    mounts.beforeEachOperation((path, operation) -> {
      if (path.equals("/d0")) secondReached.join();
      else if (operation.contains(ServerProcess.KIT_FILE)) secondReached.complete(true);
    });

    new KitsOnDisks(server, Optional::empty, mounts, Time.system())
        .update(new PoolFacts(PoolScheme.DEFAULT, PoolFacts.State.HEALTHY, "", 2, disks, null));

    assertThat(secondReached.join()).isTrue();
  }
}
