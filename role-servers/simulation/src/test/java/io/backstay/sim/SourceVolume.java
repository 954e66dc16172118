package io.backstay.sim;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.random.RandomGenerator;

/** A file or device that changes, with all of its versions in the model. */
final class SourceVolume {
  /** The data between two changes. */
  record Version(long fromNanos, ModelImage image) {}

  private final String name;
  private final SimulatedHost host;
  private final String path;
  private final List<Version> versions = new ArrayList<>();
  private final Map<String, Version> byEvidence = new HashMap<>();

  private SourceVolume(String name, SimulatedHost host, String path) {
    this.name = name;
    this.host = host;
    this.path = path;
  }

  static SourceVolume create(String name, SimulatedHost host, boolean blockDevice, ModelImage image)
      throws IOException {
    SourceVolume volume = new SourceVolume(name, host, "/dev/" + name);
    host.createZeroed(volume.path, blockDevice, image.sizeBytes());
    for (int i = 0; i < image.ranges(); i++) {
      if (!isZero(image.range(i)))
        host.write(volume.path, (long) i * ModelImage.RANGE_BYTES, image.range(i));
    }
    volume.versions.add(new Version(0, image));
    volume.recordChangeStamp();
    return volume;
  }

  private static boolean isZero(byte[] bytes) {
    for (byte b : bytes) if (b != 0) return false;
    return true;
  }

  String name() {
    return name;
  }

  String path() {
    return path;
  }

  long sizeBytes() {
    return currentVersion().image().sizeBytes();
  }

  Version currentVersion() {
    return versions.getLast();
  }

  /** Changes several parts of the source at the same moment. The change is durable immediately. */
  void change(RandomGenerator random, long nanos) throws IOException {
    ModelImage image = currentVersion().image();
    for (int i = random.nextInt(3); i >= 0; i--) {
      int range = random.nextInt(image.ranges());
      byte[] bytes = image.mutateRange(range, random);
      host.write(path, (long) range * ModelImage.RANGE_BYTES, bytes);
      image = image.withRange(range, bytes);
    }
    versions.add(new Version(nanos, image));
    recordChangeStamp();
  }

  /** To be called whenever the change stamp may be different: after changes and restarts. */
  void recordChangeStamp() throws IOException {
    byEvidence.put(
        host.inspect(mount -> mount.devices().changeStamp(path)).evidence(), currentVersion());
  }

  /** The data of the source when it had this change stamp. */
  Optional<Version> version(String evidence) {
    return evidence.isEmpty() ? Optional.empty() : Optional.ofNullable(byEvidence.get(evidence));
  }

  /** All versions between two times, oldest first. */
  List<ModelImage> versionsBetween(long fromNanos, long toNanos) {
    List<ModelImage> images = new ArrayList<>();
    for (int i = 0; i < versions.size(); i++) {
      long until = i + 1 < versions.size() ? versions.get(i + 1).fromNanos() : Long.MAX_VALUE;
      if (until >= fromNanos && versions.get(i).fromNanos() <= toNanos)
        images.add(versions.get(i).image());
    }
    return images;
  }

  boolean changedBetween(long fromNanos, long toNanos) {
    return versions.stream()
        .skip(1)
        .anyMatch(v -> v.fromNanos() >= fromNanos && v.fromNanos() <= toNanos);
  }
}
