package io.backstay.storage;

import io.backstay.metadata.TwinFile;
import io.backstay.model.LogPlan;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.BufferPool;
import io.backstay.seam.DeviceFacts;
import io.backstay.seam.SourceIdentity;
import io.backstay.server.RoleParts;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.ReportedProblem;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects data and log files that were deleted while their volume is being served. Their content
 * survives until the storage server closes them, so nothing is lost yet. When the volume is
 * stopped, its data is copied to a new file.
 */
final class DeletedFiles {
  private static final Logger LOG = LoggerFactory.getLogger(DeletedFiles.class);
  private static final int COPY_BYTES = 1 << 20;

  private static final String UNFINISHED = ".backstay-copy";

  private final RoleParts parts;
  private final VolumeStore<StorageVolume> store;
  private final VolumePaths paths;

  /** The paths of each served volume's regular files. Block devices cannot be deleted. */
  private final Map<String, List<String>> files = new ConcurrentHashMap<>();

  private final ReentrantLock noting = new ReentrantLock();

  DeletedFiles(RoleParts parts, VolumeStore<StorageVolume> store, VolumePaths paths) {
    this.parts = parts;
    this.store = store;
    this.paths = paths;
  }

  /** Call this before the volume is opened. */
  void watch(ProtectionRecord record) throws IOException {
    List<String> found = new ArrayList<>();
    for (String path : List.of(record.device(), record.log().map(LogPlan::path).orElseThrow()))
      if (parts.devices().examine(path).kind() == DeviceFacts.Kind.FILE) found.add(path);
    files.put(record.volume(), found);
  }

  /** Reports a problem if one of a served volume's files has been deleted. */
  Optional<ReportedProblem> trouble(String volume) {
    List<String> deleted =
        files.getOrDefault(volume, List.of()).stream().filter(this::isDeleted).toList();
    if (deleted.isEmpty()) return Optional.empty();
    return Optional.of(
        new ReportedProblem(
            ReportedProblem.Kind.FILE_DELETED,
            "%s was deleted. %s still has it open, but the data will be lost if that process dies"
                .formatted(String.join(" and ", deleted), parts.config().name())));
  }

  private boolean isDeleted(String path) {
    try {
      return parts.devices().examine(path).kind() == DeviceFacts.Kind.ABSENT;
    } catch (IOException e) {
      return false; // reported elsewhere
    }
  }

  /**
   * If the data file was deleted, copies its content to a new file with the same name.
   *
   * @param data the open file; its content is lost when it is closed
   */
  void save(String volume, BlockDevice data) throws IOException {
    Optional<ProtectionRecord> record = store.get(volume).record();
    if (record.isEmpty()) return;
    String path = record.get().device();
    if (!files.getOrDefault(volume, List.of()).contains(path) || !isDeleted(path)) return;
    parts.devices().delete(path + UNFINISHED);
    try (BlockDevice into = parts.devices().create(path + UNFINISHED, data.sizeBytes())) {
      copy(data, into);
      into.flush();
    }
    parts.devices().rename(path + UNFINISHED, path);
    SourceIdentity now = SourceIdentity.at(parts.devices(), path);
    note(path, new Copy(record.get().source(), now));
    try {
      paths.take(record.get());
    } catch (RefusedException e) {
      LOG.warn("volume {}: {} is in use by another program: {}", volume, path, e.toString());
    }
    LOG.warn("volume {}: {} was deleted and has been recreated with all its data", volume, path);
  }

  private static void copy(BlockDevice data, BlockDevice into) throws IOException {
    ByteBuffer buffer = BufferPool.aligned(COPY_BYTES);
    long at = 0;
    while ((at = data.nextData(at)) < data.sizeBytes()) {
      at -= at % COPY_BYTES;
      data.read(at, buffer.clear().limit((int) Math.min(COPY_BYTES, data.sizeBytes() - at)));
      into.write(at, buffer.flip());
      at += buffer.limit();
    }
  }

  /**
   * Files that replaced deleted ones, by path. This list is stored outside the volumes'
   * directories, so it survives the loss of a volume's metadata.
   */
  record Copies(Map<String, Copy> byPath) {
    Copies {
      byPath = Map.copyOf(byPath);
    }
  }

  /**
   * @param of the identity in the volume's record
   * @param now the identity of the new file
   */
  record Copy(SourceIdentity of, SourceIdentity now) {}

  private TwinFile<Copies> noted() {
    return new TwinFile<>(parts.directory(), "data-copies", Copies.class);
  }

  private void note(String path, Copy copy) throws IOException {
    noting.lock();
    try {
      Map<String, Copy> all = new TreeMap<>(noted().load().map(Copies::byPath).orElse(Map.of()));
      all.put(path, copy);
      noted().publish(new Copies(all));
    } finally {
      noting.unlock();
    }
  }

  /** The identity of the deleted file that this server replaced at this path, if any. */
  Optional<SourceIdentity> known(String path) throws IOException {
    Optional<Copy> copy = noted().load().map(copies -> copies.byPath().get(path));
    return copy.isPresent() && copy.get().now().isDeviceAt(parts.devices(), path)
        ? Optional.of(copy.get().of())
        : Optional.empty();
  }

  /** Whether this server created the volume's data file to replace a deleted file. */
  boolean isCopy(ProtectionRecord record) throws IOException {
    return known(record.device()).equals(Optional.of(record.source()));
  }
}
