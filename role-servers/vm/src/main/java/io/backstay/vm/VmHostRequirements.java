package io.backstay.vm;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.w3c.dom.Element;
import org.w3c.dom.NamedNodeMap;
import org.w3c.dom.Node;
import org.w3c.dom.Text;

/**
 * What a definition needs from the host on which it is restored. libvirt runs as root and does what
 * a definition says, so a definition from a compromised host could take over this one.
 */
final class VmHostRequirements {
  private static final String UNKNOWN = "unknown setting in ";
  private static final Set<String> COMMENTS = Set.of("title", "description", "metadata");
  private static final Set<String> HOST_DEVICES =
      Set.of(
          "hostdev",
          "filesystem",
          "redirdev",
          "smartcard",
          "shmem",
          "lease",
          "script",
          "downscript");
  private static final Set<String> PATH_ATTRIBUTES =
      Set.of("path", "file", "dev", "dir", "socket", "template", "evdev", "rendernode");

  /** Elements whose text is a path, even if it has no slash. */
  private static final Set<String> PATH_TEXTS =
      Set.of("emulator", "loader", "nvram", "kernel", "initrd", "dtb", "backend", "path");

  /** Elements whose attribute {@code dev} names a device of the guest. */
  private static final Set<String> GUEST_DEVICES = Set.of("target", "boot", "guest");

  /** Elements whose text is for the guest, and may contain slashes. */
  private static final Set<String> PLAIN_TEXTS =
      Set.of("entry", "cmdline", "partition", "product", "vendor");

  private static final Pattern EMULATOR =
      Pattern.compile("/usr/(s?bin|libexec)/(qemu-system-\\w+|qemu-kvm|kvm)");
  private static final Pattern FIRMWARE = Pattern.compile("/usr/share(/\\w[\\w.+-]*)+");

  private final Element domain;

  VmHostRequirements(VmDefinition definition) throws IOException {
    this.domain = VirtualMachine.root(definition.xml());
  }

  /**
   * The host devices, paths and QEMU arguments, each as a piece of the definition. Any value that
   * looks like a path is listed unless it is known to be harmless, and so is every unknown element.
   *
   * @param ours whether a path is one of the restore's new files
   */
  SortedSet<String> resources(Predicate<String> ours) throws IOException {
    SortedSet<String> found = new TreeSet<>();
    for (Element child : VirtualMachine.children(domain))
      if (!COMMENTS.contains(child.getTagName())) collect(child, true, ours, found);
    return found;
  }

  /**
   * Whether this entry of {@link #resources} is only read, so that a VM and its copy can share it.
   */
  static boolean isShareable(String resource) {
    return Stream.of(
            UNKNOWN,
            "disk: ",
            "os: <kernel",
            "os: <initrd",
            "os: <loader",
            "os: <dtb",
            "devices: <emulator",
            "rng: ")
        .anyMatch(resource::startsWith);
  }

  /** Whether any path in the definition passes the test. */
  boolean anyPathMatches(Predicate<String> test) {
    return VirtualMachine.elements(domain, "*").stream()
        .flatMap(VmHostRequirements::paths)
        .anyMatch(test);
  }

  /**
   * @param isParentKnown false below an element that is already listed as a whole
   */
  private static void collect(
      Element element, boolean isParentKnown, Predicate<String> ours, Set<String> found)
      throws IOException {
    if (isHostDevice(element, ours)
        || paths(element).anyMatch(ours.negate().and(path -> !isHarmless(element, path)))) {
      found.add(describe(element));
      return;
    }
    boolean isKnown = isParentKnown && VmDefinitionSchema.isKnown(element);
    if (isParentKnown && !isKnown) found.add(UNKNOWN + describe(element));
    for (Element child : VirtualMachine.children(element)) collect(child, isKnown, ours, found);
  }

  private static String describe(Element element) throws IOException {
    String piece = VmDefinition.text(element).replaceAll(">\\s+<", "><").replace('"', '\'');
    return element.getParentNode().getNodeName() + ": " + piece;
  }

  private static boolean isHostDevice(Element element, Predicate<String> ours) {
    String name = element.getTagName();
    String type = element.getAttribute("type");
    return switch (name) {
      case "interface" -> !Set.of("network", "bridge", "user").contains(type);
      case "serial", "console", "parallel", "channel" -> Set.of("tcp", "udp").contains(type);
      case "backend" ->
          element.getAttribute("model").equals("egd")
              || element.getParentNode().getNodeName().equals("tpm") && !type.equals("emulator");
      case "audio" -> !Set.of("", "none", "spice").contains(type);
      case "disk" -> element.hasAttribute("rawio") || element.hasAttribute("sgio");
      case "seclabel" -> !type.equals("dynamic") || !VirtualMachine.children(element).isEmpty();
      // A disk on the network or in a pool has no path.
      case "source" ->
          Set.of("disk", "backingStore", "nvram").contains(element.getParentNode().getNodeName())
              && !element.hasAttribute("file")
              && (element.hasAttribute("protocol")
                  || element.hasAttribute("pool")
                  || element.hasAttribute("type"))
              && !isOurSocket(element, ours);
      default -> HOST_DEVICES.contains(name) || name.contains(":") || element.hasAttribute("xmlns");
    };
  }

  private static boolean isOurSocket(Element source, Predicate<String> ours) {
    List<Element> hosts = VirtualMachine.elements(source, "host");
    return hosts.size() == 1 && ours.test(hosts.getFirst().getAttribute("socket"));
  }

  private static Stream<String> paths(Element element) {
    List<String> paths = new ArrayList<>();
    NamedNodeMap attributes = element.getAttributes();
    for (int i = 0; i < attributes.getLength(); i++) {
      Node attribute = attributes.item(i);
      String name = attribute.getNodeName();
      boolean isPath =
          PATH_ATTRIBUTES.contains(name) && !GUEST_DEVICES.contains(element.getTagName());
      if (isPath || attribute.getNodeValue().contains("/") && !name.equals("passwd"))
        paths.add(attribute.getNodeValue());
    }
    StringBuilder text = new StringBuilder();
    for (Node child = element.getFirstChild(); child != null; child = child.getNextSibling())
      if (child instanceof Text piece) text.append(piece.getData());
    if (text.indexOf("/") >= 0 && !PLAIN_TEXTS.contains(element.getTagName())
        || PATH_TEXTS.contains(element.getTagName()) && !text.toString().isBlank())
      paths.add(
          VirtualMachine.children(element).isEmpty()
              ? text.toString().strip()
              : element.getTextContent());
    return paths.stream();
  }

  private static boolean isHarmless(Element element, String path) {
    return switch (element.getTagName()) {
      case "emulator" -> EMULATOR.matcher(path).matches();
      case "loader" ->
          FIRMWARE.matcher(path).matches()
              && !element.getAttribute("readonly").equals("no")
              && (element.hasAttribute("readonly")
                  || !element.getAttribute("type").equals("pflash"));
      case "nvram" ->
          FIRMWARE.matcher(path).matches() && !element.getTextContent().strip().equals(path);
      case "backend" -> path.equals("/dev/urandom") || path.equals("/dev/random");
      default -> false;
    };
  }

  /** The networks, firmware, machine type and programs that this host lacks, for people. */
  List<String> findMissing(Libvirt libvirt) throws IOException {
    Set<String> missing = new LinkedHashSet<>();
    for (Element link : VirtualMachine.elements(domain, "interface")) {
      Optional<Element> source = VirtualMachine.firstChild(link, "source");
      Optional<String> network = VirtualMachine.attribute(source, "network");
      if (network.isPresent() && !libvirt.networks().contains(network.get()))
        missing.add("an active network '%s' (see 'virsh net-list --all')".formatted(network.get()));
      Optional<String> bridge = VirtualMachine.attribute(source, "bridge");
      if (network.isEmpty() && bridge.isPresent() && !hasInterface(bridge.get()))
        missing.add("the bridge " + bridge.get());
    }
    for (String file : List.of("loader", "kernel", "initrd", "emulator"))
      for (Element element : VirtualMachine.elements(domain, file)) {
        String path = element.getTextContent().strip();
        if (path.startsWith("/") && !Files.exists(Path.of(path)))
          missing.add((file.equals("loader") ? "the firmware " : "the file ") + path);
      }
    boolean hasTpm =
        VirtualMachine.elements(domain, "backend").stream()
            .anyMatch(backend -> backend.getAttribute("type").equals("emulator"));
    if (hasTpm && !libvirt.tools().isInstalled("swtpm"))
      missing.add("a TPM emulator (Debian packages swtpm and swtpm-tools)");
    missingMachineType(libvirt).ifPresent(missing::add);
    return List.copyOf(missing);
  }

  /**
   * Reads /proc, because /sys may show another network namespace in a container, and Java's own
   * list omits interfaces that have no address.
   */
  private static boolean hasInterface(String name) throws IOException {
    return Files.readAllLines(Path.of("/proc/self/net/dev")).stream()
        .anyMatch(line -> line.strip().startsWith(name + ":"));
  }

  private Optional<String> missingMachineType(Libvirt libvirt) throws IOException {
    Optional<Element> os = VirtualMachine.firstChild(domain, "os");
    Optional<String> machineType =
        VirtualMachine.attribute(
            os.flatMap(element -> VirtualMachine.firstChild(element, "type")), "machine");
    // libvirt runs the emulator to answer, so an unusual one is not asked before its approval.
    Optional<String> emulator =
        VirtualMachine.elements(domain, "emulator").stream()
            .map(Element::getTextContent)
            .filter(path -> EMULATOR.matcher(path).matches() && Files.exists(Path.of(path)))
            .findFirst();
    String type = domain.getAttribute("type");
    if (machineType.isEmpty()
        || emulator.isEmpty()
        || libvirt.supportsMachineType(type, emulator.get(), machineType.get()))
      return Optional.empty();
    return Optional.of(
        "the machine type %s with domain type '%s' (see 'virsh domcapabilities')"
            .formatted(machineType.get(), type));
  }

  /** The guest's memory. libvirt always writes it in KiB. */
  long memoryBytes() {
    String kibibytes = VirtualMachine.text(domain, "memory").strip();
    return kibibytes.matches("\\d{1,12}") ? Long.parseLong(kibibytes) << 10 : 0;
  }
}
