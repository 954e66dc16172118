package io.backstay.host.config;

import io.backstay.client.schedule.PolicySettings;
import io.backstay.client.settings.Settings;
import io.backstay.host.config.ConfigOperation.Stage;
import io.backstay.host.group.UnfinishedChanges;
import io.backstay.model.BackstayException;
import io.backstay.model.Role;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiConsumer;

/**
 * Collects the changes and errors that the planners find, and resolves the names in a configuration
 * file.
 */
final class PlanBuilder {
  final GroupSpec wanted;
  final GroupState state;

  /** The existing servers and those that the file adds, by name. */
  final Map<String, Server> servers = new TreeMap<>();

  /** The storage server of each volume that exists or that the file adds, including VM disks. */
  final Map<String, String> storageOfVolume = new TreeMap<>();

  /** The servers, buckets and volumes that cannot be created now. */
  final Set<String> postponed = new HashSet<>();

  /** Whether an existing volume cannot get its own retention now. */
  boolean isRetentionPostponed;

  final ConfigPlanner.Omitted omitted;
  private final Map<String, PolicySettings> policies;
  private final GroupSpecFile file;
  private final ConfigPlanner.SecretReader secrets;
  private final List<GroupSpecFile.SpecError> errors = new ArrayList<>();
  private final ConfigPlan plan =
      new ConfigPlan(new ArrayList<>(), new ArrayList<>(), new ArrayList<>(), new ArrayList<>());

  record Server(Role role, String host) {}

  PlanBuilder(
      GroupSpecFile file,
      GroupState state,
      ConfigPlanner.SecretReader secrets,
      ConfigPlanner.Omitted omitted) {
    this.omitted = omitted;
    this.file = file;
    this.wanted = file.spec();
    this.state = state;
    this.secrets = secrets;
    this.policies = new TreeMap<>(state.current().policies());
    if (omitted == ConfigPlanner.Omitted.PRUNE)
      policies.keySet().retainAll(wanted.policies().keySet());
    wanted.policies().forEach((name, policy) -> policies.merge(name, policy, Settings::merge));
    state
        .servers()
        .forEach(server -> servers.put(server.name(), new Server(server.role(), server.host())));
    state.volumes().forEach((name, record) -> storageOfVolume.put(name, record.storage()));
  }

  /**
   * Plans each entry of a section. An {@link IllegalArgumentException} becomes an error of its
   * entry.
   */
  <T> void forEach(String section, Map<String, T> entries, BiConsumer<Entry, T> planner) {
    entries.forEach((name, settings) -> {
      Entry entry = new Entry(section, name);
      try {
        planner.accept(entry, settings);
      } catch (IllegalArgumentException e) {
        error(entry.path, e.getMessage());
      }
    });
  }

  void error(String path, String message) {
    errors.add(file.errorAt(path, message));
  }

  void keep(String what) {
    plan.kept().add(what);
  }

  List<String> serversWithRole(Role role) {
    return servers.keySet().stream().filter(name -> servers.get(name).role == role).toList();
  }

  boolean isUnfinished(UnfinishedChanges.Kind kind, String name) {
    return state.local().unfinished().contains(kind.markOf(name));
  }

  boolean isBucket(String name) {
    return wanted.buckets().containsKey(name) || state.current().buckets().containsKey(name);
  }

  /** The policies that will cover a volume once the file is applied. */
  Map<String, PolicySettings> policiesCovering(String volume) {
    Map<String, PolicySettings> covering = new TreeMap<>(policies);
    covering.values().removeIf(policy -> !policy.covers(volume));
    return covering;
  }

  String fileName() {
    return file.name();
  }

  String readSecret(String path) {
    try {
      return secrets.read(path);
    } catch (IOException e) {
      throw new IllegalArgumentException(
          e instanceof NoSuchFileException ? path + " does not exist" : "cannot read " + path, e);
    }
  }

  ConfigPlan build() throws BackstayException {
    file.requireNoErrors(errors);
    plan.changes().sort(Comparator.comparing(ConfigPlan.Change::stage));
    return plan;
  }

  /** One host, volume, policy or other entry of the file. */
  final class Entry {
    final String name;
    private final String path;
    private final Set<String> awaited = new TreeSet<>();

    private Entry(String section, String name) {
      this.name = name;
      this.path = section + "." + name;
    }

    void error(String key, String message) {
      PlanBuilder.this.error(path + "." + key, message);
    }

    boolean isUnfinished(UnfinishedChanges.Kind kind) {
      return PlanBuilder.this.isUnfinished(kind, name);
    }

    void keep(String key, String value) {
      PlanBuilder.this.keep("%s.%s: %s".formatted(path, key, value));
    }

    /**
     * @param names may be null
     */
    void requireServers(String key, Collection<String> names, Role role) {
      if (names == null) return;
      List<String> known = serversWithRole(role);
      for (String server : names) {
        if (!known.contains(server))
          error(
              key,
              "there is no %s named %s; choose from %s"
                  .formatted(role.externalName(), server, known));
        dependOn(server);
      }
    }

    void requireArchiveOrBucket(String key, String copy) {
      if (!isBucket(copy) && !serversWithRole(Role.ARCHIVE).contains(copy))
        error(key, "there is no archive or bucket named " + copy);
      dependOn(copy);
    }

    /** Postpones the entry's changes if this server, bucket or volume is postponed. */
    void dependOn(String other) {
      if (postponed.contains(other)) awaited.add(other);
    }

    /** Whether {@link #change} would only note the change as pending. */
    boolean isPostponed() {
      return !awaited.isEmpty() || !state.local().hasOperatorKey();
    }

    /** A change that any host with an operator's key can make. */
    void change(Stage stage, String description, ConfigOperation operation) {
      add(operatorHost(), new ConfigPlan.Change(path, description, false, stage, operation));
    }

    void changeWithConfirmation(Stage stage, String description, ConfigOperation operation) {
      add(operatorHost(), new ConfigPlan.Change(path, description, true, stage, operation));
    }

    /** A change that only this host can make. */
    void changeOn(String host, Stage stage, String description, ConfigOperation operation) {
      add(host, new ConfigPlan.Change(path, description, false, stage, operation));
    }

    private String operatorHost() {
      return state.local().hasOperatorKey() ? state.local().name() : state.local().firstHost();
    }

    private void add(String host, ConfigPlan.Change change) {
      if (!host.equals(state.local().name())) pendingOn(host, change.description());
      else if (!awaited.isEmpty())
        pending(
            change.description(),
            "apply the file again after adding " + String.join(", ", awaited));
      else plan.changes().add(change);
    }

    void pending(String description, String next) {
      plan.pending().add(new ConfigPlan.Note(path, description, next));
    }

    void pendingOn(String host, String description) {
      pending(description, applyOn(host));
    }

    void unchecked(String host, String description) {
      plan.unchecked().add(new ConfigPlan.Note(path, description, applyOn(host)));
    }

    private String applyOn(String host) {
      return "on %s: backstay config apply %s".formatted(host, file.name());
    }
  }
}
