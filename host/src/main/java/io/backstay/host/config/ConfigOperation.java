package io.backstay.host.config;

import io.backstay.client.schedule.BackupPolicySpec;
import io.backstay.client.schedule.ScheduleSettings;
import io.backstay.client.schedule.ScheduleSpec;
import io.backstay.client.vm.AddVmRequest;
import io.backstay.host.attach.AttachmentSpec;
import io.backstay.host.bucket.BucketAdmin;
import io.backstay.host.group.ServerSettings;
import io.backstay.host.notify.NotifyTarget;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.Role;
import io.backstay.workflow.core.RunInput;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** One step of {@code config apply}. Each has a command that does the same. */
public sealed interface ConfigOperation {
  /** The order in which operations run. Each stage needs only what earlier ones have made. */
  enum Stage {
    HOSTS,
    NOTIFICATIONS,
    SERVERS,
    BUCKETS,

    /** Includes their own retention, which must be in place before that of a policy applies. */
    VOLUMES,
    /** Before the VMs, because {@code vm add} gives a VM without a policy a default one. */
    POLICIES,
    VMS,

    /** Settings of the volumes and copies that the previous stage adds. */
    VM_DISKS,
    SCHEDULES,
    /** Last, so that a renamed policy is never absent. */
    REMOVALS
  }

  record AddServers(Map<Role, Integer> counts, Map<String, String> labels)
      implements ConfigOperation {}

  record SetLabels(List<String> servers, Map<String, String> labels) implements ConfigOperation {}

  record ConfigureServer(String server, ServerSettings change) implements ConfigOperation {}

  record SetNotifyTarget(String name, NotifyTarget target) implements ConfigOperation {}

  record SetBucket(BucketAdmin.AddRequest request) implements ConfigOperation {}

  record Run(RunInput<?> input) implements ConfigOperation {}

  record Attach(AttachmentSpec attachment) implements ConfigOperation {}

  record SetHooks(String volume, String beforeCut, String afterCut) implements ConfigOperation {}

  /**
   * @param overridden the policies that would apply to an existing volume without this one
   */
  record SetRetention(
      String volume, String copy, Optional<RetentionPolicy> policy, Set<String> overridden)
      implements ConfigOperation {}

  record AddVm(AddVmRequest request) implements ConfigOperation {}

  record AddPolicy(BackupPolicySpec policy) implements ConfigOperation {}

  record UpdatePolicy(BackupPolicySpec policy) implements ConfigOperation {}

  record RemovePolicy(String name) implements ConfigOperation {}

  record AddSchedule(ScheduleSpec schedule) implements ConfigOperation {}

  record UpdateSchedule(String name, ScheduleSettings change) implements ConfigOperation {}

  record RemoveSchedule(String name) implements ConfigOperation {}
}
