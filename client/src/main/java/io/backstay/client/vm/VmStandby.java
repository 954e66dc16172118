package io.backstay.client.vm;

import io.backstay.client.connection.ClientConnection;
import io.backstay.client.run.RunAwaiter;
import io.backstay.client.run.RunClient;
import io.backstay.client.schedule.ScheduleClient;
import io.backstay.client.schedule.ScheduleSpec;
import io.backstay.client.schedule.ScheduledRunKind;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ServerRecord;
import io.backstay.model.VmDisk;
import io.backstay.model.VmVolumes;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.CatalogView;
import io.backstay.workflow.replication.ReplicateWorkflow;
import io.backstay.workflow.vm.VmDrillWorkflow;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** A host that is ready to take over a VM: it has a copy of the points, and is tested regularly. */
public record VmStandby(String storage, String archive) {
  /** In place of a host, removes the standby's schedules. Its copy is kept. */
  static final String NONE = "none";

  /** Only new disks need this schedule, because existing copies receive each point at once. */
  private static final Duration COPY_INTERVAL = Duration.ofMinutes(15);

  /**
   * @throws BackstayException if the host lacks a server, or is the VM's own
   */
  static VmStandby choose(CatalogView view, GroupVmInventory.HostedVm vm, String host)
      throws BackstayException {
    ServerRecord storage = GroupVmInventory.storages(view, Optional.of(host)).getFirst();
    if (storage.host().equals(vm.storage().host()))
      throw ErrorCode.BAD_INPUT
          .exception("a VM's own host cannot be its standby")
          .found("%s runs on %s".formatted(vm.vm().name(), storage.host()))
          .next("choose another host; see: backstay host list");
    List<String> copies =
        Optional.ofNullable(
                view.volumes().get(VmVolumes.volumeName(vm.vm().prefix(), VmDisk.DEFINITION)))
            .map(VolumeRecord::allArchives)
            .orElse(List.of());
    String archive =
        view.servers(Role.ARCHIVE).stream()
            .filter(server -> server.host().equals(storage.host()))
            .map(ServerRecord::name)
            .min(
                Comparator.comparing((String name) -> !copies.contains(name))
                    .thenComparing(Comparator.naturalOrder()))
            .orElseThrow(() ->
                ErrorCode.UNKNOWN_SERVER
                    .exception("the standby %s has no archive".formatted(storage.host()))
                    .next("choose a host with an archive; see: backstay server list"));
    return new VmStandby(storage.name(), archive);
  }

  /** Adds the schedules first, so that they complete the work if this is interrupted. */
  void setUp(ClientConnection connection, RunAwaiter awaiter, String prefix, Consumer<String> warn)
      throws BackstayException, IOException, InterruptedException {
    VmVolumes vm =
        VmVolumes.groupByPrefix(connection.serverRpc().fetchCatalog().volumes().values())
            .get(prefix);
    removeSchedules(connection, prefix);
    ScheduleClient schedules = new ScheduleClient(connection);
    if (!vm.definition().primary().equals(archive))
      schedules.add(
          schedule(
              prefix, "copy", ScheduledRunKind.REPLICATE, COPY_INTERVAL, Map.of("to", archive)),
          warn);
    schedules.add(
        schedule(
            prefix,
            "drill",
            ScheduledRunKind.DRILL_VM,
            Duration.ofDays(7),
            Map.of("storage", storage)),
        warn);
    schedules.add(
        schedule(
            prefix,
            "check",
            ScheduledRunKind.DRILL_VM,
            Duration.ofDays(1),
            Map.of("storage", storage, VmDrillWorkflow.CHECK_ONLY_FIELD, true)),
        warn);

    RunClient runs = new RunClient(connection);
    for (VolumeRecord record : vm.all())
      if (!record.primary().equals(archive))
        awaiter.follow(runs.start(ReplicateWorkflow.Input.fromPrimary(record, archive)));
    awaiter.follow(
        runs.start(
            new VmDrillWorkflow.Input(
                vm.definition().volume(),
                storage,
                null,
                null,
                VmClient.signReadPermission(connection, prefix, storage),
                true)));
  }

  static void removeSchedules(ClientConnection connection, String prefix)
      throws BackstayException, IOException, InterruptedException {
    for (String name : scheduleNames(prefix)) new ScheduleClient(connection).removeIfExists(name);
  }

  /**
   * The schedules that a VM's standby may have, in the order in which they are added and removed.
   */
  public static List<String> scheduleNames(String prefix) {
    return Stream.of("copy", "drill", "check").map(part -> scheduleName(prefix, part)).toList();
  }

  /** The storage server of a VM's standby; empty unless all its schedules were added. */
  public static Optional<String> findStorage(String prefix, List<ScheduleRecord> schedules) {
    String last = scheduleNames(prefix).getLast();
    return schedules.stream()
        .filter(schedule -> schedule.name().equals(last))
        .findFirst()
        .map(schedule -> (String) schedule.with().get("storage"));
  }

  private static ScheduleSpec schedule(
      String prefix,
      String part,
      ScheduledRunKind kind,
      Duration interval,
      Map<String, Object> with) {
    return new ScheduleSpec(
        scheduleName(prefix, part),
        kind,
        Names.VM + prefix,
        new ScheduleRecord.Recurrence.Every(interval),
        with,
        Optional.empty());
  }

  private static String scheduleName(String prefix, String part) {
    return Names.shortenWithChecksum(prefix + "-standby-" + part, Names.CHARACTERS_MAX);
  }
}
