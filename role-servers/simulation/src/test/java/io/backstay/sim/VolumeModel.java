package io.backstay.sim;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** The model of one volume, without its source: its points and the promises about it. */
final class VolumeModel {
  /** The durable position of an image that an archive reported, for one state of the source. */
  record DurablePosition(String key, String operation, long upTo) {}

  /**
   * Stored bits of a point were flipped.
   *
   * @param matters whether every reader of the point must detect this
   */
  record Corruption(long sinceNanos, boolean matters) {}

  private final SourceVolume source;
  private final TreeMap<Long, PointModel> points = new TreeMap<>();
  private final TreeMap<Long, String> reportedGids = new TreeMap<>();
  private final Set<Long> deletableGids = new TreeSet<>();
  private final Set<String> pendingDeletions = new TreeSet<>();
  private final TreeMap<Long, Corruption> corruptedGids = new TreeMap<>();
  private final Map<String, Long> epochs = new HashMap<>();
  private final Map<Long, String> holders = new TreeMap<>();
  private final Map<String, Long> beganNanos = new HashMap<>();
  private final Set<String> acceptedOperations = new HashSet<>();
  private Optional<DurablePosition> claim = Optional.empty();

  VolumeModel(SourceVolume source) {
    this.source = source;
  }

  String name() {
    return source.name();
  }

  SourceVolume source() {
    return source;
  }

  /** All points ever seen, by gid. */
  TreeMap<Long, PointModel> points() {
    return points;
  }

  /** Reported gids, with the operation that made each of them. */
  TreeMap<Long, String> reportedGids() {
    return reportedGids;
  }

  /** Gids whose deletion was allowed. */
  Set<Long> deletableGids() {
    return deletableGids;
  }

  /** Operations that delete the volume and may still be running. */
  Set<String> pendingDeletions() {
    return pendingDeletions;
  }

  /** Gids with flipped bits on disk. */
  Set<Long> corruptedGids() {
    return corruptedGids.keySet();
  }

  void recordCorruption(long gid, long nanos, boolean matters) {
    corruptedGids.put(gid, new Corruption(nanos, matters));
  }

  /** Whether a reader that starts at this moment must detect the damage. */
  boolean mustDetectCorruption(long gid, long fromNanos) {
    Corruption corruption = corruptedGids.get(gid);
    return corruption != null && corruption.matters() && corruption.sinceNanos() <= fromNanos;
  }

  /** The highest epoch that each server has accepted. */
  Map<String, Long> epochs() {
    return epochs;
  }

  /** The run that got each epoch. */
  Map<Long, String> holders() {
    return holders;
  }

  /** Time of the first request for each operation. */
  Map<String, Long> beganNanos() {
    return beganNanos;
  }

  /** Operations that a server has accepted: SERVER + " " + OPERATION. */
  Set<String> acceptedOperations() {
    return acceptedOperations;
  }

  Optional<DurablePosition> claim() {
    return claim;
  }

  void claim(Optional<DurablePosition> next) {
    claim = next;
  }
}
