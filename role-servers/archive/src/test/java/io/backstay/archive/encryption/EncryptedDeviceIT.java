package io.backstay.archive.encryption;

import io.backstay.device.FileDirectory;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BlockDeviceContract;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;

/** Rule Z10: a scratch file on a real file system. */
class EncryptedDeviceIT extends BlockDeviceContract {
  @TempDir private Path path;

  @Override
  protected BlockDevice create(long sizeBytes) throws IOException {
    return EncryptedFiles.wrap(FileDirectory.openOrCreate(path))
        .createDevice("image.raw", sizeBytes);
  }

  @Override
  protected BlockDevice reopen() throws IOException {
    return EncryptedFiles.wrap(FileDirectory.openOrCreate(path)).openDevice("image.raw");
  }

  @Override
  protected void grow(long sizeBytes) throws IOException {
    try (BlockDevice other = reopen()) {
      other.extend(sizeBytes);
    }
  }
}
