package io.backstay.sim.flow;

import io.backstay.model.Cut;
import io.backstay.model.LogReleasePolicy;
import io.backstay.model.VolumeRecord;
import io.backstay.sim.log.Mirror;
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
final class FlowVolume {
  private final VolumeRecord first;
  private final List<Leg> legs = new ArrayList<>();
  private final Optional<Mirror> mirror;
  private final Listings listings;

  /** The storages by session number, and by first gid. */
  private final Map<Integer, Leg> sessions = new HashMap<>();

  private final TreeMap<Long, Leg> gids = new TreeMap<>();

  /** Archives that were added or removed later. */
  private final Set<String> moved = new HashSet<>();

  private VolumeRecord record;
  private boolean waitsForArchives;

  /**
   * @param standby a second storage that its clients also write to (rule R8)
   */
  FlowVolume(VolumeRecord first, Optional<String> standby, LongSupplier nanos) {
    this.first = first;
    this.record = first;
    this.waitsForArchives = releaseOn(first) == LogReleasePolicy.ARCHIVE;
    legs.add(new Leg(name(), first.storage(), first.sizeBytes(), nanos));
    standby.ifPresent(one -> legs.add(new Leg(name(), one, first.sizeBytes(), nanos)));
    this.mirror =
        standby.map(_ -> new Mirror(legs.getFirst().history(), legs.getLast().history(), nanos));
    this.listings = new Listings(this);
  }

  String name() {
    return first.volume();
  }

  /** The first record, with all proxies of the group. */
  VolumeRecord first() {
    return first;
  }

  /** The newest record that the catalog has reported. */
  VolumeRecord record() {
    return record;
  }

  /** Called when the catalog reports a record. */
  void isUnder(VolumeRecord notified) {
    if (notified.version() < record.version()) return;
    for (String archive : first.allArchives())
      if (record.archives().contains(archive) != notified.archives().contains(archive))
        moved.add(archive);
    record = notified;
  }

  /**
   * Whether this archive has always received the log, so that it has all diffs or will get them.
   */
  boolean isSteady(String archive) {
    return first.archives().contains(archive) && !moved.contains(archive);
  }

  private static LogReleasePolicy releaseOn(VolumeRecord record) {
    return record.shipping().orElseThrow().releaseOn();
  }

  /** Called when the volume may use these settings from now on. */
  void mayHave(VolumeRecord settings) {
    waitsForArchives &= releaseOn(settings) == LogReleasePolicy.ARCHIVE;
  }

  /** Whether the log has always been kept until the archives had it, not just a proxy (rule X1). */
  boolean waitsForArchives() {
    return waitsForArchives;
  }

  // ---- its storages

  List<Leg> legs() {
    return legs;
  }

  /** The second storage of a software RAID 1. */
  Optional<String> standby() {
    return mirror.map(_ -> legs.getLast().storage());
  }

  Optional<Mirror> mirror() {
    return mirror;
  }

  /** The volume at this storage; empty for other servers. */
  Optional<Leg> at(String storage) {
    return legs.stream().filter(leg -> leg.storage().equals(storage)).findFirst();
  }

  /** The storage whose log goes to the archives. */
  Leg target() {
    return at(record.storage()).orElseThrow();
  }

  /**
   * Called when an archive expects this session: gids from {@code firstGid} on belong to this
   * storage (rule R8).
   */
  void agreed(String storage, int session, long firstGid) {
    Leg leg = at(storage).orElseThrow();
    sessions.put(session, leg);
    gids.put(firstGid, leg);
  }

  /** The storage that issued the gid. */
  Leg of(long gid) {
    Map.Entry<Long, Leg> from = gids.floorEntry(gid);
    return from == null ? legs.getFirst() : from.getValue();
  }

  GidHistory generationsIn(int session) {
    return sessions.getOrDefault(session, legs.getFirst()).generations();
  }

  void see(Cut cut, String where) {
    generationsIn(cut.session()).see(cut, where);
  }

  /** Whether the gid is at most this much older than the newest cut. */
  boolean isYounger(long gid, Duration than) {
    Optional<Instant> newest =
        legs.stream()
            .flatMap(leg -> leg.generations().newest().stream())
            .max(Comparator.naturalOrder());
    return newest.isPresent()
        && !than.isZero()
        && of(gid).generations().isSince(gid, newest.get().minus(than));
  }

  Listings listings() {
    return listings;
  }
}
