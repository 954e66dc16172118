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
  record Claim(String key, String operation, long upTo) {}

  /**
   * Stored bits of a point were flipped.
   *
   * @param matters whether every reader of the point must detect this
   */
  record Rot(long sinceNanos, boolean matters) {}

  private final SourceVolume source;
  private final TreeMap<Long, PointModel> points = new TreeMap<>();
  private final TreeMap<Long, String> notified = new TreeMap<>();
  private final Set<Long> mayGo = new TreeSet<>();
  private final Set<String> clears = new TreeSet<>();
  private final TreeMap<Long, Rot> rotten = new TreeMap<>();
  private final Map<String, Long> epochs = new HashMap<>();
  private final Map<Long, String> holders = new TreeMap<>();
  private final Map<String, Long> beganNanos = new HashMap<>();
  private final Set<String> known = new HashSet<>();
  private Optional<Claim> claim = Optional.empty();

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
  TreeMap<Long, String> notified() {
    return notified;
  }

  /** Gids whose deletion was allowed. */
  Set<Long> mayGo() {
    return mayGo;
  }

  /** Operations that clear the volume and may still be running. */
  Set<String> clears() {
    return clears;
  }

  /** Gids with flipped bits on disk. */
  Set<Long> rotten() {
    return rotten.keySet();
  }

  void rots(long gid, long nanos, boolean matters) {
    rotten.put(gid, new Rot(nanos, matters));
  }

  /** Whether a reader that starts at this moment must detect the damage. */
  boolean mustBeFoundRotten(long gid, long fromNanos) {
    Rot rot = rotten.get(gid);
    return rot != null && rot.matters() && rot.sinceNanos() <= fromNanos;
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
  Set<String> known() {
    return known;
  }

  Optional<Claim> claim() {
    return claim;
  }

  void claim(Optional<Claim> next) {
    claim = next;
  }
}
