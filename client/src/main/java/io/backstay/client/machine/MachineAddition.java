package io.backstay.client.machine;

import io.backstay.client.connection.BucketCalls;
import io.backstay.client.connection.Connection;
import io.backstay.client.run.Follower;
import io.backstay.client.run.RunClient;
import io.backstay.client.schedule.NewPolicy;
import io.backstay.client.schedule.ScheduleClient;
import io.backstay.model.MachineFacts;
import io.backstay.model.MachineVolumes;
import io.backstay.model.Names;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.VmDisk;
import io.backstay.policy.MachineChanges;
import io.backstay.wire.CatalogView;
import io.backstay.wire.MachineCommand;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.replication.ReplicateWorkflow;
import io.backstay.workflow.vm.MachineRuns;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * A request to back up virtual machines. Repeating it adds only what is missing.
 *
 * @param vm name or UUID; empty for all VMs, including those that are defined later
 * @param on a host or a storage server; empty to look on all hosts
 * @param policy creates the policy from its name and its volumes; empty to add no policy and read
 *     no data
 * @see MachineCommand.IncludeMachine the other fields
 */
public record MachineAddition(
    Optional<String> vm,
    Optional<String> on,
    List<String> only,
    List<String> excluded,
    List<String> archives,
    Optional<String> scratch,
    Optional<Long> scratchBytesMax,
    Optional<BiFunction<String, String, NewPolicy>> policy) {
  private static final String POLICY_OF_ALL = "vms";

  /** The definitions come first, then the disks. */
  private static final int ROUNDS = 2;

  public MachineAddition {
    if (vm.isEmpty() && !(only.isEmpty() && excluded.isEmpty()))
      throw new IllegalArgumentException("--disk and --exclude apply to one VM, not to --all");
  }

  /**
   * @param selection the VMs' volumes, as accepted by backups, policies and schedules
   * @param volumes the volumes that are backed up
   * @param accessories what the definition of the one named VM includes, such as "TPM state"
   * @param warnings what is not backed up, and other behaviour that the operator may not expect
   */
  public record Added(
      List<String> vms,
      String selection,
      List<String> volumes,
      List<String> accessories,
      List<String> warnings) {}

  Added run(Connection connection, Follower follower, Consumer<String> warn)
      throws RefusedException, IOException, InterruptedException {

    new RunClient(connection).requireAvailable();
    CatalogView view = connection.servers().catalog();
    requireArchives(view, archives);
    Hosts hosts = Hosts.ask(connection, view, Hosts.storages(view, on));
    Optional<Hosts.Found> one =
        vm.isPresent() ? Optional.of(find(hosts, vm.get())) : Optional.empty();
    List<String> storages =
        one.isPresent() ? List.of(one.get().storage().name()) : hypervisors(hosts);
    String name = one.map(found -> found.machine().prefix()).orElse(POLICY_OF_ALL);
    String selection = Names.MACHINE + (one.isPresent() ? name : "*");
    Optional<NewPolicy> wanted = policy.map(create -> create.apply(name, selection));
    if (wanted.isPresent()) requireCopies(connection.servers(), view, wanted.get().copies());

    List<String> warnings = new ArrayList<>();
    var include =
        new MachineCommand.IncludeMachine(
            one.map(found -> found.machine().uuid()),
            only,
            excluded,
            archives,
            scratch,
            scratchBytesMax);
    for (String storage : storages)
      warnings.addAll(
          connection.servers().ask(storage, include, Reply.MachineAccepted.class).warnings());
    Hosts after = addVolumes(connection, follower, selection, storages);
    Added added = added(after, storages, selection, warnings);
    added.warnings().forEach(warn);
    if (wanted.isPresent()) {
      new ScheduleClient(connection).keepPolicy(wanted.get());
      if (!added.volumes().isEmpty()) backUp(new RunClient(connection), follower, wanted.get());
    }
    return added;
  }

  /** Also makes the copies now, because their schedules may not be due for a day. */
  private static void backUp(RunClient runs, Follower follower, NewPolicy policy)
      throws RefusedException, IOException, InterruptedException {
    follower.follow(
        runs.start(
            new ForEachVolumeWorkflow.Input(policy.volumes(), HashBackupWorkflow.TYPE, Map.of())));
    for (String archive : policy.copies())
      follower.follow(
          runs.start(
              new ForEachVolumeWorkflow.Input(
                  policy.volumes(), ReplicateWorkflow.TYPE, Map.of("to", archive))));
  }

  private static void requireCopies(Servers servers, CatalogView view, List<String> copies)
      throws RefusedException, IOException, InterruptedException {
    for (String copy : copies)
      if (!new BucketCalls(servers).mayExist(copy)) requireArchives(view, List.of(copy));
  }

  private static void requireArchives(CatalogView view, List<String> archives)
      throws RefusedException {
    for (String archive : archives)
      if (view.server(archive).filter(server -> server.role() == Role.ARCHIVE).isEmpty())
        throw new RefusedException(
            Refusal.of(RefusalCode.UNKNOWN_SERVER, "there is no archive named " + archive)
                .next("to see all servers: backstay server list"));
  }

  static Hosts.Found find(Hosts hosts, String name) throws RefusedException {
    List<Hosts.Found> found = hosts.named(name);
    if (found.size() == 1) return found.getFirst();
    if (found.isEmpty())
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_FOUND, "there is no virtual machine '%s'".formatted(name))
              .found(
                  (hosts.all().isEmpty()
                          ? MachineClient.NONE
                          : Names.some(
                              hosts.all().stream().map(one -> one.machine().name()).toList()))
                      + hosts.unknown())
              .next("see: backstay vm list"));
    throw new RefusedException(
        Refusal.of(
                RefusalCode.BAD_INPUT, "several hosts have a virtual machine '%s'".formatted(name))
            .found(String.join(", ", found.stream().map(one -> one.storage().node()).toList()))
            .next("choose one with --host HOST"));
  }

  /** One server for each host with libvirt. No host may be missed, or its VMs would be too. */
  static List<String> hypervisors(Hosts hosts) throws RefusedException {
    Map<String, String> byHost = new TreeMap<>();
    hosts
        .heard()
        .forEach((storage, listed) -> {
          if (listed.hasLibvirt()) byHost.putIfAbsent(hosts.host(storage), storage);
        });
    if (!byHost.isEmpty() && hosts.silent().isEmpty()) return List.copyOf(byHost.values());
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "not all hosts can list their virtual machines")
            .found(
                (byHost.isEmpty() ? "no host has libvirt's virsh" : "some hosts responded")
                    + hosts.unknown())
            .next("choose a host with --host HOST"));
  }

  /** A backup makes the same changes, so it completes them if this command is interrupted. */
  private static Hosts addVolumes(
      Connection connection, Follower follower, String selection, List<String> storages)
      throws RefusedException, IOException, InterruptedException {
    for (int round = 0; ; round++) {
      CatalogView view = connection.servers().catalog();
      Hosts hosts = Hosts.ask(connection, view, view.servers(Role.STORAGE));
      requireListed(hosts, storages);
      List<MachineChanges.Change> changes =
          new MachineChanges(view, hosts.heard())
              .next(Names.matching(selection).asMatchPredicate());
      if (round == ROUNDS || changes.isEmpty()) return hosts;
      for (MachineChanges.Change change : changes)
        follower.follow(new RunClient(connection).start(MachineRuns.of(change)));
    }
  }

  /** Without the listing, the command would report success although VMs were left out. */
  private static void requireListed(Hosts hosts, List<String> storages) throws RefusedException {
    for (String storage : storages)
      if (!hosts.heard().containsKey(storage) || hosts.heard().get(storage).trouble().isPresent())
        throw new RefusedException(
            Refusal.of(
                    RefusalCode.UNREACHABLE,
                    "%s stopped responding while its virtual machines were being added"
                        .formatted(storage))
                .found("some disks may be missing, and no backup was started" + hosts.unknown())
                .next("repeat the command; it adds only what is missing"));
  }

  private Added added(Hosts hosts, List<String> storages, String selection, List<String> warnings)
      throws RefusedException {
    Map<String, MachineVolumes> known = hosts.volumes();
    Predicate<String> isSelected = Names.matching(selection).asMatchPredicate();
    List<String> vms = new ArrayList<>();
    List<String> accessories = new ArrayList<>();
    List<String> volumes = new ArrayList<>();
    for (Hosts.Found found : hosts.all()) {
      MachineFacts machine = found.machine();
      String definition = MachineVolumes.volume(machine.prefix(), VmDisk.DEFINITION);
      if (!storages.contains(found.storage().name())
          || machine.coverage() != MachineFacts.Coverage.INCLUDED
          || !isSelected.test(definition)) continue;
      if (!Hosts.isBackedUp(found, known)) {
        warnings.add(elsewhere(hosts, found));
        continue;
      }
      vms.add(machine.name());
      if (vm.isPresent()) accessories.addAll(machine.accessories());
      machine
          .wanted()
          .forEach(disk -> volumes.add(MachineVolumes.volume(machine.prefix(), disk.target())));
      volumes.add(definition);
      for (MachineFacts.Disk disk : machine.disks())
        if (disk.excluded() || disk.problem().isPresent())
          warnings.add(
              "%s of %s is not backed up: %s"
                  .formatted(
                      disk.target(),
                      machine.name(),
                      disk.excluded() ? "it is excluded" : disk.problem().get()));
      for (MachineFacts.Omission omission : machine.omissions())
        warnings.add("%s of %s: %s".formatted(omission.part(), machine.name(), omission.words()));
    }
    return new Added(vms, selection, volumes, accessories, warnings);
  }

  private String elsewhere(Hosts hosts, Hosts.Found found) throws RefusedException {
    String name = found.machine().name();
    String home =
        Optional.ofNullable(hosts.volumes().get(found.machine().prefix()))
            .map(own -> hosts.host(own.storage()))
            .orElse("another host");
    String problem =
        "%s is backed up from %s, which has not confirmed that the VM has left"
            .formatted(name, home);
    if (vm.isEmpty()) return problem;
    throw new RefusedException(
        Refusal.of(RefusalCode.IN_USE, problem)
            .attempted("back up %s from %s".formatted(name, found.storage().node()))
            .next(
                "undefine the VM on %s and repeat the command. If that host is lost: backstay volume set %s --device %s:%s"
                    .formatted(
                        home,
                        MachineVolumes.volume(found.machine().prefix(), VmDisk.DEFINITION),
                        found.storage().node(),
                        new VmDisk(found.machine().uuid(), VmDisk.DEFINITION).path())));
  }
}
