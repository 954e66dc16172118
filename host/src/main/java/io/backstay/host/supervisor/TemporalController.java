package io.backstay.host.supervisor;

import io.backstay.device.AtomicFiles;
import io.backstay.device.FileDirectory;
import io.backstay.host.group.ActiveHostStatus;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.ProcessSpec;
import io.backstay.model.ActiveTemporalHost;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the group's own Temporal server while this is the active host. Each generation starts with
 * an empty database, because an older one would resume runs that have since ended.
 */
final class TemporalController {

  private static final Logger LOG = LoggerFactory.getLogger(TemporalController.class);

  private final GroupLayout layout;
  private final GroupConfigFile group;
  private final ProcessWatchdog keeper;
  private final ProcessRegistry processes;
  private final Env env;

  TemporalController(
      GroupLayout layout,
      GroupConfigFile group,
      ProcessWatchdog keeper,
      ProcessRegistry processes,
      Env env) {
    this.layout = layout;
    this.group = group;
    this.keeper = keeper;
    this.processes = processes;
    this.env = env;
  }

  void reconcile() throws IOException, InterruptedException {
    ActiveHostStatus role = ActiveHostStatus.read(layout, group);
    if (!role.runsTemporal()) {
      stop();
      return;
    }
    long generation = role.active().map(ActiveTemporalHost::generation).orElse(generation(layout));
    if (generation != generation(layout)) {
      stop();
      // The database goes first, so that no crash leaves it under the new generation.
      TemporalDatabaseRecovery.quarantine(
          layout.temporalDatabaseFile(), layout.temporalDirectory().resolve("former.db"));
      FileDirectory.openOrCreate(layout.temporalDirectory()).sync();
      Files.createDirectories(layout.temporalGenerationFile().getParent());
      AtomicFiles.replace(
          layout.temporalGenerationFile(),
          Long.toString(generation).getBytes(StandardCharsets.US_ASCII));
      LOG.info(
          "this host is active in generation {}; Temporal starts with an empty database",
          generation);
    }
    keeper.restartIfDue();
  }

  /** The generation of the database on this host. */
  static long generation(GroupLayout layout) throws IOException {
    try {
      return Files.exists(layout.temporalGenerationFile())
          ? Long.parseLong(Files.readString(layout.temporalGenerationFile()).strip())
          : 0;
    } catch (NumberFormatException e) {
      return -1;
    }
  }

  /** A clean stop is not needed, because the database is never used again. */
  private void stop() throws InterruptedException {
    if (!keeper.suspendMonitoring()) return;
    for (ProcessIdentity process : processes.findAll(ProcessSpec.TEMPORAL)) {
      new ProcessStopper(processes, env).kill(process);
      LOG.info("stopped Temporal, because its generation is over");
    }
  }
}
