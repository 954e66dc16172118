package io.backstay.archive.export;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.backstay.device.FileDirectory;
import io.backstay.device.LinuxDeviceProvider;
import io.backstay.device.LinuxSharedMemoryStore;
import io.backstay.fake.Prerequisites;
import io.backstay.nbd.ContentId;
import io.backstay.nbd.Export;
import io.backstay.nbd.ExportPublisher;
import io.backstay.nbd.NbdLimits;
import io.backstay.nbd.NbdListener;
import io.backstay.nbd.NbdServer;
import io.backstay.nbd.NbdTools;
import io.backstay.nbd.WriteCacheMode;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Env;
import io.backstay.server.CrashLoopBreaker;
import io.backstay.wire.Command;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Third-party NBD clients, and files of a real file system. */
@Timeout(120)
class RealClientsOfExportsIT {
  private static final int SIZE_BYTES = 24 << 20;

  @TempDir Path directory;
  private Path point;
  private ArchiveProcess archiveProcess;

  @BeforeEach
  void serve() throws IOException, InterruptedException {
    point = directory.resolve("point");
    Random random = new Random(1);
    byte[] bytes = new byte[5 << 20];
    random.nextBytes(bytes);
    try (RandomAccessFile file = new RandomAccessFile(point.toFile(), "rw")) {
      file.write(bytes);
      file.seek(9 << 20);
      file.write(bytes, 0, 512 * 777);
      file.setLength(SIZE_BYTES);
    }
    archiveProcess = new ArchiveProcess();
  }

  @AfterEach
  void stop() throws InterruptedException {
    archiveProcess.close();
  }

  /** One process of an archive. Its only point is this file. */
  private final class ArchiveProcess implements PointProvider {
    final LinuxDeviceProvider devices = new LinuxDeviceProvider(Env.system());
    final Endpoint endpoint = new Endpoint();
    final PointExportRegistry exports;

    ArchiveProcess() throws IOException {
      Path state = Files.createDirectories(directory.resolve("state"));
      exports =
          new PointExportRegistry(
              FileDirectory.openOrCreate(state),
              devices,
              LinuxSharedMemoryStore.ofThisHost(),
              Env.system(),
              endpoint,
              new CrashLoopBreaker(FileDirectory.openOrCreate(state), Env.system()),
              this);
      exports.recoverAtStartup();
    }

    @Override
    public void hold(String volume, long gid, String holder) {}

    @Override
    public List<HeldPoint> listHolds(String holderPrefix) {
      return List.of();
    }

    @Override
    public void releaseHold(String volume, String holder) {}

    @Override
    public PointReader openHeldPoint(String volume, long gid) throws IOException {
      return new FilePoint(devices.openReadOnly(point.toString()));
    }

    void close() throws InterruptedException {
      exports.stop();
      endpoint.server.close();
    }
  }

  private record FilePoint(BlockDevice device) implements PointReader {
    @Override
    public long sizeBytes() {
      return device.sizeBytes();
    }

    @Override
    public long nextDataOffset(long offset, long end) throws IOException {
      long aligned = offset / PAGE_BYTES * PAGE_BYTES;
      return Math.clamp(device.nextDataOffset(aligned), offset, end);
    }

    @Override
    public int extentGranularityBytes() {
      return PAGE_BYTES;
    }

    @Override
    public void read(long offset, ByteBuffer into) throws IOException {
      device.read(offset, into);
    }

    @Override
    public void close() throws IOException {
      device.close();
    }
  }

  private final class Endpoint implements ExportPublisher {
    final NbdServer server =
        new NbdServer(Env.system(), NbdLimits.DEFAULT, new SimpleMeterRegistry());
    private final Map<String, NbdListener> listeners = new ConcurrentHashMap<>();

    @Override
    public String open(Export export, Optional<ContentId> contentId) throws IOException {
      server.add(export, WriteCacheMode.DURABLE);
      NbdListener listener = server.listenUnix(socket(export.name()), export.name());
      listeners.put(export.name(), listener);
      return listener.uri(export.name());
    }

    @Override
    public List<String> clientDescriptions(String volume) {
      return server.clientDescriptions(volume);
    }

    @Override
    public void close(String volume) {
      NbdListener listener = listeners.remove(volume);
      if (listener == null) return;
      listener.close();
      server.removeExport(volume);
    }
  }

  private Path socket(String export) {
    return directory.resolve(export + ".sock");
  }

  private String export(String name, boolean writable) throws Exception {
    return archiveProcess
        .exports
        .openExport(new Command.OpenExport("vol0", 7, name, writable))
        .nbdUri()
        .orElseThrow();
  }

  /** Stops cleanly and starts again. Returns when the export is served. */
  private void restart(String name) throws Exception {
    archiveProcess.close();
    archiveProcess = new ArchiveProcess();
    // Waits for the thread that serves the export, or serves it here.
    export(name, true);
  }

  @Test
  void nbdinfoSeesAReadOnlyExportAndItsHoles() throws Exception {
    Prerequisites.requirePrograms("nbdinfo");
    String uri = export("reading", false);
    JsonNode seen =
        new ObjectMapper().readTree(NbdTools.run("nbdinfo", "--json", uri)).get("exports").get(0);
    assertThat(seen.get("export-size").asLong()).isEqualTo(SIZE_BYTES);
    assertThat(seen.get("is_read_only").asBoolean()).isTrue();
    assertThat(seen.get("can_multi_conn").asBoolean()).isTrue();
    JsonNode map = new ObjectMapper().readTree(NbdTools.run("nbdinfo", "--map", "--json", uri));
    assertThat(map.get(0).get("length").asInt()).isEqualTo(5 << 20);
    assertThat(map.get(1).get("length").asInt()).isEqualTo(4 << 20);
    assertThat(map.get(1).get("description").asText()).isEqualTo("hole,zero");
  }

  @Test
  void qemuIoWritesDiscardsAndZeroesSurviveARestart() throws Exception {
    Prerequisites.requirePrograms("qemu-io");
    String uri = export("writing", true);
    String[] writes = {
      "write -P 0x5a 4608 256k",
      "write -f -P 0x11 512k 64k",
      "flush",
      "discard 16k 16k",
      "write -z 64k 4k",
      "write -z -u 72k 4k",
      "write -P 0x77 3M 16M"
    };
    String[] reads = {
      "read -P 0x5a 4608 11776", "read -P 0 16k 16k", "read -P 0x5a 32k 32k", "read -P 0 64k 4k",
      "read -P 0x5a 68k 4k", "read -P 0 72k 4k", "read -P 0x11 512k 64k", "read -P 0x77 3M 16M"
    };
    assertThat(qemuIo(uri, writes)).contains("wrote 16777216/16777216");
    qemuIo(uri, reads);
    restart("writing");
    qemuIo(uri, reads);
    assertThat(Files.size(point)).isEqualTo(SIZE_BYTES);
  }

  private static String qemuIo(String uri, String... commands) throws Exception {
    List<String> words = new ArrayList<>(List.of("qemu-io", "-f", "raw", uri));
    for (String command : commands) words.addAll(List.of("-c", command));
    String output = NbdTools.run(words.toArray(String[]::new));
    assertThat(output).doesNotContain("failed");
    return output;
  }

  @Test
  void aFileSystemCreatedOnAnExportIsIntactAfterARestart() throws Exception {
    Prerequisites.requirePrograms("nbdfuse", "fusermount3", "mkfs.ext4", "e2fsck", "nbdcopy");
    assumeThat(Files.isWritable(Path.of("/dev/fuse"))).as("/dev/fuse").isTrue();
    String uri = export("writing", true);
    Path disk = Files.createFile(directory.resolve("disk"));
    Process fuse = new ProcessBuilder("nbdfuse", disk.toString(), uri).inheritIO().start();
    try {
      while (Files.size(disk) != SIZE_BYTES) assertThat(fuse.isAlive()).isTrue();
      NbdTools.run("mkfs.ext4", "-q", "-F", "-d", state().toString(), disk.toString());
    } finally {
      NbdTools.run("fusermount3", "-u", disk.toString());
      fuse.waitFor();
    }
    restart("writing");
    Path out = directory.resolve("out");
    NbdTools.run("nbdcopy", uri, out.toString());
    NbdTools.run("e2fsck", "-f", "-n", out.toString());
  }

  /** Some files for the file system. */
  private Path state() throws IOException {
    Path files = Files.createDirectory(directory.resolve("files"));
    Files.write(files.resolve("a"), new byte[1 << 20]);
    Files.copy(point, files.resolve("b"));
    return files;
  }
}
