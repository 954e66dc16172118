package io.backstay.archive.guestfs;

import io.backstay.archive.files.FileSystems;
import io.backstay.client.file.Extraction;
import io.backstay.device.Tools;
import io.backstay.seam.Time;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** Serves a disk as an archive serves a point. */
final class ServedDisk implements AutoCloseable {
  final FileSystems.Disk files;
  private final Process server;

  /** Never starts an appliance, which would take too long for these tests. */
  ServedDisk(Path disk) throws Exception {
    this(disk, new GuestFileSystems(new Tools(System.getenv("PATH")), Time.system(), "test", 0));
  }

  ServedDisk(Path disk, FileSystems fileSystems) throws Exception {
    Path socket = disk.resolveSibling(disk.getFileName() + ".sock");
    server =
        new Tools(System.getenv("PATH"))
            .start("nbdkit", "-f", "-U", socket.toString(), "file", disk.toString());
    while (!Files.exists(socket) && server.isAlive()) Time.system().sleep(Duration.ofMillis(20));
    files = fileSystems.open("nbd+unix:///?socket=" + socket);
  }

  static Extraction.Copied get(FileSystems.Disk from, String path, Path to) throws Exception {
    FileSystems.Found found = from.find(path, null, 1);
    String name = path.substring(path.lastIndexOf('/') + 1);
    try (Extraction extraction = Extraction.to(to, name.isEmpty() ? "root" : name)) {
      return extraction.finish(from.copy(found.partition(), found.path(), extraction));
    }
  }

  @Override
  public void close() throws IOException {
    files.close();
    server.destroy();
  }
}
