package io.backstay.sim;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.archive.encryption.EncryptedFiles;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.ImageInspector;
import io.backstay.archive.images.ImageInspector.Location;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Injects each {@link Fault} into a group with plain volumes, and repairs it. */
final class PlainFaultInjector extends GroupFaultInjector {
  private static final Duration CLOCKS_AHEAD_MAX = Duration.ofDays(20);

  private final ReplyChecker replyChecker;
  private final DiskStateChecker stateChecker;
  private final ImageInspector inspector = new ImageInspector();

  PlainFaultInjector(
      SimulatedGroup group,
      FakeWorkflowEngine engine,
      ReplyChecker replyChecker,
      DiskStateChecker stateChecker,
      FaultScheduler faultScheduler) {
    super(group, engine, faultScheduler, Duration.ofSeconds(20));
    this.replyChecker = replyChecker;
    this.stateChecker = stateChecker;
  }

  @Override
  protected void inject(Fault fault, SimulatedServer server) throws IOException {
    switch (fault) {
      case ROT -> rot();
      case SOURCE_CHANGE -> armOrInject("s0", fault);
      case CLOCK_JUMP -> clockJump(server.host());
      default -> throw new IllegalArgumentException("not here: " + fault);
    }
  }

  @Override
  protected void injectOther(String name, Fault fault) {
    if (fault != Fault.SOURCE_CHANGE)
      throw new IllegalArgumentException("no server is struck by " + fault);
    try {
      changeSource();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  protected void losePower(SimulatedHost host) {
    host.losePower(random);
    try {
      stateChecker.checkAllBytes(host);
      for (VolumeModel volume : replyChecker.volumes().values())
        volume.source().recordChangeStamp();
    } catch (InvariantViolation e) {
      replyChecker.violations().add(e);
    } catch (IOException e) {
      replyChecker
          .violations()
          .add(
              new InvariantViolation(
                  "6", host.name() + " cannot be read after a loss of power: " + e));
    }
  }

  private void rot() throws IOException {
    if (group.archive().host().pool().isPresent()) return; // Its disks rot instead.
    VolumeModel volume = pickRandom(List.copyOf(replyChecker.volumes().values()));
    List<PointModel> there = new ArrayList<>();
    for (JsonNode image : images(volume)) {
      PointModel point = volume.points().get(image.get("point").get("gid").asLong());
      if (point != null && !volume.corruptedGids().contains(point.gid())) there.add(point);
    }
    if (there.isEmpty()) return;
    PointModel point = pickRandom(there);
    SimulatedHost host = group.archive().host();
    String image = point.imagePath(volume.name());
    List<String> files =
        host.list("volumes", volume.name(), ImageFiles.directoryName(point.serial()));
    Optional<Location> data =
        random.nextBoolean() ? randomDataByte(volume, point) : Optional.empty();
    Location at = data.isPresent() ? data.get() : randomFileByte(image, files);
    // A running compaction may already have copied the block.
    boolean matters = data.isPresent() && !files.contains("editing");
    String path = image + "/" + at.file();
    recordAndRun(
        Fault.ROT,
        path + " " + at.position(),
        () -> {
          volume.recordCorruption(point.gid(), group.scheduler().nanos(), matters);
          host.disk().flipBit(path, at.position(), random.nextInt(8));
        });
  }

  /** A byte that a restore needs; empty if the choice falls on a hole. */
  private Optional<Location> randomDataByte(VolumeModel volume, PointModel point)
      throws IOException {
    long offset = random.nextLong(point.image().sizeBytes());
    SimulatedHost host = group.archive().host();
    return host.inspect(
            _ -> inspector.locate(host.volumeDirectory(volume.name()), point.serial(), offset))
        .map(at ->
            host.key().isEmpty()
                ? at
                : new Location(at.file(), EncryptedFiles.storedPosition(at.position())));
  }

  /** Any byte of a map or a section, often in a table. */
  private Location randomFileByte(String image, List<String> files) throws IOException {
    String file = pickRandom(files.stream().filter(name -> name.matches("map-0|\\d+")).toList());
    long size = group.archive().host().sizeBytes(image + "/" + file);
    long from = random.nextBoolean() ? Math.max(0, size - 2L * ImageInspector.TABLE_BYTES) : 0;
    return new Location(file, random.nextLong(from, size));
  }

  private Iterable<JsonNode> images(VolumeModel volume) throws IOException {
    return stateChecker
        .metadata(group.archive(), volume.name())
        .<Iterable<JsonNode>>map(meta -> meta.get("images"))
        .orElse(List.of());
  }

  private void changeSource() throws IOException {
    SourceVolume source = pickRandom(List.copyOf(replyChecker.volumes().values())).source();
    faultScheduler.count(Fault.SOURCE_CHANGE);
    group.trace("fault: SOURCE_CHANGE " + source.name());
    source.change(random, group.scheduler().nanos());
  }

  private void clockJump(SimulatedHost host) {
    Duration jump =
        faultScheduler.randomDuration(
            random.nextInt(3) == 0 ? Duration.ofDays(2) : Duration.ofMinutes(40));
    if (host.clockAheadNanos() + jump.toNanos() > CLOCKS_AHEAD_MAX.toNanos()) return;
    recordAndRun(Fault.CLOCK_JUMP, host.name() + " " + jump, () -> host.jumpClock(jump.toNanos()));
  }
}
