package io.backstay.client.status;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Remedy;
import io.backstay.model.MachineFacts;
import io.backstay.model.MachineVolumes;
import io.backstay.model.Names;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.VmDisk;
import io.backstay.policy.Lateness;
import io.backstay.policy.Plan;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.workflow.vm.MachineDrillWorkflow;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The findings about virtual machines (rules V11, V14 and V17).
 *
 * @param heard the VMs of the storage servers; empty if the group backs up no VM
 */
record MachineProblems(
    CatalogView view,
    Map<String, Reply.Machines> heard,
    List<ScheduleRecord> schedules,
    Instant now) {
  /** One failure may be due to an unusual burst of writes. */
  private static final int SHORTAGES_REPORTED = 2;

  List<Problem> all() {
    Map<String, MachineVolumes> known = MachineVolumes.in(view.volumes().values());
    List<Problem> problems = new ArrayList<>();
    new TreeMap<>(heard)
        .forEach((storage, listed) -> {
          // Report libvirt errors only for hosts with backed-up VMs. Others may just have virsh
          // installed.
          if (known.values().stream().anyMatch(one -> one.storage().equals(storage)))
            listed.trouble().ifPresent(trouble -> problems.add(silent(storage, trouble)));
          List<MachineFacts> unprotected = new ArrayList<>();
          for (MachineFacts machine : listed.machines()) {
            if (machine.coverage() == MachineFacts.Coverage.EXCLUDED) continue;
            Optional<MachineVolumes> volumes = Optional.ofNullable(known.get(machine.prefix()));
            if (volumes.filter(own -> own.storage().equals(storage)).isPresent())
              problems.addAll(of(storage, machine, volumes.get()));
            else if (volumes
                .filter(own -> view.hostOf(own.storage()).equals(view.hostOf(storage)))
                .isEmpty()) unprotected.add(machine);
          }
          if (!unprotected.isEmpty()) problems.add(unprotected(storage, unprotected, known));
        });
    return problems;
  }

  private Problem silent(String storage, String trouble) {
    return new Problem(
        Problem.Kind.LIBVIRT_UNREACHABLE,
        Problem.Subject.server(storage),
        "the VMs on %s cannot be listed or backed up: %s".formatted(view.hostOf(storage), trouble),
        Remedy.byHand(
            "check libvirt on %s: systemctl status libvirtd; virsh list --all"
                .formatted(view.hostOf(storage))));
  }

  private Problem unprotected(
      String storage, List<MachineFacts> machines, Map<String, MachineVolumes> known) {
    List<String> names =
        machines.stream()
            .map(machine ->
                known.containsKey(machine.prefix())
                    ? "%s (a duplicate of the VM on %s; do not start both)"
                        .formatted(
                            machine.name(), view.hostOf(known.get(machine.prefix()).storage()))
                    : machine.name())
            .toList();
    return new Problem(
        Problem.Kind.VM_UNPROTECTED,
        Problem.Subject.server(storage),
        "these VMs on %s are not backed up: %s".formatted(view.hostOf(storage), Names.some(names)),
        Remedy.byHand(
            "to back them up: backstay vm add --all --host %1$s --schedule 1d. To leave one out: backstay vm remove %2$s --host %1$s"
                .formatted(view.hostOf(storage), machines.getFirst().name())));
  }

  private List<Problem> of(String storage, MachineFacts machine, MachineVolumes volumes) {
    Problem.Subject subject = Problem.Subject.volumeAt(volumes.definition().volume(), storage);
    return Stream.of(
            incomplete(subject, machine, volumes),
            machine
                .scratch()
                .filter(one -> one.failures() >= SHORTAGES_REPORTED)
                .map(one -> shortage(subject, machine, one)),
            drill(subject, machine))
        .flatMap(Optional::stream)
        .toList();
  }

  private static Optional<Problem> incomplete(
      Problem.Subject subject, MachineFacts machine, MachineVolumes volumes) {
    Map<String, String> parts = new LinkedHashMap<>();
    for (MachineFacts.Disk disk : machine.disks()) {
      if (disk.excluded()) continue;
      if (disk.problem().isPresent()) parts.put(disk.target(), disk.problem().get());
      else if (isSmaller(disk, volumes))
        parts.put(
            disk.target(), "the disk is smaller than its volume; enlarge it, or delete the volume");
      else if (!volumes.reads(volumes.storage(), new VmDisk(machine.uuid(), disk.target())))
        parts.put(disk.target(), "the disk is new, and has no backup yet");
    }
    machine.omissions().forEach(omission -> parts.putIfAbsent(omission.part(), omission.words()));
    if (parts.isEmpty()) return Optional.empty();
    String found =
        parts.entrySet().stream()
            .map(part -> part.getKey() + ": " + part.getValue())
            .collect(Collectors.joining("; "));
    return Optional.of(
        new Problem(
            Problem.Kind.VM_INCOMPLETE,
            subject,
            "the backup of VM %s is incomplete. %s".formatted(machine.name(), found),
            Remedy.byHand(
                "fix the cause, then run: backstay backup hash vm:%3$s. If these parts are not needed: backstay vm add %1$s --exclude %2$s"
                    .formatted(
                        machine.name(), String.join(",", parts.keySet()), machine.prefix()))));
  }

  private static boolean isSmaller(MachineFacts.Disk disk, MachineVolumes volumes) {
    ProtectionRecord record = volumes.disks().get(disk.target());
    return record != null
        && disk.sizeBytes().filter(bytes -> bytes < record.sizeBytes()).isPresent();
  }

  private static Problem shortage(
      Problem.Subject subject, MachineFacts machine, MachineFacts.ScratchShortage shortage) {
    long mebibytes = Math.ceilDiv(shortage.neededBytes(), 1 << 20);
    return new Problem(
        Problem.Kind.VM_SCRATCH_FULL,
        subject,
        "the last %d backups of VM %s ran out of scratch space in %s. It needs up to %s, on a file system that keeps as much again, or 16 GiB, free"
            .formatted(
                shortage.failures(),
                machine.name(),
                shortage.directory(),
                Plan.bytes(shortage.neededBytes())),
        Remedy.byHand(
            "back up at a quieter time or without a rate limit, or provide the space: backstay vm add %s --scratch DIR --scratch-limit %dM"
                .formatted(machine.name(), mebibytes)));
  }

  private Optional<Problem> drill(Problem.Subject subject, MachineFacts machine) {
    return lastDrill(machine)
        .filter(last -> last.getValue().outcome() == MachineFacts.Rehearsal.Outcome.FAILED)
        .map(last ->
            "VM %s did not boot in its restore drill on %s at %s%s"
                .formatted(
                    machine.name(),
                    view.hostOf(last.getKey()),
                    last.getValue().time().truncatedTo(ChronoUnit.SECONDS),
                    last.getValue()
                        .screenshot()
                        .map("; its screen is in %s"::formatted)
                        .orElse("")))
        .or(() -> overdue(subject.volume().orElseThrow(), machine))
        .map(found ->
            new Problem(
                Problem.Kind.VM_DRILL_FAILED,
                subject,
                found,
                Remedy.byHand(
                    "find the cause, then repeat the drill: backstay drill restore --vm "
                        + machine.name())));
  }

  /** The VM's newest drill on any host, with the storage server that ran it. */
  private Optional<Map.Entry<String, MachineFacts.Rehearsal>> lastDrill(MachineFacts machine) {
    return heard.entrySet().stream()
        .filter(host -> host.getValue().rehearsals().containsKey(machine.prefix()))
        .map(host -> Map.entry(host.getKey(), host.getValue().rehearsals().get(machine.prefix())))
        .max(Comparator.comparing(drill -> drill.getValue().time()));
  }

  /** A drill that is refused before the VM starts leaves no outcome. */
  private Optional<String> overdue(String volume, MachineFacts machine) {
    return schedules.stream()
        .filter(one -> !one.paused() && one.run().equals(MachineDrillWorkflow.TYPE))
        .filter(one -> Names.matching(one.volumes()).matcher(volume).matches())
        .filter(one -> {
          Instant last =
              lastDrill(machine)
                  .map(drill -> drill.getValue().time())
                  .filter(one.since()::isBefore)
                  .orElse(one.since());
          return Lateness.due(one.when(), last).isBefore(now);
        })
        .map(one ->
            "schedule %s has not rehearsed VM %s in time; see 'backstay schedule list'"
                .formatted(one.name(), machine.name()))
        .findFirst();
  }
}
