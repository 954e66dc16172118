package io.backstay.device;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;

/**
 * The numbers by which the kernel identifies a file, directory or device.
 *
 * @param fileSystem major:minor
 * @param inode "inode MAJOR:MINOR:NUMBER"
 * @param blockDevice major:minor of the block device itself; "0:0" for anything else
 */
record KernelFileId(String fileSystem, String inode, String blockDevice) {

  static KernelFileId of(Path path) throws IOException {
    Map<String, Object> stat = Files.readAttributes(path, "unix:dev,ino,rdev,mode");
    String fileSystem = FileStatus.majorMinor((long) stat.get("dev"));
    boolean block = VolumeBackingKind.isBlockDevice((int) stat.get("mode"));
    return new KernelFileId(
        fileSystem,
        "inode %s:%d".formatted(fileSystem, (long) stat.get("ino")),
        block ? FileStatus.majorMinor((long) stat.get("rdev")) : "0:0");
  }

  boolean isBlockDevice() {
    return !blockDevice.equals("0:0");
  }
}
