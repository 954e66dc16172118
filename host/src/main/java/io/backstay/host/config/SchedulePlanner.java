package io.backstay.host.config;

import io.backstay.client.schedule.BackupPolicySpec;
import io.backstay.client.schedule.PolicySettings;
import io.backstay.client.schedule.ScheduleSettings;
import io.backstay.client.schedule.ScheduleSpec;
import io.backstay.client.schedule.ScheduledRunKind;
import io.backstay.client.settings.Settings;
import io.backstay.host.config.ConfigOperation.Stage;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.model.ScheduleRecord;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/** Plans the sections {@code policies} and {@code schedules}. */
final class SchedulePlanner {
  private final PlanBuilder plan;
  private final GroupSpec current;

  /**
   * What each schedule's name is used for, because the schedules of policies share one namespace
   * with the others.
   */
  private final Map<String, String> owners = new HashMap<>();

  SchedulePlanner(PlanBuilder plan) {
    this.plan = plan;
    this.current = plan.state.current();
    for (ScheduleRecord schedule : plan.state.schedules())
      owners.put(
          schedule.name(),
          schedule
              .policy()
              .map("the policy "::concat)
              .orElse(
                  current.schedules().containsKey(schedule.name())
                      ? "a schedule"
                      : "Backstay itself"));
  }

  void planAll() {
    plan.forEach("policies", plan.wanted.policies(), this::planPolicy);
    plan.forEach("schedules", plan.wanted.schedules(), this::planSchedule);
    if (plan.omitted == ConfigPlanner.Omitted.KEEP) return;
    plan.forEach(
        "policies",
        current.policies(),
        (entry, _) -> {
          if (!plan.wanted.policies().containsKey(entry.name))
            remove(entry, new ConfigOperation.RemovePolicy(entry.name));
        });
    plan.forEach(
        "schedules",
        current.schedules(),
        (entry, _) -> {
          if (!plan.wanted.schedules().containsKey(entry.name))
            remove(entry, new ConfigOperation.RemoveSchedule(entry.name));
        });
  }

  private void planPolicy(PlanBuilder.Entry entry, PolicySettings wanted) {
    PolicySettings before = current.policies().getOrDefault(entry.name, PolicySettings.DEFAULTS);
    PolicySettings change = Settings.difference(before, wanted);
    requireVolumes(entry, change.volumes());
    if (change.copies() != null)
      change.copies().forEach(copy -> entry.requireArchiveOrBucket("copies", copy));
    requireNoOtherRetention(entry, wanted);
    BackupPolicySpec policy = Settings.merge(before, wanted).toSpec(entry.name);
    List<String> archives =
        plan.serversWithRole(Role.ARCHIVE).stream()
            .filter(archive -> !plan.postponed.contains(archive))
            .toList();
    policy.scheduleNames(archives).forEach(name -> claim(name, "the policy " + entry.name));

    List<ScheduleRecord> parts = plan.state.schedulesOfPolicy(entry.name);
    if (policy.isImplementedBy(parts, archives)) return;
    String description =
        parts.isEmpty()
            ? "add: " + Settings.describe(wanted)
            : Settings.isEmpty(change)
                ? "update its schedules"
                : Settings.describeChange(before, change);
    ConfigOperation operation =
        parts.isEmpty()
            ? new ConfigOperation.AddPolicy(policy)
            : new ConfigOperation.UpdatePolicy(policy);
    Optional<String> retention = policy.describeNewRetention(parts, archives);
    if (retention.isPresent() && plan.isRetentionPostponed) plan.postponed.forEach(entry::dependOn);
    change(
        entry,
        Stage.POLICIES,
        description,
        retention.or(() -> lostProtection(entry.name)),
        operation);
  }

  private void requireNoOtherRetention(PlanBuilder.Entry entry, PolicySettings wanted) {
    if (!PolicySettings.KEEP_ALL.equals(wanted.keep())) return;
    for (String volume : plan.storageOfVolume.keySet()) {
      Map<String, PolicySettings> covering = plan.policiesCovering(volume);
      if (covering.containsKey(entry.name))
        covering.forEach((other, settings) -> {
          if (settings.removesPoints())
            entry.error(
                "keep",
                "the policy %s would still remove points of these volumes".formatted(other));
        });
    }
  }

  /** Where policies overlap, the points of both are kept, so ending one shortens the retention. */
  private Optional<String> lostProtection(String name) {
    PolicySettings before = current.policies().getOrDefault(name, PolicySettings.DEFAULTS);
    if (!before.removesPoints()) return Optional.empty();
    Set<String> others = new TreeSet<>();
    for (String volume : plan.state.volumes().keySet()) {
      if (!before.covers(volume)) continue;
      Map<String, PolicySettings> left = plan.policiesCovering(volume);
      left.values().removeIf(policy -> !policy.removesPoints());
      if (!left.containsKey(name)) others.addAll(left.keySet());
    }
    return Optional.of("only the retention of %s then applies".formatted(String.join(", ", others)))
        .filter(_ -> !others.isEmpty());
  }

  private static void change(
      PlanBuilder.Entry entry,
      Stage stage,
      String description,
      Optional<String> warning,
      ConfigOperation operation) {
    if (warning.isPresent())
      entry.changeWithConfirmation(stage, description + "; " + warning.get(), operation);
    else entry.change(stage, description, operation);
  }

  private void planSchedule(PlanBuilder.Entry entry, ScheduleSettings wanted) {
    ScheduleSettings before =
        current.schedules().getOrDefault(entry.name, ScheduleSettings.DEFAULTS);
    ScheduleSettings after = before.with(wanted);
    ScheduleSettings change = Settings.difference(before, after);
    requireVolumes(entry, change.volumes());
    if (change.volumes() != null) change.volumes().forEach(entry::dependOn);
    Settings.optional(change.to()).ifPresent(copy -> entry.requireArchiveOrBucket("to", copy));
    Settings.optional(change.archive())
        .ifPresent(copy -> entry.requireArchiveOrBucket("archive", copy));
    claim(entry.name, "a schedule");
    ScheduleSpec schedule = after.toSpec(entry.name);
    if (Settings.isEmpty(change)) return;

    boolean isNew = !current.schedules().containsKey(entry.name);
    String description =
        isNew ? "add: " + Settings.describe(wanted) : Settings.describeChange(before, after);
    ConfigOperation operation =
        isNew
            ? new ConfigOperation.AddSchedule(schedule)
            : new ConfigOperation.UpdateSchedule(entry.name, wanted);
    if (schedule.kind() == ScheduledRunKind.RETAIN || before.run() == ScheduledRunKind.RETAIN)
      entry.changeWithConfirmation(Stage.SCHEDULES, description, operation);
    else entry.change(Stage.SCHEDULES, description, operation);
  }

  /** Its replacement may be among the postponed changes. */
  private void remove(PlanBuilder.Entry entry, ConfigOperation operation) {
    plan.postponed.forEach(entry::dependOn);
    // While an operator's retention schedule exists, even a paused one, the automatic one skips its
    // volumes.
    Optional<String> resumed =
        Optional.ofNullable(current.schedules().get(entry.name))
            .filter(schedule -> schedule.run() == ScheduledRunKind.RETAIN)
            .map(_ -> "automatic retention may take over");
    change(
        entry, Stage.REMOVALS, "remove", resumed.or(() -> lostProtection(entry.name)), operation);
  }

  private void requireVolumes(PlanBuilder.Entry entry, List<String> selectors) {
    if (selectors == null) return;
    for (String name :
        Names.unmatchedLiterals(String.join(",", selectors), plan.storageOfVolume.keySet()))
      entry.error("volumes", "no volume matches " + name);
  }

  private void claim(String schedule, String owner) {
    String other = owners.computeIfAbsent(schedule, _ -> owner);
    if (!other.equals(owner))
      throw new IllegalArgumentException(
          "the name %s is already used by %s".formatted(schedule, other));
  }
}
