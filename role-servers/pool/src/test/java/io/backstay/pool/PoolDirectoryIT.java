package io.backstay.pool;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.Directory;
import io.backstay.platform.DirectoryContract;
import java.io.IOException;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AutoClose;

/** The contract of a directory, at 4+2 with two disks lost. */
class PoolDirectoryIT extends DirectoryContract {
  @AutoClose private final TestPool pool = TestPool.create("4+2", 6);

  @Override
  protected Directory create() throws IOException {
    pool.unplug("/d1", "/d4");
    return pool.root.child("below");
  }

  /** The pool promises only what a power loss would leave, so the open files are flushed first. */
  @Override
  protected Directory afterProcessDeath() throws IOException {
    Directory below = pool.root.child("below");
    for (String name : List.of("log", "image"))
      try (BlockDevice file = below.openDevice(name)) {
        file.flush();
      }
    pool.losePower(new Random(1));
    return pool.open().root.child("below");
  }
}
