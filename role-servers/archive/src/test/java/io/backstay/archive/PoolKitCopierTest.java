package io.backstay.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.MemoryDisk;
import io.backstay.fake.MemoryPoolMounts;
import io.backstay.model.ErasureScheme;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.server.ServerProcess;
import io.backstay.wire.PoolInfo;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class PoolKitCopierTest {
  @Test
  void aHangingDiskDoesNotKeepTheKitFromTheOthers() throws Exception {
    MemoryPoolMounts mounts = new MemoryPoolMounts();
    List<PoolInfo.Disk> disks = new ArrayList<>();
    for (String path : List.of("/d0", "/d1")) {
      mounts.mount(path);
      mounts.createPoolDirectory(path);
      disks.add(new PoolInfo.Disk(path, PoolInfo.DiskState.HEALTHY, 0, 0, 0, 0, ""));
    }
    Directory server = new MemoryDisk().directory("/a0");
    server.writeAtomically(ServerProcess.KIT_FILE, new byte[] {1});
    CompletableFuture<Boolean> secondReached =
        new CompletableFuture<Boolean>().completeOnTimeout(false, 30, TimeUnit.SECONDS);
    mounts.beforeEachOperation((path, operation) -> {
      if (path.equals("/d0")) secondReached.join();
      else if (operation.contains(ServerProcess.KIT_FILE)) secondReached.complete(true);
    });

    new PoolKitCopier(server, Optional::empty, mounts, Env.system())
        .update(new PoolInfo(ErasureScheme.DEFAULT, PoolInfo.State.HEALTHY, "", 2, disks, null));

    assertThat(secondReached.join()).isTrue();
  }
}
