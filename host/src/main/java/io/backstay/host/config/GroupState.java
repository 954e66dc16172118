package io.backstay.host.config;

import io.backstay.client.schedule.PolicySettings;
import io.backstay.client.schedule.ScheduleSettings;
import io.backstay.client.settings.Settings;
import io.backstay.host.group.ServerSettings;
import io.backstay.host.group.UnfinishedChanges;
import io.backstay.host.notify.NotifyTarget;
import io.backstay.model.BucketSettings;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ServerRecord;
import io.backstay.model.VmInfo;
import io.backstay.model.VolumeRecord;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * The facts that a file is compared with.
 *
 * @param current the running group, with every setting that is visible from this host
 * @param withPoints the volumes that have a restore point at their primary archive
 * @param vms the virtual machines of all hosts, whether or not they are backed up
 */
public record GroupState(
    GroupSpec current,
    List<ServerRecord> servers,
    Map<String, VolumeRecord> volumes,
    Set<String> withPoints,
    List<ScheduleRecord> schedules,
    List<Vm> vms,
    LocalHost local) {

  /**
   * @param key its name, or its UUID if another VM has the same name
   * @param isBackedUp whether its volumes are read from this host
   */
  record Vm(
      String key, ServerRecord storage, VmInfo info, VmSettings settings, boolean isBackedUp) {}

  /**
   * The host on which the command runs.
   *
   * @param name empty on an operator's own host
   * @param isNetworked whether other hosts can join the group
   * @param reservedNames names that new servers do not get
   * @param unfinished the marks of {@link UnfinishedChanges}
   * @param buckets with their secrets; known only on the first host
   */
  record LocalHost(
      String name,
      String firstHost,
      boolean isNetworked,
      boolean hasOperatorKey,
      Set<String> reservedNames,
      ServerSettings serverDefaults,
      Set<String> unfinished,
      Map<String, BucketSettings> buckets,
      Map<String, NotifyTarget> targets) {
    boolean isFirst() {
      return name.equals(firstHost);
    }
  }

  /** The group as a file, without secrets and without the settings that have their default. */
  public GroupSpec export() {
    Map<String, ServerSettings> changedServers =
        withoutDefaults(current.servers(), local.serverDefaults);
    changedServers.values().removeIf(Settings::isEmpty);
    Map<String, VolumeSettings> ownVolumes = new TreeMap<>(current.volumes());
    ownVolumes.replaceAll((name, settings) -> settings.forExport(name));
    ownVolumes.values().removeIf(Settings::isEmpty);
    return new GroupSpec(
        current.group(),
        null,
        withoutDefaults(current.hosts(), HostSettings.DEFAULTS),
        changedServers,
        withoutDefaults(current.buckets(), BucketSpec.ofLock(Duration.ZERO)),
        ownVolumes,
        withoutDefaults(current.vms(), VmSettings.DEFAULTS),
        withoutDefaults(current.policies(), PolicySettings.DEFAULTS),
        withoutDefaults(current.schedules(), ScheduleSettings.DEFAULTS),
        current.notifications());
  }

  /** The hosts whose local settings an export lacks. */
  public List<String> otherHosts() {
    return current.hosts().keySet().stream().filter(host -> !host.equals(local.name)).toList();
  }

  private static <T extends Record> Map<String, T> withoutDefaults(
      Map<String, T> entries, T defaults) {
    Map<String, T> changed = new TreeMap<>(entries);
    changed.replaceAll((_, settings) -> Settings.difference(defaults, settings));
    return changed;
  }

  List<ScheduleRecord> schedulesOfPolicy(String policy) {
    return schedules.stream()
        .filter(schedule -> schedule.policy().equals(Optional.of(policy)))
        .toList();
  }
}
