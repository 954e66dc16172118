package io.backstay.archive.guestfs;

import io.backstay.archive.files.FileSystemProvider;
import io.backstay.client.file.FileExtractor;
import io.backstay.device.ProgramRunner;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** Serves a disk as an archive serves a point. */
final class ServedDisk implements AutoCloseable {
  final FileSystemProvider.GuestDisk files;
  private final Process server;

  /** Never starts an appliance, which would take too long for these tests. */
  ServedDisk(Path disk) throws Exception {
    this(
        disk,
        new GuestFileSystemProvider(
            new ProgramRunner(System.getenv("PATH")), Env.system(), "test", 0));
  }

  ServedDisk(Path disk, FileSystemProvider fileSystems) throws Exception {
    Path socket = disk.resolveSibling(disk.getFileName() + ".sock");
    server =
        new ProgramRunner(System.getenv("PATH"))
            .start("nbdkit", "-f", "-U", socket.toString(), "file", disk.toString());
    while (!Files.exists(socket) && server.isAlive()) Env.system().sleep(Duration.ofMillis(20));
    files = fileSystems.openGuestDisk("nbd+unix:///?socket=" + socket);
  }

  static FileExtractor.CopyResult extract(FileSystemProvider.GuestDisk from, String path, Path to)
      throws Exception {
    FileSystemProvider.LookupResult lookupResult = from.resolvePath(path, null, 1);
    String name = path.substring(path.lastIndexOf('/') + 1);
    try (FileExtractor extraction = FileExtractor.create(to, name.isEmpty() ? "root" : name)) {
      return extraction.finish(
          from.copyFileTree(lookupResult.partition(), lookupResult.path(), extraction));
    }
  }

  @Override
  public void close() throws IOException {
    files.close();
    server.destroy();
  }
}
