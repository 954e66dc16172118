package io.backstay.archive.diffs;

import io.backstay.fake.MemoryDisk;
import io.backstay.platform.Directory;
import java.io.IOException;

/** A diff store whose process may die. */
abstract class DiffStoreFixture {
  static final String VOLUME = "/volume";
  final MemoryDisk disk = new MemoryDisk();
  DiffStore store = open();

  final DiffStore open() {
    try {
      return DiffStore.open(disk.directory(VOLUME));
    } catch (IOException e) {
      throw new IllegalStateException(e);
    }
  }

  final DiffStore crashAndReopen() {
    disk.killProcess();
    store = open();
    return store;
  }

  final Directory files() {
    return disk.directory(VOLUME + "/diffs");
  }
}
