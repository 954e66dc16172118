package io.backstay.planning;

import com.fasterxml.jackson.core.type.TypeReference;
import io.backstay.activity.RefusalFailure;
import io.backstay.activity.ServerCalls;
import io.backstay.model.Names;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.RestoreInPlace;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VmDisk;
import io.backstay.model.VolumeKind;
import io.backstay.planning.PointLookup.IfUnreachable;
import io.backstay.policy.AddVolumePlan;
import io.backstay.policy.ArchiveChoice;
import io.backstay.policy.ArchivePlan;
import io.backstay.policy.ChangePrimaryPlan;
import io.backstay.policy.ClearVolumePlan;
import io.backstay.policy.CommonSnapshotPlan;
import io.backstay.policy.DrainPlan;
import io.backstay.policy.ForEachPlan;
import io.backstay.policy.FullBackupPlan;
import io.backstay.policy.HealPlan;
import io.backstay.policy.MachineChanges;
import io.backstay.policy.MachinePlan;
import io.backstay.policy.NewCopiesPlan;
import io.backstay.policy.NewCopyPlan;
import io.backstay.policy.Plan;
import io.backstay.policy.PointPlan;
import io.backstay.policy.RaftPlan;
import io.backstay.policy.RecoveryPlan;
import io.backstay.policy.ReplicatePlan;
import io.backstay.policy.ResizePlan;
import io.backstay.policy.RestorePlan;
import io.backstay.policy.RestoreSourcePlan;
import io.backstay.policy.RetentionSchedules;
import io.backstay.policy.ScrubPlan;
import io.backstay.policy.SetVolumePlan;
import io.backstay.policy.SnapshotPlan;
import io.backstay.policy.StandbyPlan;
import io.backstay.policy.SwitchTargetPlan;
import io.backstay.policy.SynchronizePlan;
import io.backstay.policy.UndeletePlan;
import io.backstay.seam.DeviceFacts;
import io.backstay.seam.Time;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.MachineCommand;
import io.backstay.wire.Reply;
import io.backstay.workflow.AddVolume;
import io.backstay.workflow.ChangePrimary;
import io.backstay.workflow.ChangeStandby;
import io.backstay.workflow.ClearVolume;
import io.backstay.workflow.CommonSnapshot;
import io.backstay.workflow.Drain;
import io.backstay.workflow.DrainVolume;
import io.backstay.workflow.ForEachVolume;
import io.backstay.workflow.FullBackup;
import io.backstay.workflow.HashBackup;
import io.backstay.workflow.Heal;
import io.backstay.workflow.MachineRuns;
import io.backstay.workflow.NewCopies;
import io.backstay.workflow.NewCopy;
import io.backstay.workflow.Place;
import io.backstay.workflow.PlanActivities;
import io.backstay.workflow.Rate;
import io.backstay.workflow.Recover;
import io.backstay.workflow.RecoverRaft;
import io.backstay.workflow.RecoveryWait;
import io.backstay.workflow.Replicate;
import io.backstay.workflow.Resize;
import io.backstay.workflow.Restore;
import io.backstay.workflow.RestoreSource;
import io.backstay.workflow.RunInput;
import io.backstay.workflow.RunPayloads;
import io.backstay.workflow.RunType;
import io.backstay.workflow.SetVolume;
import io.backstay.workflow.SharedRetentions;
import io.backstay.workflow.Snapshot;
import io.backstay.workflow.SwitchTarget;
import io.backstay.workflow.Synchronize;
import io.backstay.workflow.Undelete;
import io.backstay.workflow.VerifyAll;
import io.backstay.workflow.WhichPoint;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Implements {@link PlanActivities}: collects the facts and delegates the decisions to {@code
 * io.backstay.policy}.
 */
public final class Planner implements PlanActivities {
  private static final Set<String> BACKUPS =
      Set.of(FullBackup.class.getSimpleName(), HashBackup.class.getSimpleName());

  /** The runs that leave out detached disks and excluded VMs. */
  private static final Set<String> READING_MACHINES =
      Set.of("FullBackup", "HashBackup", "MachineDrill", "VerifySource");

  /** The runs that leave out retired volumes. */
  private static final Set<String> NEEDING_SOURCE =
      Set.of("FullBackup", "HashBackup", "Snapshot", "CommonSnapshot", "VerifySource");

  private final ServerCalls calls;
  private final ServersAsked asked;
  private final PointLookup points;
  private final StandbyPlanner standbys;
  private final BooleanSupplier searchable;
  private final Time time;

  /**
   * @param searchable whether the search attributes are registered now
   */
  public Planner(ServerCalls calls, BooleanSupplier searchable, Time time) {
    this.time = time;
    this.calls = calls;
    this.asked = new ServersAsked(calls);
    this.points = new PointLookup(calls);
    this.standbys = new StandbyPlanner(calls);
    this.searchable = searchable;
  }

  private interface Choice<T> {
    T make() throws RefusedException;
  }

  private static <T> T chosen(Choice<T> choice) {
    try {
      return choice.make();
    } catch (RefusedException e) {
      throw RefusalFailure.of(e.refusal());
    }
  }

  private Plan.Head head() {
    return Plan.Head.now(searchable.getAsBoolean());
  }

  /** The record of a volume whose source the run needs. */
  private ProtectionRecord active(String volume) {
    ProtectionRecord record = calls.volume(volume);
    return chosen(() -> {
      record.requireActive();
      return record;
    });
  }

  private BucketPlanner buckets() {
    return new BucketPlanner(calls, head());
  }

  @Override
  public ArchivePlan archive(String volume, String archive) {
    ProtectionRecord record = calls.volume(volume);
    if (buckets().isFor(archive)) return chosen(() -> buckets().archive(record, archive));
    return new ArchivePlan(head(), volume, archive(record, archive));
  }

  @Override
  public PointPlan point(String volume, String archive, WhichPoint which) {
    ProtectionRecord record = calls.volume(volume);
    if (buckets().isFor(archive)) return chosen(() -> buckets().point(record, archive, which));
    String from = archive(record, archive);
    return PointPlan.of(head(), volume, from, points.find(from, volume, which.wanted(record)));
  }

  @Override
  public ForEachPlan forEachVolume(ForEachVolume.Input input) {
    RunType type = RunType.named(input.run()).orElseThrow();
    return chosen(() -> {
      List<ForEachPlan.Each> runs = new ArrayList<>();
      CatalogView view = calls.catalog();
      Set<String> unsaved =
          input.run().equals(HashBackup.class.getSimpleName()) ? withoutPoint(view) : Set.of();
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
        String other = unsaved.contains(volume) ? FullBackup.class.getSimpleName() : null;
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
          head(),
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
  private MachineChanges machines(CatalogView view, ForEachVolume.Input input) {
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

  private List<String> selected(CatalogView view, ForEachVolume.Input input)
      throws RefusedException {
    boolean isRetention =
        SharedRetentions.isOfOtherCopies(input.run(), input.with())
            || RetentionSchedules.isAutomatic(input.run(), input.with());
    if (isRetention && buckets().isFor(String.valueOf(input.with().get("archive"))))
      return buckets().retained(input, time.now());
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
    return new RetentionSchedules(calls.schedules()).due(archive, records, there, time.now());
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

  @Override
  public MachinePlan machine(String volume, String storage) {
    return chosen(() -> MachinePlan.choose(head(), calls.catalog(), volume, storage));
  }

  @Override
  public ForEachPlan drain(Drain.Input input) {
    return chosen(() -> new DrainPlanner(calls).drain(head(), input));
  }

  @Override
  public DrainPlan drainVolume(DrainVolume.Input input) {
    return chosen(() -> new DrainPlanner(calls).drainVolume(head(), input));
  }

  @Override
  public NewCopiesPlan newCopies(NewCopies.Input input) {
    return new NewCopyPlanner(calls).newCopies(head(), input);
  }

  @Override
  public NewCopyPlan newCopy(NewCopy.Input input) {
    return new NewCopyPlanner(calls).newCopy(head(), input);
  }

  @Override
  public RecoveryPlan recover(Recover.Input input, boolean hasWaited) {
    return new RecoveryPlanner(calls).next(head(), input.volume(), hasWaited);
  }

  @Override
  public RaftPlan recoverRaft(RecoverRaft.Input input) {
    return chosen(() -> RaftPlan.choose(head(), calls.catalog(), input.cluster(), input.wanted()));
  }

  @Override
  public Duration awaitRecovery(Recover.Input input, RecoveryPlan plan, Duration atMost) {
    return new RecoveryWait(time, () -> recover(input, false)).whileSame(plan, atMost);
  }

  @Override
  public FullBackupPlan fullBackup(FullBackup.Input input) {
    return backup(input.volume(), input.archive(), input.rateLimit());
  }

  @Override
  public FullBackupPlan hashBackup(HashBackup.Input input) {
    return backup(input.volume(), input.archive(), input.rateLimit());
  }

  private FullBackupPlan backup(String volume, String archive, String rateLimit) {
    ProtectionRecord record = active(volume);
    long rate = Rate.bytesPerSecond(rateLimit);
    FullBackupPlan plan =
        chosen(() ->
            FullBackupPlan.choose(
                head(), calls.catalog(), record, Optional.ofNullable(archive), rate));
    return plan.after(growth(record, plan.archive()));
  }

  private Optional<ResizePlan> growth(ProtectionRecord record, String archive) {
    if (record.kind() != VolumeKind.PLAIN || !record.source().mayGrow()) return Optional.empty();
    List<String> servers = List.of(archive, record.storage());
    Reply.DeviceFound source = asked.device(record.storage(), record.device(), Optional.empty());
    return ResizePlan.following(
        head(), record, servers, source, asked.facts(record.volume(), servers));
  }

  @Override
  public ReplicatePlan replicate(Replicate.Input input) {
    ProtectionRecord record = calls.volume(input.volume());
    if (buckets().isFor(input.archive())) return chosen(() -> buckets().fetch(record, input));
    if (input.point() != null)
      throw RefusalFailure.of(
          Refusal.of(
                  RefusalCode.BAD_INPUT,
                  "a single point can be chosen only when fetching from a bucket")
              .next("omit the point, or name the bucket with --archive"));
    if (buckets().isFor(input.to())) return chosen(() -> buckets().upload(record, input));
    CatalogView view = calls.catalog();
    Optional<String> from = Optional.ofNullable(input.archive());
    String source = archive(record, input.archive());
    long rate = Rate.bytesPerSecond(input.rateLimit());
    // Validates the name before contacting the server.
    Optional<String> seedNode = input.seedPlace().flatMap(Place::node);
    chosen(() -> ReplicatePlan.target(view, input.to(), seedNode));
    Map<String, Reply.VolumeFacts> facts = asked.facts(input.volume(), List.of(source, input.to()));
    return chosen(() -> ReplicatePlan.choose(head(), view, record, from, input.to(), rate, facts));
  }

  @Override
  public SynchronizePlan synchronize(Synchronize.Input input) {
    ProtectionRecord record = active(input.volume());
    return chosen(() ->
        SynchronizePlan.choose(head(), calls.catalog(), record, input.archive(), input.stop()));
  }

  @Override
  public ChangePrimaryPlan changePrimary(ChangePrimary.Input input) {
    ProtectionRecord record = calls.volume(input.volume());
    chosen(() -> {
      ChangePrimaryPlan.requireCopy(calls.catalog(), record, input.to());
      return record;
    });
    Map<String, Reply.VolumeFacts> facts =
        asked.facts(input.volume(), record.archiveAndStorage(input.to()));
    // The storage server knows what is in the log. Other servers may be unreachable, which may be
    // the reason for this change.
    if (record.kind() == VolumeKind.PLAIN && !input.acceptGap())
      asked
          .answers(input.volume(), record.copiesBut(input.to()))
          .forEach((server, answer) -> answer.ifPresent(one -> facts.put(server, one)));
    ChangePrimaryPlan plan =
        chosen(
            () -> ChangePrimaryPlan.choose(head(), record, input.to(), facts, input.acceptGap()));
    return input.failover() == null ? plan : plan.temporary(record);
  }

  @Override
  public StandbyPlan standby(ChangeStandby.Input input) {
    return chosen(() -> standbys.standby(head(), input));
  }

  @Override
  public SwitchTargetPlan switchTarget(SwitchTarget.Input input, SwitchTargetPlan.Step step) {
    return chosen(() -> standbys.switchTarget(head(), input, step));
  }

  @Override
  public FullBackupPlan successorBackup(SwitchTarget.Input input) {
    ProtectionRecord now = calls.volume(input.volume());
    ProtectionRecord record = now.storage().equals(input.to()) ? now : now.withTarget(input.to());
    return chosen(
        () -> FullBackupPlan.choose(head(), calls.catalog(), record, Optional.empty(), 0));
  }

  @Override
  public RestorePlan restore(Restore.Input input) {
    ProtectionRecord record = calls.volume(input.volume());
    Place to = Place.parse("target", input.to());
    long rate = Rate.bytesPerSecond(input.rateLimit());
    PointLookup.Found found =
        found(record, input.archive(), input.which(), IfUnreachable.ANOTHER_DOES);
    return chosen(() ->
        RestorePlan.choose(
                head(),
                calls.catalog(),
                record,
                found.archive(),
                found.point(),
                to.node(),
                to.path(),
                rate)
            .with(found.newer(), found.away()));
  }

  @Override
  public RestoreSourcePlan restoreSource(RestoreSource.Input input) {
    ProtectionRecord record = active(input.volume());
    Map<String, Optional<Reply.VolumeFacts>> storages =
        asked.answers(record.volume(), record.storages());
    chosen(() -> {
      RestoreInPlace.requireNoStandby(
          record, standby -> storages.containsKey(standby) && storages.get(standby).isEmpty());
      return record;
    });
    PointLookup.Found found =
        found(record, input.archive(), input.which(), IfUnreachable.IS_WAITED_FOR);
    CatalogView view = calls.catalog();
    return new RestoreSourcePlan(
        head(),
        record,
        found.archive(),
        view.server(found.archive()).orElseThrow().address(),
        input.which().isNewest(),
        found.point().point().gid(),
        Optional.ofNullable(view.signed().get(input.volume())));
  }

  @Override
  public HealPlan heal(Heal.Input input) {
    ProtectionRecord record = calls.volume(input.volume());
    String archive = archive(record, input.archive());
    return chosen(() -> HealPlan.choose(head(), calls.catalog(), record, archive, input.from()));
  }

  @Override
  public ScrubPlan scrub(VerifyAll.Input input) {
    Optional<String> archive = Optional.ofNullable(input.archive());
    ScrubPlan plan =
        chosen(() -> ScrubPlan.choose(head(), calls.catalog(), input.volume(), archive));
    Set<String> pools = new HashSet<>();
    if (input.coversAll())
      calls
          .askThoseThere(plan.archives(), new Command.Describe(), Reply.ServerFacts.class)
          .forEach((name, facts) -> facts.pool().ifPresent(_ -> pools.add(name)));
    var which =
        input.coversAll() ? new Command.ListVolumes() : new Command.ListVolumes(input.volume());
    return plan.weighed(calls.askThoseThere(plan.archives(), which, Reply.Volumes.class), pools);
  }

  private PointLookup.Found found(
      ProtectionRecord record, String named, WhichPoint which, IfUnreachable away) {
    return points.find(record, archive(record, named), named != null, which, away);
  }

  private String archive(ProtectionRecord record, String named) {
    return chosen(
        () -> ArchiveChoice.of(calls.catalog(), record, Optional.ofNullable(named)).name());
  }

  @Override
  public AddVolumePlan addVolume(AddVolume.Input input, String run) {
    return chosen(() -> new AddVolumePlanner(calls).plan(head(), input, run));
  }

  @Override
  public ClearVolumePlan clearVolume(ClearVolume.Input input) {
    ProtectionRecord record = calls.volume(input.volume());
    TreeSet<String> servers = new TreeSet<>(record.copies());
    servers.addAll(record.storages().stream().limit(1).toList());
    Set<String> knowing = new HashSet<>(asked.facts(input.volume(), List.copyOf(servers)).keySet());
    if (input.keepPoints() != null)
      return chosen(() -> ClearVolumePlan.retire(head(), record, knowing, time.now()));
    calls.catalog().servers(Role.PROXY).forEach(proxy -> knowing.add(proxy.name()));
    List<String> left = asked.left(calls.catalog(), record);
    return chosen(() -> ClearVolumePlan.choose(head(), record, knowing, left));
  }

  @Override
  public UndeletePlan undelete(Undelete.Input input) {
    return chosen(() -> new UndeletePlanner(calls).plan(head(), input));
  }

  @Override
  public ResizePlan resize(Resize.Input input) {
    ProtectionRecord record = active(input.volume());
    List<String> servers = new ArrayList<>(record.copies());
    servers.addAll(record.storages());
    ResizePlan.Found found =
        new ResizePlan.Found(givenDevice(record), asked.facts(record.volume(), servers));
    return chosen(() -> ResizePlan.choose(head(), record, input.sizeBytes(), found));
  }

  @Override
  public SetVolumePlan setVolume(SetVolume.Input input) {
    ProtectionRecord record = active(input.volume());
    if (input.device() != null)
      return chosen(() -> setDevice(record, Place.parse("device", input.device())));
    String storage = record.storage();
    Optional<Reply.VolumeFacts> source =
        Optional.ofNullable(asked.facts(record.volume(), List.of(storage)).get(storage));
    return chosen(
        () -> SetVolumePlan.choose(head(), calls.catalog(), record, input.wanted(), source));
  }

  private SetVolumePlan setDevice(ProtectionRecord record, Place place) throws RefusedException {
    CatalogView view = calls.catalog();
    String volume = record.volume();
    String storage = SetVolumePlan.storageAt(view, record, place.node());
    Map<String, Reply.VolumeFacts> facts = new TreeMap<>(asked.facts(volume, List.of(storage)));
    if (record.kind() == VolumeKind.PLAIN
        && (facts.isEmpty() || !storage.equals(record.storage()))) {
      List<String> others =
          Stream.concat(
                  record.copies().stream(),
                  view.servers(Role.STORAGE).stream().map(ServerRecord::name))
              .toList();
      asked
          .answers(volume, others)
          .forEach((server, answer) -> answer.ifPresent(known -> facts.put(server, known)));
    }
    Reply.DeviceFound found = asked.device(storage, place.path(), Optional.of(volume));
    return SetVolumePlan.chooseDevice(
        head(),
        record,
        storage,
        found,
        facts,
        SetVolumePlan.newPrimary(view, record, storage, facts));
  }

  private Optional<DeviceFacts> givenDevice(ProtectionRecord record) {
    if (record.kind() == VolumeKind.LOGGED) {
      Reply.OwnPlace own =
          calls.ask(
              record.storage(), new Command.FindOwnPlace(record.volume()), Reply.OwnPlace.class);
      if (own.data().equals(record.device())) return Optional.empty();
    }
    return Optional.of(asked.device(record.storage(), record.device(), Optional.empty()).facts());
  }

  @Override
  public SnapshotPlan snapshot(Snapshot.Input input) {
    ProtectionRecord record = active(input.volume());
    return chosen(() -> SnapshotPlan.choose(head(), record));
  }

  @Override
  public CommonSnapshotPlan commonSnapshot(CommonSnapshot.Input input) {
    List<ProtectionRecord> records = input.names().stream().map(this::active).toList();
    return chosen(() -> CommonSnapshotPlan.choose(head(), input.volume(), records));
  }
}
