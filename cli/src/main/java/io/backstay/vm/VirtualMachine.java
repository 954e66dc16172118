package io.backstay.vm;

import java.io.IOException;
import java.io.StringReader;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import javax.xml.XMLConstants;
import javax.xml.parsers.DocumentBuilderFactory;
import javax.xml.parsers.ParserConfigurationException;
import org.w3c.dom.Element;
import org.w3c.dom.NodeList;
import org.xml.sax.InputSource;
import org.xml.sax.SAXException;

/**
 * A virtual machine, as libvirt describes it in XML.
 *
 * @param isRunning also while it is paused
 * @param hasAgent whether QEMU's agent can run in the guest
 * @param disks that it can write: no CD-ROM drives
 */
record VirtualMachine(
    String name, String uuid, boolean isRunning, boolean hasAgent, List<Disk> disks) {
  private static final String AGENT = "org.qemu.guest_agent.0";

  /**
   * @param source path of its file or block device, which is another one after a snapshot; empty
   *     for a disk that comes over the network
   * @param format of the source, as QEMU calls it: "raw" or "qcow2"
   * @param index of its source in QEMU: another one after a snapshot; empty while it is off
   * @param alias its name in QEMU; empty while the machine is off
   * @param hasIoThread whether a thread of its own does its IO
   * @param isEncrypted whether QEMU decrypts it, or a file below it, for the guest
   * @param secret UUID of the libvirt secret that unlocks the source; empty if it needs none
   * @param obstacle why only the machine's own QEMU can read the disk; empty if qemu-nbd can
   */
  record Disk(
      String target,
      Optional<String> source,
      String format,
      Optional<String> index,
      Optional<String> alias,
      boolean hasIoThread,
      boolean isEncrypted,
      Optional<String> secret,
      Optional<String> obstacle) {}

  VirtualMachine {
    disks = List.copyOf(disks);
  }

  Optional<Disk> disk(String target) {
    return disks.stream().filter(disk -> disk.target().equals(target)).findFirst();
  }

  static VirtualMachine parse(String xml) throws IOException {
    Element domain = root(xml);
    List<Disk> disks = new ArrayList<>();
    for (Element disk : elements(domain, "disk")) if (isWritable(disk)) disks.add(disk(disk));
    boolean hasAgent =
        elements(domain, "channel").stream()
            .flatMap(channel -> attribute(first(channel, "target"), "name").stream())
            .anyMatch(AGENT::equals);
    return new VirtualMachine(
        text(domain, "name"), text(domain, "uuid"), domain.hasAttribute("id"), hasAgent, disks);
  }

  /** Not so a CD-ROM drive. */
  static boolean isWritable(Element disk) {
    String device = disk.getAttribute("device");
    boolean isDisk = device.isEmpty() || device.equals("disk") || device.equals("lun");
    return isDisk && first(disk, "readonly").isEmpty();
  }

  private static Disk disk(Element disk) {
    Optional<Element> source = first(disk, "source");
    Optional<String> path = attribute(source, "file").or(() -> attribute(source, "dev"));
    Optional<String> secret =
        first(disk, "encryption")
            .or(() -> source.flatMap(its -> first(its, "encryption")))
            .filter(encryption -> encryption.getAttribute("format").equals("luks"))
            .flatMap(encryption -> attribute(first(encryption, "secret"), "uuid"));
    int encryptions = elements(disk, "encryption").size();
    Optional<String> obstacle = Optional.empty();
    if (path.isEmpty()) obstacle = Optional.of("it is not given as a file or device of this host");
    else if (!elements(disk, "slices").isEmpty()) obstacle = Optional.of("it is a slice of a file");
    else if (encryptions > secret.stream().count())
      obstacle =
          Optional.of("only LUKS with a secret's UUID is supported, and not in backing files");
    return new Disk(
        attribute(first(disk, "target"), "dev").orElse(""),
        path,
        attribute(first(disk, "driver"), "type").orElse("raw"),
        attribute(source, "index"),
        attribute(first(disk, "alias"), "name"),
        attribute(first(disk, "driver"), "iothread").isPresent(),
        encryptions > 0,
        secret,
        obstacle);
  }

  private static Optional<String> attribute(Optional<Element> element, String name) {
    return element.map(its -> its.getAttribute(name)).filter(value -> !value.isEmpty());
  }

  static Element root(String xml) throws IOException {
    try {
      DocumentBuilderFactory parsers = DocumentBuilderFactory.newInstance();
      parsers.setFeature(XMLConstants.FEATURE_SECURE_PROCESSING, true);
      parsers.setFeature("http://apache.org/xml/features/disallow-doctype-decl", true);
      return parsers
          .newDocumentBuilder()
          .parse(new InputSource(new StringReader(xml)))
          .getDocumentElement();
    } catch (ParserConfigurationException | SAXException e) {
      throw new IOException("libvirt's description of a VM cannot be read: " + e.getMessage(), e);
    }
  }

  static List<Element> elements(Element parent, String name) {
    NodeList found = parent.getElementsByTagName(name);
    List<Element> elements = new ArrayList<>();
    for (int i = 0; i < found.getLength(); i++) elements.add((Element) found.item(i));
    return elements;
  }

  /** Of its own children: a disk describes the files below it with the same words. */
  static Optional<Element> first(Element parent, String name) {
    return elements(parent, name).stream()
        .filter(element -> element.getParentNode().isSameNode(parent))
        .findFirst();
  }

  private static String text(Element parent, String name) {
    return first(parent, name).map(Element::getTextContent).orElse("");
  }
}
