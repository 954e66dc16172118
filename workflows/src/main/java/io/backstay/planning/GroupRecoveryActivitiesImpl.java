package io.backstay.planning;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.activity.ApplicationFailures;
import io.backstay.activity.TemporalOutageDetector;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.Env;
import io.backstay.wire.BucketCommand;
import io.backstay.wire.BucketInfo;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.PoolCommand;
import io.backstay.wire.Reply;
import io.backstay.workflow.recovery.GroupRecoveryActivities;
import io.backstay.workflow.recovery.GroupRecoveryPlan;
import io.backstay.workflow.recovery.RecoverGroupWorkflow;
import io.temporal.activity.Activity;
import io.temporal.client.ActivityCanceledException;
import io.temporal.failure.ApplicationFailure;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListSet;

/** Implements {@link GroupRecoveryActivities} with requests to the servers. */
public final class GroupRecoveryActivitiesImpl implements GroupRecoveryActivities {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

  private final ActivityRpcClient calls;
  private final GroupDiagnoser diagnoser;
  private final Env env;

  public GroupRecoveryActivitiesImpl(ActivityRpcClient calls, GroupDiagnoser diagnoser, Env env) {
    this.calls = calls;
    this.diagnoser = diagnoser;
    this.env = env;
  }

  @Override
  public GroupRecoveryPlan diagnoseGroup(RecoverGroupWorkflow.Input input) {
    input.singleVolume().ifPresent(calls::lookUpVolume); // Refuses an unknown volume.
    try {
      return GroupRecoveryPlanner.plan(
          diagnoser.diagnose().stream()
              .filter(problem -> input.singleVolume().map(problem::affectsVolume).orElse(true))
              .toList());
    } catch (IOException e) {
      throw Activity.wrap(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw Activity.wrap(e);
    }
  }

  @Override
  public List<String> resumeTransfers(List<String> volumes) {
    CatalogView view = calls.fetchCatalog();
    Set<String> resumed = new ConcurrentSkipListSet<>();
    List<Runnable> requests = new ArrayList<>();
    for (String volume : volumes) {
      VolumeRecord record = view.volumes().get(volume);
      // In parallel, so that an unreachable proxy costs one timeout, and not one for each volume.
      if (record != null)
        requests.add(() -> {
          if (calls.kickTransfers(record)) resumed.add(volume);
        });
    }
    try {
      env.startVirtualThreads("resume transfers", requests).await(Duration.ofSeconds(10));
      return List.copyOf(resumed);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw Activity.wrap(e);
    }
  }

  @Override
  public String rebuildPool(String archive) {
    try {
      calls.callWithRetries(archive, new PoolCommand.RepairPool(), Reply.Done.class);
      return "";
    } catch (ApplicationFailure e) {
      return ApplicationFailures.extractErrorInfo(e)
          .map(ErrorInfo::message)
          .orElse(e.getOriginalMessage());
    }
  }

  @Override
  public void checkBuckets(List<String> sources) {
    Map<String, List<BucketInfo>> byArchive = buckets();
    Set<String> names = new TreeSet<>();
    byArchive.values().forEach(buckets -> buckets.forEach(bucket -> names.add(bucket.name())));
    if (names.size() < 2 || Collections.disjoint(names, sources)) return;
    byArchive.forEach((archive, buckets) -> {
      for (BucketInfo bucket : buckets)
        if (bucket.check().isEmpty())
          calls.call(
              archive,
              new BucketCommand.StartBucketContentCheck(bucket.name(), false),
              Reply.Done.class);
    });
    try {
      while (buckets().values().stream()
          .flatMap(List::stream)
          .anyMatch(bucket -> bucket.checking() && bucket.check().isEmpty())) {
        Activity.getExecutionContext().heartbeat(null);
        env.sleep(POLL_INTERVAL);
      }
    } catch (ActivityCanceledException e) {
      throw TemporalOutageDetector.translateCancellation(e, "the buckets are still being checked");
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw Activity.wrap(e);
    }
  }

  /** The buckets of the reachable archives. */
  private Map<String, List<BucketInfo>> buckets() {
    List<String> archives =
        calls.fetchCatalog().servers(Role.ARCHIVE).stream().map(ServerRecord::name).toList();
    Map<String, List<BucketInfo>> buckets = new TreeMap<>();
    // Only the buckets are needed, so ask about a volume that is unlikely to exist.
    calls
        .callAllReachable(archives, new Command.ListVolumes("no-volume"), Reply.Volumes.class)
        .forEach((archive, reply) -> buckets.put(archive, reply.buckets()));
    return buckets;
  }
}
