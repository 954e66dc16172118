package io.backstay.host.config;

import io.backstay.client.settings.Settings;
import io.backstay.host.attach.AttachmentSpec;
import io.backstay.host.config.ConfigOperation.Stage;
import io.backstay.host.group.UnfinishedChanges;
import io.backstay.model.Names;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.Role;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.Cbor;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.core.SizeParser;
import io.backstay.workflow.replication.ReplicateWorkflow;
import io.backstay.workflow.replication.SynchronizeWorkflow;
import io.backstay.workflow.standby.ChangeStandbyWorkflow;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import io.backstay.workflow.volume.ResizeWorkflow;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Plans one entry of the section {@code volumes}. */
final class VolumePlanner {
  /** The only settings of a VM's disk or a retired volume. */
  private static final Set<String> SOURCELESS_KEYS =
      Set.of("share", "beforeCut", "afterCut", "retention");

  private static final Set<String> PLAIN_KEYS =
      Set.of("kind", "size", "device", "storage", "archives", "copies", "spread");
  private static final List<String> FIXED_KEYS =
      List.of("kind", "device", "storage", "log", "logSize", "tailSize");

  private final PlanBuilder plan;
  private final PlanBuilder.Entry entry;
  private final String name;
  private final VolumeSettings wanted;
  private final Optional<VolumeRecord> record;

  /** For a new volume, its settings just after it was added. */
  private VolumeSettings current;

  private boolean hasPoint;

  VolumePlanner(PlanBuilder plan, PlanBuilder.Entry entry, VolumeSettings wanted) {
    this.plan = plan;
    this.entry = entry;
    this.name = Names.requireValidUnquarantined("volume", entry.name);
    this.wanted = wanted;
    this.record = Optional.ofNullable(plan.state.volumes().get(name));
    this.current = plan.state.current().volumes().getOrDefault(name, VolumeSettings.DEFAULTS);
    this.hasPoint = plan.state.withPoints().contains(name);
  }

  void planAll() {
    requireKnownServers();
    entry.dependOn(name);
    if (!plan.storageOfVolume.containsKey(name)) planAdding();
    if (!requireApplicableKeys()) return;
    if (current.kind() != null) {
      if (record.isPresent()) planChanges();
      planStandbys();
      planCopies();
      planAttachment();
    }
    if (wanted.share() != null && !wanted.share().equals(current.share())) {
      VolumeSettings change = VolumeSettingsBuilder.builder().share(wanted.share()).build();
      entry.change(
          stage(),
          Settings.describeChange(current, change),
          new ConfigOperation.Run(change.toSetInput(name)));
    }
    planHooks();
    GroupSpec.sorted(wanted.retention()).forEach(this::planRetention);
  }

  private void requireKnownServers() {
    entry.requireServers("storage", Stream.ofNullable(wanted.storage()).toList(), Role.STORAGE);
    entry.requireServers("standbys", GroupSpec.sorted(wanted.standbys()).keySet(), Role.STORAGE);
    entry.requireServers("proxies", wanted.proxies(), Role.PROXY);
    entry.requireServers("archives", wanted.archives(), Role.ARCHIVE);
    entry.requireServers("replicas", wanted.replicas(), Role.ARCHIVE);
  }

  private void planAdding() {
    List<String> storages = plan.serversWithRole(Role.STORAGE);
    String storage =
        wanted.storage() != null
            ? wanted.storage()
            : storages.size() == 1 ? storages.getFirst() : "";
    plan.storageOfVolume.put(name, storage);
    AddVolumeWorkflow.Input input = wanted.toAddInput(name);
    if (storage.isEmpty()) entry.error("storage", "choose one of " + storages);
    List<String> archives = plan.serversWithRole(Role.ARCHIVE);
    if (wanted.copies() != null) {
      if (wanted.copies() > archives.size())
        entry.error("copies", "there are only these archives: " + archives);
      archives.forEach(entry::dependOn);
    }
    if (entry.isPostponed()) plan.postponed.add(name);
    VolumeSettings added =
        VolumeSettingsBuilder.builder(wanted)
            .kind(input.kind())
            .replicas(null)
            .standbys(null)
            .share(null)
            .attach(null)
            .mount(null)
            .mountOptions(null)
            .beforeCut(null)
            .afterCut(null)
            .retention(null)
            .build();
    run("add: " + Settings.describe(added), input);
    if (!plan.state.local().hasOperatorKey()) entry.dependOn(name);
    current = Settings.merge(VolumeSettings.DEFAULTS, added);
  }

  private boolean requireApplicableKeys() {
    if (current.kind() == VolumeKind.LOGGED) return true;
    List<String> keys = new ArrayList<>(Settings.names(wanted));
    keys.removeAll(SOURCELESS_KEYS);
    if (current.kind() == VolumeKind.PLAIN) keys.removeAll(PLAIN_KEYS);
    String what =
        current.kind() == VolumeKind.PLAIN
            ? "a plain volume"
            : record.flatMap(VolumeRecord::retired).isPresent()
                ? "a retired volume"
                : "a VM's disk";
    keys.forEach(key -> entry.error(key, "does not apply to " + what));
    return keys.isEmpty();
  }

  private void planChanges() {
    VolumeSettings change = Settings.difference(current, wanted);
    for (String key : Settings.names(change))
      // An existing log device keeps its size, whatever the file says.
      if (FIXED_KEYS.contains(key) && !(key.equals("logSize") && wanted.log() != null))
        entry.error(
            key,
            "a file cannot change this; it is now "
                + Cbor.jsonMapper().valueToTree(current).path(key).asText());
    if (change.archives() != null
        && !change.archives().getFirst().equals(current.archives().getFirst()))
      entry.error(
          "archives",
          "the primary archive is %s, and a file cannot change it. List it first, or run: backstay replica promote %s %s"
              .formatted(current.archives().getFirst(), name, change.archives().getFirst()));
    int copies = Set.copyOf(copies()).size();
    if (wanted.copies() != null && wanted.copies() > copies)
      entry.error(
          "copies",
          "the volume has only %d; name the additional ones under 'archives'".formatted(copies));
    if (change.size() != null) {
      long bytes = SizeParser.parse(change.size());
      if (bytes < SizeParser.parse(current.size()))
        entry.error("size", "a volume cannot shrink; it has " + current.size());
      run(
          "size %s -> %s".formatted(current.size(), change.size()),
          new ResizeWorkflow.Input(name, bytes));
    }
    VolumeSettings log = change.logSettings();
    if (!Settings.isEmpty(log)) run(Settings.describeChange(current, log), log.toSetInput(name));
  }

  private void planStandbys() {
    GroupSpec.sorted(wanted.standbys())
        .forEach((storage, standby) -> {
          VolumeSettings.Standby existing = current.standbys().get(storage);
          if (storage.equals(plan.storageOfVolume.get(name)))
            entry.error("standbys", storage + " is the volume's own storage server");
          else if (existing == null)
            run(
                "add a standby on "
                    + storage
                    + (standby.device() == null ? "" : ", device " + standby.device()),
                new ChangeStandbyWorkflow.Input(name, storage, standby.device(), null, null));
          else if (standby.device() != null && !standby.equals(existing))
            entry.error("standbys." + storage, "a file cannot change the device of a standby");
        });
  }

  private void planCopies() {
    List<String> archives = orEmpty(wanted.archives());
    List<String> replicas = orEmpty(wanted.replicas());
    if (!replicas.isEmpty() && (archives.isEmpty() || !Collections.disjoint(archives, replicas))) {
      entry.error("replicas", "needs 'archives', and must not repeat them");
      return;
    }
    if (archives.isEmpty()) return;
    for (String archive : archives)
      if (!current.archives().contains(archive)) {
        planFirstBackup();
        run(
            "add a copy at " + archive,
            current.kind() == VolumeKind.LOGGED
                ? new SynchronizeWorkflow.Input(name, archive, false, null)
                : replicateTo(archive));
      }
    for (String replica : replicas)
      if (current.archives().contains(replica))
        run(
            "stop sending the log to " + replica,
            new SynchronizeWorkflow.Input(name, replica, true, null));
      else if (!current.replicas().contains(replica)) {
        planFirstBackup();
        run("add a replica at " + replica, replicateTo(replica));
      }
    for (String copy : new TreeSet<>(copies()))
      if (!archives.contains(copy) && !replicas.contains(copy)) entry.keep("archives", copy);
  }

  private ReplicateWorkflow.Input replicateTo(String archive) {
    return new ReplicateWorkflow.Input(
        name,
        archive,
        record.map(VolumeRecord::primary).orElse(current.archives().getFirst()),
        null,
        null);
  }

  /** A copy needs a point, and a device should be protected before it is used. */
  private void planFirstBackup() {
    if (!hasPoint) run("take the first backup", new FullBackupWorkflow.Input(name, null, null));
    hasPoint = true;
  }

  private void planAttachment() {
    if (wanted.mountOptions() != null && wanted.mount() == null)
      entry.error("mountOptions", "needs 'mount'");
    if (Boolean.FALSE.equals(wanted.attach())) {
      if (wanted.mount() != null) entry.error("mount", "cannot be combined with 'attach: false'");
      if (current.attach()) entry.pending("detach", detachCommand());
      return;
    }
    if (wanted.attach() == null && wanted.mount() == null) return;
    if (!current.standbys().isEmpty() || !GroupSpec.sorted(wanted.standbys()).isEmpty())
      throw new IllegalArgumentException("a volume with a standby cannot be attached");
    if (!current.attach() || entry.isUnfinished(UnfinishedChanges.Kind.ATTACHMENT)) {
      planFirstBackup();
      entry.changeOn(
          host(),
          Stage.VOLUMES,
          "attach as " + AttachmentSpec.deviceLink(name),
          new ConfigOperation.Attach(AttachmentSpec.forDeviceOnly(name)));
    }
    if (wanted.mount() != null) planMount();
  }

  private void planMount() {
    var spec =
        new AttachmentSpec(
            name,
            Optional.of(wanted.mount()),
            Objects.requireNonNullElse(wanted.mountOptions(), current.mountOptions()));
    String description =
        "mount at "
            + wanted.mount()
            + (spec.mountOptions().isEmpty() ? "" : " with " + spec.mountOptions());
    if (record.isEmpty() && wanted.device() == null)
      entry.pending(
          description,
          "create a file system on %s, and apply the file again"
              .formatted(AttachmentSpec.deviceLink(name)));
    else if (current.mount() == null)
      entry.changeOn(host(), Stage.VOLUMES, description, new ConfigOperation.Attach(spec));
    else if (!current.mount().equals(wanted.mount())
        || isLocal() && !current.mountOptions().equals(spec.mountOptions()))
      entry.pending(description, detachCommand() + "; then apply the file again");
    else if (!isLocal() && wanted.mountOptions() != null) entry.unchecked(host(), "mount options");
  }

  /** A file never takes a disk away from an application. */
  private String detachCommand() {
    return "on %s: backstay volume detach %s".formatted(host(), name);
  }

  private void planHooks() {
    VolumeSettings hooks =
        VolumeSettingsBuilder.builder()
            .beforeCut(wanted.beforeCut())
            .afterCut(wanted.afterCut())
            .build();
    if (Settings.isEmpty(hooks)) return;
    VolumeSettings after = Settings.merge(current, hooks);
    if (!isLocal()) entry.unchecked(host(), "hooks");
    else if (!after.equals(current))
      entry.changeOn(
          host(),
          stage(),
          "beforeCut '%s', afterCut '%s'".formatted(after.beforeCut(), after.afterCut()),
          new ConfigOperation.SetHooks(name, after.beforeCut(), after.afterCut()));
  }

  private void planRetention(String copy, RetentionSettings change) {
    entry.requireArchiveOrBucket("retention." + copy, copy);
    List<String> archives = plan.serversWithRole(Role.ARCHIVE);
    if (current.kind() != null
        && archives.size() > 1
        && archives.contains(copy)
        && !copies().contains(copy))
      entry.error(
          "retention." + copy,
          "the volume has no copy there; add %s to its archives".formatted(copy));
    Optional<RetentionSettings> own = Optional.ofNullable(current.retention().get(copy));
    RetentionSettings before =
        own.map(settings -> Settings.merge(RetentionSettings.DEFAULTS, settings))
            .orElse(RetentionSettings.DEFAULTS);
    Optional<RetentionPolicy> policy = change.applyTo(before);
    if (policy.isEmpty())
      plan.policiesCovering(name)
          .forEach((other, settings) -> {
            if (settings.removesPoints())
              entry.error(
                  "retention." + copy,
                  "the policy %s would still remove points; take the volume out of that policy"
                      .formatted(other));
          });
    if (policy.map(RetentionSettings::of).equals(own)) return;
    if (entry.isPostponed() && record.isPresent()) plan.isRetentionPostponed = true;
    boolean hasCopy = plan.isBucket(copy) || copies().contains(copy) || current.kind() != null;
    entry.changeWithConfirmation(
        hasCopy ? stage() : Stage.VM_DISKS,
        "retention at %s: %s"
            .formatted(
                copy,
                own.isPresent()
                    ? Settings.describeChange(before, change)
                    : Settings.describe(change)),
        new ConfigOperation.SetRetention(
            name,
            copy,
            policy,
            record.isPresent() ? plan.policiesCovering(name).keySet() : Set.of()));
  }

  /** The archives that have a copy or will get one, with duplicates. */
  private List<String> copies() {
    return Stream.of(
            record.map(VolumeRecord::allArchives).orElse(null),
            wanted.archives(),
            wanted.replicas())
        .flatMap(names -> orEmpty(names).stream())
        .toList();
  }

  private Stage stage() {
    return record.isEmpty() && current.kind() == null ? Stage.VM_DISKS : Stage.VOLUMES;
  }

  private String host() {
    return Optional.ofNullable(plan.servers.get(plan.storageOfVolume.get(name)))
        .map(PlanBuilder.Server::host)
        .orElse("its host");
  }

  private boolean isLocal() {
    return host().equals(plan.state.local().name());
  }

  private void run(String description, RunInput<?> input) {
    entry.change(Stage.VOLUMES, description, new ConfigOperation.Run(input));
  }

  private static List<String> orEmpty(List<String> names) {
    return Objects.requireNonNullElse(names, List.of());
  }
}
