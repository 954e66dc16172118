package io.backstay.vm;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.device.LinuxDeviceProvider;
import io.backstay.device.ProgramRunner;
import io.backstay.fake.Prerequisites;
import io.backstay.host.supervisor.ProcessIdentity;
import io.backstay.host.supervisor.ProcessTable;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.Env;
import io.backstay.vm.VirtualMachine.Disk;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * A virtual machine "web" with two disks and its own libvirt. The boot sector is its entire system:
 * it writes 4 KiB blocks forever, alternating between the disks. Write number n fills its block
 * with n, at a position derived from n, and starts when the previous write has completed. Copies of
 * the disks therefore show a single moment if and only if they contain exactly the writes up to
 * some N. The guest stops writing after an error.
 */
final class TestVm implements AutoCloseable {
  /**
   * <pre>
   *   xor ax,ax; mov ds,ax; mov es,ax; mov ss,ax; mov sp,0x7c00; cld
   *   mov eax,[0x7df8]; mov [0x7000],eax                   the number before the first one
   * again:
   *   inc dword [0x7000]; mov eax,[0x7000]                 n
   *   mov di,0x8000; mov cx,1024; rep stosd                the block
   *   imul ebx,eax,0x9e3779b1; shr ebx,21; shl ebx,3       its position
   *   add ebx,2048; mov [0x7018],ebx; xor ebx,ebx; mov [0x701c],ebx
   *   mov dword [0x7010],0x80010; mov dword [0x7014],0x8000
   *   and al,1; or al,0x80; mov dl,al                      its disk
   *   mov si,0x7010; mov ax,0x4300; int 0x13; jc error
   *   test byte [0x7000],7; jnz again; sti; hlt; jmp again  yield the CPU
   * error:
   *   hlt; jmp error
   * </pre>
   */
  private static final String SYSTEM =
      "31c08ed88ec08ed0bc007cfc66a1f87d66a3007066ff06007066a10070bf0080b9000466f3ab6669d8b179379e66c1"
          + "eb1566c1e3036681c30008000066891e18706631db66891e1c7066c70610701000080066c706147000800000"
          + "24010c8088c2be1070b80043cd13720bf60600700775a2fbf4eb9ef4ebfd";

  static final String MESSAGE = "Welcome to web.\n";

  /** Offset in the first sector. */
  private static final int NUMBER_BEFORE = 504;

  /** Gap between the write numbers of two boots, so that each number belongs to only one boot. */
  private static final int STARTS_APART = 1 << 14;

  private static final int MIB = 1 << 20;
  private static final int DISK_BYTES = 32 * MIB;
  private static final int BLOCK_BYTES = 4096;

  /** Number of write positions on each disk, starting at 1 MiB. */
  private static final int BLOCKS = 2048;

  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);
  private static final int POLLS_MAX = 900;

  /**
   * The disk contents when the VM booted. A consistent copy contains these plus the later writes.
   *
   * @param before number of the last write before the boot
   */
  private record BootState(int before, int[][] blocks) {
    int[][] blocksAfter(int last) {
      int[][] expected = {blocks[0].clone(), blocks[1].clone()};
      for (int n = before + 1; n <= last; n++) expected[n & 1][n * 0x9e3779b1 >>> 21] = n;
      return expected;
    }
  }

  private final Path directory;
  private final List<BootState> starts = new ArrayList<>();
  private Process daemon;
  private int files;
  private final ProgramRunner programRunner;
  private final byte[] content = new byte[4 * MIB];

  private TestVm(Path directory) {
    this.directory = directory;
    this.programRunner = new ProgramRunner(path());
    new Random(5).nextBytes(content);
  }

  /** Fails the test if the programs are missing. */
  static TestVm start(Path directory) throws Exception {
    ProgramRunner programRunner = new ProgramRunner(System.getenv("PATH"));
    Prerequisites.requirePrograms("libvirtd", "virsh", "qemu-system-x86_64", "qemu-img", "unshare");
    TestVm vm = new TestVm(directory);
    try {
      vm.begin(programRunner);
      return vm;
    } catch (Exception | AssertionError e) {
      vm.close();
      throw e;
    }
  }

  private void begin(ProgramRunner system) throws Exception {
    Path wrapper = Files.createDirectories(directory.resolve("bin")).resolve("virsh");
    Files.writeString(
        wrapper,
        "#!/bin/sh\n[ ! -e \"$0-$1\" ] || . \"$0-$1\"\nexec %s -c 'qemu:///session?socket=%s' \"$@\"\n"
            .formatted(system.resolveExecutable("virsh"), at("libvirt/libvirt-sock")));
    Files.setPosixFilePermissions(wrapper, PosixFilePermissions.fromString("rwxr-xr-x"));
    // libvirt refuses to migrate a guest between daemons with the same UUID.
    Files.writeString(
        Files.createDirectories(at("libvirt")).resolve("libvirtd.conf"),
        "host_uuid = \"%s\"%n"
            .formatted(
                UUID.nameUUIDFromBytes(directory.toString().getBytes(StandardCharsets.UTF_8))));
    startLibvirt();
    Files.createDirectories(at("second"));
    disk(at("first.raw"));
    disk(at("second/disk"));
    addPartition(at("second/disk"));
    programRunner.run(
        "qemu-img", "convert", "-O", "qcow2", at("first.raw").toString(), at("first").toString());
    Path description = at("web.xml");
    Files.writeString(description, description());
    virsh("define", description.toString());
    switchOn();
  }

  /** Root would get the host's system libvirt, so this runs in a user namespace as another user. */
  private void startLibvirt() throws IOException, InterruptedException {
    List<String> command = new ArrayList<>();
    if (System.getProperty("user.name").equals("root"))
      command.addAll(List.of("unshare", "--user", "--map-user=1000", "--map-group=1000"));
    command.add(programRunner.resolveExecutable("libvirtd"));
    ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
    for (String variable : List.of("RUNTIME_DIR", "CONFIG_HOME", "CACHE_HOME", "DATA_HOME"))
      builder.environment().put("XDG_" + variable, directory.toString());
    daemon = builder.redirectOutput(Redirect.appendTo(at("libvirtd.log").toFile())).start();
    while (!programRunner.succeeds("virsh", "version")) {
      assertThat(daemon.isAlive()).as("libvirtd: see %s", directory).isTrue();
      Env.system().sleep(POLL_INTERVAL);
    }
  }

  void killLibvirt() throws IOException, InterruptedException {
    daemon.destroyForcibly().waitFor();
    startLibvirt();
    // If libvirt 9.0 is killed while it starts a backup, it leaves a status file that it cannot
    // parse. After its restart, it lists the VM as shut off, although QEMU is still running.
    if (vm().isRunning()) return;
    killQemu();
    switchOn();
  }

  VirtualMachine vm() throws IOException, InterruptedException {
    return VirtualMachine.parse(virsh("dumpxml", "web"));
  }

  /** Like a power failure: QEMU may lose data that it has not written yet. */
  void switchOff() throws IOException, InterruptedException {
    virsh("destroy", "web");
  }

  void killQemu() throws IOException, InterruptedException {
    killQemu("web");
  }

  void killQemu(String name) throws IOException, InterruptedException {
    List<String> arguments = List.of(virsh("domuuid", name), "-blockdev");
    for (ProcessIdentity qemu : ProcessTable.ofThisHost().findByArguments(arguments))
      ProcessHandle.of(qemu.pid()).ifPresent(ProcessHandle::destroyForcibly);
    while (isActive(name) || !ProcessTable.ofThisHost().findByArguments(arguments).isEmpty())
      Env.system().sleep(POLL_INTERVAL);
  }

  /** From now on, the first disk is a new file layered on top of the previous one. */
  void snapshot() throws IOException, InterruptedException {
    virsh(
        "snapshot-create-as",
        "web",
        "--disk-only",
        "--no-metadata",
        "--diskspec",
        "vda,file=" + newFile(),
        "--diskspec",
        "vdb,snapshot=no");
  }

  /** Moves the first disk to another file while the VM is running. */
  void move() throws IOException, InterruptedException {
    virsh(
        "blockcopy",
        "web",
        "vda",
        "--dest",
        newFile(),
        "--format",
        "qcow2",
        "--transient-job",
        "--wait",
        "--pivot");
  }

  /**
   * Moves the running guest and its definition to another libvirt, which must not have a VM "web".
   */
  void migrateTo(TestVm other) throws IOException, InterruptedException {
    virsh(
        "migrate",
        "web",
        "qemu+unix:///session?socket=" + other.at("libvirt/libvirt-sock"),
        "--migrateuri",
        "tcp://127.0.0.1",
        "--live",
        "--unsafe",
        "--persistent",
        "--undefinesource");
  }

  private String newFile() {
    return at("first-" + ++files).toString();
  }

  void switchOn() throws IOException, InterruptedException {
    List<byte[]> disks = disks();
    int before = starts.isEmpty() ? 0 : starts.getLast().before();
    if (!starts.isEmpty())
      before =
          Math.max(before, Math.max(newest(disks.get(0)), newest(disks.get(1)))) + STARTS_APART;
    starts.add(new BootState(before, new int[][] {blocks(disks.get(0)), blocks(disks.get(1))}));
    byte[] sector = Arrays.copyOf(HexFormat.of().parseHex(SYSTEM), 512);
    ByteBuffer.wrap(sector).order(ByteOrder.LITTLE_ENDIAN).putInt(NUMBER_BEFORE, before);
    sector[510] = 0x55;
    sector[511] = (byte) 0xaa;
    Files.write(at("sector"), sector);
    Disk first = vm().disks().getFirst();
    programRunner.run(
        "qemu-io",
        "-f",
        first.format(),
        "-c",
        "write -s %s 0 512".formatted(at("sector")),
        first.source().orElseThrow());
    virsh("start", "web");
  }

  /** The disk contents, while the VM is off. */
  List<byte[]> disks() throws IOException, InterruptedException {
    List<byte[]> disks = new ArrayList<>();
    for (Disk disk : vm().disks()) {
      Path copy = at("copy");
      programRunner.run(
          "qemu-img",
          "convert",
          "-f",
          disk.format(),
          "-O",
          "raw",
          disk.source().orElseThrow(),
          copy.toString());
      disks.add(Files.readAllBytes(copy));
    }
    return disks;
  }

  /**
   * Replaces the disks while the VM is off, as if the host had been rolled back to an older copy.
   */
  void rollBackDisks(List<byte[]> disks) throws IOException, InterruptedException {
    for (Disk disk : vm().disks()) {
      byte[] old = disks.get(disk.target().equals("vda") ? 0 : 1);
      if (disk.format().equals("raw")) {
        // Without holes, so that the guest never needs new space there.
        try (FileChannel raw =
            FileChannel.open(Path.of(disk.source().orElseThrow()), StandardOpenOption.WRITE)) {
          raw.write(ByteBuffer.wrap(old));
        }
        continue;
      }
      Path copy = at("copy");
      Files.write(copy, old);
      programRunner.run(
          "qemu-img",
          "convert",
          "-n",
          "-f",
          "raw",
          "-O",
          disk.format(),
          copy.toString(),
          disk.source().orElseThrow());
    }
  }

  private Path at(String name) {
    return directory.resolve(name);
  }

  private void disk(Path path) throws IOException {
    try (FileChannel disk = FileChannel.open(Files.createFile(path), StandardOpenOption.WRITE)) {
      // The guest never needs new space there.
      disk.write(ByteBuffer.allocate(BLOCKS * BLOCK_BYTES), MIB);
      disk.write(ByteBuffer.wrap(content), 16 * MIB);
      disk.write(ByteBuffer.allocate(1), DISK_BYTES - 1);
    }
  }

  /**
   * The partition contains {@code /etc/motd} if the tools are installed. The guest never writes to
   * it.
   */
  private void addPartition(Path path) throws IOException, InterruptedException {
    if (!programRunner.isInstalled("mkfs.ext4")) return;
    Path root = at("root");
    Files.createDirectories(root.resolve("etc"));
    Files.writeString(root.resolve("etc/motd"), MESSAGE);
    programRunner.run("mkfs.ext4", "-q", "-d", root.toString(), at("partition").toString(), "11M");
    byte[] sector = new byte[512];
    ByteBuffer.wrap(sector)
        .order(ByteOrder.LITTLE_ENDIAN)
        .put(446 + 4, (byte) 0x83) // Linux
        .putInt(446 + 8, 20 * MIB / 512)
        .putInt(446 + 12, 11 * MIB / 512)
        .putShort(510, (short) 0xaa55);
    try (FileChannel disk = FileChannel.open(path, StandardOpenOption.WRITE)) {
      disk.write(ByteBuffer.wrap(sector), 0);
      disk.write(ByteBuffer.wrap(Files.readAllBytes(at("partition"))), 20 * MIB);
    }
  }

  private String description() {
    return """
    <domain type='qemu'><name>web</name><memory unit='MiB'>32</memory>
      <os><type arch='x86_64' machine='pc'>hvm</type></os>
      <devices>
        <disk type='file' device='disk'><driver name='qemu' type='qcow2'/>
          <source file='%1$s/first'/><target dev='vda' bus='virtio'/>
          <boot order='1'/></disk>
        <disk type='file' device='disk'><driver name='qemu' type='raw'/>
          <source file='%1$s/second/disk'/><target dev='vdb' bus='virtio'/>
          <boot order='2'/></disk>
        <memballoon model='none'/>
      </devices>
    </domain>
    """
        .formatted(directory);
  }

  /**
   * Defines another VM, which has no guest.
   *
   * @param firmware more elements of {@code os}
   */
  void define(String name, String firmware, String devices)
      throws IOException, InterruptedException {
    String xml =
        """
        <domain type='qemu'><name>%s</name><memory unit='MiB'>32</memory>
          <os><type arch='x86_64' machine='pc'>hvm</type>%s</os><features><acpi/></features>
          <devices>%s</devices>
        </domain>
        """;
    virsh(
        "define",
        Files.writeString(at("new.xml"), xml.formatted(name, firmware, devices)).toString());
  }

  Path directory() {
    return directory;
  }

  /** A PATH whose {@code virsh} connects to this libvirt. */
  String path() {
    return directory.resolve("bin") + ":" + System.getenv("PATH");
  }

  /**
   * Installs shell lines that run before each such {@code virsh} command, until the returned file
   * is deleted.
   */
  Path installVirshHook(String command, String... lines) throws IOException {
    return Files.writeString(at("bin/virsh-" + command), String.join("\n", lines) + "\n");
  }

  String virsh(String... arguments) throws IOException, InterruptedException {
    return programRunner.run("virsh", arguments);
  }

  /** Whether a VM is running or paused. */
  boolean isActive(String name) {
    try {
      return virsh("list", "--name").lines().anyMatch(name::equals);
    } catch (IOException | InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  /** Number of the guest's requests that have failed since it was switched on. */
  long errors() throws IOException, InterruptedException {
    JsonNode disks =
        Cbor.jsonMapper()
            .readTree(virsh("qemu-monitor-command", "web", "{\"execute\": \"query-blockstats\"}"));
    long errors = 0;
    for (JsonNode disk : disks.path("return"))
      for (String kind : List.of("rd", "wr", "flush"))
        errors += disk.at("/stats/failed_%s_operations".formatted(kind)).asLong();
    return errors;
  }

  /** Whether QEMU has any node of a capture cycle. */
  boolean hasCycleNodes() {
    try {
      return virsh("qemu-monitor-command", "web", "{\"execute\": \"query-named-block-nodes\"}")
          .contains("\"node-name\":\"bs");
    } catch (IOException | InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  long libvirtPid() {
    return daemon.pid();
  }

  /** Waits until the guest has written this many more blocks; both disks then have new ones. */
  void awaitWrites(int more) throws IOException, InterruptedException {
    int before = Math.max(written(), starts.getLast().before());
    for (int poll = 0; written() < before + more; poll++) {
      assertThat(poll).as("the guest does not write").isLessThan(POLLS_MAX);
      Env.system().sleep(POLL_INTERVAL);
    }
  }

  /** The newest write on the second disk, whose file matches what the guest sees. */
  private int written() throws IOException {
    try (FileChannel disk = FileChannel.open(at("second/disk"))) {
      byte[] beginning = new byte[MIB + BLOCKS * BLOCK_BYTES];
      disk.read(ByteBuffer.wrap(beginning));
      int newest = 0;
      for (int block = 0; block < BLOCKS; block++)
        newest = Math.max(newest, number(beginning, block, 0));
      return newest;
    }
  }

  private static int number(byte[] disk, int block, int at) {
    return ByteBuffer.wrap(disk)
        .order(ByteOrder.LITTLE_ENDIAN)
        .getInt(MIB + block * BLOCK_BYTES + at);
  }

  /** The number in each block; -1 if a block contains several. */
  private static int[] blocks(byte[] disk) {
    int[] blocks = new int[BLOCKS];
    for (int block = 0; block < BLOCKS; block++) {
      blocks[block] = number(disk, block, 0);
      for (int at = 0; at < BLOCK_BYTES; at += Integer.BYTES)
        if (number(disk, block, at) != blocks[block]) blocks[block] = -1;
    }
    return blocks;
  }

  private static int newest(byte[] disk) {
    return Arrays.stream(blocks(disk)).max().orElseThrow();
  }

  /** The number of the last write that both copies have; fails unless they show the same moment. */
  long lastConsistentWrite(byte[] first, byte[] second) {
    for (byte[] copy : List.of(first, second)) {
      assertThat(copy).hasSizeGreaterThanOrEqualTo(DISK_BYTES);
      assertThat(Arrays.equals(copy, 16 * MIB, 20 * MIB, content, 0, content.length)).isTrue();
    }
    int last = Math.max(newest(first), newest(second));
    int[][] found = {blocks(first), blocks(second)};
    for (BootState bootState : starts.reversed())
      if (Arrays.deepEquals(found, bootState.blocksAfter(last))) return last;
    BootState likely =
        starts.reversed().stream()
            .filter(bootState -> bootState.before() < last)
            .findFirst()
            .orElseThrow();
    int[][] expected = likely.blocksAfter(last);
    for (int disk = 0; disk < 2; disk++)
      assertThat(found[disk])
          .as("disk %d after write %d, of the start at %d", disk, last, likely.before())
          .isEqualTo(expected[disk]);
    return last;
  }

  /** Requires a standalone qcow2 disk that contains the data which the guest never changes. */
  void assertStandaloneDisk(Path disk) throws IOException, InterruptedException {
    assertThat(programRunner.run("qemu-img", "info", disk.toString())).doesNotContain("backing");
    assertThat(Arrays.equals(readRaw(disk), 16 * MIB, 20 * MIB, content, 0, content.length))
        .isTrue();
  }

  /** What a guest sees in a qcow2 image. */
  byte[] readRaw(Path qcow2) throws IOException, InterruptedException {
    Path copy = at("copy");
    programRunner.run(
        "qemu-img", "convert", "-f", "qcow2", "-O", "raw", qcow2.toString(), copy.toString());
    return Files.readAllBytes(copy);
  }

  /** The files that Backstay left next to the disks. */
  List<String> leftoverFiles() throws IOException {
    try (Stream<Path> files = Files.walk(directory)) {
      return files
          .map(file -> file.getFileName().toString())
          .filter(name -> name.contains("backstay"))
          .toList();
    }
  }

  @Override
  public void close() throws Exception {
    if (Files.exists(at("bin/virsh")))
      for (String name : virsh("list", "--name").lines().toList())
        programRunner.succeeds("virsh", "destroy", name);
    if (daemon == null) return;
    daemon.destroy();
    daemon.waitFor();
  }

  /** The devices of a storage server that belongs to no group. */
  static DeviceProvider devices(String path, Path directory) {
    var server = new LibvirtVmHost.StorageServerContext("s0", directory, null, null);
    return new LibvirtVmHost(
            server, new LinuxDeviceProvider(Env.system()), new ProgramRunner(path), Env.system())
        .devices();
  }
}
