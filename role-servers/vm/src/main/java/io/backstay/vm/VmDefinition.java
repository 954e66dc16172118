package io.backstay.vm;

import java.io.IOException;
import java.io.StringWriter;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import javax.xml.transform.OutputKeys;
import javax.xml.transform.Transformer;
import javax.xml.transform.TransformerException;
import javax.xml.transform.TransformerFactory;
import javax.xml.transform.dom.DOMSource;
import javax.xml.transform.stream.StreamResult;
import org.w3c.dom.Element;
import org.w3c.dom.Node;

/** The definition of a virtual machine, in libvirt's XML format. */
record VmDefinition(String xml) {
  /** The attributes of a disk's driver that say what happens after an I/O error. */
  private static final List<String> ERROR_POLICIES = List.of("error_policy", "rerror_policy");

  /** Elements that VMs cannot share, such as host devices and host directories. */
  private static final List<String> ORIGINALS = List.of("genid", "hostdev", "filesystem");

  /** The child elements of a disk that say where its data is and how to read it. */
  private static final List<String> SOURCE =
      List.of("source", "backingStore", "mirror", "auth", "encryption");

  /** The child elements of a disk that could conflict with devices in another definition. */
  private static final List<String> POSITION = List.of("address", "boot", "alias");

  VirtualMachine toVm() throws IOException {
    return VirtualMachine.parse(xml);
  }

  private VmDefinition edited(Consumer<Element> edit) throws IOException {
    Element domain = VirtualMachine.root(xml);
    edit.accept(domain);
    return new VmDefinition(text(domain.getOwnerDocument()));
  }

  /** This definition under another UUID. libvirt requires that SMBIOS shows the same one. */
  VmDefinition withUuid(String uuid) throws IOException {
    return edited(domain -> {
      remove(domain, "uuid");
      child(domain, "uuid").setTextContent(uuid);
      for (Element entry : VirtualMachine.elements(domain, "entry"))
        if (entry.getAttribute("name").equals("uuid")) entry.setTextContent(uuid);
    });
  }

  /** This definition with the UEFI variables in the given file. */
  VmDefinition withNvram(Path file) throws IOException {
    return edited(domain -> {
      Element os = VirtualMachine.firstChild(domain, "os").orElseGet(() -> child(domain, "os"));
      Element nvram = VirtualMachine.firstChild(os, "nvram").orElseGet(() -> child(os, "nvram"));
      nvram.removeAttribute("type");
      nvram.setTextContent(file.toString());
    });
  }

  /** The files in the read-only drives, by target. */
  Map<String, String> media() throws IOException {
    Map<String, String> media = new TreeMap<>();
    drives(VirtualMachine.root(xml))
        .forEach((target, drive) -> {
          if (!VirtualMachine.isWritable(drive))
            VirtualMachine.attribute(VirtualMachine.firstChild(drive, "source"), "file")
                .ifPresent(file -> media.put(target, file));
        });
    return media;
  }

  /** This definition with a raw image in a read-only drive, if it has such a drive. */
  VmDefinition withMedium(String target, Path file) throws IOException {
    return edited(domain -> {
      Element drive = drives(domain).get(target);
      if (drive != null && !VirtualMachine.isWritable(drive)) insert(drive, file, "raw");
    });
  }

  /** Empties a CD drive. Any other read-only drive cannot be empty, and is removed. */
  VmDefinition withoutMedium(String target) throws IOException {
    return edited(domain -> {
      Element drive = drives(domain).get(target);
      if (drive.getAttribute("device").equals("cdrom")) SOURCE.forEach(part -> remove(drive, part));
      else drive.getParentNode().removeChild(drive);
    });
  }

  /** This definition without any connection to other hosts, and with a screen to photograph. */
  VmDefinition asIsolated() throws IOException {
    return edited(domain -> {
      for (String device : List.of("interface", "vsock", "redirdev", "smartcard", "shmem"))
        for (Element element : VirtualMachine.elements(domain, device))
          element.getParentNode().removeChild(element);
      for (Element display : VirtualMachine.elements(domain, "graphics"))
        if (Set.of("vnc", "spice").contains(display.getAttribute("type"))) {
          List.of("listen", "socket", "port", "tlsPort", "websocket", "autoport")
              .forEach(display::removeAttribute);
          remove(display, "listen");
          child(display, "listen").setAttribute("type", "none");
        }
      // Remove what the copy must not share with the original VM: QEMU arguments, security labels
      // and a hardware TPM.
      for (Element element : VirtualMachine.elements(domain, "*"))
        if (element.getTagName().startsWith("qemu:")
            || element.getTagName().equals("seclabel")
            || element.getTagName().equals("tpm")
                && !VirtualMachine.attribute(VirtualMachine.firstChild(element, "backend"), "type")
                    .equals(Optional.of("emulator"))) element.getParentNode().removeChild(element);
      if (VirtualMachine.elements(domain, "video").isEmpty())
        child(child(VirtualMachine.firstChild(domain, "devices").orElseThrow(), "video"), "model")
            .setAttribute("type", "vga");
    });
  }

  /** Whether a disk of this definition has the socket in its backing chain. */
  boolean usesBackingSocket(Path socket) throws IOException {
    return VirtualMachine.elements(VirtualMachine.root(xml), "host").stream()
        .anyMatch(host -> host.getAttribute("socket").equals(socket.toString()));
  }

  /** This definition after the disk's own file has received all its data. */
  VmDefinition withoutBacking(String target) throws IOException {
    return edited(domain -> remove(drives(domain).get(target), "backingStore"));
  }

  /** This definition with the error policies that these disks have in {@code original}. */
  VmDefinition withErrorPoliciesOf(VmDefinition original, Set<String> targets) throws IOException {
    Element originalDomain = VirtualMachine.root(original.xml);
    return edited(domain -> {
      for (String target : targets)
        driver(domain, target)
            .ifPresent(driver -> copyErrorPolicies(driver(originalDomain, target), driver));
    });
  }

  private static Optional<Element> driver(Element domain, String target) {
    return Optional.ofNullable(drives(domain).get(target))
        .flatMap(disk -> VirtualMachine.firstChild(disk, "driver"));
  }

  private static void copyErrorPolicies(Optional<Element> from, Element to) {
    for (String policy : ERROR_POLICIES) {
      to.removeAttribute(policy);
      from.filter(driver -> driver.hasAttribute(policy))
          .ifPresent(driver -> to.setAttribute(policy, driver.getAttribute(policy)));
    }
  }

  /**
   * The definition of a copy that can run alongside the original: it has a different name and
   * identity, its network links are down, and it has only these disks.
   *
   * @param disks the new disks, keyed by target
   */
  VmDefinition asClone(String name, Map<String, RestoredDisk> disks) throws IOException {
    Element domain = VirtualMachine.root(xml);
    VirtualMachine.firstChild(domain, "name").orElseThrow().setTextContent(name);
    remove(domain, "uuid");
    useOnly(domain, disks);
    for (Element link : VirtualMachine.elements(domain, "interface")) {
      remove(link, "mac");
      remove(link, "link");
      child(link, "link").setAttribute("state", "down");
    }
    // The sockets and the NVRAM file belong to the original; libvirt creates new ones.
    for (Element nvram : VirtualMachine.elements(domain, "nvram")) {
      nvram.setTextContent("");
      nvram.removeAttribute("type");
    }
    protectOriginal(domain, disks.keySet());
    for (Element channel : VirtualMachine.elements(domain, "channel")) remove(channel, "source");
    // Otherwise, both VMs would write to the same file.
    for (String port : List.of("serial", "console", "parallel"))
      for (Element element : VirtualMachine.elements(domain, port)) {
        element.setAttribute("type", "pty");
        remove(element, "log");
        remove(element, "source");
      }
    for (String tag : ORIGINALS)
      for (Element element : VirtualMachine.elements(domain, tag))
        element.getParentNode().removeChild(element);
    for (Element entry : VirtualMachine.elements(domain, "entry"))
      if (entry.getAttribute("name").equals("uuid")) entry.getParentNode().removeChild(entry);
    for (Element display : VirtualMachine.elements(domain, "graphics")) {
      display.removeAttribute("port");
      display.setAttribute("autoport", "yes");
    }
    return new VmDefinition(text(domain.getOwnerDocument()));
  }

  /** Leaves a copy no way to write to the original's drives, firmware, TPM or persistent memory. */
  private static void protectOriginal(Element domain, Set<String> restored) {
    drives(domain)
        .forEach((target, drive) -> {
          if (!restored.contains(target) && VirtualMachine.firstChild(drive, "readonly").isEmpty())
            child(drive, "readonly");
        });
    for (Element loader : VirtualMachine.elements(domain, "loader"))
      if (loader.getAttribute("type").equals("pflash")) loader.setAttribute("readonly", "yes");
    for (Element backend : VirtualMachine.elements(domain, "backend"))
      if (backend.getAttribute("type").equals("emulator")) remove(backend, "source");
    for (Element memory : VirtualMachine.elements(domain, "memory"))
      if (memory.getAttribute("model").matches("nvdimm|virtio-pmem"))
        memory.getParentNode().removeChild(memory);
  }

  /**
   * The definition of the original VM, changed to use the restored disks. Other drives keep their
   * current configuration, because the files named in this older definition may since have become
   * backing files or disks of another VM. For the same reason, if the VM no longer exists, the
   * restored disks are its only writable disks.
   *
   * @param name the VM's name, which may have changed since the backup
   * @param disks the restored disks, keyed by target
   * @param present the current definition; empty if the VM does not exist on this host
   */
  VmDefinition withDisks(
      String name, Map<String, RestoredDisk> disks, Optional<VmDefinition> present)
      throws IOException {
    Element domain = VirtualMachine.root(xml);
    VirtualMachine.firstChild(domain, "name").orElseThrow().setTextContent(name);
    if (present.isPresent()) {
      keepOthers(domain, disks.keySet(), drives(VirtualMachine.root(present.get().xml)));
      use(domain, disks);
    } else useOnly(domain, disks);
    return new VmDefinition(text(domain.getOwnerDocument()));
  }

  private static void keepOthers(
      Element domain, Set<String> restored, Map<String, Element> present) {
    Element devices = VirtualMachine.firstChild(domain, "devices").orElseThrow();
    Map<String, Element> former = drives(domain);
    former.forEach((target, disk) -> {
      if (restored.contains(target)) return;
      if (present.containsKey(target))
        devices.replaceChild(inPlaceOf(disk, present.get(target)), disk);
      else devices.removeChild(disk);
    });
    present.forEach((target, disk) -> {
      if (!former.containsKey(target)) devices.appendChild(withoutPosition(devices, disk));
    });
  }

  /**
   * Returns this definition with exactly the drives that {@code other} has. By default, attaching
   * or detaching a disk while the VM is running does not change the stored definition.
   */
  VmDefinition withDrivesOf(VmDefinition other) throws IOException {
    Element domain = VirtualMachine.root(xml);
    Map<String, Element> own = drives(domain);
    Map<String, Element> wanted = drives(VirtualMachine.root(other.xml));
    if (own.keySet().equals(wanted.keySet())) return this;
    Element devices = VirtualMachine.firstChild(domain, "devices").orElseThrow();
    own.forEach((target, disk) -> {
      if (!wanted.containsKey(target)) devices.removeChild(disk);
    });
    wanted.forEach((target, disk) -> {
      if (!own.containsKey(target)) devices.appendChild(withoutPosition(devices, disk));
    });
    return new VmDefinition(text(domain.getOwnerDocument()));
  }

  /** Copies a drive into the XML document of {@code neighbour}; libvirt chooses its position. */
  private static Element withoutPosition(Element neighbour, Element disk) {
    Element copy = (Element) neighbour.getOwnerDocument().importNode(disk, true);
    for (String part : POSITION) remove(copy, part);
    return copy;
  }

  /** A copy of a drive, at the bus address and boot position of {@code former}. */
  private static Element inPlaceOf(Element former, Element disk) {
    Element copy = withoutPosition(former, disk);
    remove(copy, "target");
    copy.appendChild(VirtualMachine.firstChild(former, "target").orElseThrow());
    for (String part : POSITION)
      VirtualMachine.firstChild(former, part).ifPresent(copy::appendChild);
    return copy;
  }

  static Map<String, Element> drives(Element domain) {
    Map<String, Element> drives = new LinkedHashMap<>();
    for (Element devices : VirtualMachine.firstChild(domain, "devices").stream().toList())
      for (Element disk : VirtualMachine.children(devices))
        if (disk.getTagName().equals("disk")) drives.put(target(disk), disk);
    return drives;
  }

  private static void useOnly(Element domain, Map<String, RestoredDisk> disks) {
    drives(domain)
        .forEach((target, disk) -> {
          if (!disks.containsKey(target) && VirtualMachine.isWritable(disk))
            disk.getParentNode().removeChild(disk);
        });
    use(domain, disks);
  }

  /** Adds any disk that the definition lacks; libvirt derives its bus from the target name. */
  private static void use(Element domain, Map<String, RestoredDisk> disks) {
    Map<String, Element> drives = drives(domain);
    disks.forEach((target, value) -> {
      Element disk = drives.get(target);
      if (disk == null) {
        disk = child(VirtualMachine.firstChild(domain, "devices").orElseThrow(), "disk");
        child(disk, "target").setAttribute("dev", target);
      }
      use(disk, value);
    });
  }

  private static String target(Element disk) {
    return VirtualMachine.firstChild(disk, "target")
        .map(node -> node.getAttribute("dev"))
        .orElse("");
  }

  /**
   * @param file an image file or a block device
   * @param socket serves the point over NBD, under the socket's file name; empty if the file holds
   *     all the data
   */
  record RestoredDisk(Path file, DiskFormat kind, Optional<Path> socket) {}

  /** How a restored disk is stored. */
  enum DiskFormat {
    RAW,
    QCOW2,
    BLOCK_DEVICE
  }

  /** Makes the file the drive's source, and returns the drive's driver element. */
  private static Element insert(Element drive, Path file, String format) {
    drive.setAttribute("type", "file");
    for (String old : SOURCE) remove(drive, old);
    Element driver =
        VirtualMachine.firstChild(drive, "driver").orElseGet(() -> child(drive, "driver"));
    driver.setAttribute("type", format);
    if (!format.equals("qcow2")) remove(driver, "metadata_cache");
    child(drive, "source").setAttribute("file", file.toString());
    return driver;
  }

  private static void use(Element disk, RestoredDisk newDisk) {
    disk.setAttribute("device", "disk");
    Element driver =
        insert(disk, newDisk.file(), newDisk.kind() == DiskFormat.QCOW2 ? "qcow2" : "raw");
    if (newDisk.kind() == DiskFormat.BLOCK_DEVICE) {
      disk.setAttribute("type", "block");
      remove(disk, "source");
      child(disk, "source").setAttribute("dev", newDisk.file().toString());
    }
    if (newDisk.socket().isEmpty()) return;
    Element below = child(disk, "backingStore");
    below.setAttribute("type", "network");
    child(below, "format").setAttribute("type", "raw");
    Element source = child(below, "source");
    source.setAttribute("protocol", "nbd");
    source.setAttribute("name", newDisk.socket().get().getFileName().toString());
    Element host = child(source, "host");
    host.setAttribute("transport", "unix");
    host.setAttribute("socket", newDisk.socket().get().toString());
    child(below, "backingStore");
    // While the storage server that serves the backup is down, QEMU pauses the guest instead of
    // reporting I/O errors to it.
    ERROR_POLICIES.forEach(policy -> driver.setAttribute(policy, "stop"));
  }

  private static Element child(Element parent, String name) {
    Element child = parent.getOwnerDocument().createElement(name);
    parent.appendChild(child);
    return child;
  }

  private static void remove(Element parent, String name) {
    for (Element element : VirtualMachine.elements(parent, name))
      if (element.getParentNode().isSameNode(parent)) parent.removeChild(element);
  }

  static String text(Node node) throws IOException {
    try {
      Transformer writer = TransformerFactory.newInstance().newTransformer();
      writer.setOutputProperty(OutputKeys.OMIT_XML_DECLARATION, "yes");
      StringWriter text = new StringWriter();
      writer.transform(new DOMSource(node), new StreamResult(text));
      return text.toString();
    } catch (TransformerException e) {
      throw new IOException("could not write the VM definition", e);
    }
  }
}
