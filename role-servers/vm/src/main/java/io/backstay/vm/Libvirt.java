package io.backstay.vm;

import com.fasterxml.jackson.core.json.JsonWriteFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.MappingIterator;
import io.backstay.device.ProgramRunner;
import io.backstay.model.VmDisk;
import io.backstay.platform.CannotFreezeException;
import io.backstay.platform.UnusablePathException;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Calls libvirt through {@code virsh}, because its Java library does not support backups. It
 * therefore connects to the libvirt instance that this user's {@code virsh} would use.
 */
public final class Libvirt {
  public static final String PROGRAM = "virsh";

  /** The Debian package that provides virsh. */
  public static final String PACKAGE = "libvirt-clients";

  private static final String NEXT = "=====";

  /** A call to a VM whose QEMU hangs would otherwise never return. */
  static final Duration TIMEOUT = Duration.ofMinutes(2);

  private static final Pattern QEMU_USER =
      Pattern.compile("<model>dac</model>[^+]*\\+(\\d+):\\+(\\d+)");
  private static final Pattern POSITION = Pattern.compile("\\bcur=(\\d+)");
  private static final Pattern HAS_READ = Pattern.compile("\\.rd\\.reqs=[1-9]");
  private static final Pattern NUMBER = Pattern.compile("\\d+");
  private static final Pattern VERSION = Pattern.compile("QEMU (\\d+)\\.");

  /** The line of {@code virsh domstats} for VIR_DOMAIN_SHUTOFF_SHUTDOWN. */
  private static final String SHUT_DOWN = "  state.reason=1";

  /** The line of {@code virsh domstats} for VIR_DOMAIN_PAUSED. */
  private static final String PAUSED = "  state.state=3";

  /** The line of {@code virsh domstats} for VIR_DOMAIN_PAUSED_IOERROR. */
  private static final String IO_ERROR = "  state.reason=5";

  private static final QemuCommand KEY_FILE =
      new QemuCommand("qom-get", Map.of("path", "/objects/masterKey0", "property", "file"));

  private final ProgramRunner tools;
  private volatile Optional<StateDirectories> stateDirectories = Optional.empty();

  private final Optional<VirshSession> session;

  /** Continuous backup describes the same VM every few seconds, and parsing is slow. */
  private volatile Optional<Map.Entry<String, VmDescription>> lastDescription = Optional.empty();

  public Libvirt(ProgramRunner programRunner) {
    this.tools = programRunner;
    this.session = Optional.empty();
  }

  /** Sends all commands through the session. Only for calls whose arguments need no quoting. */
  Libvirt(ProgramRunner programRunner, VirshSession session) {
    this.tools = programRunner;
    this.session = Optional.of(session);
  }

  ProgramRunner tools() {
    return tools;
  }

  /** The current definitions of all VMs. Needs two calls, however many VMs there are. */
  List<VmDefinition> listDefinitions() throws IOException {
    return runBatch(uuids().stream().map("dumpxml %s"::formatted).toList(), TIMEOUT).stream()
        .filter(xml -> !xml.isEmpty()) // undefined in the meantime
        .map(VmDefinition::new)
        .toList();
  }

  /** Runs the commands in one call. The output of a command that fails is empty. */
  private List<String> runBatch(List<String> commands, Duration timeout) throws IOException {
    if (commands.isEmpty()) return List.of();
    // The last command fails if libvirt has gone away, so that this is not taken for a missing VM.
    String line =
        String.join(";echo %s;".formatted(NEXT), commands) + ";echo %s;hostname".formatted(NEXT);
    List<String> output =
        Stream.of(virsh(timeout, line).split("(?m)^" + NEXT + "$", -1)).map(String::strip).toList();
    if (output.size() != commands.size() + 1) throw new IOException("virsh omitted some answers");
    return output.subList(0, commands.size());
  }

  /** The sizes in bytes of those disks that libvirt can open. */
  Map<VmDisk, Long> diskSizes(List<VmDisk> disks, Duration timeout) throws IOException {
    List<String> output =
        runBatch(
            disks.stream()
                .map(disk -> "domblkinfo %s %s".formatted(disk.uuid(), disk.target()))
                .toList(),
            timeout);
    Map<VmDisk, Long> sizes = new HashMap<>();
    for (int i = 0; i < disks.size(); i++) {
      Matcher capacity = NUMBER.matcher(output.get(i));
      if (capacity.find()) sizes.put(disks.get(i), Long.parseLong(capacity.group()));
    }
    return sizes;
  }

  /** The names of all VMs by UUID. Needs only one call, however many VMs there are. */
  public Map<String, String> vmNames() throws IOException {
    Map<String, String> names = new TreeMap<>();
    for (String line : virsh("list", "--all", "--uuid", "--name").lines().toList()) {
      String[] words = line.strip().split("\\s+", 2);
      if (words.length == 2 && !words[1].startsWith(RehearsalBootMonitor.NAME))
        names.put(words[0], words[1]);
    }
    return names;
  }

  /** The definition of the VM as it runs now; empty if the host has no such VM. */
  Optional<VmDefinition> liveDefinition(String uuid) throws IOException {
    return ifVmExists(uuid, () -> new VmDefinition(virsh("dumpxml", uuid)));
  }

  /** Like {@link #persistentDefinition}, but empty if the host has no such VM. */
  Optional<VmDefinition> findPersistentDefinition(String uuid) throws IOException {
    return ifVmExists(uuid, () -> persistentDefinition(uuid));
  }

  /** Empty if the host has no such VM. */
  Optional<VirtualMachine> findVm(String uuid) throws IOException {
    return ifVmExists(uuid, () -> VirtualMachine.parse(virsh("dumpxml", uuid)));
  }

  /**
   * Everything a backup needs to know about a VM, fetched in one call.
   *
   * @param definition the definition for the VM's next start, but with its current disks
   * @param autostart whether the VM starts when its host boots
   */
  record VmDescription(
      VirtualMachine vm, VmDefinition current, VmDefinition definition, boolean autostart) {}

  /** Empty if the host has no such VM. */
  Optional<VmDescription> describe(String uuid) throws IOException {
    String line =
        "dumpxml %1$s;echo %2$s;list --all --autostart --uuid;echo %2$s;dumpxml %1$s --inactive --security-info"
            .formatted(uuid, NEXT);
    return ifVmExists(
        uuid,
        () -> {
          String text = virsh(line);
          var last = lastDescription.filter(entry -> entry.getKey().equals(text));
          if (last.isPresent()) return last.get().getValue();
          String[] output = text.split("(?m)^" + NEXT + "$");
          if (output.length != 3)
            throw new IOException("virsh returned no definition for VM " + uuid);
          VmDefinition next = new VmDefinition(output[2].strip());
          VmDefinition current = new VmDefinition(output[0]);
          var described =
              new VmDescription(
                  VirtualMachine.parse(output[0]),
                  current,
                  next.withDrivesOf(current),
                  output[1].contains(uuid));
          lastDescription = Optional.of(Map.entry(text, described));
          return described;
        });
  }

  private interface QueryAction<T> {
    T run() throws IOException;
  }

  /** Each {@code virsh} call is slow, so check whether the VM exists only after a failure. */
  private <T> Optional<T> ifVmExists(String uuid, QueryAction<T> query) throws IOException {
    try {
      return Optional.of(query.run());
    } catch (IOException e) {
      if (uuids().contains(uuid)) throw e;
      return Optional.empty();
    }
  }

  private List<String> uuids() throws IOException {
    return virsh("list", "--all", "--uuid").lines().filter(uuid -> !uuid.isBlank()).toList();
  }

  /**
   * The size of a disk in bytes, as the guest sees it. Each disk is queried separately, because
   * {@code domblkinfo --all} fails if any file is missing, even an old installation CD.
   *
   * @return empty if the host has no such VM, or the VM has no such disk
   * @throws UnusablePathException if libvirt responds but cannot open the disk
   */
  Optional<Long> diskSize(VmDisk disk) throws IOException {
    String output;
    try {
      output = virsh("domblkinfo", disk.uuid(), disk.target());
    } catch (IOException e) {
      Optional<VirtualMachine> vm = findVm(disk.uuid());
      if (vm.flatMap(virtualMachine -> virtualMachine.disk(disk.target())).isEmpty())
        return Optional.empty();
      output = retryDiskSize(vm.get(), disk);
    }
    Matcher capacity = NUMBER.matcher(output);
    if (!capacity.find())
      throw new IOException("virsh did not report the size of " + disk.pseudoPath());
    return Optional.of(Long.parseLong(capacity.group()));
  }

  /** Retries once, because the first attempt may have failed while libvirt was restarting. */
  private String retryDiskSize(VirtualMachine vm, VmDisk disk) throws IOException {
    try {
      return virsh("domblkinfo", disk.uuid(), disk.target());
    } catch (IOException e) {
      if (findVm(disk.uuid()).isEmpty()) throw e;
      // libvirt does not look up a pool's volume while the VM is off.
      VirtualMachine.Disk defined = vm.disk(disk.target()).orElseThrow();
      if (defined.poolVolume().isPresent() && !vm.isRunning())
        return Long.toString(sizeOfImage(vm, defined));
      throw new UnusablePathException(
          "libvirt cannot open disk %s of VM %s: %s"
              .formatted(disk.target(), vm.name(), e.getMessage()),
          e);
    }
  }

  private long sizeOfImage(VirtualMachine vm, VirtualMachine.Disk disk) throws IOException {
    try (BackingChain image = BackingChain.open(this, vm, disk)) {
      return image.sizeBytes();
    } catch (CannotFreezeException e) {
      throw new UnusablePathException(e.getMessage(), e);
    }
  }

  /** The file or block device of a disk; empty for a network disk. */
  Optional<String> diskPath(VirtualMachine.Disk disk) throws IOException {
    if (disk.poolVolume().isEmpty()) return disk.source();
    VirtualMachine.PoolVolume volume = disk.poolVolume().get();
    String path = virsh("vol-path", "--pool=" + volume.pool(), "--vol=" + volume.name());
    if (path.startsWith("/")) return Optional.of(path);
    throw new IOException("the pool %s is not on this host".formatted(volume.pool()));
  }

  /** Like {@link #diskPath}, but also empty if the disk's pool is not active. */
  Optional<String> diskPathIfKnown(VirtualMachine.Disk disk) {
    try {
      return diskPath(disk);
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  /**
   * The passphrase of an encrypted disk, in Base64.
   *
   * @throws CannotFreezeException if the secret is private or has no value
   */
  String passphrase(VirtualMachine vm, String secret) throws IOException {
    try {
      return virsh("secret-get-value", secret);
    } catch (IOException e) {
      if (findVm(vm.uuid()).isEmpty()) throw e;
      throw new CannotFreezeException(
          "libvirt will not reveal the secret for an encrypted disk of VM %s: %s"
              .formatted(vm.name(), e.getMessage()),
          "start the VM so that its QEMU can read the disk, or define the secret with"
              + " private='no'");
    }
  }

  /** Whether libvirt is migrating, saving, snapshotting or backing up a running VM. */
  boolean hasJob(String uuid) throws IOException {
    Matcher type = NUMBER.matcher(virsh("domjobinfo", uuid, "--rawstats"));
    return !type.find() || Long.parseLong(type.group()) != 0;
  }

  int qemuVersion() throws IOException {
    Matcher version = VERSION.matcher(virsh("version"));
    if (!version.find()) throw new IOException("libvirt did not report its QEMU version");
    return Integer.parseInt(version.group(1));
  }

  /**
   * A running VM's private directory. It holds libvirt's key, and QEMU may create sockets in it.
   */
  Path vmDirectory(String uuid) throws IOException {
    String key = sendQmp(uuid, KEY_FILE).getFirst().asText();
    // We create files in this directory as root, and a compromised QEMU could report any path.
    if (!key.matches(
        "/[^\\x00]*/domain-%s-[^/\\x00]*/master-key\\.aes"
            .formatted(Pattern.quote(virsh("domid", uuid).strip()))))
      throw new IOException("QEMU named a file outside the VM's directory as its key: " + key);
    return Path.of(key).getParent();
  }

  record QemuCommand(String execute, Map<String, ?> arguments) {
    static final QemuCommand DEVICES = new QemuCommand("query-block", Map.of());
    static final QemuCommand JOBS = new QemuCommand("query-jobs", Map.of());
    static final QemuCommand NODES =
        new QemuCommand("query-named-block-nodes", Map.of("flat", true));

    /** This command as a part of a transaction. */
    Map<String, ?> asAction() {
      return Map.of("type", execute, "data", arguments);
    }
  }

  List<JsonNode> sendQmp(String uuid, List<QemuCommand> commands) throws IOException {
    return sendQmp(uuid, commands.toArray(QemuCommand[]::new));
  }

  /**
   * Sends all the commands to QEMU, even if one fails. Batching saves slow {@code virsh} calls.
   *
   * @return the response to each command
   * @throws IOException with the first error
   */
  List<JsonNode> sendQmp(String uuid, QemuCommand... commands) throws IOException {
    if (commands.length == 0) return List.of(); // virsh would wait for input
    return parseResponses(virsh(line(uuid, commands)), commands);
  }

  /**
   * @param responses QEMU's responses to the commands, which were sent right after describing the
   *     VM
   */
  record DescriptionAndQmpReplies(VirtualMachine vm, List<JsonNode> responses) {}

  /** Like {@link #sendQmp}, but also describes the VM in the same call. */
  DescriptionAndQmpReplies describeAndSendQmp(String uuid, QemuCommand... commands)
      throws IOException {
    String[] output =
        virsh("dumpxml %s;echo %s;%s".formatted(uuid, NEXT, line(uuid, commands)))
            .split("\\R" + NEXT + "\\R", 2);
    if (output.length < 2) throw new IOException("virsh returned no definition for VM " + uuid);
    return new DescriptionAndQmpReplies(
        VirtualMachine.parse(output[0]), parseResponses(output[1], commands));
  }

  private static String line(String uuid, QemuCommand... commands) throws IOException {
    StringBuilder line = new StringBuilder();
    for (QemuCommand command : commands)
      line.append(
          "qemu-monitor-command %s '%s';"
              .formatted(
                  uuid,
                  Cbor.jsonMapper()
                      .writer()
                      .with(JsonWriteFeature.ESCAPE_NON_ASCII)
                      .writeValueAsString(command)
                      .replace("'", "\\u0027")));
    return line.toString();
  }

  private static List<JsonNode> parseResponses(String output, QemuCommand... commands)
      throws IOException {
    List<JsonNode> responses = new ArrayList<>();
    try (MappingIterator<JsonNode> all =
        Cbor.jsonMapper().readerFor(JsonNode.class).readValues(output)) {
      while (all.hasNext()) responses.add(all.next());
    }
    for (int i = 0; i < commands.length; i++)
      if (i >= responses.size() || !responses.get(i).has("return"))
        throw new IOException(
            "QEMU refuses %s: %s"
                .formatted(
                    commands[i].execute(),
                    i < responses.size()
                        ? responses.get(i).at("/error/desc").asText()
                        : "no answer"));
    return responses.stream().map(response -> response.path("return")).toList();
  }

  /** The definition for the VM's next start, including its display passwords. */
  VmDefinition persistentDefinition(String uuid) throws IOException {
    return new VmDefinition(virsh("dumpxml", uuid, "--inactive", "--security-info"));
  }

  /** Whether the guest shut itself down rather than being killed. */
  boolean wasShutDown(String uuid) throws IOException {
    return stateLines(uuid).contains(SHUT_DOWN);
  }

  private List<String> stateLines(String uuid) throws IOException {
    return virsh("domstats", "--state", uuid).lines().toList();
  }

  /** Whether the VM is persistent. libvirt forgets a transient VM as soon as it stops. */
  boolean isPersistent(String uuid) throws IOException {
    return virsh("list", "--all", "--persistent", "--uuid").lines().anyMatch(uuid::equals);
  }

  /** Whether the VM has saved memory, from which it resumes when started. */
  boolean hasSavedMemory(String uuid) throws IOException {
    return virsh("list", "--inactive", "--with-managed-save", "--uuid")
        .lines()
        .anyMatch(uuid::equals);
  }

  /** Creates a stopped virtual machine, or updates the one with the same UUID. */
  void define(VmDefinition definition) throws IOException {
    withFile("define", definition);
  }

  /** Starts a VM that libvirt forgets when it stops. */
  void startTransient(VmDefinition definition) throws IOException {
    withFile("create", definition);
  }

  private void withFile(String command, VmDefinition definition) throws IOException {
    Path file = Files.createTempFile("backstay-", ".xml");
    try {
      Files.writeString(file, definition.xml());
      virsh(command, file.toString());
    } finally {
      Files.delete(file);
    }
  }

  void start(String uuid) throws IOException {
    virsh("start", uuid);
  }

  void enableAutostart(String uuid) throws IOException {
    virsh("autostart", uuid);
  }

  /** Makes QEMU write what it has cached for a disk of a running VM. */
  void flush(String uuid, VirtualMachine.Disk disk) throws IOException {
    String command = "qemu-io libvirt-%s-format flush".formatted(disk.index().orElseThrow());
    sendQmp(uuid, new QemuCommand("human-monitor-command", Map.of("command-line", command)));
  }

  /** Starts the VM's QEMU, but not its guest. */
  void startPaused(String uuid) throws IOException {
    virsh("start", uuid, "--paused");
  }

  /** Whether the VM is paused, and its guest has not read anything since QEMU started. */
  boolean isPausedSinceStart(String uuid) throws IOException {
    String output = virsh("domstats", "--state", "--block", uuid);
    return output.lines().anyMatch(PAUSED::equals) && !HAS_READ.matcher(output).find();
  }

  /**
   * Resumes the VM if QEMU has paused it after an I/O error. QEMU then retries the request. Does
   * nothing if the host has no such VM.
   *
   * @return whether the VM was resumed
   */
  boolean resumeAfterIoError(String uuid) throws IOException {
    List<String> state = ifVmExists(uuid, () -> stateLines(uuid)).orElse(List.of());
    if (!state.contains(PAUSED) || !state.contains(IO_ERROR)) return false;
    virsh("resume", uuid);
    return true;
  }

  /** Switches the VM off, like a power failure. */
  void forcePowerOff(String uuid) throws IOException {
    virsh("destroy", uuid);
  }

  /** Undefines a VM that was never used. Its disks are kept. */
  void undefine(String uuid) throws IOException {
    virsh("undefine", uuid, "--nvram");
  }

  /** Begins to copy a disk's data from its backing file into its own file while the VM runs. */
  void startBlockPull(VmDisk disk) throws IOException {
    virsh("blockpull", disk.uuid(), disk.target());
  }

  /** The position of the disk's block job in bytes; empty if there is no job. */
  Optional<Long> blockPullPosition(VmDisk disk) throws IOException {
    Matcher position = POSITION.matcher(virsh("blockjob", disk.uuid(), disk.target(), "--raw"));
    return position.find() ? Optional.of(Long.parseLong(position.group(1))) : Optional.empty();
  }

  boolean isAgentResponding(String uuid) throws InterruptedIOException {
    return succeeds("qemu-agent-command", uuid, "--timeout", "2", "{\"execute\":\"guest-ping\"}");
  }

  void screenshot(String uuid, Path file) throws IOException {
    virsh("screenshot", uuid, file.toString());
  }

  boolean isResponding() throws InterruptedIOException {
    return succeeds("hostname");
  }

  /** The names of the virtual networks that are active. */
  List<String> networks() throws IOException {
    return virsh("net-list", "--name").lines().map(String::strip).toList();
  }

  /** Whether this host's QEMU has the machine type. libvirt runs the emulator to find out. */
  boolean supportsMachineType(String type, String emulator, String machineType)
      throws InterruptedIOException {
    return succeeds(
        "domcapabilities",
        "--virttype=" + type,
        "--emulatorbin=" + emulator,
        "--machine=" + machineType);
  }

  record QemuUser(int uid, int gid) {}

  /** The account of the QEMU processes; empty if they run as the user who owns the VMs. */
  Optional<QemuUser> qemuUser() throws IOException {
    Matcher user = QEMU_USER.matcher(virsh("capabilities"));
    return user.find()
        ? Optional.of(
            new QemuUser(Integer.parseInt(user.group(1)), Integer.parseInt(user.group(2))))
        : Optional.empty();
  }

  /**
   * The directories in which libvirt keeps the state of VMs. It has no command that names them.
   *
   * @param nvram holds NAME_VARS.fd, unless a definition names another file
   * @param tpm holds a directory for each UUID
   */
  record StateDirectories(Path nvram, Path tpm) {}

  StateDirectories stateDirectories() throws IOException {
    if (stateDirectories.isPresent()) return stateDirectories.get();
    Path system = Path.of("/var/lib/libvirt");
    Path session =
        Optional.ofNullable(System.getenv("XDG_CONFIG_HOME"))
            .map(Path::of)
            .orElse(Path.of(System.getProperty("user.home"), ".config"))
            .resolve("libvirt/qemu");
    stateDirectories =
        Optional.of(
            virsh("uri").contains("/system")
                ? new StateDirectories(system.resolve("qemu/nvram"), system.resolve("swtpm"))
                : new StateDirectories(session.resolve("nvram"), session.resolve("swtpm")));
    return stateDirectories.get();
  }

  private boolean succeeds(String... arguments) throws InterruptedIOException {
    try {
      virsh(arguments);
      return true;
    } catch (InterruptedIOException e) {
      throw e;
    } catch (IOException e) {
      return false;
    }
  }

  private String virsh(String... arguments) throws IOException {
    return virsh(TIMEOUT, arguments);
  }

  private String virsh(Duration timeout, String... arguments) throws IOException {
    if (session.isPresent()) return session.get().run(String.join(" ", arguments));
    Stream<String> limit =
        Stream.of("--verbose", timeout.toSeconds() + "s", tools.resolveExecutable(PROGRAM));
    return runProgram("timeout", Stream.concat(limit, Stream.of(arguments)).toArray(String[]::new));
  }

  String runProgram(String program, String... arguments) throws IOException {
    try {
      return tools.run(program, arguments);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while %s ran".formatted(program));
    }
  }
}
