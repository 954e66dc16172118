package io.backstay.vm;

import io.backstay.device.PathHandle;
import io.backstay.model.VmInfo;
import io.backstay.platform.CannotFreezeException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.w3c.dom.Element;

/**
 * The state of a virtual machine outside its disks and its definition.
 *
 * @param files what is backed up, by its name in a {@link VmConfigBundle}
 * @param omissions what cannot be backed up
 */
record VmAuxiliaryFiles(Map<String, Path> files, List<VmInfo.OmittedDevice> omissions) {
  /** Enough for cloud-init and other configuration drives, but not for installation media. */
  private static final long MEDIA_BYTES_MAX = 16 << 20;

  private static final int READS_MAX = 5;

  /**
   * @param current the VM as it runs now; only this definition names automatically chosen firmware
   * @param excluded parts that are neither backed up nor reported
   */
  static VmAuxiliaryFiles of(
      VmDefinition current, Libvirt.StateDirectories stateDirectories, Set<String> excluded)
      throws IOException {
    Element domain = VirtualMachine.root(current.xml());
    VmAuxiliaryFiles found = new VmAuxiliaryFiles(new TreeMap<>(), new ArrayList<>());
    if (!excluded.contains("nvram")) found.addNvram(domain, stateDirectories);
    if (!excluded.contains("tpm")) found.addTpm(domain, stateDirectories);
    found.addMedia(domain, excluded);
    found.omitAll(domain, "hostdev", "a host device; data on it is not backed up");
    found.omitAll(domain, "filesystem", "a directory of the host; its files are not backed up");
    found.omitAll(domain, "memory", "persistent memory; its content is not backed up");
    found.omissions.removeIf(omittedDevice -> excluded.contains(omittedDevice.part()));
    return found;
  }

  private void addNvram(Element domain, Libvirt.StateDirectories stateDirectories) {
    Optional<Element> os = VirtualMachine.firstChild(domain, "os");
    Optional<Element> nvram = os.flatMap(element -> VirtualMachine.firstChild(element, "nvram"));
    Optional<Path> file =
        VirtualMachine.attribute(
                nvram.flatMap(element -> VirtualMachine.firstChild(element, "source")), "file")
            .or(() ->
                nvram
                    .map(element -> element.getTextContent().strip())
                    .filter(text -> !text.isEmpty()))
            .map(Path::of);
    boolean isAutomatic = VirtualMachine.attribute(os, "firmware").equals(Optional.of("efi"));
    if (nvram.isEmpty() && (!isAutomatic || isRunning(domain))) return;
    Path path =
        file.orElse(
            stateDirectories.nvram().resolve(VirtualMachine.text(domain, "name") + "_VARS.fd"));
    if (Files.isRegularFile(path, LinkOption.NOFOLLOW_LINKS) && Files.isReadable(path))
      files.put(VmConfigBundle.NVRAM, path);
    // A VM that has never run has no variables yet.
    else if (isRunning(domain) || !Files.notExists(path))
      omit(
          "nvram",
          "the UEFI variables are not backed up, because %s cannot be read".formatted(path));
  }

  private void addTpm(Element domain, Libvirt.StateDirectories stateDirectories) {
    Optional<Element> backend =
        VirtualMachine.elements(domain, "tpm").stream()
            .flatMap(tpm -> VirtualMachine.firstChild(tpm, "backend").stream())
            .findFirst();
    if (backend.isEmpty()) return;
    if (!backend.get().getAttribute("type").equals("emulator")) {
      omit("tpm", "the TPM is not emulated by libvirt, so its keys are not backed up");
      return;
    }
    Path directory = stateDirectories.tpm().resolve(VirtualMachine.text(domain, "uuid"));
    if (!isRunning(domain) && Files.notExists(directory)) return;
    try (Stream<Path> all = Files.find(directory, 2, (_, file) -> file.isRegularFile())) {
      all.map(directory::relativize)
          .filter(file -> VmConfigBundle.isValid(VmConfigBundle.TPM + file))
          .forEach(file -> files.put(VmConfigBundle.TPM + file, directory.resolve(file)));
    } catch (IOException | UncheckedIOException e) {
      omit(
          "tpm",
          "the TPM's keys are not backed up, because %s cannot be read".formatted(directory));
    }
    if (VirtualMachine.firstChild(backend.get(), "encryption").isPresent())
      omit("tpm-secret", "the libvirt secret that encrypts the TPM's state is not backed up");
  }

  private void addMedia(Element domain, Set<String> excluded) {
    long remainingBytes = MEDIA_BYTES_MAX;
    for (Map.Entry<String, Element> drive : VmDefinition.drives(domain).entrySet()) {
      String target = drive.getKey();
      Optional<Element> source = VirtualMachine.firstChild(drive.getValue(), "source");
      boolean isEmpty =
          Stream.of("file", "dev", "dir", "protocol", "volume")
              .allMatch(kind -> VirtualMachine.attribute(source, kind).isEmpty());
      if (VirtualMachine.isWritable(drive.getValue()) || isEmpty || excluded.contains(target))
        continue;
      Optional<Path> image = VirtualMachine.attribute(source, "file").map(Path::of);
      Optional<Long> size = image.flatMap(VmAuxiliaryFiles::size);
      boolean isRaw =
          VirtualMachine.attribute(VirtualMachine.firstChild(drive.getValue(), "driver"), "type")
              .orElse("raw")
              .equals("raw");
      if (image.isEmpty() || !isRaw)
        omit(target, "this read-only drive is not backed up, because it is not a raw file");
      else if (size.isEmpty())
        omit(
            target,
            "%s is not backed up, because it cannot be read, or is behind another user's symbolic link"
                .formatted(image.get()));
      else if (size.get() > remainingBytes)
        omit(
            target,
            "%s is not backed up, because read-only images are limited to %d MiB for each VM"
                .formatted(image.get(), MEDIA_BYTES_MAX >> 20));
      else {
        remainingBytes -= size.get();
        files.put(VmConfigBundle.MEDIA + target, image.get());
      }
    }
  }

  /** Empty unless it is a readable regular file. */
  private static Optional<Long> size(Path image) {
    try (PathHandle file = PathHandle.openFileOrDevice(image)) {
      return file.isBlockDevice() || !Files.isReadable(file.descriptorPath())
          ? Optional.empty()
          : Optional.of(Files.size(file.descriptorPath()));
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  private void omitAll(Element domain, String device, String words) {
    List<Element> found =
        VirtualMachine.firstChild(domain, "devices").stream()
            .flatMap(devices -> VirtualMachine.elements(devices, device).stream())
            .filter(element ->
                !device.equals("memory") || element.getAttribute("model").matches("nvdimm|.*pmem"))
            .toList();
    for (int i = 0; i < found.size(); i++) omit(device + i, words);
  }

  private void omit(String part, String words) {
    omissions.add(new VmInfo.OmittedDevice(part, words));
  }

  private static boolean isRunning(Element domain) {
    return domain.hasAttribute("id");
  }

  /** The identity, size and change time of each file. */
  Map<String, String> versions() throws IOException {
    Map<String, String> versions = new TreeMap<>();
    for (Map.Entry<String, Path> file : files.entrySet())
      versions.put(
          file.getKey(),
          new TreeMap<>(Files.readAttributes(file.getValue(), "unix:ino,size,ctime")).toString());
    return versions;
  }

  /** What is backed up, for people. */
  List<String> descriptions() {
    return files.keySet().stream()
        .map(name ->
            name.startsWith(VmConfigBundle.MEDIA)
                ? "the image in " + name.substring(VmConfigBundle.MEDIA.length())
                : name.equals(VmConfigBundle.NVRAM) ? "UEFI variables" : "TPM state")
        .distinct()
        .toList();
  }

  /**
   * The content of the files. The firmware and swtpm cannot be stopped for this, but they write
   * rarely and briefly, so each file is read until two reads agree.
   */
  SortedMap<String, byte[]> read() throws IOException {
    SortedMap<String, byte[]> content = new TreeMap<>();
    for (Map.Entry<String, Path> file : files.entrySet())
      // QEMU and swtpm own their files, and could replace one with a link to a secret.
      try (PathHandle handle = PathHandle.openFileOrDevice(file.getValue())) {
        if (handle.isBlockDevice()) throw new IOException(handle + " has become a block device");
        content.put(file.getKey(), readUntilStable(handle));
      }
    return content;
  }

  private static byte[] readUntilStable(PathHandle file) throws IOException {
    byte[] before = null;
    for (int i = 0; i < READS_MAX; i++)
      try (InputStream in = Files.newInputStream(file.descriptorPath())) {
        byte[] now = in.readNBytes(VmConfigBundle.FILES_BYTES_MAX - (int) MEDIA_BYTES_MAX);
        if (in.read() >= 0)
          throw new CannotFreezeException(
              file + " is too large for the state of a firmware or TPM",
              "leave it out with 'backstay vm add --exclude nvram' or '--exclude tpm'");
        if (Arrays.equals(before, now)) return now;
        before = now;
      }
    throw new IOException(file + " keeps changing");
  }
}
