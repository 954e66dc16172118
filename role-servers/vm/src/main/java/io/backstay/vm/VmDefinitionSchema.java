package io.backstay.vm;

import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.w3c.dom.Element;
import org.w3c.dom.NamedNodeMap;
import org.w3c.dom.Node;
import org.w3c.dom.Text;

/**
 * The part of libvirt's domain format that Backstay understands. A stored definition may come from
 * a compromised host, and is safe to check only if libvirt reads it exactly as we do.
 */
final class VmDefinitionSchema {
  /**
   * The children of each element that give a guest nothing of its host, unless they contain a path
   * or are one of the cases that {@link VmHostRequirements} knows.
   */
  private static final Map<String, Set<String>> KNOWN_CHILDREN =
      table(
          """
          domain: name uuid genid title description metadata maxMemory memory currentMemory vcpu vcpus os
          domain: blkiotune memtune memoryBacking iothreads iothreadids cputune numatune resource sysinfo
          domain: features cpu clock on_poweroff on_reboot on_crash on_lockfailure pm perf devices seclabel
          os: type loader nvram firmware boot bootmenu bios smbios cmdline
          nvram: source
          devices: emulator disk controller interface serial parallel console channel input hub tpm graphics
          devices: sound audio video watchdog memballoon rng panic iommu vsock memory
          disk: driver source backingStore target readonly shareable transient boot serial wwn vendor product
          disk: iotune geometry blockio
          backingStore: format source backingStore
          source: host reconnect path
          controller: driver model master
          interface: mac source model driver link mtu boot rom vlan bandwidth filterref virtualport port tune
          interface: guest ip route coalesce
          serial: source
          parallel: source
          console: source
          channel: source
          input: driver
          tpm: backend
          backend: active_pcr_banks encryption
          graphics: listen image jpeg zlib playback streaming clipboard mouse filetransfer gl channel audio
          sound: codec audio
          video: model driver
          memballoon: stats driver
          rng: rate backend driver
          iommu: driver
          vsock: cid
          memory: source
          """);

  /** Any device may have these children. */
  private static final Set<String> DEVICE_CHILDREN = Set.of("address", "alias", "acpi", "target");

  /** Everything in these elements only describes or limits the guest's virtual hardware. */
  private static final Set<String> GUEST_ONLY =
      words(
          """
          vcpus blkiotune memtune memoryBacking iothreadids cputune numatune resource sysinfo features cpu
          clock pm perf firmware iotune driver model target address vlan bandwidth filterref virtualport
          tune coalesce active_pcr_banks
          """);

  /** libvirt joins the text of all their descendants, which would hide a path from us. */
  private static final Set<String> TEXT_ONLY =
      words("name uuid emulator loader kernel initrd dtb shim cmdline table path");

  /** libvirt uses the first or the last of their repeated children, depending on the element. */
  private static final Set<String> WITHOUT_REPEATS =
      words("domain os nvram disk backingStore tpm backend rng memory");

  private static final Set<String> REPEATABLE = words("boot seclabel sysinfo initarg initenv");

  private VmDefinitionSchema() {}

  private static Set<String> words(String text) {
    return Set.of(text.strip().split("\\s+"));
  }

  private static Map<String, Set<String>> table(String text) {
    Map<String, Set<String>> table = new HashMap<>();
    for (String line : text.lines().toList())
      table
          .computeIfAbsent(line.split(":")[0], _ -> new HashSet<>())
          .addAll(words(line.split(":")[1]));
    return Map.copyOf(table);
  }

  /**
   * Rebuilds a stored definition from its elements, attributes and text.
   *
   * @throws IOException if it is ambiguous. libvirt never writes such a definition
   */
  static VmDefinition sanitize(VmDefinition stored) throws IOException {
    Element domain = VirtualMachine.root(stored.xml());
    if (!domain.getTagName().equals("domain")) throw ambiguousError(domain, "is not a domain");
    for (String required : List.of("name", "devices"))
      if (VirtualMachine.firstChild(domain, required).isEmpty())
        throw ambiguousError(domain, "has no <%s>".formatted(required));
    domain.removeAttribute("id");
    clean(domain);
    List<Element> devices =
        VirtualMachine.children(VirtualMachine.firstChild(domain, "devices").orElseThrow());
    if (count(devices, "emulator") > 1
        || count(devices, "disk") != VmDefinition.drives(domain).size())
      throw ambiguousError(domain, "repeats its emulator or the target of a disk");
    if (VmDefinition.drives(domain).containsKey(""))
      throw ambiguousError(domain, "has a disk without a target");
    return new VmDefinition(VmDefinition.text(domain));
  }

  private static void clean(Element element) throws IOException {
    NamedNodeMap attributes = element.getAttributes();
    for (int i = 0; i < attributes.getLength(); i++)
      // libxml2 finds the attribute "x:file" when it is asked for "file".
      if (attributes.item(i).getNodeName().matches("(?!xmlns:).*:.*"))
        throw ambiguousError(element, "has an attribute with a namespace");
    boolean hasText = false;
    for (Node child = element.getFirstChild(), next; child != null; child = next) {
      next = child.getNextSibling();
      if (child instanceof Text text) hasText |= !text.getData().isBlank();
      else if (!(child instanceof Element)) element.removeChild(child);
    }
    List<Element> children = VirtualMachine.children(element);
    if (!children.isEmpty() && (hasText || TEXT_ONLY.contains(element.getTagName())))
      throw ambiguousError(element, "has elements in its text");
    Set<String> seen = new HashSet<>();
    for (Element child : children) {
      String name = child.getTagName();
      if (!seen.add(name)
          && WITHOUT_REPEATS.contains(element.getTagName())
          && !REPEATABLE.contains(name)) throw ambiguousError(child, "is repeated");
      // Applications keep their own XML there, which libvirt does not interpret.
      if (!name.equals("metadata") || element.getParentNode() instanceof Element) clean(child);
    }
  }

  private static long count(List<Element> elements, String name) {
    return elements.stream().filter(element -> element.getTagName().equals(name)).count();
  }

  private static IOException ambiguousError(Element element, String problem) {
    return new IOException(
        "<%s> %s, so libvirt did not write this definition"
            .formatted(element.getTagName(), problem));
  }

  /** Whether Backstay understands this element, given that it understands its parent. */
  static boolean isKnown(Element element) {
    Node parent = element.getParentNode();
    for (Node above = parent; above != null; above = above.getParentNode())
      if (GUEST_ONLY.contains(above.getNodeName())) return true;
    boolean isInDevice = parent.getParentNode().getNodeName().equals("devices");
    return isInDevice && DEVICE_CHILDREN.contains(element.getTagName())
        || KNOWN_CHILDREN
            .getOrDefault(parent.getNodeName(), Set.of())
            .contains(element.getTagName());
  }
}
