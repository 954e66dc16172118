package io.backstay.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.device.ProgramRunner;
import io.backstay.e2e.TestHypervisors;
import io.backstay.fake.Prerequisites;
import io.backstay.model.VmDisk;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.CannotFreezeException;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.Env;
import io.backstay.platform.FrozenDisk;
import io.backstay.platform.FrozenDisk.Consistency;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Rule V7, with QEMU's guest agent in a Linux guest that continuously writes to an ext4 file
 * system. While the file system is frozen, the guest writes nothing.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("vm")
class GuestAgentIT {
  private static final int MIB = 1 << 20;
  private static final int POLLS_MAX = 1200;

  private final ProgramRunner tools = new ProgramRunner(System.getenv("PATH"));
  private Path directory;
  private TestVm host;
  private String disk;

  @BeforeAll
  void start(@TempDir Path given) throws Exception {
    directory = given;
    Prerequisites.requirePrograms("apt-get", "cpio", "mkfs.ext4", "e2fsck");
    Path guest = TestHypervisors.buildGuest();
    host = TestVm.start(Files.createDirectory(directory.resolve("vm")));
    host.switchOff();
    tools.run("mkfs.ext4", "-q", image().toString(), "64M");
    tools.run("truncate", "-s", "256M", directory.resolve("busy.img").toString());
    Path description = Files.writeString(directory.resolve("linux.xml"), description(guest));
    host.virsh("define", description.toString());
    host.virsh("start", "linux");
    disk = new VmDisk(host.virsh("domuuid", "linux"), "vda").pseudoPath();
    awaitWrites();
    for (int poll = 0; !tools(host).succeeds("virsh", "domfsthaw", "linux"); poll++)
      pause(poll, "the agent does not answer");
  }

  @AfterAll
  void stop() throws Exception {
    if (host != null) host.close();
  }

  private String description(Path guest) {
    return """
    <domain type='qemu'><name>linux</name><memory unit='MiB'>160</memory>
      <os><type arch='x86_64' machine='pc'>hvm</type>
        <kernel>%1$s/vmlinuz</kernel><initrd>%1$s/initramfs.gz</initrd>
        <cmdline>console=ttyS0 quiet panic=-1</cmdline></os>
      <features><acpi/></features>
      <devices>
        <disk type='file' device='disk'><driver name='qemu' type='raw'/>
          <source file='%2$s'/><target dev='vda' bus='virtio'/></disk>
        <disk type='file' device='disk'><driver name='qemu' type='raw'/>
          <source file='%4$s'/><target dev='vdb' bus='virtio'/></disk>
        <channel type='unix'><target type='virtio' name='org.qemu.guest_agent.0'/></channel>
        <serial type='file'><source path='%3$s'/></serial>
        <memballoon model='none'/>
      </devices>
    </domain>
    """
        .formatted(guest, image(), console(), directory.resolve("busy.img"));
  }

  private Path image() {
    return directory.resolve("linux.img");
  }

  private Path console() {
    return directory.resolve("console");
  }

  private static ProgramRunner tools(TestVm host) {
    return new ProgramRunner(host.path());
  }

  private static void pause(int poll, String wrong) throws InterruptedException {
    assertThat(poll).as(wrong).isLessThan(POLLS_MAX);
    Env.system().sleep(Duration.ofMillis(100));
  }

  /** Waits for new writes, which show that the guest is not frozen. */
  private void awaitWrites() throws IOException, InterruptedException {
    long before = Files.exists(console()) ? written() : 0;
    for (int poll = 0; !Files.exists(console()) || written() < before + 3; poll++)
      pause(poll, "the guest does not write");
  }

  private long written() throws IOException {
    return Files.readString(console(), StandardCharsets.ISO_8859_1)
        .lines()
        .filter(line -> line.startsWith("written"))
        .count();
  }

  private FrozenDisk freeze() throws IOException {
    return TestVm.devices(host.path(), directory).freeze(disk, List.of(disk)).orElseThrow();
  }

  /** On the disk in use, the journal of the file system would have to be replayed. */
  @Test
  void theFileSystemIsConsistentAtTheMomentOfTheBackup() throws Exception {
    assertThat(tools.run("dumpe2fs", "-h", image().toString())).contains("needs_recovery");
    FrozenDisk frozen = freeze();
    awaitWrites();
    Path copy = directory.resolve("copy");
    try (BlockDevice device = frozen.device()) {
      byte[] all = new byte[(int) device.sizeBytes()];
      for (int at = 0; at < all.length; at += MIB) device.read(at, ByteBuffer.wrap(all, at, MIB));
      Files.write(copy, all);
    }
    assertThat(frozen.consistencyAfterRead()).isEqualTo(Consistency.COMPLETE);
    frozen.onPointCommitted();
    assertThat(tools.run("dumpe2fs", "-h", copy.toString())).doesNotContain("needs_recovery");
    assertThat(tools.succeeds("e2fsck", "-fn", copy.toString())).isTrue();
  }

  @Test
  void aGuestThatDoesNotAnswerAtFirstIsThawedLater() throws Exception {
    Path tries = directory.resolve("tries");
    Path refuses =
        host.installVirshHook(
            "domfsthaw", "echo >>" + tries, "[ $(wc -l <%s) -gt 2 ] || exit 1".formatted(tries));
    FrozenDisk frozen = freeze();
    awaitWrites();
    assertThat(Files.readAllLines(tries)).hasSizeGreaterThan(2);
    assertThat(frozen.consistencyAfterRead()).isEqualTo(Consistency.COMPLETE);
    frozen.onAbandoned();
    Files.delete(refuses);
  }

  /** The server is killed between freeze and thaw. */
  @Test
  void theGuestIsThawedIfTheServerDies() throws Exception {
    Path reached = directory.resolve("reached");
    Path go = directory.resolve("go");
    Path wait =
        host.installVirshHook(
            "backup-begin",
            "echo >" + reached,
            "until [ -e %s ]; do sleep 0.1; done".formatted(go));
    Process server =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin/java").toString(),
                "-cp",
                System.getProperty(
                    "surefire.test.class.path", System.getProperty("java.class.path")),
                Server.class.getName(),
                host.path(),
                directory.toString(),
                disk)
            .inheritIO()
            .start();
    for (int poll = 0; !Files.exists(reached); poll++) pause(poll, "no backup begins");
    server.destroyForcibly().waitFor();
    Files.delete(wait);
    Files.createFile(go);
    awaitWrites();
    FrozenDisk next = freeze();
    assertThat(next.consistencyAfterRead()).isEqualTo(Consistency.COMPLETE);
    next.onAbandoned();
    assertThat(host.leftoverFiles()).isEmpty();
  }

  /** Rule V11. The guest overwrites a disk of 256 MiB without pause, and the backup never reads. */
  @ParameterizedTest
  @CsvSource({
    "1g,   64, false, it reached its limit",
    "200m,   , false, the file system has no more room",
    "400m,   , true,  the file system"
  })
  void aGuestThatOutrunsItsScratchSpaceNoticesNothing(
      String space, Long limitMib, boolean isFilled, String reason, @TempDir Path server)
      throws Exception {
    Path scratch = Files.createDirectory(server.resolve("scratch"));
    assertTrue(
        tools.succeeds(
            "mount", "-t", "tmpfs", "-o", "mode=700,size=" + space, "tmpfs", scratch.toString()),
        "root");
    try {
      String uuid = host.virsh("domuuid", "linux");
      var backupSelection =
          new VmSettingsStore.BackupSelection(
              "linux",
              true,
              Set.of(),
              List.of(),
              Optional.of(scratch.toString()),
              Optional.ofNullable(limitMib).map(mib -> mib << 20));
      new VmSettingsStore(server.resolve("vms"))
          .update(all -> all.choices().put(uuid, backupSelection));
      String busy = new VmDisk(uuid, "vdb").pseudoPath();
      DeviceProvider devices = TestVm.devices(host.path(), server);

      host.virsh(
          "qemu-monitor-command",
          "linux",
          "--hmp",
          "qemu-io -d /machine/peripheral/virtio-disk1/virtio-backend \"write -P 7 0 256M\"");

      assertThat(devices.freeze(busy, List.of(busy))).isPresent();
      if (isFilled) tools.succeeds("sh", "-c", "cat /dev/zero >" + scratch.resolve("filler"));

      assertThat(inGuest("dd if=/dev/zero of=/dev/vdb bs=4M count=64 oflag=direct")).isZero();
      assertThat(host.virsh("domblkerror", "linux")).doesNotContain("vdb");
      assertThatThrownBy(() -> devices.freeze(busy, List.of(busy)))
          .isInstanceOf(CannotFreezeException.class)
          .hasMessageContaining(reason);
      var shortage = new VmSettingsStore(server.resolve("vms")).get().shortages().get(uuid);
      assertThat(shortage.failures()).isOne();
      assertThat(shortage.neededBytes()).isBetween(256L * MIB, 1024L * MIB);
      for (int poll = 0; scratch.toFile().list().length > (isFilled ? 1 : 0); poll++)
        pause(poll, "the scratch file stays");
    } finally {
      tools.run("umount", "--lazy", scratch.toString());
    }
  }

  /** Runs a BusyBox command, and returns its exit code. Fails if the guest is paused meanwhile. */
  private int inGuest(String command) throws IOException, InterruptedException {
    JsonNode started =
        agent("guest-exec", Map.of("path", "/bin/busybox", "arg", command.split(" ")));
    for (int poll = 0; ; poll++) {
      JsonNode status = agent("guest-exec-status", Map.of("pid", started.path("pid").asInt()));
      if (status.path("exited").asBoolean()) return status.path("exitcode").asInt(-1);
      pause(poll, "the guest does not finish");
    }
  }

  private JsonNode agent(String command, Map<String, ?> arguments)
      throws IOException, InterruptedException {
    String request =
        Cbor.jsonMapper().writeValueAsString(Map.of("execute", command, "arguments", arguments));
    return Cbor.jsonMapper()
        .readTree(host.virsh("qemu-agent-command", "linux", "--timeout", "60", request))
        .path("return");
  }

  /** A server that starts a backup. */
  static final class Server {
    private Server() {}

    public static void main(String[] arguments) throws IOException {
      TestVm.devices(arguments[0], Path.of(arguments[1]))
          .freeze(arguments[2], List.of(arguments[2]));
    }
  }
}
