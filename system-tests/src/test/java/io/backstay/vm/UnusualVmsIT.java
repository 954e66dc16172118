package io.backstay.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.client.GroupClient;
import io.backstay.client.run.CompletedRun;
import io.backstay.client.run.RunAwaiter;
import io.backstay.client.run.RunHandle;
import io.backstay.client.status.Overview;
import io.backstay.client.vm.AddVmRequest;
import io.backstay.device.ProgramRunner;
import io.backstay.fake.Await;
import io.backstay.fake.Prerequisites;
import io.backstay.fake.SchemaValidator;
import io.backstay.host.LocalGroup;
import io.backstay.model.BackstayException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.UUID;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * VMs configured as on real hosts, with a real libvirt (rules V6, V8 and V9). They have no guest.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("vm")
class UnusualVmsIT {
  private static final String VDA = "/machine/peripheral/virtio-disk0/virtio-backend";

  private final ProgramRunner programRunner = new ProgramRunner(System.getenv("PATH"));
  private Path directory;
  private TestVm host;
  private VmGroup group;

  @BeforeAll
  void start(@TempDir Path given) throws Exception {
    Prerequisites.requireTemporal();
    directory = given;
    host = TestVm.start(Files.createDirectory(directory.resolve("vm")));
    host.switchOff();
    group = VmGroup.up(directory, host);
  }

  @AfterAll
  void stop() throws Exception {
    if (group != null) group.close();
    if (host != null) host.close();
  }

  @Test
  void anInPlaceRestoreKeepsOtherDisksAndThePassword() throws Exception {
    define(
        "part",
        disk(image("part-a", 1), "vda")
            + disk(image("part-b", 2), "vdb")
            + "<graphics type='vnc' listen='127.0.0.1' passwd='example'/>");
    group.runForked("vm", "add", "part", "--disk", "vda", "--schedule", "1d");
    Path overlay = directory.resolve("part-b.snap");
    host.virsh(
        "snapshot-create-as",
        "part",
        "--disk-only",
        "--no-metadata",
        "--diskspec",
        "vda,snapshot=no",
        "--diskspec",
        "vdb,file=" + overlay);

    JsonNode restored = restore("part", "--in-place");

    assertThat(source("part", "vdb")).isEqualTo(overlay);
    assertThat(source("part", "vda")).hasSameBinaryContentAs(directory.resolve("part-a"));
    assertThat(restored.path("warnings").toString()).contains("vdb is not backed up");
    assertThat(host.virsh("dumpxml", "part", "--security-info")).contains("passwd='example'");
    assertThat(Path.of(restored.path("former").asText())).content().contains("passwd='example'");
  }

  @Test
  void anUnsupportedDiskIsRefusedBeforeAnyDiskIsAdded() throws Exception {
    Path odd = Files.write(directory.resolve("odd-b"), new byte[1_000_001]);
    define("odd", disk(image("odd-a", 21), "vda") + disk(odd, "vdb"));

    assertThat(group.runExpectingError("vm", "add", "odd"))
        .contains("disk vdb of VM odd is 1000001 bytes");
    assertThat(group.runForked("volume", "list").toString()).doesNotContain("odd-vda");
  }

  @Test
  void aDetachedDiskKeepsItsPointsAndIsNotAProblem() throws Exception {
    Path detached = image("less-b", 23);
    define("less", disk(image("less-a", 22), "vda") + disk(detached, "vdb"));
    group.runForked("vm", "add", "less", "--schedule", "1d");
    group.runForked("vm", "add", "less", "--schedule", "1d"); // Repeating it is harmless.
    Instant before = group.points("less-vdb").lastKey();
    host.virsh("detach-disk", "less", "vdb", "--config");

    JsonNode backup = group.runForked("backup", "hash", "vm:less");

    assertThat(backup.path("nothingToDo").toString()).contains("less-vdb");
    assertThat(group.runForked("volume", "show", "less-vdb").findValuesAsText("state"))
        .contains("DETACHED");
    assertThat(group.backstay("check", "less-vdb", "--warning", "1s").exitCode()).isZero();
    assertThat(restore("less", "--as", "less2").path("disks").fieldNames())
        .toIterable()
        .containsExactly("vda");
    restore("less", "--as", "less3", "--at", before.toString());
    assertThat(source("less3", "vdb")).hasSameBinaryContentAs(detached);
  }

  @Test
  void vmsWithSimilarNamesAreNeverConfused() throws Exception {
    Path first = image("dotted", 3);
    Path second = image("dashed", 4);
    define("db.1", disk(first, "vda"));
    define("db-1", disk(second, "vda"));
    group.runForked("vm", "add", "db.1", "--schedule", "1d");
    assertThat(group.runExpectingError("vm", "restore", "db-1", "--in-place"))
        .contains("not-found");
    group.runForked("vm", "add", "db-1", "--schedule", "1d");
    host.virsh("undefine", "db-1");

    restore("db-1", "--in-place");

    assertThat(source("db.1", "vda")).isEqualTo(first);
    assertThat(source("db-1", "vda")).isNotEqualTo(second).hasSameBinaryContentAs(second);
    host.virsh("domrename", "db.1", "other");
    assertThat(group.runExpectingError("vm", "restore", "db.1", "--in-place"))
        .contains("now named other");
  }

  @Test
  void aHotPluggedDiskIsPartOfTheNewestMoment() throws Exception {
    Path system = image("plug-a", 5);
    Path plugged = image("plug-b", 6);
    define("plug", disk(system, "vda"));
    host.virsh("start", "plug", "--paused");
    group.runForked("vm", "add", "plug", "--schedule", "1d");
    host.virsh("attach-disk", "plug", plugged.toString(), "vdb");
    host.virsh(
        "qemu-monitor-command",
        "plug",
        "--hmp",
        "qemu-io -d %s \"write -P 7 0 1M\"".formatted(VDA));
    group.runForked("backup", "hash", "vm:plug");
    host.virsh("destroy", "plug");

    restore("plug", "--as", "plug2");

    assertThat(source("plug2", "vda")).hasSameBinaryContentAs(system);
    assertThat(source("plug2", "vdb")).hasSameBinaryContentAs(plugged);
    host.virsh("start", "plug2", "--paused");
  }

  @ParameterizedTest
  @ValueSource(strings = {"raw", "qcow2"})
  void anEncryptedDiskIsRestoredAsTheGuestSawIt(String format) throws Exception {
    String name = "luks-" + format;
    Path plain = image(name + ".plain", 7);
    Path word = Files.writeString(directory.resolve("word"), "testword");
    Path encrypted = directory.resolve(name);
    programRunner.run(
        "qemu-img",
        "convert",
        "--object",
        "secret,id=s,file=" + word,
        "-O",
        format.equals("raw") ? "luks" : format,
        "-o",
        format.equals("raw")
            ? "key-secret=s,iter-time=10"
            : "encrypt.format=luks,encrypt.key-secret=s,encrypt.iter-time=10",
        plain.toString(),
        encrypted.toString());
    String secret = UUID.nameUUIDFromBytes(name.getBytes(StandardCharsets.UTF_8)).toString();
    host.virsh(
        "secret-define",
        file("<secret ephemeral='yes' private='no'><uuid>%s</uuid></secret>".formatted(secret)));
    define(
        name,
        "<disk type='file'><driver type='%s'/><source file='%s'/><target dev='vda'/><encryption format='luks'><secret type='passphrase' uuid='%s'/></encryption></disk>"
            .formatted(format, encrypted, secret));
    assertThat(group.runExpectingError("vm", "add", name))
        .as("the secret has no value")
        .contains("unsupported");
    host.virsh("secret-set-value", secret, "--file", word.toString(), "--plain");

    JsonNode added = group.runForked("vm", "add", name, "--schedule", "1d");
    restore(name, "--as", name + "2", "--format", "raw");

    assertThat(added.path("warnings").toString()).contains("vda is encrypted, but its backups");
    assertThat(source(name + "2", "vda")).hasSameBinaryContentAs(plain);
    host.virsh("start", name + "2", "--paused");
  }

  @Test
  void aMissingFileAffectsOnlyItsOwnDisk() throws Exception {
    Path iso = image("install.iso", 8);
    Path data = image("iso-b", 9);
    define(
        "iso",
        disk(image("iso-a", 10), "vda")
            + disk(data, "vdb")
            + "<disk type='file' device='cdrom'><source file='%s'/><target dev='hda'/></disk>"
                .formatted(iso));
    group.runForked("vm", "add", "iso");
    Files.delete(iso);
    group.runForked("backup", "full", "iso-*");
    Files.delete(data);

    JsonNode listed = group.runForked("vm", "list");

    assertThat(SchemaValidator.of("vm-list").violations(listed)).isEmpty();
    assertThat(listed.findValuesAsText("problem"))
        .anyMatch(problem -> problem.contains("vdb of VM iso"));
    assertThat(group.runExpectingError("backup", "hash", "iso-vdb"))
        .contains("cannot open disk vdb of VM iso");
    group.runForked("backup", "hash", "iso-vda");
    assertThat(group.runExpectingError("doctor", "iso-definition"))
        .contains("vm-incomplete", "iso-b is missing", "install.iso is not backed up");
  }

  @Test
  void aMissingBackingFileFailsTheBackupWithAReason() throws Exception {
    Path base = image("base", 11);
    define("chain", qcow2Disk(overlay("overlay", base), "vda", ""));
    group.runForked("vm", "add", "chain");
    Files.delete(base);

    assertThat(group.runExpectingError("backup", "full", "chain-vda"))
        .contains("cannot open disk vda of VM chain");
    assertThat(group.runExpectingError("doctor", "chain-definition"))
        .contains("vm-incomplete", "its last backup failed");
  }

  @Test
  void aRestoredVmKeepsItsDiskFormatsAndAutostart() throws Exception {
    Path plain = image("kind-a.plain", 31);
    Path qcow2 = directory.resolve("kind-a");
    programRunner.run("qemu-img", "convert", "-O", "qcow2", plain.toString(), qcow2.toString());
    Path raw = image("kind-b", 32);
    define("kind", qcow2Disk(qcow2, "vda", "") + disk(raw, "vdb"));
    host.virsh("autostart", "kind");
    group.runForked("vm", "add", "kind", "--schedule", "1d");
    host.virsh("undefine", "kind");

    restore("kind", "--in-place");
    restore("kind", "--as", "kind2", "--format", "raw");

    assertThat(plain).hasBinaryContent(host.readRaw(source("kind", "vda")));
    assertThat(source("kind", "vdb")).hasSameBinaryContentAs(raw);
    assertThat(source("kind2", "vda")).hasSameBinaryContentAs(plain);
    assertThat(host.virsh("list", "--all", "--autostart", "--name").strip()).isEqualTo("kind");
  }

  @Test
  void aDiskIsRestoredOnlyToAnEmptyBlockDevice() throws Exception {
    Assumptions.assumeTrue(Files.isWritable(Path.of("/dev/loop-control")), "loop devices");
    Path original = image("block-a", 33);
    define("block", disk(original, "vda"));
    group.runForked("vm", "add", "block", "--schedule", "1d");
    Path backing = Files.write(directory.resolve("loop"), new byte[4 << 20]);
    String device = programRunner.run("losetup", "--find", "--show", backing.toString()).strip();
    try {
      restore("block", "--as", "block2", "--device", "vda=" + device);

      assertThat(source("block2", "vda")).hasToString(device);
      assertThat(backing).hasSameBinaryContentAs(original);
      assertThat(
              group.runExpectingError(
                  "vm", "restore", "block", "--as", "block3", "--device", "vda=" + device))
          .contains("it contains data");
    } finally {
      programRunner.run("losetup", "--detach", device);
    }
  }

  @Test
  void aDiskInAStoragePoolIsBackedUpWhileItsVmIsOff() throws Exception {
    Path pool = Files.createDirectory(directory.resolve("pool"));
    Path volume = image(pool.resolve("a"), 34);
    host.virsh("pool-create-as", "images", "dir", "--target", pool.toString());
    define(
        "pooled",
        "<disk type='volume'><driver type='raw'/><source pool='images' volume='a'/><target dev='vda'/></disk>");

    group.runForked("vm", "add", "pooled", "--schedule", "1d");
    restore("pooled", "--as", "pooled2");

    assertThat(source("pooled2", "vda")).hasSameBinaryContentAs(volume);
  }

  /**
   * Rule U5. The guest has written a qcow2 header, which names a file of the host, to a raw disk.
   */
  @Test
  void theFormatOfABackingFileIsNeverGuessed() throws Exception {
    Path secret = image("secret", 35);
    Path base = overlay("guess-base", secret);
    programRunner.run("truncate", "-s", "4M", base.toString());
    Path top = overlay("guess-top", base);
    // qemu-img before 6.1 did not require the header extension with the backing file's format.
    String header = Files.readString(top, StandardCharsets.ISO_8859_1);
    Files.writeString(top, header.replace("\u00e2y*\u00ca", "none"), StandardCharsets.ISO_8859_1);
    define(
        "guess",
        qcow2Disk(
            top,
            "vda",
            "<backingStore type='file'><format type='raw'/><source file='%s'/><backingStore/></backingStore>"
                .formatted(base)));
    define("unnamed", qcow2Disk(top, "vda", ""));

    group.runForked("vm", "add", "guess", "--schedule", "1d");
    restore("guess", "--as", "guess2", "--format", "raw");

    assertThat(source("guess2", "vda")).hasSameBinaryContentAs(base);
    host.virsh("undefine", "guess");
    assertThat(group.runExpectingError("vm", "add", "unnamed", "--schedule", "1d"))
        .contains("guessing it is unsafe");
  }

  @Test
  void aDiskIsDurableOnceARestoreWithStartHasSucceeded() throws Exception {
    Path original = image("soon-a", 36);
    define("soon", disk(original, "vda"));
    group.runForked("vm", "add", "soon", "--schedule", "1d");

    restore("soon", "--as", "soon2", "--start");
    host.killQemu("soon2");

    assertThat(original).hasBinaryContent(host.readRaw(source("soon2", "vda")));
  }

  @Test
  void aGuestThatNeedsItsBackupIsPausedWhileTheStorageServerIsDown() throws Throwable {
    String withOwnPolicy =
        disk(image("early-b", 40), "vdb")
            .replace("<source", "<driver error_policy='enospace'/><source");
    define("early", disk(image("early-a", 39), "vda") + withOwnPolicy);
    group.runForked("vm", "add", "early", "--schedule", "1d");
    Path noCopy = host.installVirshHook("blockpull", "exit 1");
    String to = directory.toString();
    group.runForked("vm", "restore", "early", "--as", "early2", "--start", "--to", to, "--detach");
    Await.until("the start", () -> host.isActive("early2") && state("early2").contains("running"));

    group.withoutRestarts(() -> {
      group.kill("s0");
      host.virsh("reset", "early2"); // The firmware reads the boot sector.
      Await.until("the pause", () -> state("early2").equals("paused (I/O error)"));
    });
    Await.until("the guest to resume", () -> state("early2").contains("running"));
    Await.until("the warning", () -> group.processes().logs().contains("resumed early2"));
    Files.delete(noCopy);
    group.runForked("run", "wait", "restore-vm/early/s0/early2");

    assertThat(state("early2")).contains("running");
    assertThat(host.virsh("dumpxml", "early2", "--inactive"))
        .containsOnlyOnce("error_policy")
        .contains("error_policy='enospace'");
    host.virsh("destroy", "early2");
  }

  private String state(String vm) {
    try {
      return host.virsh("domstate", "--reason", vm).strip();
    } catch (IOException | InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void addingAVmFailsIfItsStorageServerDiesMeanwhile() throws Throwable {
    define("dies", disk(image("dies-a", 37), "vda"));
    var addition =
        new AddVmRequest(
            Optional.of("dies"),
            Optional.empty(),
            List.of(),
            List.of(),
            List.of(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty());
    RunAwaiter killing =
        new RunAwaiter() {
          @Override
          public <R> CompletedRun<R> follow(RunHandle<R> run)
              throws BackstayException, IOException, InterruptedException {
            CompletedRun<R> completed = run.await();
            group.kill("s0");
            return completed;
          }
        };

    try (LocalGroup local = group.local()) {
      group.withoutRestarts(() -> {
        assertThatThrownBy(() -> local.client().vms().addToBackup(addition, killing, _ -> {}))
            .hasMessageContaining("s0 stopped responding");
        assertThat(group.runExpectingError("vm", "add", "dies"))
            .contains("cannot tell whether the virtual machine 'dies' exists");
      });
    }

    Await.until("s0 is back", () -> group.isUp("s0"));
    group.runForked("vm", "add", "dies", "--schedule", "1d");
    assertThat(group.points("dies-vda")).hasSize(1);
  }

  @Test
  void theOverviewShowsTheSizeOfTheDisksWithoutTheDefinition() throws Exception {
    define("sized", disk(image("sized-a", 38), "vda"));
    group.runForked("vm", "add", "sized", "--schedule", "1d");

    try (LocalGroup local = group.local()) {
      GroupClient client = local.client();
      Overview overview =
          Overview.of(
              client.status().report(),
              Optional.of(client.connection().serverRpc().fetchCatalog()),
              List.of());

      assertThat(overview.rows())
          .filteredOn(row -> row.name().equals("sized"))
          .extracting(Overview.Row::sizeBytes)
          .containsExactly(4L << 20);
    }
  }

  private Path overlay(String name, Path base) throws Exception {
    Path overlay = directory.resolve(name);
    programRunner.run(
        "qemu-img",
        "create",
        "-q",
        "-f",
        "qcow2",
        "-F",
        "raw",
        "-b",
        base.toString(),
        overlay.toString());
    return overlay;
  }

  private static String qcow2Disk(Path file, String target, String backing) {
    return disk(file, target)
        .replace("<source", "<driver type='qcow2'/><source")
        .replace("<target", backing + "<target");
  }

  private JsonNode restore(String... arguments) throws Exception {
    List<String> line = new ArrayList<>(List.of("vm", "restore", "--to", directory.toString()));
    line.addAll(List.of(arguments));
    JsonNode restored = group.runForked(line.toArray(String[]::new));
    assertThat(SchemaValidator.of("vm-restore").violations(restored)).isEmpty();
    return restored;
  }

  private Path source(String vm, String target) throws Exception {
    return Path.of(
        VirtualMachine.parse(host.virsh("dumpxml", vm))
            .disk(target)
            .orElseThrow()
            .source()
            .orElseThrow());
  }

  private Path image(String name, int seed) throws IOException {
    return image(directory.resolve(name), seed);
  }

  static Path image(Path file, int seed) throws IOException {
    byte[] content = new byte[4 << 20];
    new Random(seed).nextBytes(content);
    return Files.write(file, content);
  }

  static String disk(Path file, String target) {
    return "<disk type='file'><source file='%s'/><target dev='%s'/></disk>".formatted(file, target);
  }

  private void define(String name, String devices) throws Exception {
    host.define(name, "", devices);
  }

  private String file(String xml) throws IOException {
    return Files.writeString(directory.resolve("new.xml"), xml).toString();
  }
}
