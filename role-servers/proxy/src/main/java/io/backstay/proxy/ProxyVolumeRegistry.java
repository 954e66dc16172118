package io.backstay.proxy;

import io.backstay.model.BackstayException;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.ExponentialBackoff;
import io.backstay.platform.WakeSignal;
import io.backstay.server.ServerContext;
import io.backstay.wire.CatalogView;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentSkipListMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The volumes of a proxy: their metadata and their spools. */
final class ProxyVolumeRegistry {
  private static final Logger LOG = LoggerFactory.getLogger(ProxyVolumeRegistry.class);
  private static final String SPOOL = "spool";

  private static final Duration RETRY_MIN = Duration.ofSeconds(2);

  private static final Duration RETRY_MAX = Duration.ofMinutes(1);

  private final ServerContext context;
  private final VolumeMetadataStore<ProxyVolumeMetadata> store;
  private final WakeSignal ended;
  private final CloseableLock lock = new CloseableLock();
  private final Map<String, VolumeDiffForwarder> open = new ConcurrentSkipListMap<>();

  ProxyVolumeRegistry(ServerContext context, VolumeMetadataStore<ProxyVolumeMetadata> store) {
    this.context = context;
    this.store = store;
    this.ended = context.env().newSignal();
  }

  /**
   * Resumes sending the diffs in the spools. A volume that cannot be read does not affect the
   * others, and is retried when its storage server sends more log.
   */
  void start() throws IOException {
    for (ProxyVolumeMetadata volume : store.all())
      if (volume.state() == ProxyVolumeMetadata.State.STARTED) tryToOpen(volume.volume());
    if (!store.findVolumesWithoutMetadata().isEmpty())
      context.env().startVirtualThread("find lost records", this::openOrphaned);
  }

  private void tryToOpen(String volume) {
    try {
      open(volume);
    } catch (BackstayException | IOException e) {
      LOG.error("volume {}: cannot send diffs", volume, e);
    }
  }

  /**
   * Opens even spools that have no record, because their diffs may be the only copy. The records
   * are fetched from the catalog.
   */
  private void openOrphaned() {
    try {
      for (Duration delay = RETRY_MIN;
          !tryOpenOrphaned();
          delay = ExponentialBackoff.nextDelay(delay, RETRY_MAX)) if (ended.await(delay)) return;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private boolean tryOpenOrphaned() throws InterruptedException {
    try {
      CatalogView view = context.servers().fetchCatalog();
      for (String volume : store.findVolumesWithoutMetadata()) {
        VolumeRecord record = view.volumes().get(volume);
        if (record == null || record.shipping().isEmpty()) continue;
        LOG.warn("volume {}: its metadata was lost and has been restored from the catalog", volume);
        exchangeRecord(record, view.signed().get(volume));
        tryToOpen(volume);
      }
      return true;
    } catch (IOException e) {
      LOG.debug("the catalog does not answer yet", e);
      return false;
    }
  }

  VolumeDiffForwarder open(String name) throws BackstayException, IOException {
    try (var _ = lock.acquire()) {
      VolumeDiffForwarder known = open.get(name);
      if (known == null) {
        var directory = store.ensureVolumeDirectory(name);
        var spool = directory.child(SPOOL);
        directory.sync();
        known =
            new VolumeDiffForwarder(
                name, context, store, Spool.open(name, spool, context.env()), spoolDisk());
        open.put(name, known);
      }
      known.refreshSenders();
      return known;
    }
  }

  /**
   * Durably stores the received record if it is newer than the proxy's.
   *
   * @return the proxy's own record, if it is newer than the received one
   */
  Optional<SignedContent> exchangeRecord(VolumeRecord theirs, SignedContent signed)
      throws IOException {
    ProxyVolumeMetadata after =
        store.update(theirs.volume(), before -> before.withRecordIfNewer(signed, theirs));
    return after.record().orElseThrow().version() > theirs.version()
        ? after.signed()
        : Optional.empty();
  }

  /** The disk that holds the spools of all volumes, including volumes added later. */
  SpoolDiskUsage spoolDisk() {
    return new SpoolDiskUsage(context.directory(), open.values());
  }

  List<VolumeDiffForwarder> all() {
    return new ArrayList<>(open.values());
  }

  Optional<VolumeDiffForwarder> find(String name) {
    return Optional.ofNullable(open.get(name));
  }

  /** Stops all work for the volume and deletes its diffs. */
  void remove(String name) throws IOException, InterruptedException {
    try (var _ = lock.acquireInterruptibly()) {
      VolumeDiffForwarder known = open.remove(name);
      if (known != null) known.close();
      var directory = store.ensureVolumeDirectory(name);
      directory.delete(SPOOL);
      directory.sync();
    }
  }

  void close() throws InterruptedException {
    ended.signal();
    for (VolumeDiffForwarder volume : all()) volume.close();
  }
}
