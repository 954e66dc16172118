package io.backstay.host.config;

import io.backstay.client.GroupClient;
import io.backstay.client.connection.CommandError;
import io.backstay.client.run.RunAwaiter;
import io.backstay.client.schedule.ScheduleClient;
import io.backstay.client.vm.AddVmRequest;
import io.backstay.device.ProgramRunner;
import io.backstay.hook.HookRegistry;
import io.backstay.host.LocalGroup;
import io.backstay.host.attach.AttachmentRegistry;
import io.backstay.host.attach.AttachmentSpec;
import io.backstay.host.bucket.BucketAdmin;
import io.backstay.host.config.ConfigOperation.Stage;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.host.group.ServerSettingsStore;
import io.backstay.host.group.UnfinishedChanges;
import io.backstay.host.kit.KitKey;
import io.backstay.host.notify.NotifyStore;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationKind;
import io.backstay.model.Reservation;
import io.backstay.model.Role;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import io.backstay.policy.DurationFormatter;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * Runs the operations of a plan, stage by stage. After an interruption, a new plan contains what is
 * left, including the {@link UnfinishedChanges}.
 *
 * <p>A volume or VM that fails does not hold up the others, which still need their policies. Any
 * other failure ends the work after its stage.
 */
public final class ConfigApplier {
  private static final int CONCURRENCY = 4;
  private static final int ESTIMATE_AFTER_CHANGES = 20;
  private static final Duration REMINDER_INTERVAL = Duration.ofMinutes(5);
  private static final Set<Stage> PARALLEL = EnumSet.of(Stage.VOLUMES, Stage.VM_DISKS);
  private static final Set<OperationKind> SETTING_RUNS =
      EnumSet.of(OperationKind.ADD_VOLUME, OperationKind.SET_VOLUME, OperationKind.RESIZE);

  private final LocalGroup group;
  private final UnfinishedChanges unfinished;
  private final ProgramRunner programs;
  private final RunAwaiter awaiter;
  private final Consumer<String> onProgress;
  private final Queue<ConfigPlan.Change> applied = new ConcurrentLinkedQueue<>();
  private final Map<String, Failure> failed = new ConcurrentSkipListMap<>();

  /**
   * @param awaiter follows the runs; called from several threads
   */
  public ConfigApplier(
      LocalGroup group, ProgramRunner programs, RunAwaiter awaiter, Consumer<String> onProgress) {
    this.group = group;
    this.unfinished = new UnfinishedChanges(group.layout());
    this.programs = programs;
    this.awaiter = awaiter;
    this.onProgress = onProgress;
  }

  public record Failure(ConfigPlan.Change change, CommandError error) {}

  /**
   * What {@code config apply} has done.
   *
   * @param remaining the changes that were skipped because of a failure, and what this host cannot
   *     change
   */
  public record Result(
      List<ConfigPlan.Change> applied, List<Failure> failed, ConfigPlan remaining) {}

  /**
   * The runs of an interrupted command continue, and may yet be rolled back. Call this before
   * collecting the state.
   */
  public void awaitEarlierRuns(GroupSpec spec)
      throws BackstayException, IOException, InterruptedException {
    GroupClient client = group.client();
    if (!group.connection().operatorCredentials().exist()) return;
    for (Reservation held : client.connection().serverRpc().fetchCatalog().reservations()) {
      if (!SETTING_RUNS.contains(held.operation()) || !spec.volumes().containsKey(held.volume()))
        continue;
      onProgress.accept("waiting for the run " + held.workflowId());
      try {
        awaiter.follow(client.runs().attach(held.workflowId()));
      } catch (BackstayException e) {
        onProgress.accept("%s failed: %s".formatted(held.workflowId(), e.error().message()));
      }
    }
  }

  /**
   * @param kitKey needed if the plan changes a bucket
   */
  public Result apply(ConfigPlan plan, Optional<KitKey> kitKey)
      throws BackstayException, IOException, InterruptedException {
    Env env = group.client().connection().env();
    long started = env.nanoTime();
    Consumer<ConfigPlan.Change> onApplied =
        change -> {
          synchronized (applied) {
            applied.add(change);
            onProgress.accept(
                progress(
                    change,
                    applied.size(),
                    plan.changes().size(),
                    Duration.ofNanos(env.nanoTime() - started)));
          }
        };
    for (Stage stage : Stage.values()) {
      if (failed.values().stream().anyMatch(failure -> blocks(failure.change.stage(), stage)))
        break;
      Queue<List<ConfigPlan.Change>> subjects =
          new ConcurrentLinkedQueue<>(
              plan.changes().stream()
                  .filter(change -> change.stage() == stage)
                  .collect(
                      Collectors.groupingBy(
                          ConfigPlan.Change::subject, LinkedHashMap::new, Collectors.toList()))
                  .values());
      Runnable worker =
          () -> {
            for (List<ConfigPlan.Change> changes; (changes = subjects.poll()) != null; )
              applyInOrder(plan, changes, kitKey, onApplied);
          };
      WakeSignal ended =
          env.startVirtualThreads(
              "apply", Collections.nCopies(PARALLEL.contains(stage) ? CONCURRENCY : 1, worker));
      while (!ended.await(REMINDER_INTERVAL))
        onProgress.accept(
            "%d of %d changes applied so far".formatted(applied.size(), plan.changes().size()));
    }
    Set<ConfigPlan.Change> skipped = new LinkedHashSet<>(plan.changes());
    applied.forEach(skipped::remove);
    failed.values().forEach(failure -> skipped.remove(failure.change));
    return new Result(
        List.copyOf(applied),
        List.copyOf(failed.values()),
        new ConfigPlan(List.copyOf(skipped), plan.pending(), plan.unchecked(), plan.kept()));
  }

  private static boolean blocks(Stage failed, Stage later) {
    return later == Stage.REMOVALS || !PARALLEL.contains(failed) && failed != Stage.VMS;
  }

  /** Durations vary, so the remaining time is estimated only after many changes. */
  private static String progress(ConfigPlan.Change change, int done, int total, Duration elapsed) {
    String estimate =
        done < ESTIMATE_AFTER_CHANGES || done == total
            ? ""
            : ", %s left"
                .formatted(
                    DurationFormatter.format(elapsed.multipliedBy(total - done).dividedBy(done)));
    return "[%d/%d%s] %s: %s"
        .formatted(done, total, estimate, change.subject(), change.description());
  }

  private void applyInOrder(
      ConfigPlan plan,
      List<ConfigPlan.Change> changes,
      Optional<KitKey> kitKey,
      Consumer<ConfigPlan.Change> onApplied) {
    for (ConfigPlan.Change change : changes) {
      if (failed.containsKey(change.subject())) return;
      try {
        requireExceptionsApplied(plan, change);
        execute(change.operation(), kitKey);
        onApplied.accept(change);
      } catch (BackstayException | IOException | InterruptedException | RuntimeException e) {
        if (e instanceof InterruptedException) Thread.currentThread().interrupt();
        failed.put(change.subject(), new Failure(change, CommandError.of(e, change.description())));
      }
    }
  }

  /**
   * A volume's retention overrides that of a policy, and a VM's exclusions override {@code allVms}.
   * The general rule must not apply alone.
   */
  private void requireExceptionsApplied(ConfigPlan plan, ConfigPlan.Change change)
      throws BackstayException {
    boolean isSharedRetention = change.stage() == Stage.POLICIES && change.needsConfirmation();
    boolean isAllVms =
        change.operation() instanceof ConfigOperation.AddVm(var request) && request.vm().isEmpty();
    if (failed.isEmpty() || !(isSharedRetention || isAllVms)) return;
    for (ConfigPlan.Change other : plan.changes()) {
      boolean isException =
          isSharedRetention
                  && other.operation() instanceof ConfigOperation.SetRetention own
                  && own.overridden().stream()
                      .map("policies."::concat)
                      .anyMatch(change.subject()::equals)
              || isAllVms && other.stage() == Stage.VMS;
      if (isException && failed.containsKey(other.subject()))
        throw ErrorCode.WRONG_STATE
            .exception(
                "this would override the settings of %s, which were not applied"
                    .formatted(other.subject()))
            .next("correct that failure, and apply the file again");
    }
  }

  private void execute(ConfigOperation operation, Optional<KitKey> kitKey)
      throws BackstayException, IOException, InterruptedException {
    GroupConfigFile file = group.readGroupFile();
    GroupClient client = group.client(file);
    switch (operation) {
      case ConfigOperation.AddServers(var counts, var labels) -> addServers(counts, labels);
      case ConfigOperation.SetLabels(var servers, var labels) -> {
        for (String server : servers) client.servers().updateLabels(server, labels, List.of());
      }
      case ConfigOperation.ConfigureServer(var server, var change) ->
          group.configureServer(server, change, onProgress);
      case ConfigOperation.SetNotifyTarget(var name, var target) ->
          new NotifyStore(group.layout()).put(name, target);
      case ConfigOperation.SetBucket(var request) ->
          setBucket(client, request, kitKey.orElseThrow());
      case ConfigOperation.Run(AddVolumeWorkflow.Input input) ->
          client.volumes().addIfAbsent(input, awaiter);
      case ConfigOperation.Run(var input) -> awaiter.follow(client.runs().start(input));
      case ConfigOperation.Attach(var spec) -> attach(client, file, spec);
      case ConfigOperation.SetHooks(var volume, var before, var after) -> {
        VolumeRecord record = client.volumes().catalogRecord(volume);
        new ServerSettingsStore(group.layout())
            .hooks(record.storage(), programs)
            .set(new HookRegistry.Hook(volume, record.device(), before, after));
      }
      case ConfigOperation.SetRetention(var volume, var copy, var policy, var _) ->
          awaiter.follow(client.retention().startSettingPolicy(volume, copy, policy));
      case ConfigOperation.AddVm(var request) -> addVm(client, request);
      case ConfigOperation.AddPolicy(var policy) -> client.schedules().addPolicy(policy);
      case ConfigOperation.UpdatePolicy(var policy) ->
          client.schedules().replacePolicy(policy, ScheduleClient.Signing.IF_CHANGED);
      case ConfigOperation.RemovePolicy(var name) -> client.schedules().removePolicy(name);
      case ConfigOperation.AddSchedule(var schedule) ->
          client.schedules().add(schedule, onProgress);
      case ConfigOperation.UpdateSchedule(var name, var change) ->
          client.schedules().update(name, change, onProgress);
      case ConfigOperation.RemoveSchedule(var name) -> client.schedules().removeIfExists(name);
    }
  }

  private void addServers(Map<Role, Integer> counts, Map<String, String> labels)
      throws BackstayException, IOException, InterruptedException {
    String mark = UnfinishedChanges.Kind.HOST.markOf(group.readGroupFile().host());
    unfinished.begin(mark);
    group.up(
        new GroupStartOptions(
            Optional.empty(), Optional.empty(), Optional.empty(), counts, labels, false),
        List.of(),
        onProgress);
    group.distributeBucketSettings();
    unfinished.finish(mark);
  }

  private void addVm(GroupClient client, AddVmRequest request)
      throws BackstayException, IOException, InterruptedException {
    String mark = UnfinishedChanges.Kind.VM.markOf(request.vm().or(request::host).orElseThrow());
    unfinished.begin(mark);
    client.vms().addToBackup(request, awaiter, onProgress);
    unfinished.finish(mark);
  }

  private void attach(GroupClient client, GroupConfigFile file, AttachmentSpec spec)
      throws BackstayException, IOException, InterruptedException {
    String mark = UnfinishedChanges.Kind.ATTACHMENT.markOf(spec.volume());
    unfinished.begin(mark);
    new AttachmentRegistry(group.layout(), file, programs, client.connection().env())
        .forVolume(client.volumes().catalogRecord(spec.volume()))
        .attach(spec, client.volumes().servedVolumeClient(spec.volume(), null)::attachBlockDevice);
    unfinished.finish(mark);
  }

  private void setBucket(GroupClient client, BucketAdmin.AddRequest request, KitKey kitKey)
      throws BackstayException, IOException, InterruptedException {
    String mark = UnfinishedChanges.Kind.BUCKET.markOf(request.name());
    unfinished.begin(mark);
    Map<String, String> missed = group.bucketAdmin().addOrUpdate(request, kitKey);
    // The check uploads the recovery kit, and reads it back.
    if (!missed.isEmpty()
        || !client
            .buckets()
            .runDailyCheck(request.name(), false)
            .value()
            .getFirst()
            .errors()
            .isEmpty())
      throw ErrorCode.NOT_CONFIRMED
          .exception("the bucket's settings were stored, but not every archive can use it")
          .next("backstay bucket status " + request.name());
    unfinished.finish(mark);
  }
}
