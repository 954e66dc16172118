package io.backstay.planning;

import static io.backstay.planning.PlanContext.chosen;

import com.fasterxml.jackson.core.type.TypeReference;
import io.backstay.activity.ServerCalls;
import io.backstay.model.Names;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VmDisk;
import io.backstay.policy.ForEachPlan;
import io.backstay.policy.MachineChanges;
import io.backstay.policy.RetentionSchedules;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.MachineCommand;
import io.backstay.wire.Reply;
import io.backstay.workflow.RunType;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.batch.BatchPlanActivities;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.core.RunPayloads;
import io.backstay.workflow.retention.SharedRetentions;
import io.backstay.workflow.vm.MachineRuns;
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
public final class BatchPlanActivitiesImpl implements BatchPlanActivities {
  private static final Set<String> BACKUPS =
      Set.of(FullBackupWorkflow.TYPE, HashBackupWorkflow.TYPE);

  /** The runs that leave out detached disks and excluded VMs. */
  private static final Set<String> READING_MACHINES =
      Set.of("FullBackup", "HashBackup", "MachineDrill", "VerifySource");

  /** The runs that leave out retired volumes. */
  private static final Set<String> NEEDING_SOURCE =
      Set.of("FullBackup", "HashBackup", "Snapshot", "CommonSnapshot", "VerifySource");

  private final PlanContext context;
  private final ServerCalls calls;
  private final ServersAsked asked;

  public BatchPlanActivitiesImpl(PlanContext context) {
    this.context = context;
    this.calls = context.calls();
    this.asked = new ServersAsked(context.calls());
  }

  @Override
  public ForEachPlan planForEachVolume(ForEachVolumeWorkflow.Input input) {
    RunType type = RunType.named(input.run()).orElseThrow();
    return chosen(() -> {
      List<ForEachPlan.Each> runs = new ArrayList<>();
      CatalogView view = calls.catalog();
      Set<String> unsaved =
          input.run().equals(HashBackupWorkflow.TYPE) ? withoutPoint(view) : Set.of();
      MachineChanges machines = machines(view, input);
      List<ForEachPlan.Each> changes =
          machines
              .next(
                  Names.matching(input.volumes())
                      .asMatchPredicate()
                      .and(_ -> BACKUPS.contains(input.run())))
              .stream()
              .map(change -> asChild(MachineRuns.of(change)))
              .toList();
      Set<String> volumes = new TreeSet<>();
      try {
        volumes.addAll(selected(view, input));
      } catch (RefusedException e) {
        if (changes.isEmpty()) throw e; // Otherwise, the changes add the first volumes.
      }
      if (BACKUPS.contains(input.run())) volumes = machines.withDisks(volumes);
      Set<String> sourceless = sourceless(view, machines, input.run());
      List<String> detached = volumes.stream().filter(sourceless::contains).toList();
      detached.forEach(volumes::remove);
      List<String> selected = List.copyOf(volumes);
      boolean isOneRun = input.isCommon() && !selected.isEmpty();
      for (String volume : isOneRun ? List.of(String.join(",", selected)) : selected) {
        ProtectionRecord record =
            view.volumes().get(input.isCommon() ? selected.getFirst() : volume);
        Map<String, Object> fields = input.fields(volume);
        // A volume with no point to compare with, such as a new one, needs a full backup.
        String other = unsaved.contains(volume) ? FullBackupWorkflow.TYPE : null;
        RunInput<?> each = read(other == null ? type : RunType.named(other).orElseThrow(), fields);
        String machine =
            BACKUPS.contains(input.run()) ? record.source().machine().orElse(null) : null;
        runs.add(
            new ForEachPlan.Each(
                volume,
                each.workflowId(),
                each.summary(),
                null,
                other,
                machine,
                ForEachPlan.servers(input.run(), input.with(), record)));
      }
      return new ForEachPlan(
          context.head(),
          input.volumes(),
          input.run(),
          runs,
          Names.missing(input.volumes(), view.volumes().keySet()),
          changes,
          detached);
    });
  }

  /** The volumes that a run skips, because it would need a source that they no longer have. */
  private static Set<String> sourceless(CatalogView view, MachineChanges machines, String run) {
    Set<String> volumes = new HashSet<>();
    if (READING_MACHINES.contains(run)) volumes.addAll(machines.detached());
    if (NEEDING_SOURCE.contains(run))
      for (ProtectionRecord record : view.volumes().values())
        if (record.retired().isPresent()) volumes.add(record.volume());
    return volumes;
  }

  /** Asks for the VMs of all hosts, if the run may concern one. Only a backup changes volumes. */
  private MachineChanges machines(CatalogView view, ForEachVolumeWorkflow.Input input) {
    Predicate<String> isSelected = Names.matching(input.volumes()).asMatchPredicate();
    boolean concernsMachines =
        input.volumes().contains(Names.MACHINE)
            || view.volumes().values().stream()
                .anyMatch(
                    one -> VmDisk.at(one.device()).isPresent() && isSelected.test(one.volume()));
    if (!concernsMachines || !READING_MACHINES.contains(input.run()))
      return new MachineChanges(view, Map.of());
    List<String> storages = view.servers(Role.STORAGE).stream().map(ServerRecord::name).toList();
    return new MachineChanges(
        view,
        calls.askThoseThere(storages, new MachineCommand.ListMachines(true), Reply.Machines.class));
  }

  private static ForEachPlan.Each asChild(RunInput<?> input) {
    Map<String, Object> fields = Cbor.json().convertValue(input, new TypeReference<>() {});
    return new ForEachPlan.Each(
        input.volume(),
        input.workflowId(),
        input.summary(),
        fields,
        input.workflowType(),
        null,
        null);
  }

  private List<String> selected(CatalogView view, ForEachVolumeWorkflow.Input input)
      throws RefusedException {
    boolean isRetention =
        SharedRetentions.isOfOtherCopies(input.run(), input.with())
            || RetentionSchedules.isAutomatic(input.run(), input.with());
    if (isRetention && context.buckets().isFor(String.valueOf(input.with().get("archive"))))
      return context.buckets().retained(input, context.time().now());
    if (SharedRetentions.isOfOtherCopies(input.run(), input.with()))
      return view.volumes().values().stream()
          .filter(one -> Names.matching(input.volumes()).matcher(one.volume()).matches())
          .filter(one ->
              one.copiesBut(one.primary()).contains(String.valueOf(input.with().get("archive"))))
          .map(ProtectionRecord::volume)
          .sorted()
          .toList();
    if (!RetentionSchedules.isAutomatic(input.run(), input.with()))
      return ForEachPlan.matching(view, input.volumes(), input.among(view.volumes()));
    String archive = input.with().get("archive").toString();
    Pattern wanted = Names.matching(input.volumes());
    List<ProtectionRecord> records =
        view.volumes().values().stream()
            .filter(one -> one.copies().contains(archive) && wanted.matcher(one.volume()).matches())
            .toList();
    if (records.isEmpty()) return List.of(); // For example, the archive was drained and removed.
    Reply.Volumes there = calls.ask(archive, new Command.ListVolumes(), Reply.Volumes.class);
    return new RetentionSchedules(calls.schedules())
        .due(archive, records, there, context.time().now());
  }

  private Set<String> withoutPoint(CatalogView view) {
    Map<String, Reply.Volumes> heard =
        asked.volumes(view.servers(Role.ARCHIVE).stream().map(ServerRecord::name).toList());
    return view.volumes().values().stream()
        .filter(record -> heard.containsKey(record.primary()))
        .filter(record ->
            heard
                .get(record.primary())
                .find(record.volume())
                .flatMap(Reply.VolumeFacts::newest)
                .isEmpty())
        .map(ProtectionRecord::volume)
        .collect(Collectors.toSet());
  }

  private static RunInput<?> read(RunType type, Map<String, Object> fields)
      throws RefusedException {
    try {
      return RunPayloads.read(Cbor.json().writeValueAsBytes(fields), type.input());
    } catch (IOException e) {
      throw new RefusedException(
          Refusal.of(RefusalCode.BAD_INPUT, "'with' is not a valid input for " + type.name())
              .found(RunPayloads.reason(e)));
    }
  }
}
