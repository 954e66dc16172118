package io.backstay.storage.log;

import io.backstay.fake.MemoryDisk;
import io.backstay.platform.Env;

/** The parts of a test volume: devices {@code /dev/data} and {@code /dev/log} of a fake. */
public final class FakeLogContexts {
  private FakeLogContexts() {}

  public static LogContext of(MemoryDisk disk, Env env, LogSettings settings) {
    return of(disk, env, settings, "/dev/data");
  }

  static LogContext of(MemoryDisk disk, Env env, LogSettings settings, String data) {
    return new LogContext(
        "vol0",
        1,
        disk.directory("/server/vol0"),
        disk.devices(),
        disk.sharedMemoryStore(),
        env,
        data,
        "/dev/log",
        settings);
  }
}
