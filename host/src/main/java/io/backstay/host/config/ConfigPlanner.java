package io.backstay.host.config;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.client.settings.Settings;
import io.backstay.host.bucket.BucketAdmin;
import io.backstay.host.bucket.CredentialFiles;
import io.backstay.host.config.ConfigOperation.Stage;
import io.backstay.host.group.UnfinishedChanges;
import io.backstay.host.notify.NotifySettings;
import io.backstay.host.notify.NotifyTarget;
import io.backstay.model.BackstayException;
import io.backstay.model.BucketAddress;
import io.backstay.model.BucketCredentials;
import io.backstay.model.BucketSettings;
import io.backstay.model.Names;
import io.backstay.model.Role;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Turns a file and the group's state into a list of operations. It changes nothing, and asks no
 * server.
 */
public final class ConfigPlanner {
  /** Settings that always have a value, and so are not reported as missing from the file. */
  private static final Set<String> IMPLICIT_KEYS =
      Set.of(
          "kind",
          "size",
          "storage",
          "archives",
          "proxies",
          "logSize",
          "tailSize",
          "timeZone",
          "type",
          "atOnce");

  private final PlanBuilder plan;
  private final GroupState state;

  private ConfigPlanner(PlanBuilder plan) {
    this.plan = plan;
    this.state = plan.state;
  }

  /** What happens to the schedules and policies that the file omits. */
  public enum Omitted {
    KEEP,
    PRUNE
  }

  /** Returns the content of a secret file. */
  public interface SecretReader {
    String read(String path) throws IOException;
  }

  /**
   * @throws BackstayException {@code bad-input}, listing all errors of the file
   */
  public static ConfigPlan plan(
      GroupSpecFile file, GroupState state, SecretReader secrets, Omitted omitted)
      throws BackstayException {
    requireGroup(file, state.current().group());
    return new ConfigPlanner(new PlanBuilder(file, state, secrets, omitted)).plan();
  }

  /**
   * @param group null for a new group
   */
  static void requireGroup(GroupSpecFile file, String group) throws BackstayException {
    String id = file.spec().group();
    if (id != null && !id.equals(group))
      file.requireNoErrors(
          List.of(
              file.errorAt(
                  "group",
                  "the file describes the group %s, but this is %s. To use it here, remove this line"
                      .formatted(id, Objects.requireNonNullElse(group, "a new group")))));
  }

  private ConfigPlan plan() throws BackstayException {
    GroupSpec wanted = plan.wanted;
    // Each section may refer to the names that the sections before it define.
    new HostPlanner(plan).planAll();
    plan.forEach("notifications", wanted.notifications(), this::planTarget);
    plan.forEach("buckets", wanted.buckets(), this::planBucket);
    new VmPlanner(plan).planAll();
    plan.forEach(
        "volumes",
        wanted.volumes(),
        (entry, settings) -> new VolumePlanner(plan, entry, settings).planAll());
    new SchedulePlanner(plan).planAll();
    listOmissions();
    return plan.build();
  }

  private void planTarget(PlanBuilder.Entry entry, NotifySettings wanted) {
    Names.requireValidUnquarantined("target", entry.name);
    if (state.local().name().isEmpty()) {
      entry.unchecked(state.local().firstHost(), "all settings");
      return;
    }
    Optional<NotifyTarget> current = Optional.ofNullable(state.local().targets().get(entry.name));
    if (current.isEmpty() && !state.local().isFirst() && NotifyTarget.lacksSecret(wanted)) {
      // An export has no secrets, and must still be valid on the other hosts.
      entry.unchecked(
          state.local().firstHost(), "not added here, because the file does not name its secret");
      return;
    }
    NotifyTarget target =
        NotifyTarget.of(
            current,
            wanted,
            wanted.secretFile().map(plan::readSecret).map(NotifyTarget::parseSecret));
    if (current.equals(Optional.of(target))) return;
    String description =
        current
            .map(before ->
                join(
                    Settings.describeChange(before.options(), target.options()),
                    before.secret().equals(target.secret()) ? "" : "new secret"))
            .orElse("add: " + target);
    entry.changeOn(
        state.local().name(),
        Stage.NOTIFICATIONS,
        description,
        new ConfigOperation.SetNotifyTarget(entry.name, target));
  }

  private void planBucket(PlanBuilder.Entry entry, BucketSpec wanted) {
    Names.requireValidUnquarantined("bucket", entry.name);
    if (plan.servers.containsKey(entry.name))
      throw new IllegalArgumentException("a server has this name");
    entry.requireServers("servers", wanted.servers(), Role.ARCHIVE);
    boolean isNew = !state.current().buckets().containsKey(entry.name);
    BucketSpec current =
        state.current().buckets().getOrDefault(entry.name, BucketSpec.ofLock(Duration.ZERO));
    BucketSpec change =
        Settings.difference(
            current, BucketSpecBuilder.builder(wanted).credentialsFile(null).caFile(null).build());
    String description =
        isNew ? "add: " + Settings.describe(change) : Settings.describeChange(current, change);
    if (isNew && (entry.isPostponed() || !state.local().isFirst())) plan.postponed.add(entry.name);
    if (!state.local().isFirst()) {
      if (isNew || change.lock() != null) entry.pendingOn(state.local().firstHost(), description);
      else entry.unchecked(state.local().firstHost(), "address and credentials");
      return;
    }

    Optional<BucketSettings> stored = Optional.ofNullable(state.local().buckets().get(entry.name));
    BucketAdmin.AddRequest request =
        bucketRequest(entry.name, Settings.merge(current, wanted), stored);
    if (stored.isPresent())
      description =
          join(
              description,
              stored.get().credentials().equals(request.credentials()) ? "" : "new credentials",
              stored.get().address().authority().equals(request.address().authority())
                  ? ""
                  : "new certificate authority",
              entry.isUnfinished(UnfinishedChanges.Kind.BUCKET)
                  ? "send the settings to the archives"
                  : "");
    else if (plan.wanted.passphraseFile() == null)
      throw new IllegalArgumentException(
          "a new bucket needs the passphrase of the recovery kit; add 'passphraseFile: PATH' at the top of the file");
    else plan.readSecret(plan.wanted.passphraseFile());
    if (change.lock() != null)
      entry.changeWithConfirmation(
          Stage.BUCKETS, description, new ConfigOperation.SetBucket(request));
    else if (!description.isEmpty())
      entry.change(Stage.BUCKETS, description, new ConfigOperation.SetBucket(request));
  }

  private BucketAdmin.AddRequest bucketRequest(
      String name, BucketSpec options, Optional<BucketSettings> stored) {
    if (options.url() == null) throw new IllegalArgumentException("a new bucket needs a url");
    Optional<String> authority =
        Optional.ofNullable(options.caFile())
            .map(path -> CredentialFiles.requireCertificate(path, plan.readSecret(path)))
            .or(() -> stored.flatMap(settings -> settings.address().authority()));
    var address =
        new BucketAddress(
            options.url(),
            Optional.ofNullable(options.endpoint()),
            Optional.ofNullable(options.region()),
            authority);
    Optional<BucketCredentials> credentials =
        Optional.ofNullable(options.credentialsFile())
            .map(path -> CredentialFiles.parseCredentials(path, plan.readSecret(path)))
            .or(() -> stored.flatMap(BucketSettings::credentials));
    if (credentials.isEmpty() && !address.isDirectory())
      throw new IllegalArgumentException("a new S3 bucket needs a credentialsFile");
    return new BucketAdmin.AddRequest(
        name,
        address,
        credentials.filter(_ -> !address.isDirectory()),
        Optional.of(BucketAdmin.parseLock(options.lock())),
        Objects.requireNonNullElse(options.servers(), List.of()));
  }

  private static String join(String... parts) {
    return Stream.of(parts).filter(part -> !part.isEmpty()).collect(Collectors.joining(", "));
  }

  /** Hosts and VMs can be named in several ways, so their planners list them. */
  private void listOmissions() {
    JsonNode current = state.export().toJson();
    JsonNode wanted = plan.wanted.toJson();
    for (String section :
        List.of("servers", "buckets", "volumes", "policies", "schedules", "notifications")) {
      boolean isPruned =
          plan.omitted == Omitted.PRUNE
              && (section.equals("policies") || section.equals("schedules"));
      current
          .path(section)
          .forEachEntry((name, settings) -> {
            if (!isPruned || wanted.path(section).has(name))
              listOmissions(section + "." + name, settings, wanted.path(section).path(name));
          });
    }
  }

  private void listOmissions(String path, JsonNode current, JsonNode wanted) {
    if (wanted.isMissingNode()) plan.keep(path);
    else
      current.forEachEntry((key, value) -> {
        boolean isReplaced =
            wanted.has("keepAll")
                || key.equals("attach") && wanted.has("mount")
                || key.equals("at") && wanted.has("every")
                || key.equals("every") && wanted.has("at");
        if (!IMPLICIT_KEYS.contains(key) && !isReplaced)
          listOmissions(path + "." + key, value, wanted.path(key));
      });
  }
}
