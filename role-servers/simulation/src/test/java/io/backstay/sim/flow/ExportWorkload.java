package io.backstay.sim.flow;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.model.OperationKind;
import io.backstay.nbd.Export;
import io.backstay.platform.Env;
import io.backstay.sim.FakeWorkflowEngine;
import io.backstay.sim.InvariantViolation;
import io.backstay.sim.SimulatedEnv;
import io.backstay.sim.SimulatedGroup;
import io.backstay.sim.SimulatedRunOutcome;
import io.backstay.sim.SimulatedServer;
import io.backstay.sim.StoredRun;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.random.RandomGenerator;

/**
 * Exports of points, read-only or copy-on-write, concurrent with all other work (rule X8). Each
 * must have the data of its moment in each process of its archive, and its point is held (rule X10)
 * until the export is closed.
 */
final class ExportWorkload {
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(2);

  /** An archive must serve its exports again within this time after it starts. */
  private static final Duration SERVED_WITHIN = Duration.ofMinutes(2);

  private final SimulatedGroup group;
  private final FakeWorkflowEngine engine;
  private final FlowWorkflowScripts scripts;
  private final FlowReplyChecker replyChecker;
  private final DiskFaultTracker faultTracker;
  private final RandomGenerator random;
  private final List<ExportModel> exports = new ArrayList<>();
  private boolean closeEarly;

  ExportWorkload(
      SimulatedGroup group,
      FakeWorkflowEngine engine,
      FlowWorkflowScripts scripts,
      FlowReplyChecker replyChecker,
      DiskFaultTracker faultTracker) {
    this.group = group;
    this.engine = engine;
    this.scripts = scripts;
    this.replyChecker = replyChecker;
    this.faultTracker = faultTracker;
    this.random = group.scheduler().splitRandom();
  }

  /** The loan, and the run that opens it. */
  record PendingExport(ExportModel export, StoredRun run) {}

  PendingExport open(FlowVolumeModel volume, String archive, long gid) {
    ExportModel exportModel =
        new ExportModel(
            exports.size(),
            volume,
            group.server(archive),
            gid,
            random.nextInt(3) > 0,
            faultTracker);
    exports.add(exportModel);
    StoredRun.Script script =
        scripts.openExport(volume.name(), archive, gid, exportModel.name(), exportModel.writable());
    return new PendingExport(exportModel, start("export", exportModel, script));
  }

  private StoredRun start(String what, ExportModel exportModel, StoredRun.Script script) {
    return engine.start(
        what + "/" + exportModel.name() + "/" + engine.runs().size(),
        exportModel.volume().name(),
        OperationKind.VERIFY,
        script);
  }

  /**
   * Handles the result of opening the export. From now on, the export is used for at most this
   * time.
   *
   * @return whether the export is open
   */
  boolean onOpenResult(PendingExport pendingExport, Duration atMost) {
    ExportModel exportModel = pendingExport.export();
    boolean open = pendingExport.run().outcome().orElseThrow() instanceof SimulatedRunOutcome.Done;
    if (open) {
      exportModel.volume().listings().onExported(exportModel.archive().name(), exportModel.gid());
      group
          .worldEnv()
          .startVirtualThread("borrowers of " + exportModel.name(), () -> untilClosed(exportModel));
    }
    long until = group.scheduler().nanos() + (open ? 1 + random.nextLong(atMost.toNanos()) : 0);
    group
        .worldEnv()
        .startVirtualThread(
            "end of " + exportModel.name(), () -> release(exportModel, open, until));
    return open;
  }

  // ---- using it

  private void untilClosed(ExportModel exportModel) {
    Optional<Export> here = Optional.empty();
    try {
      while (!exportModel.isClosing()) {
        Optional<Export> served = group.export(exportModel.archive(), exportModel.name());
        if (served.isPresent() && !served.equals(here)) {
          here = served;
          useExport(exportModel, served.get());
        }
        if (served.isEmpty()
            && exportModel.archive().hasServedFor(SERVED_WITHIN)
            && !exportModel.mayFail())
          throw new InvariantViolation("6", exportModel + " is not served any more");
        group.scheduler().sleep(random.nextLong(POLL_INTERVAL.toNanos()) + 1);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Uses the export during one process of its archive. */
  private void useExport(ExportModel exportModel, Export export) {
    SimulatedServer.Incarnation incarnation = exportModel.archive().incarnation().orElseThrow();
    Env env = new SimulatedEnv(group.scheduler(), incarnation.process(), () -> 0);
    SimulatedExportClient exportClient =
        new SimulatedExportClient(group, replyChecker, exportModel, export, env);
    exportModel.usedBy(incarnation.process());
    env.startVirtualThread(
        "borrower of " + exportModel.name(),
        () -> {
          try {
            exportClient.run(incarnation.process());
            exportModel.markUnused();
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
          }
        });
  }

  // ---- closing it

  private void release(ExportModel exportModel, boolean open, long untilNanos) {
    try {
      while (open && !closeEarly && group.scheduler().nanos() < untilNanos)
        group.scheduler().sleep(POLL_INTERVAL.toNanos());
      // The point must exist while it is exported: the answer is checked against this.
      if (open)
        start(
                "list",
                exportModel,
                scripts.points(exportModel.volume().name(), exportModel.archive().name()))
            .await();
      exportModel.markClosing();
      while (exportModel.isUsed()) group.scheduler().sleep(POLL_INTERVAL.toNanos());
      if (open)
        exportModel
            .volume()
            .listings()
            .onExportClosing(exportModel.archive().name(), exportModel.gid());
      close(exportModel);
      exportModel.markClosed();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void close(ExportModel exportModel) throws InterruptedException {
    StoredRun run;
    do {
      run =
          start(
              "close-export",
              exportModel,
              scripts.closeExport(
                  exportModel.volume().name(), exportModel.archive().name(), exportModel.name()));
      run.await();
    } while (!(run.outcome().orElseThrow() instanceof SimulatedRunOutcome.Done));
  }

  /**
   * A late request may open the export after its sender was terminated or replaced, and after the
   * export was closed. Such an export is listed, and is closed here.
   */
  void closeOrphans() throws InterruptedException {
    for (ExportModel exportModel : exports) if (exportModel.isClosed()) close(exportModel);
  }

  /** From now on, all loans end soon. */
  void closeEarly() {
    closeEarly = true;
  }

  /** From now on, loans may use their full time again. */
  void closeOnSchedule() {
    closeEarly = false;
  }

  boolean areClosed() {
    return exports.stream().allMatch(ExportModel::isClosed);
  }

  /** Whether the data of every open export has already been compared in the current process. */
  boolean areCompared() {
    return exports.stream()
        .allMatch(exportModel -> exportModel.isClosing() || exportModel.isCompared());
  }

  /** There must be no hold without an export. */
  void requireNothingHeld() throws IOException {
    for (ExportModel exportModel : exports) {
      if (!exportModel.isClosed()) continue;
      Optional<JsonNode> meta =
          exportModel.archive().host().metadata("metadata", "volumes", exportModel.volume().name());
      for (JsonNode hold : meta.map(all -> all.path("holds")).orElseThrow()) {
        if (hold.path("operation").asText().equals("export/" + exportModel.name()))
          throw new InvariantViolation(
              "10", "%s was given back, and is held: %s".formatted(exportModel, hold));
      }
    }
  }
}
