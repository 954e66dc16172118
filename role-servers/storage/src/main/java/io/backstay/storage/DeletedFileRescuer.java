package io.backstay.storage;

import io.backstay.metadata.MirroredFile;
import io.backstay.model.BackstayException;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WriteLogConfig;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.DeviceInfo;
import io.backstay.platform.SourceIdentity;
import io.backstay.server.ServerContext;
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
final class DeletedFileRescuer {
  private static final Logger LOG = LoggerFactory.getLogger(DeletedFileRescuer.class);
  private static final int COPY_BYTES = 1 << 20;

  private static final String UNFINISHED = ".backstay-copy";

  private final ServerContext context;
  private final VolumeMetadataStore<StorageVolumeMetadata> store;
  private final VolumePathRegistry paths;

  /** The paths of each served volume's regular files. Block devices cannot be deleted. */
  private final Map<String, List<String>> files = new ConcurrentHashMap<>();

  private final ReentrantLock recordLock = new ReentrantLock();

  DeletedFileRescuer(
      ServerContext context,
      VolumeMetadataStore<StorageVolumeMetadata> store,
      VolumePathRegistry paths) {
    this.context = context;
    this.store = store;
    this.paths = paths;
  }

  /** Call this before the volume is opened. */
  void watch(VolumeRecord record) throws IOException {
    List<String> found = new ArrayList<>();
    for (String path :
        List.of(record.device(), record.log().map(WriteLogConfig::path).orElseThrow()))
      if (context.devices().examine(path).kind() == DeviceInfo.Kind.FILE) found.add(path);
    files.put(record.volume(), found);
  }

  /** Reports a problem if one of a served volume's files has been deleted. */
  Optional<ReportedProblem> findProblem(String volume) {
    List<String> deleted =
        files.getOrDefault(volume, List.of()).stream().filter(this::isDeleted).toList();
    if (deleted.isEmpty()) return Optional.empty();
    return Optional.of(
        new ReportedProblem(
            ReportedProblem.Kind.FILE_DELETED,
            "%s was deleted. %s still has it open, but the data will be lost if that process dies"
                .formatted(String.join(" and ", deleted), context.config().name())));
  }

  private boolean isDeleted(String path) {
    try {
      return context.devices().examine(path).kind() == DeviceInfo.Kind.ABSENT;
    } catch (IOException e) {
      return false; // reported elsewhere
    }
  }

  /**
   * If the data file was deleted, copies its content to a new file with the same name.
   *
   * @param data the open file; its content is lost when it is closed
   */
  void rescue(String volume, BlockDevice data) throws IOException {
    Optional<VolumeRecord> record = store.get(volume).record();
    if (record.isEmpty()) return;
    String path = record.get().device();
    if (!files.getOrDefault(volume, List.of()).contains(path) || !isDeleted(path)) return;
    context.devices().delete(path + UNFINISHED);
    try (BlockDevice into = context.devices().create(path + UNFINISHED, data.sizeBytes())) {
      copy(data, into);
      into.flush();
    }
    context.devices().rename(path + UNFINISHED, path);
    SourceIdentity now = SourceIdentity.read(context.devices(), path);
    recordReplacement(path, new Replacement(record.get().source(), now));
    try {
      paths.claim(record.get());
    } catch (BackstayException e) {
      LOG.warn("volume {}: {} is in use by another program: {}", volume, path, e.toString());
    }
    LOG.warn("volume {}: {} was deleted and has been recreated with all its data", volume, path);
  }

  private static void copy(BlockDevice data, BlockDevice into) throws IOException {
    ByteBuffer buffer = BufferPool.allocateAligned(COPY_BYTES);
    long at = 0;
    while ((at = data.nextDataOffset(at)) < data.sizeBytes()) {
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
  record Replacements(Map<String, Replacement> byPath) {
    Replacements {
      byPath = Map.copyOf(byPath);
    }
  }

  /**
   * @param of the identity in the volume's record
   * @param now the identity of the new file
   */
  record Replacement(SourceIdentity of, SourceIdentity now) {}

  private MirroredFile<Replacements> replacementsFile() {
    return new MirroredFile<>(context.directory(), "data-copies", Replacements.class);
  }

  private void recordReplacement(String path, Replacement replacement) throws IOException {
    recordLock.lock();
    try {
      Map<String, Replacement> all =
          new TreeMap<>(replacementsFile().load().map(Replacements::byPath).orElse(Map.of()));
      all.put(path, replacement);
      replacementsFile().writeDurably(new Replacements(all));
    } finally {
      recordLock.unlock();
    }
  }

  /** The identity of the deleted file that this server replaced at this path, if any. */
  Optional<SourceIdentity> replacedIdentity(String path) throws IOException {
    Optional<Replacement> copy =
        replacementsFile().load().map(replacements -> replacements.byPath().get(path));
    return copy.isPresent() && copy.get().now().matchesDeviceAt(context.devices(), path)
        ? Optional.of(copy.get().of())
        : Optional.empty();
  }

  /** Whether this server created the volume's data file to replace a deleted file. */
  boolean isReplacement(VolumeRecord record) throws IOException {
    return replacedIdentity(record.device()).equals(Optional.of(record.source()));
  }
}
