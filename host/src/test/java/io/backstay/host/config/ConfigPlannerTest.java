package io.backstay.host.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.backstay.client.schedule.DailyTimeParser;
import io.backstay.client.schedule.ScheduleSettings;
import io.backstay.client.settings.Settings;
import io.backstay.fake.SchemaValidator;
import io.backstay.host.group.ServerSettings;
import io.backstay.host.group.UnfinishedChanges;
import io.backstay.host.notify.NotifySettings;
import io.backstay.host.notify.NotifySettingsBuilder;
import io.backstay.host.notify.NotifyTarget;
import io.backstay.model.BackstayException;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.Role;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ServerRecord;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VmInfo;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WriteLogConfig;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Rules CF1, CF3 and CF4, for a group with two hosts. */
class ConfigPlannerTest {
  private static final List<ServerRecord> SERVERS =
      List.of(
          new ServerRecord("s0", Role.STORAGE, "h1", "h1:1", ""),
          new ServerRecord("p0", Role.PROXY, "h1", "h1:2", ""),
          new ServerRecord("a0", Role.ARCHIVE, "h1", "h1:3", ""),
          new ServerRecord("s1", Role.STORAGE, "h2", "h2:1", ""),
          new ServerRecord("a1", Role.ARCHIVE, "h2", "h2:2", ""));
  private static final ScheduleRecord NIGHTLY =
      new ScheduleRecord(
          "nightly",
          1,
          "db",
          "FullBackup",
          Map.of("rateLimit", "1048576"),
          DailyTimeParser.parse("23:30", "Asia/Tokyo", null),
          false,
          Instant.EPOCH);
  private static final VmInfo WEB =
      new VmInfo(
          "web",
          "1-2-3",
          true,
          VmInfo.BackupInclusion.UNDECIDED,
          "web",
          List.of(),
          List.of(
              new VmInfo.Disk("vda", Optional.empty(), Optional.empty(), false, Optional.empty())),
          List.of(),
          List.of(),
          Optional.empty(),
          Optional.empty(),
          VmInfo.Options.NONE);

  private String host = "h1";
  private Set<String> unfinished = Set.of();
  private VmSettings web = VmSettings.DEFAULTS;
  private VolumeRecord db =
      VolumeRecord.builder()
          .version(1)
          .volume("db")
          .kind(VolumeKind.LOGGED)
          .sizeBytes(20L << 30)
          .device("/g/storage/volumes/db/data")
          .storage("s0")
          .archives(List.of("a0", "a1"))
          .primary("a0")
          .log(
              Optional.of(
                  new WriteLogConfig("/dev/log0", 1 << 30, 64 << 20, LogFullPolicy.BLOCK, 60)))
          .shipping(Optional.of(ShippingSettings.defaults(List.of("p0"))))
          .build();

  private GroupState state() {
    var retention =
        RetentionSettings.of(
            new RetentionPolicy(
                0,
                Duration.ZERO,
                0,
                14,
                0,
                12,
                0,
                ZoneId.of("Europe/Berlin"),
                Duration.ofDays(30)));
    NotifyTarget chat =
        NotifyTarget.of(
            Optional.empty(),
            NotifySettingsBuilder.builder().type(NotifySettings.Type.WEBHOOK).build(),
            Optional.of("https://chat.example/s3cret"));
    var current =
        new GroupSpec(
            "g1",
            null,
            Map.of(
                "h1",
                HostSettings.of(SERVERS.subList(0, 3)),
                "h2",
                HostSettings.of(SERVERS.subList(3, 5))),
            null,
            null,
            Map.of(
                "db",
                VolumeSettings.of(db)
                    .beforeCut("echo 'a: b' # c\nsync")
                    .afterCut("null")
                    .retention(Map.of("a0", retention))
                    .build()),
            null,
            null,
            Map.of("nightly", ScheduleSettings.of(NIGHTLY)),
            Map.of("chat", chat.options()));
    var local =
        new GroupState.LocalHost(
            host,
            "h1",
            true,
            host.equals("h1"),
            Set.of(),
            new ServerSettings("none", List.of(), List.of(), 24, 2),
            unfinished,
            Map.of(),
            Map.of("chat", chat));
    return new GroupState(
        current,
        SERVERS,
        Map.of("db", db),
        Set.of("db"),
        List.of(NIGHTLY),
        List.of(new GroupState.Vm("web", SERVERS.getFirst(), WEB, web, false)),
        local);
  }

  private ConfigPlan plan(String yaml) throws IOException, BackstayException {
    return plan(yaml, ConfigPlanner.Omitted.KEEP);
  }

  private ConfigPlan plan(String yaml, ConfigPlanner.Omitted omitted)
      throws IOException, BackstayException {
    return ConfigPlanner.plan(
        GroupSpecReader.parse("f.yaml", yaml),
        state(),
        _ -> "aws_access_key_id = id\naws_secret_access_key = s3cret",
        omitted);
  }

  private static List<String> lines(ConfigPlan plan) {
    return plan.changes().stream()
        .map(change -> change.subject() + ": " + change.description())
        .toList();
  }

  private String errors(String yaml) {
    return assertThrows(BackstayException.class, () -> plan(yaml)).error().found();
  }

  @Test
  void anExportChangesNothingAndHasNoSecrets() throws Exception {
    String yaml = state().export().toYaml();

    assertThat(yaml).doesNotContain("s3cret");
    assertThat(SchemaValidator.of("config").violations(state().export().toJson())).isEmpty();
    assertThat(plan(yaml, ConfigPlanner.Omitted.PRUNE))
        .isEqualTo(new ConfigPlan(List.of(), List.of(), List.of(), List.of()));
  }

  @Test
  void otherSpellingsOfTheSameValuesChangeNothing() throws Exception {
    assertThat(
            plan("{volumes: {db: {size: 20480MiB, cutInterval: 60s, retention: {a0: {lock: 720h}}}}, schedules: {nightly: {rateLimit: 1024KiB/s}}}")
                .changes())
        .isEmpty();
  }

  @Test
  void aFileThatIsCutOffAnywhereIsRefusedOrChangesOnlyItsLastValue() throws IOException {
    String yaml = state().export().toYaml();
    for (int length = 0; length < yaml.length(); length++) {
      String part = yaml.substring(0, length);
      try {
        ConfigPlan plan = plan(part);
        assertThat(plan.changes())
            .as(part)
            .hasSizeLessThanOrEqualTo(
                part.endsWith("\n") && !part.endsWith("# c\n") && !part.endsWith("|-\n") ? 0 : 1);
        assertThat(plan.changes())
            .filteredOn(change -> change.operation() instanceof ConfigOperation.SetRetention)
            .allMatch(ConfigPlan.Change::needsConfirmation);
      } catch (BackstayException e) {
        assertThat(e.error().found()).as(part).startsWith("line ");
      }
    }
  }

  @Test
  void allErrorsAreReportedTogetherWithTheirLines() {
    String yaml =
        """
        volumes:
          new:
            sise: 1G
            archives: [a7]
            share: maybe
          new: {}
        policies:
          p: {volumes: [typo], every: 1h}
        """;

    assertThat(errors(yaml).lines())
        .containsExactly(
            "line 3: volumes.new.sise: unknown key; did you mean size?",
            "line 4: volumes.new.archives: there is no archive named a7; choose from [a0, a1]",
            "line 5: volumes.new.share: expected true or false",
            "line 6: volumes.new: this key is already on line 2",
            "line 8: policies.p.volumes: no volume matches typo");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          ''                                                       | the file is empty
          {}                                                       | the file is empty
          volumes:                                                 | expected keys with values
          volumes: {db: {archives: [a0                             | invalid YAML
          volumes: {db: &x {}, other: *x}                          | aliases are not supported
          group: g2                                                | describes the group g2
          volumes: {db: {size: 1G}}                                | cannot shrink
          volumes: {db: {kind: plain}}                             | it is now logged
          volumes: {db: {device: /dev/sdb}}                        | a file cannot change this
          volumes: {db: {storage: s1}}                             | it is now s0
          volumes: {db: {archives: [a1, a0]}}                      | the primary archive is a0
          volumes: {x: {size: 1G}}                                 | choose one of [s0, s1]
          volumes: {x: {kind: plain, device: x.img}}               | not an absolute path
          hosts: {h1: {archives: [a0, a1]}}                        | a1 is on h2
          hosts: {h1: {archives: [a0, a5]}}                        | write [a2] instead
          servers: {p0: {nbdListen: "h1:10809"}}                   | do not apply to a proxy
          vms: {www: {}}                                           | no host has such a virtual machine
          vms: {web: {continuous: true}}                           | add a policy for vm:web
          vms: {web: {standby: h1}}                                | is on h1 itself
          policies: {nightly: {volumes: [db], every: 1d}}          | already used by a schedule
          buckets: {b: {url: /mnt/usb}}                            | passphraseFile
          buckets: {b: {url: /mnt/usb, lock: 30d}}                 | a directory cannot lock
          notifications: {m: {mail: [a@example.com], user: admin}} | both a user and a password
          """)
  void badInputIsRefused(String yaml, String message) {
    assertThat(errors(yaml)).startsWith("line 1: ").contains(message);
  }

  @Test
  void pruningRemovesSchedulesButKeepsVolumes() throws Exception {
    assertThat(plan("group: g1").changes()).isEmpty();

    ConfigPlan pruned = plan("group: g1", ConfigPlanner.Omitted.PRUNE);

    assertThat(lines(pruned)).containsExactly("schedules.nightly: remove");
    assertThat(pruned.kept())
        .containsExactly("hosts.h1", "hosts.h2", "volumes.db", "notifications.chat");
  }

  @Test
  void aTemporaryFailoverIsNeitherUndoneNorAnError() throws Exception {
    db = db.withTemporaryPrimary("a1");

    assertThat(plan("volumes: {db: {archives: [a0, a1]}}").changes()).isEmpty();
  }

  @Test
  void aPolicyWaitsForTheRetentionThatOverridesIt() throws Exception {
    String policy = "policies: {p: {volumes: [db], every: 1d, keep: 7d}}\n";

    assertThat(plan(policy + "volumes: {db: {retention: {a1: {keepYearly: 10}}}}").changes())
        .extracting(ConfigPlan.Change::subject)
        .containsExactly("volumes.db", "policies.p");
    assertThat(
            plan(policy
                    + "hosts: {h3: {archives: [a2]}}\nvolumes: {db: {archives: [a0, a2], retention: {a1: {keepYearly: 10}}}}")
                .changes())
        .isEmpty();
    assertThat(errors(policy + "volumes: {db: {retention: {a1: {keepAll: true}}}}"))
        .contains("the policy p would still remove points");
  }

  @Test
  void anIntervalReplacesATimeOfDay() throws Exception {
    assertThat(lines(plan("schedules: {nightly: {every: 1h}}")))
        .containsExactly("schedules.nightly: every none -> 1h, at 23:30 -> none");
  }

  @Test
  void bucketsComeBeforePoliciesAndPoliciesBeforeVms() throws Exception {
    ConfigPlan plan =
        plan(
            """
            passphraseFile: /etc/backstay/passphrase
            vms:
              web: {continuous: true}
            policies:
              daily: {volumes: ["vm:web"], every: 1d, keep: "14d,12m", copies: [a1, offsite]}
            buckets:
              offsite: {url: "s3://backups/site1", lock: 30d, credentialsFile: /etc/backstay/s3}
            """);

    assertThat(plan.changes())
        .extracting(ConfigPlan.Change::subject)
        .containsExactly("buckets.offsite", "policies.daily", "vms.web");
    assertThat(plan.changes())
        .extracting(ConfigPlan.Change::needsConfirmation)
        .containsExactly(true, true, false);
    assertThat(Cbor.jsonMapper().writeValueAsString(plan)).doesNotContain("s3cret");
  }

  @Test
  void whatNeedsANewHostWaitsForIt() throws Exception {
    ConfigPlan plan =
        plan(
            "{hosts: {h3: {archives: [a2]}}, volumes: {x: {size: 1G, storage: s0, archives: [a2]}}}",
            ConfigPlanner.Omitted.PRUNE);

    assertThat(plan.changes()).isEmpty();
    assertThat(plan.pending())
        .extracting(ConfigPlan.Note::next)
        .startsWith(
            "on h1: backstay host invite h3 --archives 1", "apply the file again after adding a2");
  }

  @Test
  void aJoinedHostChangesOnlyItsOwnSettings() throws Exception {
    host = "h2";

    ConfigPlan plan =
        plan(
            "{servers: {s0: {buffers: 8}, s1: {buffers: 8}}, volumes: {db: {size: 30G, beforeCut: sync}}}");

    assertThat(lines(plan)).containsExactly("servers.s1: buffers 24 -> 8; restarts the server");
    assertThat(plan.pending())
        .containsExactly(
            new ConfigPlan.Note(
                "volumes.db", "size 20G -> 30G", "on h1: backstay config apply f.yaml"));
    assertThat(plan.unchecked())
        .extracting(ConfigPlan.Note::subject)
        .containsExactly("servers.s0", "volumes.db");
  }

  @Test
  void anInterruptedStandbySetupIsRepeated() throws Exception {
    String yaml = "vms: {web: {standby: h2}}";
    web = Settings.merge(web, GroupSpecReader.parse("f.yaml", yaml).spec().vms().get("web"));
    unfinished = Set.of(UnfinishedChanges.Kind.VM.markOf(WEB.uuid()));

    assertThat(plan(yaml).operations(ConfigOperation.AddVm.class).getFirst().request().standby())
        .contains("h2");
  }

  @Test
  void anInterruptedAdditionOfServersIsCompleted() throws Exception {
    unfinished = Set.of(UnfinishedChanges.Kind.HOST.markOf("h1"));

    assertThat(lines(plan("hosts: {h1: {archives: [a0]}}")))
        .containsExactly("hosts.h1: finish adding its servers");
  }
}
