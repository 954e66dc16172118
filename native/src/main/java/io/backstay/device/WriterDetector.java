package io.backstay.device;

import io.backstay.platform.DeviceInUseException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * Checks whether another process has a file or block device open for writing, with or without a
 * lock.
 *
 * <p>For a file, the kernel knows this for all processes, including those of other users and
 * containers. For a block device, the only source is each process's list of open files. Unless this
 * process runs as root, it can read only the lists of its own user's processes.
 */
public final class WriterDetector {
  private static final Path PROCESSES = Path.of("/proc");
  private static final String FLAGS = "flags:";
  private static final String UNKNOWN = "another process";

  /** Mask that selects the write access bits from a file's open flags. */
  private static final int WRITES = 3;

  private WriterDetector() {}

  /**
   * Checks that there is no other writer. Call before this process opens the file for writing.
   *
   * @throws DeviceInUseException with the name of the process, if it can be found
   */
  static void requireNoWriter(Path at) throws IOException {
    Optional<String> writer = findWriter(at);
    if (writer.isPresent()) throw inUse(at, writer.get());
  }

  /** Names the process that has the file open for writing: "process 4711 (qemu-system-x86)". */
  public static Optional<String> findWriter(Path at) throws IOException {
    boolean isFile = !KernelFileId.of(at).isBlockDevice();
    Optional<Boolean> isWritten = isFile ? isFileWritten(at) : Optional.empty();
    if (isWritten.equals(Optional.of(false))) return Optional.empty();
    Optional<String> process = process(at);
    return isWritten.isPresent() ? Optional.of(process.orElse(UNKNOWN)) : process;
  }

  private static Optional<Boolean> isFileWritten(Path at) throws IOException {
    try (LinuxFile file = LinuxFile.open(at.toString(), Syscalls.O_RDONLY)) {
      return file.hasWriter();
    }
  }

  static DeviceInUseException inUse(Path at) throws IOException {
    return inUse(at, process(at).orElse(UNKNOWN));
  }

  private static DeviceInUseException inUse(Path at, String process) {
    return new DeviceInUseException(
        "cannot write to %s: it is in use by %s".formatted(at, process));
  }

  private static Optional<String> process(Path at) throws IOException {
    Path real = at.toRealPath();
    KernelFileId wanted = KernelFileId.of(real);
    String self = Long.toString(ProcessHandle.current().pid());
    for (Path process : DeviceStackResolver.listDirectory(PROCESSES)) {
      String pid = process.getFileName().toString();
      if (!Character.isDigit(pid.charAt(0)) || pid.equals(self)) continue;
      try {
        if (writes(process, real, wanted))
          return Optional.of(
              "process %s (%s)"
                  .formatted(pid, DeviceStackResolver.readText(process.resolve("comm"))));
      } catch (IOException e) {
        // The process has just exited, or belongs to another user.
      }
    }
    return Optional.empty();
  }

  private static boolean writes(Path process, Path real, KernelFileId wanted) throws IOException {
    for (Path open : DeviceStackResolver.listDirectory(process.resolve("fd"))) {
      // Skip files that cannot be ours: a file on an unreachable server would block the check.
      Path target = Files.readSymbolicLink(open);
      boolean maybe =
          wanted.isBlockDevice()
              ? target.startsWith("/dev")
              : real.getFileName().equals(target.getFileName());
      if (!maybe || !isSame(KernelFileId.of(open), wanted)) continue;
      Path info = process.resolve("fdinfo").resolve(open.getFileName());
      if ((flags(info) & WRITES) != 0) return true;
    }
    return false;
  }

  private static boolean isSame(KernelFileId found, KernelFileId wanted) {
    return wanted.isBlockDevice()
        ? found.blockDevice().equals(wanted.blockDevice())
        : found.inode().equals(wanted.inode());
  }

  private static int flags(Path info) throws IOException {
    for (String line : Files.readAllLines(info))
      if (line.startsWith(FLAGS))
        return Integer.parseInt(line.substring(FLAGS.length()).strip(), 8);
    return 0;
  }
}
