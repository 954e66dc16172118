package io.backstay.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.device.ProgramRunner;
import io.backstay.fake.Await;
import io.backstay.fake.Prerequisites;
import io.backstay.model.ErrorCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/**
 * VMs that change, vanish and have more than disks, with a real libvirt (rules V11 to V14 and V17).
 * They have no guest.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("vm")
class ChangingVmsIT {
  private static final Path FIRMWARE = Path.of("/usr/share/OVMF/OVMF_CODE_4M.fd");

  private final ProgramRunner programRunner = new ProgramRunner(System.getenv("PATH"));
  private Path directory;
  private TestVm host;
  private VmGroup group;

  @BeforeAll
  void start(@TempDir Path given) throws Exception {
    Prerequisites.requireTemporal();
    directory = given;
    host = TestVm.start(Files.createDirectory(directory.resolve("vm")));
    remove("web");
    group = VmGroup.up(directory, host);
  }

  @AfterAll
  void stop() throws Exception {
    if (group != null) group.close();
    if (host != null) host.close();
  }

  /** Excludes them first, so that their absence is not a finding in other tests. */
  @AfterEach
  void undefineAll() throws Exception {
    for (String name : host.virsh("list", "--all", "--name").lines().toList()) {
      group.backstay("vm", "remove", name).successJson("vm-remove");
      remove(name);
    }
  }

  @Test
  void newRenamedAndRedefinedVmsAreFollowed() throws Exception {
    define("first", disk(image("first", 1)));
    group.backstay("vm", "add", "first").successJson("vm-add");
    Path later = image("later", 2);
    define("later", disk(later));
    Await.until("a finding", () -> group.findings().contains("vm-unprotected"));

    group.backstay("vm", "add", "--all").successJson("vm-add");
    define("newest", disk(image("newest", 3)));
    define("unwanted", disk(image("unwanted", 4)));
    group.backstay("vm", "remove", "unwanted").successJson("vm-remove");
    assertThat(backUp("vm:*")).contains("later-vda", "newest-vda").doesNotContain("unwanted");
    assertThat(group.findings()).doesNotContain("vm-unprotected");
    group.backstay("vm", "remove", "--all").successJson("vm-remove");

    host.virsh("domrename", "later", "renamed");
    backUp("vm:later");
    host.virsh("undefine", "renamed");
    define("renamed", disk(image("later", 5)));
    backUp("vm:later");
    assertThat(group.points("later-vda")).hasSize(3);
    host.virsh("undefine", "renamed");
    Await.until("a finding", () -> group.findings().contains("storage-lost"));
    assertThat(restore("renamed", "--in-place").at("/disks/vda").asText())
        .satisfies(file -> assertThat(Path.of(file)).hasSameBinaryContentAs(later));
    backUp("vm:later");
  }

  @Test
  void aConfigurationFileWithAllVmsCoversLaterVms() throws Exception {
    define("present", disk(image("present", 1)));
    String file =
        Files.writeString(directory.resolve("all.yaml"), "hosts:\n  n0: {allVms: true}\n")
            .toString();

    group.backstay("config", "apply", file).successJson("config-apply");
    define("future", disk(image("future", 2)));

    assertThat(backUp("vm:*")).contains("present-vda", "future-vda");
    group.backstay("config", "diff", file).successJson("config-diff");
    group.backstay("vm", "remove", "--all").successJson("vm-remove");
    assertThat(group.backstay("config", "diff", file).exitCode()).isEqualTo(10);
  }

  @Test
  void uefiVariablesTpmAndCdComeBackAfterAllFilesAreLost() throws Exception {
    assertTrue(Files.exists(FIRMWARE) && programRunner.isInstalled("swtpm"), "ovmf and swtpm");
    Path variables =
        Files.copy(FIRMWARE.resolveSibling("OVMF_VARS_4M.fd"), directory.resolve("vars"));
    Path seed = image("seed.iso", 6);
    Path installer = Files.write(directory.resolve("installer.iso"), new byte[17 << 20]);
    host.define(
        "uefi",
        "<loader readonly='yes' type='pflash'>%s</loader><nvram>%s</nvram>"
            .formatted(FIRMWARE, variables),
        disk(image("uefi", 7))
            + cd(seed, "hda")
            + cd(installer, "hdb")
            + "<tpm model='tpm-tis'><backend type='emulator' version='2.0'/></tpm>");
    host.virsh("start", "uefi", "--paused");
    Path tpm =
        host.directory()
            .resolve("libvirt/qemu/swtpm")
            .resolve(host.virsh("domuuid", "uefi"))
            .resolve("tpm2/tpm2-00.permall");
    JsonNode added = group.backstay("vm", "add", "uefi", "--schedule", "1d").successJson("vm-add");
    List<byte[]> before =
        List.of(Files.readAllBytes(variables), Files.readAllBytes(tpm), Files.readAllBytes(seed));
    assertThat(added.path("warnings"))
        .singleElement()
        .asString()
        .contains("installer.iso is not backed up");
    remove("uefi");
    for (Path file : List.of(variables, tpm, seed, installer)) Files.deleteIfExists(file);

    JsonNode restored = restore("uefi", "--in-place");

    VmDefinition definition = new VmDefinition(host.virsh("dumpxml", "uefi"));
    String nvram =
        VirtualMachine.elements(VirtualMachine.root(definition.xml()), "nvram")
            .getFirst()
            .getTextContent();
    assertThat(Path.of(nvram)).hasBinaryContent(before.get(0));
    assertThat(tpm).hasBinaryContent(before.get(1));
    assertThat(Path.of(definition.media().get("hda"))).hasBinaryContent(before.get(2));
    assertThat(restored.path("warnings").toString()).contains("removed from hdb");
    host.virsh("start", "uefi", "--paused");
  }

  @Test
  void missingNetworksAndHostPathsAreNamedBeforeAnythingIsCopied() throws Exception {
    Path log = directory.resolve("needy.log");
    String serial = "<serial type='file'><source path='%s'/></serial>".formatted(log);
    Path image = image("needy", 8);
    define("needy", disk(image) + serial);
    group.backstay("vm", "add", "needy", "--schedule", "1d").successJson("vm-add");
    Instant first = group.points("needy-vda").lastKey();
    host.virsh("attach-interface", "needy", "bridge", "nosuch0", "--config");
    backUp("vm:needy");
    remove("needy");
    Path to = Files.createDirectory(directory.resolve("to"));
    List<String> line =
        new ArrayList<>(List.of("vm", "restore", "needy", "--in-place", "--to", to.toString()));

    assertThat(group.runExpectingError(line.toArray(String[]::new))).contains("the bridge nosuch0");
    line.addAll(List.of("--at", first.toString()));
    assertThat(group.runExpectingError(line.toArray(String[]::new)))
        .contains("grant-required", log.toString());
    assertThat(to).isEmptyDirectory();

    restore("needy", "--in-place", "--at", first.toString(), "--yes");
    assertThat(host.virsh("dumpxml", "needy")).contains(log.toString());
  }

  @Test
  void aVmThatDoesNotStartIsRolledBack() throws Exception {
    define("stuck", disk(image("stuck", 9)));
    group.backstay("vm", "add", "stuck", "--schedule", "1d").successJson("vm-add");
    String before = host.virsh("dumpxml", "stuck");
    Path to = Files.createDirectory(directory.resolve("empty"));
    Path fails = host.installVirshHook("start", "echo no memory; exit 1");

    String error =
        group.runExpectingError(
            "vm", "restore", "stuck", "--in-place", "--start", "--to", to.toString());
    Files.delete(fails);

    assertThat(error).contains("could not be started", "no memory");
    assertThat(host.virsh("dumpxml", "stuck")).isEqualTo(before);
    assertThat(to).isEmptyDirectory();
  }

  @Test
  void aDrillWithoutAnAgentIsNeverASuccess() throws Exception {
    define("mute", disk(image("mute", 10)));
    group.backstay("vm", "add", "mute", "--schedule", "1d").successJson("vm-add");

    group.backstay(
        "schedule",
        "add",
        "boots",
        "--run",
        "drill-vm",
        "--volumes",
        "vm:mute",
        "--every",
        "3650d",
        "--timeout",
        "1s");
    group.backstay("schedule", "trigger", "boots");
    Await.until(
        "the drill",
        () -> group.backstay("vm", "list").successJson("vm-list").findValue("drill") != null);
    group.backstay("run", "wait", "vm-drill/mute");
    LiveGroup.CommandResult drill =
        group.backstay("drill", "restore", "--vm", "mute", "--timeout", "2s");

    assertThat(drill.exitCode()).isEqualTo(ErrorCode.NOT_CONFIRMED.exitCode());
    JsonNode last = group.backstay("vm", "list").successJson("vm-list").findValue("drill");
    assertThat(Path.of(last.path("screenshot").asText())).isNotEmptyFile();
    assertThat(host.virsh("list", "--all", "--name")).isEqualTo("mute");
    assertThat(directory).isDirectoryNotContaining("glob:**/.backstay-*");
  }

  @Test
  void repeatedShortagesOfScratchSpaceBecomeAFinding() throws Exception {
    Path image = image("tight", 11);
    programRunner.run("truncate", "-s", "1G", image.toString());
    define("tight", disk(image));
    host.virsh("start", "tight", "--paused");
    group.backstay("vm", "add", "tight", "--scratch-limit", "1M").successJson("vm-add");

    assertThat(group.runExpectingError("backup", "full", "tight-vda")).contains("scratch space");
    assertThat(group.findings()).doesNotContain("vm-scratch-full");
    group.runExpectingError("backup", "full", "tight-vda");
    assertThat(group.findings()).contains("vm-scratch-full");

    group
        .backstay("vm", "add", "tight", "--scratch-limit", "100M", "--schedule", "1d")
        .successJson("vm-add");
    assertThat(group.findings()).doesNotContain("vm-scratch-full");
  }

  @Test
  void aRestoreIsRefusedOnlyIfItsDataDoesNotFit() throws Exception {
    Path image = image("roomy", 12);
    programRunner.run("truncate", "-s", "1G", image.toString());
    define("roomy", disk(image));
    group.backstay("vm", "add", "roomy", "--schedule", "1d").successJson("vm-add");
    Path small = Files.createDirectory(directory.resolve("small"));
    assertTrue(
        programRunner.succeeds(
            "mount", "-t", "tmpfs", "-o", "size=3m,mode=700", "tmpfs", small.toString()),
        "root");
    try {
      String[] restore = {
        "vm", "restore", "roomy", "--as", "roomy2", "--to", small.toString(), "--dry-run"
      };
      assertThat(group.runExpectingError(restore)).contains("too little free space");
      programRunner.run("mount", "-o", "remount,size=8m", small.toString());
      group.backstay(restore).successJson("vm-restore-dry-run");
    } finally {
      programRunner.run("umount", small.toString());
    }
  }

  private String backUp(String volumes) {
    return group
        .backstay("backup", "hash", volumes)
        .successJson("backup-several")
        .path("done")
        .toString();
  }

  private JsonNode restore(String... arguments) {
    Stream<String> first = Stream.of("vm", "restore", "--to", directory.toString());
    return group
        .backstay(Stream.concat(first, Stream.of(arguments)).toArray(String[]::new))
        .successJson("vm-restore");
  }

  private void remove(String name) throws Exception {
    if (host.isActive(name)) host.virsh("destroy", name);
    host.virsh("undefine", name, "--nvram");
  }

  private Path image(String name, int seed) throws IOException {
    return UnusualVmsIT.image(directory.resolve(name), seed);
  }

  private static String disk(Path file) {
    return UnusualVmsIT.disk(file, "vda");
  }

  private static String cd(Path file, String target) {
    return "<disk type='file' device='cdrom'><source file='%s'/><target dev='%s'/></disk>"
        .formatted(file, target);
  }

  private void define(String name, String devices) throws Exception {
    host.define(name, "", devices);
  }
}
