package io.backstay.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.MethodOrderer.OrderAnnotation;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.fake.Await;
import io.backstay.fake.Prerequisites;
import io.backstay.fake.SchemaValidator;
import io.backstay.host.connection.GroupConnection;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.ProcessLauncher;
import io.backstay.model.VolumeKind;
import io.backstay.platform.Env;
import io.backstay.wire.Cbor;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.restore.RestoreWorkflow;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import io.backstay.workflow.volume.DeleteVolumeWorkflow;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs every command against one group of real processes, in this order. Answers must match their
 * schemas.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(OrderAnnotation.class)
class CommandsIT {
  private static final int SIZE_BYTES = 24 << 20;

  @TempDir static Path directory;
  @AutoClose private LiveGroup group;
  private Path source;
  private Path target;

  @BeforeAll
  void begin() throws Exception {
    Prerequisites.requireTemporal();
    source = directory.resolve("vol0.img");
    target = directory.resolve("restored.img");
    writeRandom(source);
    group = new LiveGroup(directory.resolve("group"));
    group.up();
  }

  private static void writeRandom(Path file) throws Exception {
    Random random = new Random(7);
    byte[] piece = new byte[1 << 20];
    try (OutputStream out = Files.newOutputStream(file)) {
      for (int i = 0; i < SIZE_BYTES / piece.length; i++) {
        random.nextBytes(piece);
        out.write(piece);
      }
    }
  }

  @Test
  @Order(1)
  void aVolumeIsAdded() {
    JsonNode added =
        group
            .backstay("volume", "add", "vol0", "--kind", "plain", "--device", source.toString())
            .successJson("volume-add");
    assertThat(added.path("sizeBytes").asLong()).isEqualTo(SIZE_BYTES);
    JsonNode listed = group.backstay("volume", "list").successJson("volume-list");
    assertThat(listed.path(0).path("name").asText()).isEqualTo("vol0");
    assertThat(listed.path(0).path("newestRestorable").isNull()).isTrue();
  }

  /** Rule R7: labels survive another {@code up}, which knows only the labels of new servers. */
  @Test
  @Order(2)
  void aServerKeepsItsLabels() {
    group.backstay("server", "set", "a0", "--location", "rack=r1").successJson("server-set");
    group.up();
    JsonNode servers = group.backstay("server", "list").successJson("server-list");
    assertThat(servers)
        .filteredOn(server -> server.path("name").asText().equals("a0"))
        .singleElement()
        .satisfies(a0 -> {
          assertThat(a0.path("labels").path("rack").asText()).isEqualTo("r1");
          assertThat(a0.path("volumes").path(0).asText()).isEqualTo("vol0");
        });
    LiveGroup.CommandResult refused =
        group.backstay(
            ("volume add vol1 --copies 2 --spread rack --kind plain --device " + source)
                .split(" "));
    assertThat(refused.exitCode()).isEqualTo(4);
    assertThat(refused.error().path("code").asText()).isEqualTo("too-few-archives");

    JsonNode log =
        group.backstay("group", "log", "--last", "3").successJson("group-log"); // rule N7
    assertThat(log.findValuesAsText("exit")).containsExactly("0", "0", "4");
    assertThat(log.path(0).path("command").asText()).contains("server set a0 --location rack=r1");
    assertThat(log.path(0).path("user").asText()).isNotEmpty();
  }

  @Test
  @Order(2)
  void anotherOperatorRunsCommandsFromADirectoryWithoutServers() {
    Path alice = directory.resolve("alice");
    group
        .backstay("group", "operator", "add", "alice", "--to", alice.toString())
        .successJson("group-operator-add");
    LiveGroup hers = new LiveGroup(alice);
    assertThat(hers.backstay("volume", "list").successJson("volume-list")).hasSize(1);
    assertThat(hers.backstay("up").exitCode()).as("nothing to start").isEqualTo(4);
    assertThat(group.backstay("group", "operator", "list").successJson("group-operator-list"))
        .hasSize(2);
    group.backstay("group", "operator", "remove", "alice").successJson("group-operator-remove");
    assertThat(hers.backstay("server", "restart", "a0", "--yes").exitCode()).isNotZero();
  }

  @Test
  @Order(2)
  void missingObjectsAreReportedAsNotFound() {
    assertThat(group.backstay("point", "list", "nothing").exitCode()).isEqualTo(6);
    assertThat(group.backstay("volume", "show", "nothing").exitCode()).isEqualTo(6);
    assertThat(group.backstay("run", "show", "full-backup/nothing").exitCode()).isEqualTo(6);
    LiveGroup.CommandResult backup = group.backstay("backup", "full", "nothing");
    assertThat(backup.exitCode()).isEqualTo(6);
    assertThat(backup.error().path("code").asText()).isEqualTo("unknown-volume");
    assertThat(SchemaValidator.of("error").violations(error(backup))).isEmpty();
  }

  private static JsonNode error(LiveGroup.CommandResult commandResult) {
    return Cbor.jsonMapper().createObjectNode().set("error", commandResult.error());
  }

  @Test
  @Order(3)
  void aDetachedBackupIsListedRefusesOtherInputAndCanBeCancelled() {
    JsonNode detached =
        group
            .backstay("backup", "full", "vol0", "--rate-limit", "2MiB/s", "--detach")
            .successJson("detached");
    assertThat(detached.path("workflowId").asText()).isEqualTo("full-backup/vol0");
    Await.until("something is durable", () -> durableBytes() > 0);

    JsonNode attached =
        group
            .backstay("backup", "full", "vol0", "--rate-limit", "2MiB/s", "--detach")
            .successJson("detached");
    assertThat(attached.path("how").asText()).as("rule K2").isEqualTo("ATTACHED");
    LiveGroup.CommandResult other = group.backstay("backup", "full", "vol0", "--detach");
    assertThat(other.exitCode()).as("rule K2").isEqualTo(7);
    assertThat(other.error().path("code").asText()).isEqualTo("already-running");

    JsonNode open = group.backstay("run", "list", "--open").successJson("run-list");
    assertThat(open).hasSize(1);
    JsonNode cancelled =
        group.backstay("run", "cancel", "full-backup/vol0").successJson("run-cancel");
    assertThat(cancelled.path("state").asText()).isEqualTo("CANCELLED");
    assertThat(group.backstay("run", "wait", "full-backup/vol0").exitCode()).isEqualTo(5);
  }

  private long durableBytes() {
    return group
        .backstay("run", "show", "full-backup/vol0")
        .successJson("run-show")
        .path("progress")
        .path("bytesDone")
        .asLong();
  }

  @Test
  @Order(4)
  void ctrlCDetachesAndTheRunContinues() throws Exception {
    // Background jobs of a shell, and their child processes, ignore Ctrl-C.
    List<String> command = new ArrayList<>(List.of("env", "--default-signal=INT"));
    command.addAll(ProcessLauncher.fromCurrentProcess().baseCommand());
    command.addAll(List.of("backup", "full", "vol0", "--rate-limit", "2MiB/s"));
    command.addAll(List.of("--dir", group.directory().toString()));
    Path stderrFile = directory.resolve("detached.err");
    Process backup =
        new ProcessBuilder(command)
            .redirectOutput(directory.resolve("detached.out").toFile())
            .redirectError(stderrFile.toFile())
            .start();
    Await.until("it follows the run", () -> read(stderrFile).contains("started"));
    new ProcessBuilder("kill", "-INT", Long.toString(backup.pid())).start().waitFor();
    assertThat(backup.waitFor()).isEqualTo(130);
    assertThat(read(stderrFile)).contains("backstay run wait full-backup/vol0");
    assertThat(group.backstay("run", "list", "--open").successJson("run-list")).hasSize(1);
    group.backstay("run", "cancel", "full-backup/vol0").successJson("run-cancel");
  }

  private static String read(Path file) {
    try {
      return Files.readString(file);
    } catch (IOException e) {
      return "";
    }
  }

  @Test
  @Order(5)
  void aBackupCreatesAPoint() {
    JsonNode backup = group.backstay("backup", "full", "vol0").successJson("backup-full");
    JsonNode points = group.backstay("point", "list", "vol0").successJson("point-list");
    assertThat(points).hasSize(1);
    assertThat(points.path(0).path("gid")).isEqualTo(backup.path("gid"));
    JsonNode status = group.status().path("volumes").path(0);
    assertThat(status.path("newestRestorable").path("gid")).isEqualTo(backup.path("gid"));
    assertThat(group.backstay("point", "list", "vol0", "--snapshots").successJson("point-list"))
        .hasSize(1);
    group.backstay("volume", "show", "vol0").successJson("volume-show");
    JsonNode shown = group.backstay("run", "show", "full-backup/vol0").successJson("run-show");
    assertThat(shown.path("result").path("gid")).isEqualTo(backup.path("gid"));
    JsonNode cancelled = shown.path("earlier").path(0);
    assertThat(cancelled.path("state").asText()).isEqualTo("CANCELLED");
    String run = cancelled.path("runId").asText();
    assertThat(
            group
                .backstay("run", "show", "full-backup/vol0", "--run", run)
                .successJson("run-show")
                .path("runId")
                .asText())
        .isEqualTo(run);
  }

  @Test
  @Order(6)
  void aRestoreGivesTheSameBytesAndDoesNotOverwrite() throws Exception {
    assertThat(whatARestoreWouldDo().path("target").asText()).isEqualTo("ABSENT");
    assertThat(target).doesNotExist();
    JsonNode restored =
        group.backstay("restore", "vol0", "--to", target.toString()).successJson("restore");
    assertThat(restored.path("path").asText()).isEqualTo(target.toString());
    assertThat(Files.mismatch(source, target)).isEqualTo(-1);

    assertThat(whatARestoreWouldDo().path("needsOverwrite").asBoolean()).isTrue();
    LiveGroup.CommandResult again =
        group.backstay("restore", "vol0", "--rate-limit", "1GiB/s", "--to", target.toString());
    assertThat(again.exitCode()).as("rule K6").isEqualTo(4);
    assertThat(again.error().path("code").asText()).isEqualTo("not-empty");
    LiveGroup.CommandResult asked =
        group.backstay("restore", "vol0", "--overwrite", "--to", target.toString());
    assertThat(asked.exitCode()).as("rule K5: nobody confirmed").isEqualTo(12);

    Files.write(target, new byte[SIZE_BYTES]);
    group
        .backstay("restore", "vol0", "--overwrite", "--yes", "--to", target.toString())
        .successJson("restore");
    assertThat(Files.mismatch(source, target)).isEqualTo(-1);
  }

  private JsonNode whatARestoreWouldDo() {
    return group
        .backstay("restore", "vol0", "--dry-run", "--to", target.toString())
        .successJson("restore-dry-run");
  }

  @Test
  @Order(7)
  void aPointIsVerified() {
    JsonNode verified = group.backstay("verify", "vol0").successJson("verify");
    assertThat(verified.path("bytesCompared").asLong()).isEqualTo(SIZE_BYTES);
  }

  /** Rule P17. */
  @Test
  @Order(7)
  void aRestoreIsRehearsedAndReported() {
    JsonNode drill =
        group.backstay("drill", "restore", "--volume", "vol0").successJson("drill-restore");
    assertThat(drill.path("bytesCompared").asLong()).isEqualTo(SIZE_BYTES);
    JsonNode report = group.backstay("drill", "report").successJson("drill");
    assertThat(report)
        .singleElement()
        .satisfies(reported -> {
          assertThat(reported.path("volume").asText()).isEqualTo("vol0");
          assertThat(reported.path("recoverySeconds").asDouble()).isPositive();
        });
  }

  @Test
  @Order(8)
  void anOlderPointCanBeDeletedButNotTheNewest() {
    JsonNode backup = group.backstay("backup", "full", "vol0").successJson("backup-full");
    long newest = backup.path("gid").asLong();
    JsonNode removal =
        group
            .backstay("apply", "vol0", "--dry-run", "--gid", Long.toString(newest))
            .successJson("removal");
    assertThat(removal.path("removed").asLong()).isEqualTo(1);
    assertThat(removal.at("/rows/1/first/gid").asLong()).isEqualTo(newest);
    long older = newest - 1;
    LiveGroup.CommandResult refused =
        group.backstay("point", "delete", "vol0", "--yes", "--gid", Long.toString(newest));
    assertThat(refused.exitCode()).as("rule L10").isEqualTo(4);
    group
        .backstay("point", "delete", "vol0", "--yes", "--gid", Long.toString(older))
        .successJson("point-delete");
    group
        .backstay("point", "undelete", "vol0", "--gid", Long.toString(older))
        .successJson("point-undelete");
    assertThat(points("vol0")).as("rule U13").isEqualTo(2);
    group
        .backstay("point", "delete", "vol0", "--yes", "--gid", Long.toString(older))
        .successJson("point-delete");
    JsonNode points = group.backstay("point", "list", "vol0").successJson("point-list");
    assertThat(points).hasSize(1);
    JsonNode last =
        group.backstay("point", "list", "vol0", "--last", "1").successJson("point-list");
    assertThat(last).isEqualTo(points);
    assertThat(
            group
                .backstay("restore", "vol0", "--gid", "99", "--to", directory + "/never.img")
                .exitCode())
        .isIn(6, 13);
  }

  /** Rule L10. */
  @Test
  @Order(9)
  void commandsThatNeedALogAreRefusedForAPlainVolume() {
    for (String line : List.of("snapshot take vol0", "snapshot enable vol0 --gid 1", "kick vol0")) {
      LiveGroup.CommandResult refused = group.backstay(line.split(" "));
      assertThat(refused.exitCode()).as(line).isEqualTo(4);
      assertThat(refused.error().path("code").asText()).as(line).isEqualTo("needs-log");
    }
  }

  /** One command is enough for "each hour, keep 14 days", also for a volume that is added later. */
  @Test
  @Order(9)
  void aPolicyCoversVolumesThatAreAddedLater() throws Exception {
    String add = "policy add disks --volumes disk* --every 1h --keep 14d,12m";
    group.backstay(add.split(" ")).successJson("schedule-change");
    assertThat(group.backstay(add.split(" ")).exitCode()).as("it exists").isEqualTo(4);
    // Pause them, or they would start runs if the test ran on the hour.
    for (String schedule : List.of("disks", "disks-keep"))
      group.backstay("schedule", "pause", schedule).successJson("schedule-change");
    Path disk = directory.resolve("disk1.img");
    Files.write(disk, new byte[1 << 20]);
    group
        .backstay("volume", "add", "disk1", "--kind", "plain", "--device", disk.toString())
        .successJson("volume-add");
    JsonNode policy = group.backstay("policy", "list").successJson("policy-list").path(0);
    assertThat(policy.path("covers").path(0).asText()).isEqualTo("disk1");
    assertThat(policy.path("keep").asText()).isEqualTo("14 days, 12 months");

    group.backstay("schedule", "trigger", "disks").successJson("schedule-change");
    Await.until("its first backup is a full one", () -> points("disk1") == 1);
    JsonNode planned =
        group.backstay("retention", "apply", "disk1", "--dry-run").successJson("removal");
    assertThat(planned.path("kept").asLong()).isEqualTo(1);
    group.backstay("retention", "apply", "disk1").successJson("retention-apply");

    group.backstay("policy", "remove", "disks").successJson("schedule-change");
    assertThat(group.backstay("policy", "list").successJson("policy-list")).isEmpty();
    assertThat(group.backstay("policy", "remove", "disks").exitCode()).isEqualTo(6);
    assertThat(group.backstay("retention", "apply", "disk1").exitCode())
        .as("no policy any more")
        .isEqualTo(4);

    // Rule G4: a volume's own policy needs no second command, and gets only one schedule.
    for (String days : List.of("14", "7")) {
      JsonNode set =
          group
              .backstay("retention", "set", "disk1", "--keep-daily", days)
              .successJson("retention-set");
      assertThat(set.at("/retention/schedule").asText()).isEqualTo("retain-a0");
      assertThat(set.at("/retention/formerUntil").isTextual()).isTrue();
      assertThat(set.at("/preview/kept").asLong()).isEqualTo(1);
      assertThat(set.path("firstRun").isTextual()).isTrue();
    }
    assertThat(
            group
                .backstay("schedule", "list")
                .successJson("schedule-list")
                .at("/0/next")
                .isTextual())
        .as("Temporal has accepted the schedule")
        .isTrue();
    group.backstay("schedule", "remove", "retain-a0").successJson("schedule-change");
    assertThat(group.backstay("schedule", "list").successJson("schedule-list")).isEmpty();
    group.backstay("retention", "set", "disk1", "--keep-all").successJson("retention-set");
    group.backstay("volume", "delete", "disk1", "--yes").successJson("volume-delete");
  }

  /** Rule G9. */
  @Test
  @Order(9)
  void oneCommandAddsManyVolumesAndCanBeRepeated() throws Exception {
    Path disk = Files.write(directory.resolve("many1.img"), new byte[1 << 20]);
    String add =
        "volume add --kind plain --devices %s %s %s"
            .formatted(source, disk, directory.resolve("absent"));

    var answer = group.backstay(add.split(" "));

    assertThat(answer.exitCode()).isEqualTo(3);
    JsonNode result = answer.validatedJson("volume-add-several");
    assertThat(result.at("/existing/0").asText()).isEqualTo("vol0");
    assertThat(result.at("/added/0/volume").asText()).isEqualTo("many1");
    assertThat(result.at("/failed/0/error/code").asText()).isEqualTo("not-found");
    group.backstay("volume", "delete", "many1", "--yes").successJson("volume-delete");
  }

  /** Rule V7: a later volume with the same name does not inherit the hooks. */
  @Test
  @Order(9)
  void backupHooksAreRemovedWithTheirVolume() throws Exception {
    Path disk = Files.write(directory.resolve("db.img"), new byte[1 << 20]);
    String[] add = ("volume add db --kind plain --device " + disk).split(" ");
    group.backstay(add).successJson("volume-add");
    JsonNode set = group.backstay("volume", "set", "db", "--before-cut", "true").json();
    assertThat(set.path("beforeCut").asText()).isEqualTo("true");
    JsonNode both = group.runChecked("volume", "set", "db", "--after-cut", "sync");
    assertThat(both.path("beforeCut").asText()).as("unchanged").isEqualTo("true");
    assertThat(both.path("afterCut").asText()).isEqualTo("sync");
    assertThat(group.runChecked("volume", "show", "db", "--hooks")).isEqualTo(both);
    assertThat(group.runChecked("volume", "set", "db", "--remove-hooks").fieldNames())
        .toIterable()
        .containsOnly("volume", "device");
    group.runChecked("volume", "set", "db", "--before-cut", "true");
    group.backstay("volume", "delete", "db", "--yes").successJson("volume-delete");
    group.backstay(add).successJson("volume-add");
    JsonNode later = group.backstay("volume", "show", "db", "--hooks").successJson("volume-hooks");
    assertThat(later.has("beforeCut")).isFalse();
    group.backstay("volume", "delete", "db", "--yes").successJson("volume-delete");
  }

  /** Rule U2: a compromised worker cannot make servers use other files. */
  @Test
  @Order(9)
  void aNewPathGivenInTemporalWaitsForAnOperator() throws Exception {
    Path file = directory.resolve("strange.img");
    writeRandom(file);
    startInTemporal(
        new AddVolumeWorkflow.Input("strange", VolumeKind.PLAIN, file.toString(), null, null));
    Await.until("it waits", () -> show("add-volume/strange").contains("run approve add"));
    group.backstay("run", "approve", "add-volume/strange").successJson("run-approve");
    group.backstay("run", "wait", "add-volume/strange").successJson("volume-add");
    group.backstay("volume", "delete", "strange", "--yes").successJson("volume-delete");

    Path elsewhere = directory.resolve("elsewhere.img");
    RunInput<?> restore =
        new RestoreWorkflow.Input(
            "vol0", null, null, null, null, elsewhere.toString(), null, null, null, null);
    startInTemporal(restore);
    String id = restore.workflowId();
    Await.until("it waits", () -> show(id).contains("backstay run approve " + id));
    assertThat(elsewhere).doesNotExist();
    group.backstay("run", "approve", id).successJson("run-approve");
    group.backstay("run", "wait", id).successJson("restore");
    assertThat(elsewhere).hasSize(SIZE_BYTES);
    Files.delete(elsewhere);
  }

  private String show(String run) {
    return group.backstay("run", "show", run).successJson("run-show").toString();
  }

  /** Starts a run as the web UI does, without an approval. */
  private void startInTemporal(RunInput<?> input) throws Exception {
    try (GroupConnection connection = new GroupConnection(group.layout(), Env.system())) {
      connection.runClient(GroupConfigFile.read(group.layout())).start(input);
    }
  }

  private int points(String volume) {
    return group.backstay("point", "list", volume).json().size();
  }

  @Test
  @Order(9)
  void runsAreListed() {
    JsonNode runs = group.backstay("run", "list", "--volume", "vol0").successJson("run-list");
    assertThat(runs.size()).isGreaterThan(5);
    assertThat(runs.path(0).path("source").asText()).isEqualTo("temporal");
  }

  @Test
  @Order(10)
  void serversReportTheirOperationsWithoutTemporal() throws Exception {
    group.kill("supervisor");
    group.kill("temporal");
    LiveGroup.CommandResult list = group.backstay("run", "list", "--volume", "vol0");
    assertThat(list.exitCode()).as("that is not all").isEqualTo(3);
    JsonNode runs = list.validatedJson("run-list");
    assertThat(runs).as("rule F4").isNotEmpty();
    assertThat(runs).allSatisfy(run -> assertThat(run.path("source").asText()).isEqualTo("ledger"));
    assertThat(group.backstay("backup", "full", "vol0").exitCode()).isEqualTo(8);
    group.up();
  }

  @Test
  @Order(11)
  void deletingAVolumeNeedsApproval() throws Exception {
    assertThat(group.backstay("volume", "delete", "vol0").exitCode()).as("rule K5").isEqualTo(12);
    assertThat(group.backstay("run", "approve", "delete-volume/vol0").exitCode())
        .as("nothing waits")
        .isEqualTo(6);
    startInTemporal(new DeleteVolumeWorkflow.Input("vol0", null, null));
    Await.until(
        "it waits for an operator (rule U3)",
        () -> show("delete-volume/vol0").contains("backstay run approve delete-volume/vol0"));
    assertThat(points("vol0")).isPositive();
    assertThat(group.backstay("run", "approve", "delete-volume/vol0").exitCode()).isEqualTo(12);
    group.backstay("run", "approve", "delete-volume/vol0", "--yes").successJson("run-approve");
    group.backstay("run", "wait", "delete-volume/vol0").successJson("volume-delete");
    assertThat(group.backstay("volume", "list").successJson("volume-list")).isEmpty();
    assertThat(source).exists();
  }

  /** Rule U13. */
  @Test
  @Order(12)
  void aVolumeDeletedByMistakeCanBeRecovered() throws Exception {
    JsonNode kept =
        group.backstay("volume", "list", "--deleted").successJson("volume-list-deleted").path(0);
    assertThat(kept.path("volume").asText()).isEqualTo("vol0");
    assertThat(group.status().path("deleted").path(0)).isEqualTo(kept);
    String copy = kept.path("copy").asText();
    Path elsewhere = directory.resolve("elsewhere.img");
    group.backstay("restore", copy, "--to", elsewhere.toString()).successJson("restore");
    assertThat(Files.mismatch(source, elsewhere)).isEqualTo(-1);
    assertThat(group.backstay("volume", "delete", copy, "--yes").exitCode())
        .as("not for good on the same day")
        .isEqualTo(7);

    JsonNode back = group.backstay("volume", "undelete", "vol0").successJson("volume-undelete");
    assertThat(back.has("error")).as("%s", back).isFalse();
    assertThat(points("vol0")).isPositive();
    group.backstay("backup", "hash", "vol0").successJson("backup-hash");
    assertThat(group.backstay("volume", "undelete", "vol0").exitCode())
        .as("nothing is left")
        .isEqualTo(6);
  }

  @Test
  @Order(14)
  void aBackupIsFullOnlyIfTheVolumeHasNoPoint() throws IOException {
    for (String volume : List.of("auto0", "auto1")) {
      Path disk = Files.write(directory.resolve(volume + ".img"), new byte[1 << 20]);
      group.runChecked("volume", "add", volume, "--kind", "plain", "--device", disk.toString());
    }

    assertThat(group.runChecked("backup", "auto0").path("workflowId").asText())
        .isEqualTo("full-backup/auto0");
    assertThat(group.runChecked("backup", "auto0").path("workflowId").asText())
        .isEqualTo("hash-backup/auto0");
    assertThat(group.backstay("backup", "auto*").successJson("backup-several").path("done"))
        .hasSize(2);

    for (String volume : List.of("auto0", "auto1"))
      assertThat(group.runChecked("run", "list", "--volume", volume).findValuesAsText("type"))
          .containsOnlyOnce("FullBackup");
  }

  /** Compiles and runs the program in the manual's section on the Java API. */
  @Test
  @Order(13)
  void theExampleOfTheJavaApiRuns() throws Exception {
    String manual =
        Files.readString(Path.of(System.getProperty("backstay.root"), "docs/scripting.md"));
    Path program = directory.resolve("Backup.java");
    Files.writeString(program, manual.split("```java\n")[1].split("```")[0]);
    Path disk = Files.write(directory.resolve("api.img"), new byte[1 << 20]);
    group.runChecked("volume", "add", "api", "--kind", "plain", "--device", disk.toString());
    Path out = directory.resolve("api.out");

    Process java =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin/java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty(
                    "surefire.test.class.path", System.getProperty("java.class.path")),
                program.toString(),
                group.directory().toString(),
                "api")
            .redirectErrorStream(true)
            .redirectOutput(out.toFile())
            .start();

    int exit = java.waitFor();
    assertThat(Files.readString(out)).contains("gid 0: 1048576 bytes read", "api: full backups");
    assertThat(exit).isZero();
  }
}
