package io.backstay.pool;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.BlockDeviceContract;
import java.io.IOException;
import org.junit.jupiter.api.AutoClose;

/** The contract of a device. It is reopened after a restart in which two more disks are lost. */
class PoolDeviceIT extends BlockDeviceContract {
  @AutoClose private final TestPool pool = TestPool.create("3+2", 5);

  @Override
  protected BlockDevice create(long sizeBytes) throws IOException {
    return pool.root.createDevice("image", sizeBytes);
  }

  @Override
  protected BlockDevice reopen() throws IOException {
    pool.close();
    pool.mounts.unplug("/d0");
    pool.mounts.unplug("/d3");
    return pool.open().root.openDevice("image");
  }

  @Override
  protected void grow(long sizeBytes) throws IOException {
    try (BlockDevice other = pool.root.openDevice("image")) {
      other.extend(sizeBytes);
    }
  }
}
