package io.backstay.sim;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.ImageInspector;
import io.backstay.archive.images.ImageRef;
import io.backstay.model.ConcurrencyRules;
import io.backstay.model.OperationKind;
import io.backstay.model.Point;
import io.backstay.model.Work;
import io.backstay.sim.ModelImage.RangeReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Compares the disks with the servers' answers. This may be done at any moment: the data must exist
 * as soon as a server has confirmed it, and after any crash.
 */
final class DiskStateChecker {
  private final SimulatedGroup group;
  private final ReplyChecker replyChecker;
  private final Map<String, RestoreModel> restored = new TreeMap<>();
  private final Map<String, Integer> pathsUsed = new HashMap<>();
  private final Set<String> overwritten = new HashSet<>();
  private final ImageInspector inspector = new ImageInspector();
  private long bytesCompared;
  private long restoresCompared;

  DiskStateChecker(SimulatedGroup group, ReplyChecker replyChecker) {
    this.group = group;
    this.replyChecker = replyChecker;
    replyChecker.committedCheck(this::isCommitted);
  }

  private boolean isCommitted(String volume, String operation) {
    try {
      JsonNode meta = metadata(group.archive(), volume).orElseThrow();
      for (JsonNode image : meta.get("images"))
        if (image.get("operation").asText().equals(operation)) return true;
      return false;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  long bytesCompared() {
    return bytesCompared;
  }

  long restoresCompared() {
    return restoresCompared;
  }

  /** Called for each restore to this path. */
  void recordPathUse(SimulatedHost host, String path, Work.OverwriteMode overwrite) {
    pathsUsed.merge(host.name() + path, 1, Integer::sum);
    if (overwrite == Work.OverwriteMode.OVERWRITE) overwritten.add(host.name() + path);
  }

  private boolean isOnlyOnce(SimulatedHost host, String path) {
    return pathsUsed.getOrDefault(host.name() + path, 0) == 1;
  }

  /** Checks the metadata of all volumes at the archive. */
  void checkArchive() throws IOException {
    for (VolumeModel volume : replyChecker.volumes().values()) {
      Optional<JsonNode> found = metadata(group.archive(), volume.name());
      JsonNode meta = found.orElse(null);
      if (meta == null) {
        // Metadata may be missing only between the two directory renames of a volume's deletion.
        if (!volume.reportedGids().isEmpty() && volume.pendingDeletions().isEmpty())
          throw new InvariantViolation("3", "the metadata of %s is lost".formatted(volume.name()));
        continue;
      }
      points(volume, meta);
      running(volume, meta);
      reading(volume, meta);
    }
    for (VolumeModel volume : replyChecker.volumes().values()) {
      Optional<JsonNode> meta = metadata(group.storage(), volume.name());
      if (meta.isPresent()) running(volume, meta.get());
    }
  }

  Optional<JsonNode> metadata(SimulatedServer server, String volume) throws IOException {
    return server.host().metadata("metadata", "volumes", volume);
  }

  private void points(VolumeModel volume, JsonNode meta) throws IOException {
    List<Long> gids = new ArrayList<>();
    for (JsonNode image : meta.get("images")) {
      JsonNode point = image.get("point");
      long gid = point.get("gid").asLong();
      gids.add(gid);
      PointModel known = volume.points().get(gid);
      if (known == null || !known.point().equals(point)) {
        if (known != null && volume.reportedGids().containsKey(gid))
          throw new InvariantViolation(
              "3",
              "gid %d of %s was %s and is %s".formatted(gid, volume.name(), known.point(), point));
        volume.points().put(gid, learn(volume, image, point));
      }
    }
    if (!gids.equals(gids.stream().sorted().distinct().toList()))
      throw new InvariantViolation("3", "gids of %s are %s".formatted(volume.name(), gids));
    requireUndeletedPoints(volume, gids);
    long next = meta.get("nextGid").asLong();
    if (!volume.reportedGids().isEmpty() && next <= volume.reportedGids().lastKey())
      throw new InvariantViolation(
          "3",
          "the next gid of %s is %d after %d"
              .formatted(volume.name(), next, volume.reportedGids().lastKey()));
    for (long gid : gids) {
      if (gid >= next)
        throw new InvariantViolation(
            "3", "gid %d of %s, the next is %d".formatted(gid, volume.name(), next));
    }
  }

  private static void requireUndeletedPoints(VolumeModel volume, List<Long> left) {
    for (long gid : volume.reportedGids().keySet())
      if (!left.contains(gid) && !volume.deletableGids().contains(gid))
        throw new InvariantViolation(
            "3",
            "gid %d of %s, made by %s, is lost; there are %s"
                .formatted(gid, volume.name(), volume.reportedGids().get(gid), left));
  }

  /** Adds a new point. It must have the data that the source had during the backup (rule L10). */
  private PointModel learn(VolumeModel volume, JsonNode image, JsonNode point) throws IOException {
    long gid = point.get("gid").asLong();
    String operation = image.get("operation").asText();
    long serial = image.get("serial").asLong();
    long now = group.scheduler().nanos();
    long began = volume.beganNanos().getOrDefault(operation, 0L);
    List<ModelImage> had = volume.source().versionsBetween(began, now);
    RangeReader stored = storedImage(volume, image);
    boolean oneMoment =
        !point.get("proof").asText().equals(Point.ConsistencyProof.UNPROVEN.externalName());
    ModelImage content =
        oneMoment ? wholly(volume, stored, had, point) : pieced(volume, stored, had, point);
    bytesCompared += content.sizeBytes();
    return new PointModel(gid, serial, point, operation, content, now);
  }

  /** Reads the files of a complete or partial image. */
  private RangeReader storedImage(VolumeModel volume, JsonNode image) {
    long sizeBytes = (image.has("point") ? image.get("point") : image).get("sizeBytes").asLong();
    var ref = new ImageRef(image.get("serial").asLong(), image.get("id").asLong(), sizeBytes);
    SimulatedHost host = group.archive().host();
    return offset ->
        host.inspect(_ -> inspector.readRange(host.volumeDirectory(volume.name()), ref, offset));
  }

  private ModelImage wholly(
      VolumeModel volume, RangeReader stored, List<ModelImage> had, JsonNode point)
      throws IOException {
    for (ModelImage image : had.reversed()) {
      if (image.firstDifference(stored, image.sizeBytes()) < 0) return image;
    }
    throw new InvariantViolation(
        "3",
        "%s of %s differs from all versions of the source, at %s"
            .formatted(point, volume.name(), differences(had, stored)));
  }

  private List<Long> differences(List<ModelImage> had, RangeReader stored) throws IOException {
    List<Long> at = new ArrayList<>();
    for (ModelImage image : had) at.add(image.firstDifference(stored, image.sizeBytes()));
    return at;
  }

  private ModelImage pieced(
      VolumeModel volume, RangeReader stored, List<ModelImage> had, JsonNode point)
      throws IOException {
    ModelImage result = had.getLast();
    for (int i = 0; i < result.ranges(); i++) {
      byte[] found = stored.read((long) i * ModelImage.RANGE_BYTES);
      int range = i;
      byte[] same =
          had.stream()
              .map(image -> image.range(range))
              .filter(bytes -> Arrays.equals(bytes, found))
              .findFirst()
              .orElseThrow(() ->
                  new InvariantViolation(
                      "3",
                      "range %d of %s of %s differs from the source"
                          .formatted(range, point, volume.name())));
      result = result.withRange(i, same);
    }
    return result;
  }

  private void running(VolumeModel volume, JsonNode meta) {
    List<OperationKind> kinds = new ArrayList<>();
    for (JsonNode entry : meta.get("ledger").get("entries")) {
      if (!entry.get("state").asText().equals("RUNNING")) continue;
      String is = entry.get("work").get("is").asText();
      kinds.add(OperationKind.valueOf(is.replace('-', '_').toUpperCase(java.util.Locale.ROOT)));
    }
    for (int i = 0; i < kinds.size(); i++) {
      for (int j = i + 1; j < kinds.size(); j++) {
        if (!ConcurrencyRules.canRunConcurrently(kinds.get(i), kinds.get(j)))
          throw new InvariantViolation("7", "on %s run %s".formatted(volume.name(), kinds));
      }
    }
  }

  /** A point must exist while it is being read, because it is held (rule X10). */
  private void reading(VolumeModel volume, JsonNode meta) throws IOException {
    List<Long> gids = gids(volume);
    for (JsonNode entry : meta.get("ledger").get("entries")) {
      JsonNode gid = entry.get("work").get("gid");
      String is = entry.get("work").get("is").asText();
      boolean reads = is.equals("restore") || is.equals("verify");
      if (reads && entry.get("state").asText().equals("RUNNING") && !gids.contains(gid.asLong()))
        throw new InvariantViolation(
            "10", "%s of %s reads gid %s, which does not exist".formatted(is, volume.name(), gid));
    }
  }

  // ---- bytes

  /** Compares all promised data on all disks. Called after a power loss and at the end. */
  void checkAllBytes(SimulatedHost host) throws IOException {
    if (host.equals(group.archive().host())) storedImages();
    targets(host);
    for (RestoreModel done : restored.values()) {
      if (done.host().equals(host) && isOnlyOnce(host, done.path())) compare(done);
    }
  }

  private void storedImages() throws IOException {
    checkArchive();
    for (VolumeModel volume : replyChecker.volumes().values()) {
      JsonNode meta = metadata(group.archive(), volume.name()).orElse(null);
      if (meta == null) continue;
      for (JsonNode image : meta.get("images")) {
        PointModel point = volume.points().get(image.get("point").get("gid").asLong());
        if (!volume.corruptedGids().contains(point.gid()))
          same(
              point.image(),
              storedImage(volume, image),
              point.image().sizeBytes(),
              "gid %d of %s".formatted(point.gid(), volume.name()));
      }
      JsonNode partial = meta.get("partial");
      if (partial != null && !partial.isNull()) partial(volume, partial);
    }
  }

  /**
   * Checks the durable part of an incomplete image. If its source was written meanwhile, it may mix
   * several moments, in which case it never becomes a point.
   */
  private void partial(VolumeModel volume, JsonNode partial) throws IOException {
    String evidence = partial.get("stamp").get("evidence").asText();
    Optional<SourceVolume.Version> version = volume.source().version(evidence);
    if (version.isEmpty()) return;
    RangeReader stored = storedImage(volume, partial);
    List<ModelImage> had =
        volume.source().versionsBetween(version.get().fromNanos(), group.scheduler().nanos());
    long durable = partial.get("durable").asLong();
    bytesCompared += durable;
    for (long at = 0; at < durable; at += ModelImage.RANGE_BYTES) {
      int range = (int) (at / ModelImage.RANGE_BYTES);
      byte[] found = stored.read(at);
      if (had.stream().noneMatch(image -> Arrays.equals(image.range(range), found)))
        throw new InvariantViolation(
            "1",
            "the partial image of %s says that %d is durable, but it is not at %d"
                .formatted(volume.name(), durable, at));
    }
  }

  /** Checks the durable parts of the restores on a host. */
  private void targets(SimulatedHost host) throws IOException {
    for (String name : host.list("targets")) {
      // The start of a device is kept in a separate file until the restore is complete.
      if (name.endsWith(".tmp") || name.endsWith(".head")) continue;
      JsonNode record = host.metadata(name, "targets").orElseThrow();
      String path = record.get("path").asText();
      long durable = record.get("durable").asLong();
      VolumeModel volume = replyChecker.volume(record.get("volume").asText());
      PointModel point = volume.points().get(record.get("gid").asLong());
      if (point == null || durable == 0 || !isOnlyOnce(host, path)) continue;
      String what = "the target of " + record.get("operation").asText();
      same(point.image(), host, written(host, path), durable, what);
    }
  }

  /** The path of a restore: an incomplete one has a temporary name. */
  private static String written(SimulatedHost host, String path) throws IOException {
    int name = path.lastIndexOf('/') + 1;
    String folder = path.substring(0, name - 1);
    boolean named =
        host.inspect(mount -> mount.directory(folder).list()).contains(path.substring(name));
    return named ? path : path + ".partial";
  }

  private void same(ModelImage image, SimulatedHost host, String path, long upTo, String what)
      throws IOException {
    RangeReader file = offset -> host.read(path, offset, ModelImage.RANGE_BYTES);
    same(image, file, upTo, "%s (%s on %s)".formatted(what, path, host.name()));
  }

  private void same(ModelImage image, RangeReader stored, long upTo, String what)
      throws IOException {
    long difference = image.firstDifference(stored, upTo);
    bytesCompared += upTo;
    if (difference >= 0)
      throw new InvariantViolation("3", "%s differs at %d".formatted(what, difference));
  }

  /** Checks a restore that was reported as complete. */
  void restored(RestoreModel done) throws IOException {
    // A second restore to the same path may already be overwriting it.
    if (overwritten.contains(done.host().name() + done.path())) return;
    restored.put(done.operation(), done);
    restoresCompared++;
    compare(done);
  }

  private void compare(RestoreModel done) throws IOException {
    same(
        done.image(),
        done.host(),
        done.path(),
        done.image().sizeBytes(),
        "what %s restored".formatted(done.operation()));
    long size = done.host().sizeBytes(done.path());
    if (size < done.image().sizeBytes())
      throw new InvariantViolation("3", "%s has %d bytes".formatted(done.path(), size));
  }

  // ---- at the end

  /** The archive's gids, oldest first. */
  List<Long> gids(VolumeModel volume) throws IOException {
    List<Long> gids = new ArrayList<>();
    Optional<JsonNode> meta = metadata(group.archive(), volume.name());
    if (meta.isPresent())
      for (JsonNode image : meta.get().get("images")) {
        long gid = image.get("point").get("gid").asLong();
        // The data of a deleted point is kept for a few days (rule U13).
        if (!meta.get().path("deletedPoints").has(Long.toString(gid))) gids.add(gid);
      }
    return gids;
  }

  /**
   * Checks that the metadata accounts for every file, and that nothing is still running (invariant
   * 6).
   */
  void checkSteadyState() throws IOException {
    checkNothingRuns();
    for (VolumeModel volume : replyChecker.volumes().values()) files(volume);
  }

  void checkNothingRuns() throws IOException {
    for (VolumeModel volume : replyChecker.volumes().values()) {
      for (SimulatedServer server : List.of(group.archive(), group.storage())) {
        JsonNode meta = metadata(server, volume.name()).orElse(null);
        if (meta == null) continue;
        for (JsonNode entry : meta.get("ledger").get("entries")) {
          if (entry.get("state").asText().equals("RUNNING"))
            throw new InvariantViolation(
                "6",
                "%s still runs at %s: %s".formatted(entry.get("operation"), server.name(), entry));
        }
      }
    }
  }

  private void files(VolumeModel volume) throws IOException {
    JsonNode meta = metadata(group.archive(), volume.name()).orElse(null);
    if (meta == null) return;
    TreeSet<String> named = new TreeSet<>(List.of("metadata", "metadata-copy"));
    for (JsonNode image : meta.get("images")) {
      named.addAll(List.of(directoryOf(image), directoryOf(image) + ".note"));
      checkImageFiles(volume, directoryOf(image));
    }
    if (!meta.path("partial").isNull()) named.add(directoryOf(meta.get("partial")));
    TreeSet<String> found = new TreeSet<>(group.archive().host().list("volumes", volume.name()));
    found.removeIf(name -> name.endsWith(".tmp"));
    // A crash may leave the still empty files of the next image; the next backup replaces them.
    String next = ImageFiles.directoryName(meta.get("nextSerial").asLong());
    found.removeIf(name -> name.startsWith(next) && !named.contains(name));
    // A volume without a log may have no diffs.
    if (group.archive().host().list("volumes", volume.name(), "diffs").isEmpty())
      found.remove("diffs");
    if (!found.equals(named))
      throw new InvariantViolation(
          "6", "files of %s are %s, its metadata names %s".formatted(volume.name(), found, named));
  }

  /** Nothing is applied or cloned here, so only the parity of a pool lets images have bases. */
  private void checkImageFiles(VolumeModel volume, String image) throws IOException {
    List<String> found = group.archive().host().list("volumes", volume.name(), image);
    String section =
        group.archive().host().pool().isPresent() ? "\\d+(\\.\\p{XDigit}{16})?" : "\\d+";
    if (!found.containsAll(List.of("map-0", "map-0-copy"))
        || !found.stream()
            .allMatch(name -> name.matches("map-0(-copy)?|editing|.*\\.tmp|" + section)))
      throw new InvariantViolation(
          "6", "files of %s of %s are %s".formatted(image, volume.name(), found));
  }

  private static String directoryOf(JsonNode image) {
    return ImageFiles.directoryName(image.get("serial").asLong());
  }
}
