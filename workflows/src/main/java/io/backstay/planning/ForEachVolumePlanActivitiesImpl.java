package io.backstay.planning;

import static io.backstay.planning.PlanContext.planOrFail;

import com.fasterxml.jackson.core.type.TypeReference;
import io.backstay.activity.ActivityRpcClient;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VmDisk;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.ForEachPlan;
import io.backstay.policy.IneffectiveSchedule;
import io.backstay.policy.RetentionScheduleResolver;
import io.backstay.policy.VmVolumeReconciler;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.SharedRetentionLookup;
import io.backstay.wire.VmCommand;
import io.backstay.workflow.RunType;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.batch.ForEachVolumePlanActivities;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.core.RunPayloads;
import io.backstay.workflow.vm.VmVolumeChangeRuns;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Queries the servers to choose the volumes of a batch, and the run for each. */
public final class ForEachVolumePlanActivitiesImpl implements ForEachVolumePlanActivities {
  private static final Set<String> BACKUPS =
      Set.of(FullBackupWorkflow.TYPE, HashBackupWorkflow.TYPE);

  /** The runs that leave out detached disks and excluded VMs. */
  private static final Set<String> READING_VMS = Set.of("FullBackup", "HashBackup", "VmDrill");

  /** The runs that leave out retired volumes. */
  private static final Set<String> NEEDING_SOURCE =
      Set.of("FullBackup", "HashBackup", "Snapshot", "MultiVolumeSnapshot", "VerifySource");

  private final PlanContext context;
  private final ActivityRpcClient calls;
  private final ServerQueries queries;

  public ForEachVolumePlanActivitiesImpl(PlanContext context) {
    this.context = context;
    this.calls = context.calls();
    this.queries = new ServerQueries(context.calls());
  }

  @Override
  public ForEachPlan planForEachVolume(ForEachVolumeWorkflow.Input input) {
    RunType type = RunType.byName(input.run()).orElseThrow();
    return planOrFail(() -> {
      List<ForEachPlan.ChildSpec> runs = new ArrayList<>();
      CatalogView view = calls.fetchCatalog();
      Set<String> unsaved =
          input.run().equals(HashBackupWorkflow.TYPE) ? withoutPoint(view) : Set.of();
      VmVolumeReconciler vms = vmReconciler(view, input);
      List<ForEachPlan.ChildSpec> changes =
          vms
              .nextChanges(
                  Names.selectorPattern(input.volumes())
                      .asMatchPredicate()
                      .and(_ -> BACKUPS.contains(input.run())))
              .stream()
              .map(change -> asChild(VmVolumeChangeRuns.toRunInput(change)))
              .toList();
      Set<String> volumes = new TreeSet<>();
      try {
        volumes.addAll(selected(view, input));
      } catch (BackstayException e) {
        if (changes.isEmpty()) throw e; // Otherwise, the changes add the first volumes.
      }
      if (BACKUPS.contains(input.run())) volumes = vms.includeVmDisks(volumes);
      Set<String> sourceless = sourceless(view, vms, input.run());
      List<String> detached = volumes.stream().filter(sourceless::contains).toList();
      detached.forEach(volumes::remove);
      List<String> selected = List.copyOf(volumes);
      boolean isOneRun = input.isOneRunForAllVolumes() && !selected.isEmpty();
      for (String volume : isOneRun ? List.of(String.join(",", selected)) : selected) {
        VolumeRecord record =
            view.volumes().get(input.isOneRunForAllVolumes() ? selected.getFirst() : volume);
        Map<String, Object> fields = input.childInput(volume);
        // A volume with no point to compare with, such as a new one, needs a full backup.
        String other = unsaved.contains(volume) ? FullBackupWorkflow.TYPE : null;
        RunInput<?> runInput =
            read(other == null ? type : RunType.byName(other).orElseThrow(), fields);
        String vm = BACKUPS.contains(input.run()) ? record.source().vmId().orElse(null) : null;
        runs.add(
            new ForEachPlan.ChildSpec(
                volume,
                runInput.workflowId(),
                runInput.summary(),
                null,
                other,
                vm,
                ForEachPlan.requiredServers(input.run(), input.with(), record)));
      }
      return new ForEachPlan(
          context.head(),
          input.volumes(),
          input.run(),
          runs,
          Names.unmatchedLiterals(input.volumes(), view.volumes().keySet()),
          changes,
          detached);
    });
  }

  /** The volumes that a run skips, because it would need a source that it cannot read. */
  private static Set<String> sourceless(CatalogView view, VmVolumeReconciler vms, String run) {
    Set<String> volumes = new HashSet<>();
    if (READING_VMS.contains(run)) volumes.addAll(vms.volumesNeedingNoBackup());
    if (NEEDING_SOURCE.contains(run))
      for (VolumeRecord record : view.volumes().values())
        if (record.retired().isPresent() || IneffectiveSchedule.lacksRequiredDevice(run, record))
          volumes.add(record.volume());
    return volumes;
  }

  /** Asks for the VMs of all hosts, if the run may concern one. Only a backup changes volumes. */
  private VmVolumeReconciler vmReconciler(CatalogView view, ForEachVolumeWorkflow.Input input) {
    Predicate<String> isSelected = Names.selectorPattern(input.volumes()).asMatchPredicate();
    boolean concernsVms =
        input.volumes().contains(Names.VM)
            || view.volumes().values().stream()
                .anyMatch(record ->
                    VmDisk.parsePseudoPath(record.device()).isPresent()
                        && isSelected.test(record.volume()));
    if (!concernsVms || !READING_VMS.contains(input.run()))
      return new VmVolumeReconciler(view, Map.of());
    List<String> storages = view.servers(Role.STORAGE).stream().map(ServerRecord::name).toList();
    return new VmVolumeReconciler(
        view, calls.callAllReachable(storages, new VmCommand.ListVms(true), Reply.Vms.class));
  }

  private static ForEachPlan.ChildSpec asChild(RunInput<?> input) {
    Map<String, Object> fields = Cbor.jsonMapper().convertValue(input, new TypeReference<>() {});
    return new ForEachPlan.ChildSpec(
        input.volume(),
        input.workflowId(),
        input.summary(),
        fields,
        input.workflowType(),
        null,
        null);
  }

  private List<String> selected(CatalogView view, ForEachVolumeWorkflow.Input input)
      throws BackstayException {
    boolean isRetention =
        SharedRetentionLookup.isForSecondaryCopies(input.run(), input.with())
            || RetentionScheduleResolver.isAutomatic(input.run(), input.with());
    if (isRetention
        && context.bucketPlanner().isBucketName(String.valueOf(input.with().get("archive"))))
      return context.bucketPlanner().volumesForRetention(input, context.env().now());
    if (SharedRetentionLookup.isForSecondaryCopies(input.run(), input.with()))
      return view.volumes().values().stream()
          .filter(
              record -> Names.selectorPattern(input.volumes()).matcher(record.volume()).matches())
          .filter(record ->
              record
                  .allArchivesExcept(record.primary())
                  .contains(String.valueOf(input.with().get("archive"))))
          .map(VolumeRecord::volume)
          .sorted()
          .toList();
    if (!RetentionScheduleResolver.isAutomatic(input.run(), input.with()))
      return ForEachPlan.matchingVolumes(
          view, input.volumes(), input.applicableVolumes(view.volumes()));
    String archive = input.with().get("archive").toString();
    Pattern wanted = Names.selectorPattern(input.volumes());
    List<VolumeRecord> records =
        view.volumes().values().stream()
            .filter(record ->
                record.allArchives().contains(archive) && wanted.matcher(record.volume()).matches())
            .toList();
    if (records.isEmpty()) return List.of(); // For example, the archive was drained and removed.
    Reply.Volumes there = calls.call(archive, new Command.ListVolumes(), Reply.Volumes.class);
    return new RetentionScheduleResolver(calls.fetchSchedules())
        .dueVolumes(archive, records, there, context.env().now());
  }

  private Set<String> withoutPoint(CatalogView view) {
    Map<String, Reply.Volumes> replies =
        queries.listVolumes(view.servers(Role.ARCHIVE).stream().map(ServerRecord::name).toList());
    return view.volumes().values().stream()
        .filter(record -> replies.containsKey(record.primary()))
        .filter(record ->
            replies
                .get(record.primary())
                .find(record.volume())
                .filter(Reply.VolumeInfo::hasHistory)
                .isEmpty())
        .map(VolumeRecord::volume)
        .collect(Collectors.toSet());
  }

  private static RunInput<?> read(RunType type, Map<String, Object> fields)
      throws BackstayException {
    try {
      return RunPayloads.read(Cbor.jsonMapper().writeValueAsBytes(fields), type.input());
    } catch (IOException e) {
      throw ErrorCode.BAD_INPUT
          .exception("'with' is not a valid input for " + type.name())
          .found(RunPayloads.describeError(e));
    }
  }
}
