package io.backstay.host.config;

import io.backstay.client.connection.ClientConnection;
import io.backstay.client.schedule.PolicySettings;
import io.backstay.client.schedule.RetentionSurvey;
import io.backstay.client.schedule.ScheduleSettings;
import io.backstay.client.vm.GroupVmInventory;
import io.backstay.client.vm.VmStandby;
import io.backstay.device.ProgramRunner;
import io.backstay.hook.HookRegistry;
import io.backstay.host.LocalGroup;
import io.backstay.host.attach.AttachmentRegistry;
import io.backstay.host.bucket.BucketSettingsStore;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.ServerSettings;
import io.backstay.host.group.ServerSettingsStore;
import io.backstay.host.group.UnfinishedChanges;
import io.backstay.host.notify.NotifySettings;
import io.backstay.host.notify.NotifyStore;
import io.backstay.model.BackstayException;
import io.backstay.model.BucketSettings;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ServerRecord;
import io.backstay.model.VmInfo;
import io.backstay.model.VmVolumes;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.RetentionScheduleResolver;
import io.backstay.wire.BucketInfo;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.worker.CatalogScheduleStore;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Asks the catalog, the storage servers and the archives for their settings, and reads those of
 * this host.
 */
public final class GroupStateCollector {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private final LocalGroup group;
  private final GroupConfigFile file;
  private final ClientConnection connection;
  private final ProgramRunner programs;

  public GroupStateCollector(LocalGroup group, ProgramRunner programs)
      throws BackstayException, IOException {
    this.group = group;
    this.file = group.requireRunning();
    this.connection = group.client(file).connection();
    this.programs = programs;
  }

  /**
   * @throws BackstayException {@code unreachable} if any answer is missing
   */
  public GroupState collect() throws BackstayException, IOException, InterruptedException {
    ServerRpc rpc = connection.serverRpc();
    CatalogView view = rpc.fetchCatalog();
    if (view.isCopy()) throw incomplete("the catalog does not answer");
    List<ScheduleRecord> schedules = new CatalogScheduleStore(rpc).all();
    Map<String, Reply.Volumes> replies = queryVolumes(view);
    GroupVmInventory inventory =
        GroupVmInventory.query(connection, view, view.servers(Role.STORAGE));
    List<GroupState.Vm> vms = vms(inventory, schedules);
    GroupState.LocalHost local = localHost(view);

    Map<String, VmSettings> vmSettings = new TreeMap<>();
    vms.stream()
        .filter(GroupState.Vm::isBackedUp)
        .forEach(vm -> vmSettings.put(vm.key(), vm.settings()));
    Map<String, NotifySettings> notifications = new TreeMap<>();
    local.targets().forEach((name, target) -> notifications.put(name, target.options()));
    var current =
        new GroupSpec(
            file.group(),
            null,
            hosts(inventory),
            servers(view),
            buckets(local, replies),
            volumes(view, replies),
            vmSettings,
            policies(schedules),
            ownSchedules(schedules, inventory),
            notifications);
    Set<String> withPoints =
        view.volumes().values().stream()
            .filter(record ->
                info(replies, record.primary(), record)
                    .filter(Reply.VolumeInfo::hasHistory)
                    .isPresent())
            .map(VolumeRecord::volume)
            .collect(Collectors.toSet());
    return new GroupState(
        current, view.servers(), view.volumes(), withPoints, schedules, vms, local);
  }

  private Map<String, Reply.Volumes> queryVolumes(CatalogView view)
      throws BackstayException, InterruptedException {
    List<String> names =
        Stream.of(Role.STORAGE, Role.ARCHIVE)
            .flatMap(role -> view.servers(role).stream())
            .map(ServerRecord::name)
            .toList();
    Map<String, Reply.Volumes> replies =
        connection
            .serverRpc()
            .queryAllSkippingFailures(
                names, new Command.ListVolumes(), Reply.Volumes.class, connection.env(), TIMEOUT);
    List<String> silent = names.stream().filter(name -> !replies.containsKey(name)).toList();
    if (!silent.isEmpty()) throw incomplete("no answer from " + String.join(", ", silent));
    return replies;
  }

  private static BackstayException incomplete(String found) {
    return ErrorCode.UNREACHABLE
        .exception("some of the group's settings cannot be read")
        .found(found)
        .next("repair the group first; see: backstay doctor");
  }

  private static List<GroupState.Vm> vms(GroupVmInventory inventory, List<ScheduleRecord> schedules)
      throws BackstayException {
    Map<String, VmVolumes> known = inventory.volumes();
    for (var error : inventory.errors().entrySet())
      // A host may have virsh without being a hypervisor.
      if (!inventory.replies().containsKey(error.getKey())
          || known.values().stream().anyMatch(vm -> vm.storageServer().equals(error.getKey())))
        throw incomplete(
            "the virtual machines of %s are unknown: %s"
                .formatted(error.getKey(), error.getValue()));
    List<GroupVmInventory.HostedVm> all = inventory.all();
    List<GroupState.Vm> vms = new ArrayList<>();
    for (GroupVmInventory.HostedVm hosted : all) {
      VmInfo vm = hosted.vm();
      boolean isAmbiguous =
          all.stream()
              .anyMatch(other ->
                  other.vm().name().equals(vm.name()) && !other.vm().uuid().equals(vm.uuid()));
      VmSettings settings =
          VmSettings.of(
              vm,
              Optional.ofNullable(known.get(vm.prefix()))
                  .flatMap(volumes -> volumes.definition().captureInterval()),
              VmStandby.findStorage(vm.prefix(), schedules).map(inventory.view()::hostOfServer));
      vms.add(
          new GroupState.Vm(
              isAmbiguous ? vm.uuid() : vm.name(),
              hosted.storage(),
              vm,
              settings,
              vm.coverage() != VmInfo.BackupInclusion.EXCLUDED
                  && GroupVmInventory.isBackedUp(hosted, known)));
    }
    return vms;
  }

  private GroupState.LocalHost localHost(CatalogView view) throws IOException {
    Map<String, BucketSettings> buckets = new TreeMap<>();
    for (BucketSettings bucket : new BucketSettingsStore(group.layout()).all())
      if (!bucket.removed()) buckets.put(bucket.name(), bucket);
    ServerSettingsStore settings = new ServerSettingsStore(group.layout());
    return new GroupState.LocalHost(
        file.isOperatorHost() ? "" : file.host(),
        view.membership().catalogNodeOnFirstHost().orElseGet(file::firstHostCatalogNode).host(),
        file.hosts().isPresent(),
        group.connection().operatorCredentials().exist(),
        file.reservedServerNames(),
        settings.defaults(),
        new UnfinishedChanges(group.layout()).marks(),
        buckets,
        new NotifyStore(group.layout()).targets());
  }

  private Map<String, HostSettings> hosts(GroupVmInventory inventory) {
    Map<String, HostSettings> hosts = new TreeMap<>();
    inventory.view().servers().stream()
        .collect(Collectors.groupingBy(ServerRecord::host))
        .forEach((host, servers) -> {
          var settings = HostSettingsBuilder.builder(HostSettings.of(servers));
          settings.allVms(
              settings.storages().stream()
                  .map(inventory.replies()::get)
                  .anyMatch(Reply.Vms::includesNewVms));
          if (file.hosts().isEmpty()) settings.address(null);
          hosts.put(host, settings.build());
        });
    return hosts;
  }

  /**
   * A server that is still being added is not in the catalog, and may have no configuration yet.
   */
  private List<ServerRecord> localServers(CatalogView view) {
    return file.servers().stream()
        .filter(server -> view.findServer(server.name()).isPresent())
        .toList();
  }

  private Map<String, ServerSettings> servers(CatalogView view) throws IOException {
    Map<String, ServerSettings> servers = new TreeMap<>();
    for (ServerRecord server : localServers(view))
      if (server.role().holdsVolumeData())
        servers.put(server.name(), new ServerSettingsStore(group.layout()).read(server.name()));
    return servers;
  }

  private static Map<String, BucketSpec> buckets(
      GroupState.LocalHost local, Map<String, Reply.Volumes> replies) {
    Map<String, BucketSpec> buckets = new TreeMap<>();
    if (local.isFirst())
      local.buckets().forEach((name, settings) -> buckets.put(name, BucketSpec.of(settings)));
    else
      for (Reply.Volumes reply : replies.values())
        reply
            .buckets()
            .forEach(info ->
                buckets.put(
                    info.name(), BucketSpec.ofLock(Duration.ofSeconds(info.lockSeconds()))));
    return buckets;
  }

  private Map<String, VolumeSettings> volumes(CatalogView view, Map<String, Reply.Volumes> replies)
      throws IOException, BackstayException {
    Map<String, HookRegistry.Hook> hooks = new HashMap<>();
    for (ServerRecord storage : localServers(view))
      if (storage.role() == Role.STORAGE)
        new ServerSettingsStore(group.layout())
            .hooks(storage.name(), programs)
            .all()
            .forEach(hook -> hooks.put(hook.volume(), hook));
    AttachmentRegistry attachments =
        new AttachmentRegistry(group.layout(), file, programs, connection.env());
    Map<String, VolumeSettings> volumes = new TreeMap<>();
    for (VolumeRecord record : view.volumes().values()) {
      if (Names.isQuarantined(record.volume())) continue;
      VolumeSettingsBuilder settings =
          VolumeSettings.of(record).retention(retention(record, replies));
      info(replies, record.storage(), record)
          .flatMap(Reply.VolumeInfo::attachment)
          .ifPresent(status -> settings.attach(true).mount(status.mountPoint().orElse(null)));
      if (file.hasLocalServer(record.storage())) {
        Optional.ofNullable(hooks.get(record.volume()))
            .ifPresent(hook -> settings.beforeCut(hook.beforeCut()).afterCut(hook.afterCut()));
        attachments
            .forVolume(record.volume(), record.storage())
            .spec()
            .ifPresent(spec ->
                settings
                    .attach(true)
                    .mount(spec.mountPoint().orElse(null))
                    .mountOptions(spec.mountOptions()));
      }
      volumes.put(record.volume(), settings.build());
    }
    return volumes;
  }

  private static Map<String, RetentionSettings> retention(
      VolumeRecord record, Map<String, Reply.Volumes> replies) {
    RetentionSurvey survey = new RetentionSurvey(List.of(), replies);
    Map<String, RetentionSettings> policies = new TreeMap<>();
    Stream.concat(
            record.allArchives().stream(),
            replies.values().stream()
                .flatMap(reply -> reply.buckets().stream())
                .map(BucketInfo::name))
        .distinct()
        .forEach(copy ->
            survey
                .info(record, copy)
                .flatMap(Reply.RetentionInfo::policy)
                .ifPresent(policy -> policies.put(copy, RetentionSettings.of(policy))));
    return policies;
  }

  private static Optional<Reply.VolumeInfo> info(
      Map<String, Reply.Volumes> replies, String server, VolumeRecord record) {
    return Optional.ofNullable(replies.get(server)).flatMap(reply -> reply.find(record.volume()));
  }

  private static Map<String, PolicySettings> policies(List<ScheduleRecord> schedules) {
    return schedules.stream()
        .filter(schedule -> schedule.policy().isPresent())
        .collect(
            Collectors.groupingBy(
                schedule -> schedule.policy().get(),
                Collectors.collectingAndThen(Collectors.toList(), PolicySettings::of)));
  }

  /** Without the schedules that follow from a policy, a copy's retention or a VM's standby. */
  private static Map<String, ScheduleSettings> ownSchedules(
      List<ScheduleRecord> schedules, GroupVmInventory inventory) {
    Set<String> ofStandbys =
        inventory.volumes().keySet().stream()
            .flatMap(prefix -> VmStandby.scheduleNames(prefix).stream())
            .collect(Collectors.toSet());
    return schedules.stream()
        .filter(schedule ->
            schedule.policy().isEmpty()
                && !ofStandbys.contains(schedule.name())
                && !RetentionScheduleResolver.isAutomatic(schedule.run(), schedule.with()))
        .collect(Collectors.toMap(ScheduleRecord::name, ScheduleSettings::of));
  }
}
