package io.backstay.device;

import io.backstay.platform.UnusablePathException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;

/** The kinds of files that can be volumes. */
enum VolumeBackingKind {
  FILE,
  BLOCK_DEVICE;

  private static final int TYPE_MASK = 0170000;
  private static final int REGULAR = 0100000;
  private static final int BLOCK = 0060000;
  private static final int DIRECTORY = 0040000;

  static VolumeBackingKind of(LinuxFile file) throws IOException {
    Map<String, Object> attributes =
        Files.readAttributes(Path.of(file.pathOfDescriptor()), "unix:mode");
    return ofMode(file.path(), (int) attributes.get("mode"));
  }

  static boolean isBlockDevice(int mode) {
    return (mode & TYPE_MASK) == BLOCK;
  }

  static VolumeBackingKind ofMode(String path, int mode) throws IOException {
    return switch (mode & TYPE_MASK) {
      case REGULAR -> FILE;
      case BLOCK -> BLOCK_DEVICE;
      default -> {
        String what =
            (mode & TYPE_MASK) == DIRECTORY ? " is a directory, and neither" : " is neither";
        throw new UnusablePathException(path + what + " a file nor a block device");
      }
    };
  }
}
