package io.backstay.archive.export;

import io.backstay.nbd.Export;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.SharedMemoryStore;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

sealed interface ExportedPoint {
  Export export();

  /** Why the export is not working; empty if it works. */
  Optional<String> error();

  /** All earlier writes are durable when this returns. */
  void flush() throws IOException;

  /** Called after all clients have disconnected. */
  void close() throws IOException, InterruptedException;

  record ReadOnly(ReadOnlyExport export, CachedPointReader point) implements ExportedPoint {
    @Override
    public Optional<String> error() {
      return Optional.empty();
    }

    @Override
    public void flush() {}

    @Override
    public void close() throws IOException, InterruptedException {
      point.close();
    }
  }

  record Writable(WritableExport export, CopyOnWriteLayer layer, CachedPointReader point)
      implements ExportedPoint {
    @Override
    public Optional<String> error() {
      return layer.failure().map(cause -> "writes fail: " + cause.getMessage());
    }

    @Override
    public void flush() throws IOException {
      layer.flush();
    }

    @Override
    public void close() throws IOException, InterruptedException {
      export.awaitIdle();
      try {
        layer.close();
      } finally {
        point.close();
      }
    }
  }

  static final class Factory {
    private final Directory directory;
    private final DeviceProvider devices;
    private final SharedMemoryStore memories;
    private final Env env;
    private final PageCache cache;
    private final ChangeMapCache maps;
    private final int readersMax;

    Factory(
        Directory directory,
        DeviceProvider devices,
        SharedMemoryStore memories,
        Env env,
        PageCache cache,
        ChangeMapCache maps,
        int readersMax) {
      this.directory = directory;
      this.devices = devices;
      this.memories = memories;
      this.env = env;
      this.cache = cache;
      this.maps = maps;
      this.readersMax = readersMax;
    }

    ExportedPoint open(ExportEntry entry, PointReader reader) throws IOException {
      ExportExecutor readers = new ExportExecutor(env, entry.name() + "/read", readersMax);
      CachedPointReader point = new CachedPointReader(entry.name(), reader, cache, readers);
      if (!entry.writable())
        return new ReadOnly(new ReadOnlyExport(entry.name(), entry.description(), point), point);
      CopyOnWriteLayer layer =
          CopyOnWriteLayer.open(
              directoryOf(entry), devices, memories.bootId(), new PointBacking(point), maps);
      return new Writable(
          new WritableExport(entry.name(), entry.description(), point, layer, env), layer, point);
    }

    /** Creates the files of a writable export, replacing older ones. Durable when this returns. */
    void createFiles(ExportEntry entry, long sizeBytes) throws IOException {
      delete(entry);
      Directory own = directoryOf(entry);
      directory.sync();
      CopyOnWriteLayer.create(own, sizeBytes);
    }

    void delete(ExportEntry entry) throws IOException {
      directory.delete(entry.name());
      directory.sync();
    }

    boolean hasFiles(String export) throws IOException {
      return directory.exists(export);
    }

    private Directory directoryOf(ExportEntry entry) throws IOException {
      return directory.child(entry.name());
    }
  }

  record PointBacking(CachedPointReader point) implements CopyOnWriteLayer.BackingImage {
    @Override
    public long sizeBytes() {
      return point.sizeBytes();
    }

    @Override
    public void read(long offset, ByteBuffer into) throws IOException {
      point.readBlocking(offset, into);
    }
  }
}
