package io.backstay.sim.flow;

import io.backstay.model.Cut;
import io.backstay.model.LogReleasePolicy;
import io.backstay.model.VolumeRecord;
import io.backstay.sim.log.SimulatedRaid1;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.LongSupplier;

/** A volume of the group, with everything that was promised about it. */
final class FlowVolumeModel {
  private final VolumeRecord firstRecord;
  private final List<StorageCopyModel> storageCopies = new ArrayList<>();
  private final Optional<SimulatedRaid1> mirror;
  private final ListedPointsModel listings;

  /** The storages by session number, and by first gid. */
  private final Map<Integer, StorageCopyModel> sessions = new HashMap<>();

  private final TreeMap<Long, StorageCopyModel> gids = new TreeMap<>();

  /** Archives that were added or removed later. */
  private final Set<String> moved = new HashSet<>();

  private VolumeRecord record;
  private boolean waitsForArchives;

  /**
   * @param standby a second storage that its clients also write to (rule R8)
   */
  FlowVolumeModel(VolumeRecord firstRecord, Optional<String> standby, LongSupplier nanos) {
    this.firstRecord = firstRecord;
    this.record = firstRecord;
    this.waitsForArchives = releaseOn(firstRecord) == LogReleasePolicy.ARCHIVE;
    storageCopies.add(
        new StorageCopyModel(name(), firstRecord.storage(), firstRecord.sizeBytes(), nanos));
    standby.ifPresent(server ->
        storageCopies.add(new StorageCopyModel(name(), server, firstRecord.sizeBytes(), nanos)));
    this.mirror =
        standby.map(_ ->
            new SimulatedRaid1(
                storageCopies.getFirst().history(), storageCopies.getLast().history(), nanos));
    this.listings = new ListedPointsModel(this);
  }

  String name() {
    return firstRecord.volume();
  }

  /** The first record, with all proxies of the group. */
  VolumeRecord firstRecord() {
    return firstRecord;
  }

  /** The newest record that the catalog has reported. */
  VolumeRecord record() {
    return record;
  }

  /** Called when the catalog reports a record. */
  void onRecordReported(VolumeRecord notified) {
    if (notified.version() < record.version()) return;
    for (String archive : firstRecord.allArchives())
      if (record.archives().contains(archive) != notified.archives().contains(archive))
        moved.add(archive);
    record = notified;
  }

  /**
   * Whether this archive has always received the log, so that it has all diffs or will get them.
   */
  boolean hasAlwaysReceivedLog(String archive) {
    return firstRecord.archives().contains(archive) && !moved.contains(archive);
  }

  private static LogReleasePolicy releaseOn(VolumeRecord record) {
    return record.shipping().orElseThrow().releaseOn();
  }

  /** Called when the volume may use these settings from now on. */
  void allowSettings(VolumeRecord settings) {
    waitsForArchives &= releaseOn(settings) == LogReleasePolicy.ARCHIVE;
  }

  /** Whether the log has always been kept until the archives had it, not just a proxy (rule X1). */
  boolean waitsForArchives() {
    return waitsForArchives;
  }

  // ---- its storages

  List<StorageCopyModel> storageCopies() {
    return storageCopies;
  }

  /** The second storage of a software RAID 1. */
  Optional<String> standby() {
    return mirror.map(_ -> storageCopies.getLast().storage());
  }

  Optional<SimulatedRaid1> mirror() {
    return mirror;
  }

  /** The volume at this storage; empty for other servers. */
  Optional<StorageCopyModel> copyAt(String storage) {
    return storageCopies.stream()
        .filter(copyModel -> copyModel.storage().equals(storage))
        .findFirst();
  }

  /** The storage whose log goes to the archives. */
  StorageCopyModel target() {
    return copyAt(record.storage()).orElseThrow();
  }

  /**
   * Called when an archive expects this session: gids from {@code firstGid} on belong to this
   * storage (rule R8).
   */
  void onSessionNegotiated(String storage, int session, long firstGid) {
    StorageCopyModel copyModel = copyAt(storage).orElseThrow();
    sessions.put(session, copyModel);
    gids.put(firstGid, copyModel);
  }

  /** The storage that issued the gid. */
  StorageCopyModel issuerOf(long gid) {
    Map.Entry<Long, StorageCopyModel> from = gids.floorEntry(gid);
    return from == null ? storageCopies.getFirst() : from.getValue();
  }

  GidHistory gidHistoryOf(int session) {
    return sessions.getOrDefault(session, storageCopies.getFirst()).gidHistory();
  }

  void recordCut(Cut cut, String where) {
    gidHistoryOf(cut.session()).recordCut(cut, where);
  }

  /** Whether the gid is at most this much older than the newest cut. */
  boolean isYounger(long gid, Duration than) {
    Optional<Instant> newest =
        storageCopies.stream()
            .flatMap(copyModel -> copyModel.gidHistory().newestCutTime().stream())
            .max(Comparator.naturalOrder());
    return newest.isPresent()
        && !than.isZero()
        && issuerOf(gid).gidHistory().isSince(gid, newest.get().minus(than));
  }

  ListedPointsModel listings() {
    return listings;
  }
}
