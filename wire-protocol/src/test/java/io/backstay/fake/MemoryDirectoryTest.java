package io.backstay.fake;

import io.backstay.platform.Directory;
import io.backstay.platform.DirectoryContract;

class MemoryDirectoryTest extends DirectoryContract {
  private final MemoryDisk disk = new MemoryDisk();

  @Override
  protected Directory create() {
    return disk.directory("/state");
  }

  @Override
  protected Directory afterProcessDeath() {
    disk.killProcess();
    return disk.directory("/state");
  }
}
