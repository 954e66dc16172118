package io.backstay.host.vm;

import static io.backstay.model.VolumeKind.PLAIN;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.client.GroupClient;
import io.backstay.client.run.Follower;
import io.backstay.client.schedule.ListedPolicy;
import io.backstay.client.schedule.NewPolicy;
import io.backstay.client.schedule.NewSchedule;
import io.backstay.host.vm.VirtualMachine.Disk;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ScheduleRecord.When;
import io.backstay.policy.Lateness;
import io.backstay.seam.CannotFreezeException;
import io.backstay.seam.UnusablePathException;
import io.backstay.workflow.AddVolume;
import io.backstay.workflow.ForEachVolume;
import io.backstay.workflow.FullBackup;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Adds the disks and the definition of a virtual machine as volumes. Running it again adds only
 * what is missing.
 *
 * @param name name or UUID of the VM
 * @param targets disks such as vda; null for all writable disks
 * @param storage a storage server on this host; null for the first one
 * @param archives the archives to use, primary first; null to choose automatically
 * @param interval time between backups; if empty, no policy is added and no data is read
 */
public record MachineAddition(
    Libvirt libvirt,
    String name,
    List<String> targets,
    String storage,
    List<String> archives,
    Optional<Duration> interval) {
  public MachineAddition {
    interval.ifPresent(NewSchedule::requireInterval);
  }

  /**
   * @param say receives advice for the user
   */
  public Added run(GroupClient client, Follower follower, Consumer<String> say)
      throws RefusedException, IOException, InterruptedException {
    VirtualMachine machine = machine();
    List<String> warnings = examine(machine);
    VolumeNames names = new VolumeNames(client.volumes().records().values());
    String policy = names.prefix(machine);
    Map<String, String> known = new TreeMap<>();
    for (ProtectionRecord record : names.all()) known.put(record.device(), record.volume());
    // Previously added disks come first, so that new ones inherit their archives and backup times.
    Set<String> wanted =
        new LinkedHashSet<>(
            new VmDisk(machine.uuid(), Definition.TARGET).targetsIn(known.keySet()));
    wanted.addAll(wanted(machine));
    wanted.add(Definition.TARGET);
    List<String> volumes = new ArrayList<>();
    List<String> common = archives;
    for (String target : wanted) {
      String path = new VmDisk(machine.uuid(), target).path();
      String volume = known.getOrDefault(path, VolumeNames.volume(policy, target));
      if (!known.containsKey(path))
        follower.follow(client.runs().start(input(volume, path, common)));
      // All disks use the same archives, so that their points are kept or removed together.
      if (common == null) common = client.volumes().record(volume).archives();
      volumes.add(volume);
    }
    for (String warning : warnings) say.accept("warning: " + warning);
    backUp(client, follower, policy, volumes, say);
    return new Added(machine.name(), volumes, warnings);
  }

  private void backUp(
      GroupClient client,
      Follower follower,
      String policy,
      List<String> volumes,
      Consumer<String> say)
      throws RefusedException, IOException, InterruptedException {
    String all =
        String.join(
            ",",
            volumes); // Avoid the pattern "web-*", which would also match the disks of "web-2".
    Optional<ListedPolicy> present =
        client.schedules().policies().stream()
            .filter(one -> one.policy().equals(policy))
            .findFirst();
    List<String> uncovered = new ArrayList<>(volumes);
    uncovered.removeAll(present.map(ListedPolicy::covers).orElse(volumes));
    if (!uncovered.isEmpty())
      say.accept(
          "policy %s does not back up %s. Remove the policy and add it again with: --volumes %s"
              .formatted(policy, String.join(", ", uncovered), all));
    if (interval.isEmpty()) return;
    String when = Lateness.words(new When.Every(interval.get()));
    if (!uncovered.isEmpty() || !present.map(ListedPolicy::when).equals(Optional.of(when)))
      client
          .schedules()
          .addPolicy(
              new NewPolicy(
                  policy,
                  all,
                  interval.get(),
                  Optional.empty(),
                  List.of(),
                  Optional.empty(),
                  Optional.empty()));
    follower.follow(
        client
            .runs()
            .start(new ForEachVolume.Input(all, FullBackup.class.getSimpleName(), Map.of())));
  }

  /**
   * @param warnings human-readable notes on backup behaviour that the user may not expect
   */
  public record Added(
      String vm,
      List<String> volumes,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> warnings) {}

  /**
   * Checks the disks before the first one is added, and returns warnings.
   *
   * @throws RefusedException if a disk cannot be backed up now
   */
  private List<String> examine(VirtualMachine machine) throws RefusedException, IOException {

    List<String> warnings = new ArrayList<>();
    try {
      RunningDisks.requireSafe(libvirt, machine, wanted(machine));
    } catch (CannotFreezeException e) {
      throw unreadable(e, e.next());
    }
    for (String target : wanted(machine)) {
      Disk disk = machine.disk(target).orElseThrow();
      if (disk.isEncrypted())
        warnings.add(
            "%s is encrypted, but its backups and restored copies are not: they contain the data as the guest sees it"
                .formatted(target));
      try {
        StoppedDisks.examine(libvirt, machine, disk);
      } catch (CannotFreezeException e) {
        if (!machine.isRunning()) throw unreadable(e, e.next());
        warnings.add("backups will fail while the VM is off. " + e.getMessage());
      } catch (UnusablePathException e) {
        throw unreadable(e, "repair the disk, or select only the other disks with --disk");
      }
      requireUsable(libvirt, new VmDisk(machine.uuid(), target));
    }
    return warnings;
  }

  private void requireUsable(Libvirt libvirt, VmDisk disk) throws RefusedException, IOException {
    try {
      long size = libvirt.size(disk).orElse(0L);
      if (size % 512 != 0)
        throw unreadable(
            new IOException(
                "the size of %s is %d bytes, which is not a multiple of 512"
                    .formatted(disk.target(), size)),
            "extend the disk's file with 'truncate -s %512 FILE', or select only the other"
                + " disks with --disk");
    } catch (UnusablePathException e) {
      throw unreadable(e, "repair the disk, or select only the other disks with --disk");
    }
  }

  private RefusedException unreadable(IOException cause, String next) {
    return new RefusedException(
        Refusal.of(RefusalCode.UNSUPPORTED, "a disk cannot be backed up")
            .attempted("add the virtual machine " + name)
            .found(cause.getMessage())
            .next(next));
  }

  private VirtualMachine machine() throws RefusedException, IOException {
    List<VirtualMachine> machines = libvirt.machines();
    return machines.stream()
        .filter(one -> one.name().equals(name) || one.uuid().equals(name))
        .findFirst()
        .orElseThrow(() ->
            new RefusedException(
                Refusal.of(
                        RefusalCode.NOT_FOUND,
                        "there is no virtual machine '%s' on this host".formatted(name))
                    .found(
                        machines.isEmpty()
                            ? Machines.NONE
                            : String.join(
                                ", ", machines.stream().map(VirtualMachine::name).toList()))
                    .next("see: backstay vm list")));
  }

  private List<String> wanted(VirtualMachine machine) {
    List<String> all = machine.disks().stream().map(Disk::target).toList();
    if (targets == null) return all;
    for (String target : targets)
      if (!all.contains(target))
        throw new IllegalArgumentException(
            "%s has no writable disk %s; available disks: %s"
                .formatted(machine.name(), target, String.join(", ", all)));
    return targets;
  }

  private AddVolume.Input input(String volume, String path, List<String> archives) {
    return new AddVolume.Input(
        volume, PLAIN, path, storage, null, null, null, null, null, null, archives, null, null,
        null, null, null, null, null, null);
  }
}
