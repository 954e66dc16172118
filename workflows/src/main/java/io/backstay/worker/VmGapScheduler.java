package io.backstay.worker;

import io.backstay.model.BackstayException;
import io.backstay.model.CaptureStatus;
import io.backstay.model.Names;
import io.backstay.model.VmVolumes;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.Env;
import io.backstay.platform.ExponentialBackoff;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.VmCommand;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.replication.ReplicateWorkflow;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts the runs that continuous VMs need: a backup of all disks if the points cannot continue,
 * and a replication for a replica that has missed some. They are repeated, less and less often,
 * until the storage server no longer asks for them.
 */
final class VmGapScheduler {
  private static final Logger LOG = LoggerFactory.getLogger(VmGapScheduler.class);

  static final Duration POLL_INTERVAL = Duration.ofSeconds(3);
  private static final Duration REPLY_TIMEOUT = Duration.ofSeconds(5);
  private static final Duration RETRY_MIN = Duration.ofSeconds(15);
  private static final Duration RETRY_MAX = Duration.ofMinutes(5);

  /** The runs in Temporal. */
  interface OpenRunCheck {
    boolean isOpen(String workflowId) throws IOException;
  }

  private record Backoff(long dueNanos, Duration delay) {}

  private final ServerRpc servers;
  private final WorkflowStarter starter;
  private final OpenRunCheck runs;
  private final Env env;

  /** By workflow id. */
  private final Map<String, Backoff> backoffs = new HashMap<>();

  VmGapScheduler(ServerRpc servers, WorkflowStarter starter, OpenRunCheck runs, Env env) {
    this.servers = servers;
    this.starter = starter;
    this.runs = runs;
    this.env = env;
  }

  void poll() throws IOException, InterruptedException {
    List<VmVolumes> vms =
        VmVolumes.groupByPrefix(servers.fetchCatalog().volumes().values()).values().stream()
            .filter(vm -> vm.definition().captureInterval().isPresent())
            .toList();
    Map<String, Reply.Captures> replies =
        servers.queryAllSkippingFailures(
            vms.stream().map(VmVolumes::storageServer).distinct().toList(),
            new VmCommand.ListCaptures(),
            Reply.Captures.class,
            env,
            REPLY_TIMEOUT);
    Map<VmVolumes, CaptureStatus> statuses = new LinkedHashMap<>();
    for (VmVolumes vm : vms)
      Optional.ofNullable(replies.get(vm.storageServer()))
          .map(reply -> reply.vms().get(vm.prefix()))
          .ifPresent(status -> statuses.put(vm, status));
    startDue(statuses);
  }

  void startDue(Map<VmVolumes, CaptureStatus> statuses) throws IOException {
    Set<String> unresolved = new HashSet<>();
    Set<List<String>> busy = new HashSet<>();
    List<VmVolumes> waiting = new ArrayList<>();
    for (Map.Entry<VmVolumes, CaptureStatus> entry : statuses.entrySet()) {
      VmVolumes vm = entry.getKey();
      CaptureStatus.State state = entry.getValue().state();
      for (RunInput<?> replication : replications(vm, entry.getValue())) {
        unresolved.add(replication.workflowId());
        // Wait at first, because each backup starts its own replications.
        backoffs.putIfAbsent(replication.workflowId(), backoff(RETRY_MIN));
        startIfDue(replication);
      }
      if (!state.needsBackup() && state != CaptureStatus.State.BACKING_UP) continue;
      String id = backup(vm).workflowId();
      unresolved.add(id);
      if (runs.isOpen(id)) busy.add(route(vm));
      else if (state.needsBackup()) waiting.add(vm);
    }
    backoffs.keySet().retainAll(unresolved);
    // After a reboot, all VMs need a comparison. They take turns, and failing ones come last.
    waiting.sort(Comparator.comparing(vm -> backoffs.containsKey(backup(vm).workflowId())));
    for (VmVolumes vm : waiting)
      if ((statuses.get(vm).state() == CaptureStatus.State.NEEDS_BACKUP
              || !busy.contains(route(vm)))
          && startIfDue(backup(vm))) busy.add(route(vm));
  }

  /**
   * Includes the archive, so that a backup that waits for one does not hold up the VMs of another.
   */
  private static List<String> route(VmVolumes vm) {
    return List.of(vm.storageServer(), vm.definition().primary());
  }

  private static RunInput<?> backup(VmVolumes vm) {
    return new ForEachVolumeWorkflow.Input(
        Names.VM + vm.prefix(), HashBackupWorkflow.TYPE, Map.of());
  }

  private static List<RunInput<?>> replications(VmVolumes vm, CaptureStatus status) {
    List<RunInput<?>> replications = new ArrayList<>();
    for (CaptureStatus.DeliveryProblem problem : status.deliveryProblems())
      for (VolumeRecord record : vm.all())
        if (problem.lacksBase()
            && record.volume().equals(problem.volume())
            && record.replicas().contains(problem.archive()))
          replications.add(ReplicateWorkflow.Input.fromPrimary(record, problem.archive()));
    return replications;
  }

  private boolean startIfDue(RunInput<?> run) throws IOException {
    Backoff last = backoffs.get(run.workflowId());
    if (last != null && env.nanoTime() - last.dueNanos() < 0) return false;
    try {
      starter.start(run);
      LOG.info("continuous backup has a gap; started {}", run.workflowId());
    } catch (BackstayException e) {
      LOG.info("{} cannot start yet: {}", run.workflowId(), e.getMessage());
    }
    backoffs.put(
        run.workflowId(),
        backoff(last == null ? RETRY_MIN : ExponentialBackoff.nextDelay(last.delay(), RETRY_MAX)));
    return true;
  }

  private Backoff backoff(Duration delay) {
    return new Backoff(env.nanoTime() + delay.toNanos(), delay);
  }
}
