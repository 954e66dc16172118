package io.backstay.fake;

import io.backstay.platform.AppendFile;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.DeviceProviderContract;
import java.io.Closeable;
import java.io.IOException;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;

class MemoryDeviceProviderTest extends DeviceProviderContract {
  private final MemoryDisk disk = new MemoryDisk();

  @BeforeEach
  void makeDevices() {
    disk.directory("/data");
    disk.setFreezeSupported(true);
    disk.addBlockDevice("/dev/vdb", 8 << 20);
  }

  @Override
  protected DeviceProvider devices() {
    return disk.devices();
  }

  @Override
  protected String path(String name) {
    return "/data/" + name;
  }

  @Override
  protected Optional<String> blockDevice() {
    return Optional.of("/dev/vdb");
  }

  @Override
  protected Closeable writer(String path) throws IOException {
    return disk.mount("somebody").devices().openWritable(path);
  }

  @Override
  protected void shorten(String path, long sizeBytes) throws IOException {
    try (AppendFile file =
        disk.directory("/data").openForAppend(path.substring("/data/".length()))) {
      file.truncate(sizeBytes);
    }
  }
}
