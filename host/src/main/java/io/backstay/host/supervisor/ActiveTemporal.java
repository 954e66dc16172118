package io.backstay.host.supervisor;

import io.backstay.device.FileDirectory;
import io.backstay.device.SmallFile;
import io.backstay.host.group.ActiveRole;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.Layout;
import io.backstay.host.group.Member;
import io.backstay.model.ActiveHost;
import io.backstay.seam.Time;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the group's own Temporal server while this is the active host (rule C12). Each generation
 * starts with an empty database, because an older one would resume runs that have since ended.
 */
record ActiveTemporal(
    Layout layout, GroupFile group, ProcessKeeper keeper, Processes processes, Time time) {

  private static final Logger LOG = LoggerFactory.getLogger(ActiveTemporal.class);

  void look() throws IOException, InterruptedException {
    ActiveRole role = ActiveRole.read(layout, group);
    if (!role.runsTemporal()) {
      stop();
      return;
    }
    long generation = role.active().map(ActiveHost::generation).orElse(generation(layout));
    if (generation != generation(layout)) {
      stop();
      // The database goes first, so that no crash leaves it under the new generation.
      TemporalDatabase.setAside(layout.temporalState(), layout.temporal().resolve("former.db"));
      FileDirectory.at(layout.temporal()).sync();
      Files.createDirectories(layout.temporalGeneration().getParent());
      SmallFile.replace(
          layout.temporalGeneration(),
          Long.toString(generation).getBytes(StandardCharsets.US_ASCII));
      LOG.info(
          "this host is active in generation {}; Temporal starts with an empty database",
          generation);
    }
    keeper.look();
  }

  /** The generation of the database on this host. */
  static long generation(Layout layout) throws IOException {
    try {
      return Files.exists(layout.temporalGeneration())
          ? Long.parseLong(Files.readString(layout.temporalGeneration()).strip())
          : 0;
    } catch (NumberFormatException e) {
      return -1;
    }
  }

  /** A clean stop is not needed, because the database is never used again. */
  private void stop() throws InterruptedException {
    if (!keeper.release()) return;
    for (ProcessIdentity process : processes.findAll(Member.TEMPORAL)) {
      new Stop(processes, time).kill(process);
      LOG.info("stopped Temporal, because its generation is over");
    }
  }
}
