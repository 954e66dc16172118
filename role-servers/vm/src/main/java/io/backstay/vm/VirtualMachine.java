package io.backstay.vm;

import java.io.IOException;
import java.io.StringReader;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import javax.xml.XMLConstants;
import javax.xml.parsers.DocumentBuilder;
import javax.xml.parsers.DocumentBuilderFactory;
import javax.xml.parsers.ParserConfigurationException;
import org.w3c.dom.Element;
import org.w3c.dom.Node;
import org.w3c.dom.NodeList;
import org.xml.sax.InputSource;
import org.xml.sax.SAXException;
import org.xml.sax.helpers.DefaultHandler;

/**
 * A virtual machine, as libvirt describes it in XML.
 *
 * @param isRunning true even while it is paused
 * @param hasAgent whether QEMU's agent can run in the guest
 * @param disks its writable disks (no CD-ROM drives)
 */
record VirtualMachine(
    String name, String uuid, boolean isRunning, boolean hasAgent, List<Disk> disks) {
  private static final String AGENT = "org.qemu.guest_agent.0";

  /**
   * @param source path of its file or block device, which changes after a snapshot; empty for a
   *     network disk, and for a volume of a storage pool
   * @param poolVolume the volume of a libvirt storage pool that the disk is
   * @param backing the backing files that the definition names, nearest first
   * @param isChainComplete whether the definition says that there are no further backing files
   * @param format format of the source, as QEMU calls it: "raw" or "qcow2"
   * @param index index of its source in QEMU, which changes after a snapshot; empty while the VM is
   *     off
   * @param alias its name in QEMU; empty while the VM is off
   * @param hasIoThread whether a dedicated thread does its IO
   * @param isShared whether other VMs may write to it too
   * @param isEncrypted whether QEMU decrypts the disk or one of its backing files
   * @param secret UUID of the libvirt secret that unlocks the source; empty if it needs none
   * @param obstacle why only the VM's own QEMU can read the disk; empty if qemu-nbd can
   */
  record Disk(
      String target,
      Optional<String> source,
      Optional<PoolVolume> poolVolume,
      List<Image> backing,
      boolean isChainComplete,
      String format,
      Optional<String> index,
      Optional<String> alias,
      boolean hasIoThread,
      boolean isShared,
      boolean isEncrypted,
      Optional<String> secret,
      Optional<String> obstacle) {}

  record PoolVolume(String pool, String name) {}

  /** A file or block device, and its format as QEMU calls it. */
  record Image(String path, String format) {}

  VirtualMachine {
    disks = List.copyOf(disks);
  }

  Optional<Disk> disk(String target) {
    return disks.stream().filter(disk -> disk.target().equals(target)).findFirst();
  }

  static VirtualMachine parse(String xml) throws IOException {
    Element domain = root(xml);
    List<Disk> disks = new ArrayList<>();
    for (Element disk : VmDefinition.drives(domain).values())
      if (isWritable(disk)) disks.add(disk(disk));
    boolean hasAgent =
        elements(domain, "channel").stream()
            .flatMap(channel -> attribute(firstChild(channel, "target"), "name").stream())
            .anyMatch(AGENT::equals);
    return new VirtualMachine(
        text(domain, "name"), text(domain, "uuid"), domain.hasAttribute("id"), hasAgent, disks);
  }

  /** A CD-ROM drive is not writable. */
  static boolean isWritable(Element disk) {
    String device = disk.getAttribute("device");
    boolean isDisk = device.isEmpty() || device.equals("disk") || device.equals("lun");
    return isDisk && firstChild(disk, "readonly").isEmpty();
  }

  private static Disk disk(Element disk) {
    Optional<Element> source = firstChild(disk, "source");
    Optional<String> path = path(disk);
    Optional<PoolVolume> poolVolume =
        attribute(source, "pool")
            .flatMap(pool -> attribute(source, "volume").map(name -> new PoolVolume(pool, name)));
    List<Image> backing = new ArrayList<>();
    Optional<Element> below = firstChild(disk, "backingStore");
    for (;
        below.flatMap(VirtualMachine::path).isPresent();
        below = firstChild(below.get(), "backingStore"))
      backing.add(
          new Image(
              path(below.get()).orElseThrow(),
              attribute(firstChild(below.get(), "format"), "type").orElse("raw")));
    Optional<String> secret =
        firstChild(disk, "encryption")
            .or(() -> source.flatMap(node -> firstChild(node, "encryption")))
            .filter(encryption -> encryption.getAttribute("format").equals("luks"))
            .flatMap(encryption -> attribute(firstChild(encryption, "secret"), "uuid"));
    int encryptions = elements(disk, "encryption").size();
    Optional<String> obstacle = Optional.empty();
    if (path.isEmpty() && poolVolume.isEmpty()
        || below.filter(store -> firstChild(store, "source").isPresent()).isPresent())
      obstacle = Optional.of("it is not defined as a file or device on this host");
    else if (!elements(disk, "slices").isEmpty()) obstacle = Optional.of("it is a slice of a file");
    else if (encryptions > secret.stream().count())
      obstacle =
          Optional.of(
              "only LUKS encryption with a secret identified by UUID is supported, and"
                  + " backing files must not be encrypted");
    return new Disk(
        attribute(firstChild(disk, "target"), "dev").orElse(""),
        path,
        poolVolume,
        backing,
        below.isPresent(),
        attribute(firstChild(disk, "driver"), "type").orElse("raw"),
        attribute(source, "index"),
        attribute(firstChild(disk, "alias"), "name"),
        attribute(firstChild(disk, "driver"), "iothread").isPresent(),
        firstChild(disk, "shareable").isPresent(),
        encryptions > 0,
        secret,
        obstacle);
  }

  private static Optional<String> path(Element diskOrBackingStore) {
    Optional<Element> source = firstChild(diskOrBackingStore, "source");
    return attribute(source, "file").or(() -> attribute(source, "dev"));
  }

  static Optional<String> attribute(Optional<Element> element, String name) {
    return element.map(node -> node.getAttribute(name)).filter(value -> !value.isEmpty());
  }

  static Element root(String xml) throws IOException {
    try {
      DocumentBuilderFactory parsers = DocumentBuilderFactory.newInstance();
      parsers.setFeature(XMLConstants.FEATURE_SECURE_PROCESSING, true);
      parsers.setFeature("http://apache.org/xml/features/disallow-doctype-decl", true);
      parsers.setCoalescing(true);
      parsers.setIgnoringComments(true);
      DocumentBuilder parser = parsers.newDocumentBuilder();
      parser.setErrorHandler(new DefaultHandler()); // Otherwise, errors are also printed.
      return parser.parse(new InputSource(new StringReader(xml))).getDocumentElement();
    } catch (ParserConfigurationException | SAXException e) {
      throw new IOException("cannot parse the VM definition: " + e.getMessage(), e);
    }
  }

  static List<Element> elements(Element parent, String name) {
    NodeList found = parent.getElementsByTagName(name);
    List<Element> elements = new ArrayList<>();
    for (int i = 0; i < found.getLength(); i++) elements.add((Element) found.item(i));
    return elements;
  }

  /** Searches direct children only, because a disk's backing files use the same element names. */
  static Optional<Element> firstChild(Element parent, String name) {
    return children(parent).stream().filter(child -> child.getTagName().equals(name)).findFirst();
  }

  static List<Element> children(Element parent) {
    List<Element> children = new ArrayList<>();
    for (Node child = parent.getFirstChild(); child != null; child = child.getNextSibling())
      if (child instanceof Element element) children.add(element);
    return children;
  }

  static String text(Element parent, String name) {
    return firstChild(parent, name).map(Element::getTextContent).orElse("");
  }
}
