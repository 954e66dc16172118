package io.backstay.client.status;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Remedy;
import io.backstay.model.Names;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.VmDisk;
import io.backstay.model.VmInfo;
import io.backstay.model.VmVolumes;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.OverdueChecker;
import io.backstay.policy.Plan;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.workflow.vm.VmDrillWorkflow;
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
 * The findings about virtual machines.
 *
 * @param replies the VMs of the storage servers; empty if the group backs up no VM
 */
record VmDiagnoser(
    CatalogView view, Map<String, Reply.Vms> replies, List<ScheduleRecord> schedules, Instant now) {
  /** One failure may be due to an unusual burst of writes. */
  private static final int SHORTAGES_REPORTED = 2;

  List<Problem> diagnose() {
    Map<String, VmVolumes> known = VmVolumes.groupByPrefix(view.volumes().values());
    List<Problem> problems = new ArrayList<>();
    new TreeMap<>(replies)
        .forEach((storage, listed) -> {
          // Report libvirt errors only for hosts with backed-up VMs. Others may just have virsh
          // installed.
          if (known.values().stream().anyMatch(volumes -> volumes.storageServer().equals(storage)))
            listed.error().ifPresent(error -> problems.add(unreachableProblem(storage, error)));
          List<VmInfo> unprotected = new ArrayList<>();
          for (VmInfo vm : listed.vms()) {
            if (vm.coverage() == VmInfo.BackupInclusion.EXCLUDED) continue;
            Optional<VmVolumes> volumes = Optional.ofNullable(known.get(vm.prefix()));
            if (volumes.filter(own -> own.storageServer().equals(storage)).isPresent())
              problems.addAll(diagnoseVm(storage, vm, volumes.get()));
            else if (volumes
                .filter(own ->
                    view.hostOfServer(own.storageServer()).equals(view.hostOfServer(storage)))
                .isEmpty()) unprotected.add(vm);
          }
          if (!unprotected.isEmpty()) problems.add(unprotectedProblem(storage, unprotected, known));
        });
    return problems;
  }

  private Problem unreachableProblem(String storage, String error) {
    return new Problem(
        Problem.Kind.LIBVIRT_UNREACHABLE,
        Problem.Subject.server(storage),
        "the VMs on %s cannot be listed or backed up: %s"
            .formatted(view.hostOfServer(storage), error),
        Remedy.manual(
            "check libvirt on %s: systemctl status libvirtd; virsh list --all"
                .formatted(view.hostOfServer(storage))));
  }

  private Problem unprotectedProblem(
      String storage, List<VmInfo> vms, Map<String, VmVolumes> known) {
    List<String> names =
        vms.stream()
            .map(vm ->
                known.containsKey(vm.prefix())
                    ? "%s (a duplicate of the VM on %s; do not start both)"
                        .formatted(
                            vm.name(), view.hostOfServer(known.get(vm.prefix()).storageServer()))
                    : vm.name())
            .toList();
    return new Problem(
        Problem.Kind.VM_UNPROTECTED,
        Problem.Subject.server(storage),
        "these VMs on %s are not backed up: %s"
            .formatted(view.hostOfServer(storage), Names.formatFirstFew(names)),
        Remedy.manual(
            "to back them up: backstay vm add --all --host %1$s --schedule 1d. To leave one out: backstay vm remove %2$s --host %1$s"
                .formatted(view.hostOfServer(storage), vms.getFirst().name())));
  }

  private List<Problem> diagnoseVm(String storage, VmInfo vm, VmVolumes volumes) {
    Problem.Subject subject =
        Problem.Subject.volumeOnServer(volumes.definition().volume(), storage);
    return Stream.of(
            checkIncomplete(subject, vm, volumes),
            vm.scratch()
                .filter(shortage -> shortage.failures() >= SHORTAGES_REPORTED)
                .map(shortage -> shortageProblem(subject, vm, shortage)),
            checkDrill(subject, vm),
            checkStandby(subject, vm, storage))
        .flatMap(Optional::stream)
        .toList();
  }

  private static Optional<Problem> checkIncomplete(
      Problem.Subject subject, VmInfo vm, VmVolumes volumes) {
    Map<String, String> parts = new LinkedHashMap<>();
    for (VmInfo.Disk disk : vm.disks()) {
      if (disk.excluded()) continue;
      if (disk.problem().isPresent()) parts.put(disk.target(), disk.problem().get());
      else if (isSmaller(disk, volumes))
        parts.put(
            disk.target(), "the disk is smaller than its volume; enlarge it, or delete the volume");
      else if (!volumes.isBackedUpFrom(
          volumes.storageServer(), new VmDisk(vm.uuid(), disk.target())))
        parts.put(disk.target(), "the disk is new, and has no backup yet");
    }
    vm.omissions()
        .forEach(
            omittedDevice -> parts.putIfAbsent(omittedDevice.part(), omittedDevice.description()));
    if (parts.isEmpty()) return Optional.empty();
    String found =
        parts.entrySet().stream()
            .map(part -> part.getKey() + ": " + part.getValue())
            .collect(Collectors.joining("; "));
    return Optional.of(
        new Problem(
            Problem.Kind.VM_INCOMPLETE,
            subject,
            "the backup of VM %s is incomplete. %s".formatted(vm.name(), found),
            Remedy.manual(
                "fix the cause, then run: backstay backup hash vm:%3$s. If these parts are not needed: backstay vm add %1$s --exclude %2$s"
                    .formatted(vm.name(), String.join(",", parts.keySet()), vm.prefix()))));
  }

  private static boolean isSmaller(VmInfo.Disk disk, VmVolumes volumes) {
    VolumeRecord record = volumes.disks().get(disk.target());
    return record != null
        && disk.sizeBytes().filter(bytes -> bytes < record.sizeBytes()).isPresent();
  }

  private static Problem shortageProblem(
      Problem.Subject subject, VmInfo vm, VmInfo.ScratchShortage shortage) {
    long mebibytes = Math.ceilDiv(shortage.neededBytes(), 1 << 20);
    return new Problem(
        Problem.Kind.VM_SCRATCH_FULL,
        subject,
        "the last %d backups of VM %s ran out of scratch space in %s. It needs up to %s, on a file system that keeps as much again, or 16 GiB, free"
            .formatted(
                shortage.failures(),
                vm.name(),
                shortage.directory(),
                Plan.formatBytes(shortage.neededBytes())),
        Remedy.manual(
            "back up at a quieter time or without a rate limit, or provide the space: backstay vm add %s --scratch DIR --scratch-limit %dM"
                .formatted(vm.name(), mebibytes)));
  }

  private Optional<Problem> checkDrill(Problem.Subject subject, VmInfo vm) {
    return lastDrill(vm)
        .filter(last -> last.getValue().outcome() == VmInfo.BootRehearsalResult.Outcome.FAILED)
        .map(last ->
            "VM %s did not boot in its restore drill on %s at %s%s"
                .formatted(
                    vm.name(),
                    view.hostOfServer(last.getKey()),
                    last.getValue().time().truncatedTo(ChronoUnit.SECONDS),
                    last.getValue()
                        .screenshot()
                        .map("; its screen is in %s"::formatted)
                        .orElse("")))
        .or(() -> overdue(subject.volume().orElseThrow(), vm))
        .map(found ->
            new Problem(
                Problem.Kind.VM_DRILL_FAILED,
                subject,
                found,
                Remedy.manual(
                    "find the cause, then repeat the drill: backstay drill restore --vm "
                        + vm.name())));
  }

  /** The VM's newest drill on any host, with the storage server that ran it. */
  private Optional<Map.Entry<String, VmInfo.BootRehearsalResult>> lastDrill(VmInfo vm) {
    return replies.entrySet().stream()
        .filter(host -> host.getValue().rehearsals().containsKey(vm.prefix()))
        .map(host -> Map.entry(host.getKey(), host.getValue().rehearsals().get(vm.prefix())))
        .max(Comparator.comparing(drill -> drill.getValue().time()));
  }

  /** A drill that is refused before the VM starts leaves no outcome. */
  private Optional<String> overdue(String volume, VmInfo vm) {
    return drillSchedules(volume)
        .filter(schedule -> !isStandbyCheck(schedule))
        .filter(schedule -> {
          Instant last =
              lastDrill(vm)
                  .map(drill -> drill.getValue().time())
                  .filter(schedule.since()::isBefore)
                  .orElse(schedule.since());
          return OverdueChecker.deadline(schedule.when(), last).isBefore(now);
        })
        .map(schedule ->
            "schedule %s has not rehearsed VM %s in time; see 'backstay schedule list'"
                .formatted(schedule.name(), vm.name()))
        .findFirst();
  }

  private Stream<ScheduleRecord> drillSchedules(String volume) {
    return schedules.stream()
        .filter(schedule -> !schedule.paused() && schedule.run().equals(VmDrillWorkflow.TYPE))
        .filter(schedule -> Names.selectorPattern(schedule.volumes()).matcher(volume).matches());
  }

  private static boolean isStandbyCheck(ScheduleRecord schedule) {
    return schedule.with().containsKey(VmDrillWorkflow.CHECK_ONLY_FIELD);
  }

  private Optional<Problem> checkStandby(Problem.Subject subject, VmInfo vm, String storage) {
    return drillSchedules(subject.volume().orElseThrow())
        .filter(VmDiagnoser::isStandbyCheck)
        .flatMap(schedule -> standbyProblem(schedule, vm, storage).stream())
        .findFirst()
        .map(found ->
            new Problem(
                Problem.Kind.VM_STANDBY_NOT_READY,
                subject,
                "VM %s may not be able to fail over: %s".formatted(vm.name(), found),
                Remedy.manual(
                    "fix the cause or choose another host, then run: backstay vm add %s --standby HOST"
                        .formatted(vm.name()))));
  }

  private Optional<String> standbyProblem(ScheduleRecord schedule, VmInfo vm, String storage) {
    String standby = String.valueOf(schedule.with().get("storage"));
    String host = view.hostOfServer(standby);
    if (host.equals(view.hostOfServer(storage)))
      return Optional.of("it now runs on its standby " + host);
    Reply.Vms reply = replies.get(standby);
    if (reply == null || reply.error().isPresent())
      return Optional.of("libvirt on its standby %s is unreachable".formatted(host));
    Optional<VmInfo.StandbyCheck> last =
        Optional.ofNullable(reply.standbyChecks().get(vm.prefix()));
    Instant since =
        last.map(VmInfo.StandbyCheck::time)
            .filter(schedule.since()::isBefore)
            .orElse(schedule.since());
    if (OverdueChecker.deadline(schedule.when(), since).isBefore(now))
      return Optional.of("schedule %s has not checked %s in time".formatted(schedule.name(), host));
    return last.flatMap(VmInfo.StandbyCheck::problem)
        .map(problem -> "on %s, %s".formatted(host, problem));
  }
}
