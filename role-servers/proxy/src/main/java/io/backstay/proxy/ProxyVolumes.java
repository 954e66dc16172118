package io.backstay.proxy;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.seam.Delays;
import io.backstay.seam.Gate;
import io.backstay.seam.Guard;
import io.backstay.server.RoleParts;
import io.backstay.volume.VolumeStore;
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
final class ProxyVolumes {
  private static final Logger LOG = LoggerFactory.getLogger(ProxyVolumes.class);
  private static final String SPOOL = "spool";

  private static final Duration AGAIN_MIN = Duration.ofSeconds(2);

  private static final Duration AGAIN_MAX = Duration.ofMinutes(1);

  private final RoleParts parts;
  private final VolumeStore<ProxyVolume> store;
  private final Gate ended;
  private final Guard lock = new Guard();
  private final Map<String, OpenVolume> open = new ConcurrentSkipListMap<>();

  ProxyVolumes(RoleParts parts, VolumeStore<ProxyVolume> store) {
    this.parts = parts;
    this.store = store;
    this.ended = parts.time().gate();
  }

  /**
   * Resumes sending the diffs in the spools. A volume that cannot be read does not affect the
   * others, and is retried when its storage server sends more log.
   */
  void start() throws IOException {
    for (ProxyVolume volume : store.all())
      if (volume.state() == ProxyVolume.State.STARTED) tryToOpen(volume.volume());
    if (!store.forgotten().isEmpty()) parts.time().fork("find lost records", this::openForgotten);
  }

  private void tryToOpen(String volume) {
    try {
      open(volume);
    } catch (RefusedException | IOException e) {
      LOG.error("volume {}: cannot send diffs", volume, e);
    }
  }

  /**
   * Opens even spools that have no record, because their diffs may be the only copy. The records
   * are fetched from the catalog.
   */
  private void openForgotten() {
    try {
      for (Duration delay = AGAIN_MIN; !isOpenForgotten(); delay = Delays.longer(delay, AGAIN_MAX))
        if (ended.await(delay)) return;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private boolean isOpenForgotten() throws InterruptedException {
    try {
      CatalogView view = parts.servers().catalog();
      for (String volume : store.forgotten()) {
        ProtectionRecord record = view.volumes().get(volume);
        if (record == null || record.shipping().isEmpty()) continue;
        LOG.warn("volume {}: its metadata was lost and has been restored from the catalog", volume);
        exchange(record, view.signed().get(volume));
        tryToOpen(volume);
      }
      return true;
    } catch (IOException e) {
      LOG.debug("the catalog does not answer yet", e);
      return false;
    }
  }

  OpenVolume open(String name) throws RefusedException, IOException {
    try (var _ = lock.hold()) {
      OpenVolume known = open.get(name);
      if (known == null) {
        var directory = store.directory(name);
        var spool = directory.child(SPOOL);
        directory.sync();
        known = new OpenVolume(name, parts, store, Spool.open(name, spool, parts.time()), disk());
        open.put(name, known);
      }
      known.send();
      return known;
    }
  }

  /**
   * Durably stores the received record if it is newer than the proxy's (rule M3).
   *
   * @return the proxy's own record, if it is newer than the received one
   */
  Optional<Signed> exchange(ProtectionRecord theirs, Signed signed) throws IOException {
    ProxyVolume after = store.update(theirs.volume(), before -> before.under(signed, theirs));
    return after.record().orElseThrow().version() > theirs.version()
        ? after.signed()
        : Optional.empty();
  }

  /** The disk that holds the spools of all volumes, including volumes added later. */
  SpoolDisk disk() {
    return new SpoolDisk(parts.directory(), open.values());
  }

  List<OpenVolume> all() {
    return new ArrayList<>(open.values());
  }

  Optional<OpenVolume> find(String name) {
    return Optional.ofNullable(open.get(name));
  }

  /** Stops all work for the volume and deletes its diffs. */
  void forget(String name) throws IOException, InterruptedException {
    try (var _ = lock.holdInterruptibly()) {
      OpenVolume known = open.remove(name);
      if (known != null) known.close();
      var directory = store.directory(name);
      directory.delete(SPOOL);
      directory.sync();
    }
  }

  void close() throws InterruptedException {
    ended.open();
    for (OpenVolume volume : all()) volume.close();
  }
}
