package io.backstay.vm;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.MappingIterator;
import io.backstay.command.Tools;
import io.backstay.seam.CannotFreezeException;
import io.backstay.seam.UnusablePathException;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Asks libvirt by its command {@code virsh}, since its Java library has no backups. It connects to
 * the same libvirt as {@code virsh} does for the same user.
 */
final class Libvirt {
  static final String PROGRAM = "virsh";

  /** Of Debian. */
  static final String PACKAGE = "libvirt-clients";

  /** A line between the answers to several commands. */
  private static final String NEXT = "=====";

  private static final Pattern NUMBER = Pattern.compile("\\d+");
  private static final Pattern VERSION = Pattern.compile("QEMU (\\d+)\\.");

  /** VIR_DOMAIN_SHUTOFF_SHUTDOWN, with the spaces before it. */
  private static final String SHUT_DOWN = "  state.reason=1";

  private static final QemuCommand KEY_FILE =
      new QemuCommand("qom-get", Map.of("path", "/objects/masterKey0", "property", "file"));

  private final Tools tools;

  Libvirt(Tools tools) {
    this.tools = tools;
  }

  Tools tools() {
    return tools;
  }

  /** All virtual machines of this host, running or not. */
  List<VirtualMachine> machines() throws IOException {
    List<VirtualMachine> machines = new ArrayList<>();
    for (String uuid : uuids()) machine(uuid).ifPresent(machines::add);
    return machines;
  }

  /** Empty where the host has no such machine. */
  Optional<VirtualMachine> machine(String uuid) throws IOException {
    return ifThere(uuid, () -> VirtualMachine.parse(virsh("dumpxml", uuid)));
  }

  /**
   * Everything that a backup needs to know, from one call.
   *
   * @param definition as it is when the machine starts the next time, but with the disks that it
   *     has now
   */
  record Described(VirtualMachine machine, Definition definition) {}

  /** Empty where the host has no such machine. */
  Optional<Described> describe(String uuid) throws IOException {
    String line =
        "dumpxml %1$s;echo %2$s;dumpxml %1$s --inactive --security-info".formatted(uuid, NEXT);
    return ifThere(
        uuid,
        () -> {
          String[] said = virsh(line).split("\\R" + NEXT + "\\R");
          if (said.length < 2) throw new IOException("virsh does not describe VM " + uuid);
          Definition next = new Definition(said[1].strip());
          return new Described(
              VirtualMachine.parse(said[0]), next.withTargetsOf(new Definition(said[0])));
        });
  }

  private interface Question<T> {
    T ask() throws IOException;
  }

  /** Each call of {@code virsh} takes time, so whether the machine exists is asked last. */
  private <T> Optional<T> ifThere(String uuid, Question<T> question) throws IOException {
    try {
      return Optional.of(question.ask());
    } catch (IOException e) {
      if (uuids().contains(uuid)) throw e;
      return Optional.empty();
    }
  }

  private List<String> uuids() throws IOException {
    return virsh("list", "--all", "--uuid").lines().filter(uuid -> !uuid.isBlank()).toList();
  }

  /**
   * The size of a disk in bytes, as the guest sees it. Each disk is asked for separately, because
   * {@code domblkinfo --all} fails if any file is missing, even an old installation CD.
   *
   * @return empty if the host has no such machine, or the machine no such disk
   * @throws UnusablePathException if libvirt answers, but cannot open the disk
   */
  Optional<Long> size(VmDisk disk) throws IOException {
    String said;
    try {
      said = virsh("domblkinfo", disk.uuid(), disk.target());
    } catch (IOException e) {
      Optional<VirtualMachine> machine = machine(disk.uuid());
      if (machine.flatMap(its -> its.disk(disk.target())).isEmpty()) return Optional.empty();
      said = sizeAgain(machine.get(), disk);
    }
    Matcher capacity = NUMBER.matcher(said);
    if (!capacity.find()) throw new IOException("virsh does not report the size of " + disk.path());
    return Optional.of(Long.parseLong(capacity.group()));
  }

  /** The first failure may have been a restart of libvirt, which has answered since. */
  private String sizeAgain(VirtualMachine machine, VmDisk disk) throws IOException {
    try {
      return virsh("domblkinfo", disk.uuid(), disk.target());
    } catch (IOException e) {
      if (machine(disk.uuid()).isEmpty()) throw e;
      throw new UnusablePathException(
          "libvirt cannot open %s of %s: %s"
              .formatted(disk.target(), machine.name(), e.getMessage()),
          e);
    }
  }

  /**
   * The passphrase of an encrypted disk, in Base64.
   *
   * @throws CannotFreezeException if the secret is private or has no value
   */
  String passphrase(VirtualMachine machine, String secret) throws IOException {
    try {
      return virsh("secret-get-value", secret);
    } catch (IOException e) {
      if (machine(machine.uuid()).isEmpty()) throw e;
      throw new CannotFreezeException(
          "libvirt does not reveal the secret of an encrypted disk of %s: %s"
              .formatted(machine.name(), e.getMessage()),
          "start the VM, whose QEMU can read the disk, or define the secret with private='no'");
    }
  }

  /** The first number of the version of QEMU that libvirt starts. */
  int qemuVersion() throws IOException {
    Matcher version = VERSION.matcher(virsh("version"));
    if (!version.find()) throw new IOException("libvirt does not say which version of QEMU it has");
    return Integer.parseInt(version.group(1));
  }

  /**
   * Directory of a running machine in which its QEMU may make sockets, and nobody else may look.
   * libvirt keeps a key for QEMU there.
   */
  Path directory(String uuid) throws IOException {
    String key = qemu(uuid, KEY_FILE).getFirst().asText();
    return Path.of(key).getParent();
  }

  /** For the QEMU of a running machine. */
  record QemuCommand(String execute, Map<String, ?> arguments) {}

  /**
   * Sends commands to QEMU, all of them, also if one fails. One call of {@code virsh} for several
   * commands takes no longer than for one.
   *
   * @return what it answers to each
   * @throws IOException with the first error
   */
  List<JsonNode> qemu(String uuid, QemuCommand... commands) throws IOException {
    if (commands.length == 0) return List.of(); // virsh would wait for a line
    return answers(virsh(line(uuid, commands)), commands);
  }

  /**
   * @param answers of its QEMU to commands, right after it was as described
   */
  record Seen(VirtualMachine machine, List<JsonNode> answers) {}

  /** As {@link #qemu}, and describes the machine in the same call. */
  Seen see(String uuid, QemuCommand... commands) throws IOException {
    String[] said =
        virsh("dumpxml %s;echo %s;%s".formatted(uuid, NEXT, line(uuid, commands)))
            .split("\\R" + NEXT + "\\R", 2);
    if (said.length < 2) throw new IOException("virsh does not describe VM " + uuid);
    return new Seen(VirtualMachine.parse(said[0]), answers(said[1], commands));
  }

  private static String line(String uuid, QemuCommand... commands) throws IOException {
    StringBuilder line = new StringBuilder();
    for (QemuCommand command : commands)
      line.append(
          "qemu-monitor-command %s '%s';".formatted(uuid, Cbor.json().writeValueAsString(command)));
    return line.toString();
  }

  private static List<JsonNode> answers(String said, QemuCommand... commands) throws IOException {
    List<JsonNode> answers = new ArrayList<>();
    try (MappingIterator<JsonNode> all = Cbor.json().readerFor(JsonNode.class).readValues(said)) {
      while (all.hasNext()) answers.add(all.next());
    }
    for (int i = 0; i < commands.length; i++)
      if (i >= answers.size() || !answers.get(i).has("return"))
        throw new IOException(
            "QEMU refuses %s: %s"
                .formatted(
                    commands[i].execute(),
                    i < answers.size() ? answers.get(i).at("/error/desc").asText() : "no answer"));
    return answers.stream().map(answer -> answer.path("return")).toList();
  }

  /** As it is when the machine starts the next time, including the passwords of its displays. */
  Definition definition(String uuid) throws IOException {
    return new Definition(virsh("dumpxml", uuid, "--inactive", "--security-info"));
  }

  /** Whether the guest has ended by itself, and not because it was killed. */
  boolean wasShutDown(String uuid) throws IOException {
    return virsh("domstats", "--state", uuid).lines().anyMatch(SHUT_DOWN::equals);
  }

  /** Whether the machine continues with this memory when it is started. */
  boolean hasSavedMemory(String uuid) throws IOException {
    return virsh("list", "--inactive", "--with-managed-save", "--uuid")
        .lines()
        .anyMatch(uuid::equals);
  }

  /** Makes a virtual machine, which is off, or changes the one with the same UUID. */
  void define(Definition definition) throws IOException {
    Path file = Files.createTempFile("backstay-", ".xml");
    try {
      Files.writeString(file, definition.xml());
      virsh("define", file.toString());
    } finally {
      Files.delete(file);
    }
  }

  void start(String name) throws IOException {
    virsh("start", name);
  }

  /** Forgets a machine that was never used. Its disks stay. */
  void undefine(String name) throws IOException {
    virsh("undefine", name, "--nvram");
  }

  /** Copies what is below the file of a disk into it, while the machine works. */
  void pull(String name, String target) throws IOException {
    virsh("blockpull", name, target, "--wait");
  }

  private String virsh(String... arguments) throws IOException {
    return run(PROGRAM, arguments);
  }

  /** Runs a program to its end. */
  String run(String program, String... arguments) throws IOException {
    try {
      return tools.run(program, arguments);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while %s ran".formatted(program));
    }
  }
}
