package io.backstay.worker;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.model.BackstayException;
import io.backstay.model.Point;
import io.backstay.model.Reservation;
import io.backstay.model.Role;
import io.backstay.model.VolumeRecord;
import io.backstay.planning.NewCopyPlanner;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.ServerRpc;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.placement.ChangePrimaryWorkflow;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps backups running while a volume's primary archive is down. A backup that has waited for it
 * is redirected to another copy, which becomes the primary. Replication brings the new points to
 * the former primary when it returns, and it then takes over again. No point is deleted.
 *
 * <p>A volume is left alone until it needs a backup, because the other copy may be behind, and
 * restores use the primary by default. For one thread.
 */
final class PrimaryArchiveFailover {
  static final Duration INTERVAL = Duration.ofSeconds(10);

  /** Long enough for a restart of the archive. */
  static final Duration FAILOVER_AFTER = Duration.ofMinutes(2);

  /** Limits the runs for a volume whose change is refused. */
  static final Duration RETRY_AFTER = Duration.ofMinutes(1);

  private static final Logger LOG = LoggerFactory.getLogger(PrimaryArchiveFailover.class);

  /** What this task needs from Temporal. */
  interface WorkflowAccess {
    Optional<RunInput<?>> findRunInput(String workflowId) throws IOException;

    void startPrimaryChange(ChangePrimaryWorkflow.Input input)
        throws BackstayException, IOException;
  }

  private final ServerRpc servers;
  private final WorkflowAccess workflows;
  private final Env env;
  private final NewCopyPlanner planner;
  private final DowntimeTracker downtime;

  /** When the last change of each volume was started. */
  private final Map<String, Long> startedNanos = new HashMap<>();

  PrimaryArchiveFailover(ServerRpc servers, WorkflowAccess workflows, Env env) {
    this.servers = servers;
    this.workflows = workflows;
    this.env = env;
    this.planner = new NewCopyPlanner(new ActivityRpcClient(servers, env));
    this.downtime = new DowntimeTracker(env);
  }

  static WorkflowAccess workflowAccess(TemporalRunClient runs) {
    return new WorkflowAccess() {
      @Override
      public Optional<RunInput<?>> findRunInput(String workflowId) throws IOException {
        return runs.findOpen(workflowId).flatMap(TemporalRunClient.ActiveRun::input);
      }

      @Override
      public void startPrimaryChange(ChangePrimaryWorkflow.Input input)
          throws BackstayException, IOException {
        runs.start(input);
      }
    };
  }

  void check() throws IOException, InterruptedException {
    CatalogView view = servers.fetchCatalog();
    if (view.isCopy() || view.servers(Role.ARCHIVE).size() < 2) return;
    Set<String> up = planner.probeUsableServers(view).keySet();
    downtime.recordReachable(view, up);
    startedNanos.values().removeIf(nanos -> env.nanoTime() - nanos > RETRY_AFTER.toNanos());
    Map<String, Duration> silent = downtime.downtimes();
    Map<String, Reservation> reserved = new HashMap<>();
    view.reservations().forEach(reservation -> reserved.put(reservation.volume(), reservation));
    for (VolumeRecord record : view.volumes().values()) {
      if (startedNanos.containsKey(record.volume()) || !up.contains(record.storage())) continue;
      Reservation reservation = reserved.get(record.volume());
      boolean isDown =
          silent.getOrDefault(record.primary(), Duration.ZERO).compareTo(FAILOVER_AFTER) >= 0;
      if (isDown && reservation != null) failOver(record, reservation, up);
      else if (reservation == null && record.preferredPrimary().filter(up::contains).isPresent())
        failBack(record);
    }
  }

  private void failOver(VolumeRecord record, Reservation reservation, Set<String> up)
      throws IOException, InterruptedException {
    Optional<ChangePrimaryWorkflow.Failover> waiting =
        switch (workflows.findRunInput(reservation.workflowId()).orElse(null)) {
          case FullBackupWorkflow.Input backup when backup.archive() == null ->
              Optional.of(new ChangePrimaryWorkflow.Failover(true, backup.rateLimit()));
          case HashBackupWorkflow.Input backup when backup.archive() == null ->
              Optional.of(new ChangePrimaryWorkflow.Failover(false, backup.rateLimit()));
          case null, default -> Optional.empty();
        };
    if (waiting.isEmpty()) return;
    Map<String, Long> newest = new LinkedHashMap<>();
    for (String archive : record.allArchivesExcept(record.primary()))
      if (up.contains(archive)
          && record.streamsLogToArchive(archive) == record.streamsLogToArchive(record.primary()))
        newestGid(record, archive).ifPresent(gid -> newest.put(archive, gid));
    newest.entrySet().stream()
        .max(Map.Entry.comparingByValue())
        .ifPresent(best ->
            start(
                new ChangePrimaryWorkflow.Input(
                    record.volume(), best.getKey(), true, waiting.get())));
  }

  private void failBack(VolumeRecord record) throws InterruptedException {
    String preferred = record.preferredPrimary().orElseThrow();
    // In this order, a point that arrives between the two questions cannot hide that it is current.
    Optional<Long> current = newestGid(record, record.primary());
    if (current.isPresent()
        && newestGid(record, preferred).filter(gid -> gid >= current.get()).isPresent())
      start(new ChangePrimaryWorkflow.Input(record.volume(), preferred, false));
  }

  /** Empty unless the archive has a restore point, and reports no damage. */
  private Optional<Long> newestGid(VolumeRecord record, String archive)
      throws InterruptedException {
    try {
      return servers
          .query(archive, new Command.ListVolumes(record.volume()), Reply.Volumes.class)
          .find(record.volume())
          .filter(info -> info.recordVersion() >= record.createdVersion().orElse(0L))
          .filter(info -> info.problems().stream().noneMatch(ReportedProblem::isHealRecommended))
          .flatMap(Reply.VolumeInfo::newestPoint)
          .map(Point::gid);
    } catch (BackstayException | IOException e) {
      return Optional.empty();
    }
  }

  /** A failure must not hold up the other volumes. */
  private void start(ChangePrimaryWorkflow.Input input) {
    startedNanos.put(input.volume(), env.nanoTime());
    try {
      workflows.startPrimaryChange(input);
      LOG.info("started to {}", input.summary());
    } catch (BackstayException | IOException e) {
      LOG.warn("could not {}: {}", input.summary(), e.getMessage());
    }
  }
}
