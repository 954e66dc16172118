package io.backstay.host.vm;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.device.LinuxDevices;
import io.backstay.device.Tools;
import io.backstay.host.hook.Hooks;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.FrozenDisk;
import io.backstay.seam.FrozenDisk.Consistency;
import io.backstay.seam.Time;
import io.backstay.twin.Extra;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/**
 * Rule V7, with QEMU's guest agent in a Linux guest that continuously writes to an ext4 file
 * system. While the file system is frozen, the guest writes nothing.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Extra
class GuestAgentTest {
  private static final int MIB = 1 << 20;
  private static final int LOOKS_MAX = 1200;

  private final Tools tools = new Tools(System.getenv("PATH"));
  private Path directory;
  private TestMachine host;
  private String disk;

  @BeforeAll
  void start(@TempDir Path given) throws Exception {
    directory = given;
    for (String tool : List.of("apt-get", "cpio", "mkfs.ext4", "e2fsck"))
      Assumptions.assumeTrue(tools.has(tool), tool);
    Path guest = Path.of(System.getProperty("user.home"), ".cache/backstay/guest");
    Path script = Path.of(System.getProperty("backstay.root", ".."), "deployment/guest");
    Assumptions.assumeTrue(
        tools.succeeds(script.toRealPath().toString(), guest.toString()), "no Linux for a guest");
    host = TestMachine.start(Files.createDirectory(directory.resolve("vm")));
    host.switchOff();
    tools.run("mkfs.ext4", "-q", image().toString(), "64M");
    Path description = Files.writeString(directory.resolve("linux.xml"), description(guest));
    host.virsh("define", description.toString());
    host.virsh("start", "linux");
    disk = new VmDisk(host.virsh("domuuid", "linux"), "vda").path();
    awaitWrites();
    for (int look = 0; !tools(host).succeeds("virsh", "domfsthaw", "linux"); look++)
      pause(look, "the agent does not answer");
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
        <channel type='unix'><target type='virtio' name='org.qemu.guest_agent.0'/></channel>
        <serial type='file'><source path='%3$s'/></serial>
        <memballoon model='none'/>
      </devices>
    </domain>
    """
        .formatted(guest, image(), console());
  }

  private Path image() {
    return directory.resolve("linux.img");
  }

  private Path console() {
    return directory.resolve("console");
  }

  private static Tools tools(TestMachine host) {
    return new Tools(host.path());
  }

  private static void pause(int look, String wrong) throws InterruptedException {
    assertThat(look).as(wrong).isLessThan(LOOKS_MAX);
    Time.system().sleep(Duration.ofMillis(100));
  }

  /** Waits for new writes, which show that the guest is not frozen. */
  private void awaitWrites() throws IOException, InterruptedException {
    long before = Files.exists(console()) ? written() : 0;
    for (int look = 0; !Files.exists(console()) || written() < before + 3; look++)
      pause(look, "the guest does not write");
  }

  private long written() throws IOException {
    return Files.readString(console(), StandardCharsets.ISO_8859_1)
        .lines()
        .filter(line -> line.startsWith("written"))
        .count();
  }

  private static VmDevices devices(String path, Path directory) {
    Tools tools = new Tools(path);
    return new VmDevices(
        new LinuxDevices(Time.system()), tools, Hooks.of(tools, directory), Time.system(), "one");
  }

  private FrozenDisk freeze() throws IOException {
    return devices(host.path(), directory).freeze(disk, List.of(disk)).orElseThrow();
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
    assertThat(frozen.consistency()).isEqualTo(Consistency.COMPLETE);
    frozen.committed();
    assertThat(tools.run("dumpe2fs", "-h", copy.toString())).doesNotContain("needs_recovery");
    assertThat(tools.succeeds("e2fsck", "-fn", copy.toString())).isTrue();
  }

  @Test
  void aGuestThatDoesNotAnswerAtFirstIsThawedLater() throws Exception {
    Path tries = directory.resolve("tries");
    Path refuses =
        host.before(
            "domfsthaw", "echo >>" + tries, "[ $(wc -l <%s) -gt 2 ] || exit 1".formatted(tries));
    FrozenDisk frozen = freeze();
    awaitWrites();
    assertThat(Files.readAllLines(tries)).hasSizeGreaterThan(2);
    assertThat(frozen.consistency()).isEqualTo(Consistency.COMPLETE);
    frozen.abandoned();
    Files.delete(refuses);
  }

  /** The server is killed between freeze and thaw. */
  @Test
  void theGuestIsThawedIfTheServerDies() throws Exception {
    Path reached = directory.resolve("reached");
    Path go = directory.resolve("go");
    Path wait =
        host.before(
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
    for (int look = 0; !Files.exists(reached); look++) pause(look, "no backup begins");
    server.destroyForcibly().waitFor();
    Files.delete(wait);
    Files.createFile(go);
    awaitWrites();
    FrozenDisk next = freeze();
    assertThat(next.consistency()).isEqualTo(Consistency.COMPLETE);
    next.abandoned();
    assertThat(host.leftFiles()).isEmpty();
  }

  /** A server that starts a backup. */
  static final class Server {
    private Server() {}

    public static void main(String[] arguments) throws IOException {
      devices(arguments[0], Path.of(arguments[1])).freeze(arguments[2], List.of(arguments[2]));
    }
  }
}
