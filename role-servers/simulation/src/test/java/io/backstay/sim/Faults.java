package io.backstay.sim;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Injects each {@link Fault} into a group with plain volumes, and repairs it. */
final class Faults extends GroupFaults {
  private static final Duration CLOCKS_AHEAD_MAX = Duration.ofDays(20);

  private final Expectations expectations;
  private final Inspection inspection;

  Faults(
      SimulatedGroup group,
      Engine engine,
      Expectations expectations,
      Inspection inspection,
      Chaos chaos) {
    super(group, engine, chaos, Duration.ofSeconds(20));
    this.expectations = expectations;
    this.inspection = inspection;
  }

  @Override
  protected void happen(Fault fault, SimulatedServer server) throws IOException {
    switch (fault) {
      case ROT -> rot();
      case SOURCE_CHANGE -> armOrStrike("s0", fault);
      case CLOCK_JUMP -> clockJump(server.node());
      default -> throw new IllegalArgumentException("not here: " + fault);
    }
  }

  @Override
  protected void strikeOther(String name, Fault fault) {
    if (fault != Fault.SOURCE_CHANGE)
      throw new IllegalArgumentException("no server is struck by " + fault);
    try {
      changeSource();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  protected void losePower(SimulatedNode node) {
    node.losePower(random);
    try {
      inspection.bytes(node);
      for (VolumeModel volume : expectations.volumes().values()) volume.source().noteEvidence();
    } catch (Violation e) {
      expectations.violations().add(e);
    } catch (IOException e) {
      expectations
          .violations()
          .add(new Violation("6", node.name() + " cannot be read after a loss of power: " + e));
    }
  }

  private void rot() throws IOException {
    if (group.archive().node().pool().isPresent()) return; // Its disks rot instead.
    VolumeModel volume = any(List.copyOf(expectations.volumes().values()));
    List<PointModel> there = new ArrayList<>();
    for (JsonNode image : images(volume)) {
      PointModel point = volume.points().get(image.get("point").get("gid").asLong());
      if (point != null && !volume.rotten().contains(point.gid())) there.add(point);
    }
    if (there.isEmpty()) return;
    PointModel point = any(there);
    boolean image = random.nextBoolean();
    String path = image ? point.rawPath(volume.name()) : point.sumsPath(volume.name());
    long size = group.archive().node().sizeBytes(path);
    long offset = random.nextLong(random.nextInt(4) == 0 ? Math.min(size, 64) : size);
    did(
        Fault.ROT,
        path + " " + offset,
        () -> {
          boolean matters = !image || point.image().hasDataAt(offset);
          volume.rots(point.gid(), group.scheduler().nanos(), image && matters);
          group.archive().node().disk().rot(path, offset, random.nextInt(8));
        });
  }

  private Iterable<JsonNode> images(VolumeModel volume) throws IOException {
    return inspection
        .metadata(group.archive(), volume.name())
        .<Iterable<JsonNode>>map(meta -> meta.get("images"))
        .orElse(List.of());
  }

  private void changeSource() throws IOException {
    SourceVolume source = any(List.copyOf(expectations.volumes().values())).source();
    chaos.count(Fault.SOURCE_CHANGE);
    group.say("fault: SOURCE_CHANGE " + source.name());
    source.change(random, group.scheduler().nanos());
  }

  private void clockJump(SimulatedNode node) {
    Duration jump =
        chaos.someTime(random.nextInt(3) == 0 ? Duration.ofDays(2) : Duration.ofMinutes(40));
    if (node.clockAheadNanos() + jump.toNanos() > CLOCKS_AHEAD_MAX.toNanos()) return;
    did(Fault.CLOCK_JUMP, node.name() + " " + jump, () -> node.clockJumps(jump.toNanos()));
  }
}
