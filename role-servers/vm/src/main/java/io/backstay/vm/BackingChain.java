package io.backstay.vm;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.device.PathHandle;
import io.backstay.platform.CannotFreezeException;
import io.backstay.vm.VirtualMachine.Disk;
import io.backstay.vm.VirtualMachine.Image;
import io.backstay.wire.Cbor;
import java.io.Closeable;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;

/**
 * A disk image with its backing files, for QEMU's tools. They run with this server's privileges, so
 * they are told every file and every format. If they guessed, a guest could write a qcow2 header to
 * its raw disk, and name any file of the host as its backing file.
 *
 * <p>As in libvirt, the definition takes precedence over the images' headers. The files are passed
 * as open handles, so they cannot be replaced by links in the meantime.
 */
final class BackingChain implements Closeable {
  private static final int LAYERS_MAX = 200;

  /** These formats refer to no files other than a backing file, apart from the cases we check. */
  private static final Set<String> FORMATS =
      Set.of("raw", "qcow2", "qed", "vdi", "vhdx", "vmdk", "vpc");

  private static final Set<String> WITH_BACKING = Set.of("qcow2", "qed", "vmdk");

  private record Layer(PathHandle file, String format) {}

  private final Libvirt libvirt;
  private final Disk disk;
  private final List<Layer> layers = new ArrayList<>();
  private long sizeBytes;

  private BackingChain(Libvirt libvirt, Disk disk) {
    this.libvirt = libvirt;
    this.disk = disk;
  }

  /**
   * @throws CannotFreezeException if the tools could not read the bytes that the guest sees
   */
  static BackingChain open(Libvirt libvirt, VirtualMachine vm, Disk disk) throws IOException {
    String named = "disk %s of VM %s".formatted(disk.target(), vm.name());
    if (disk.obstacle().isPresent())
      throw new CannotFreezeException(
          "%s cannot be read while the VM is off: %s".formatted(named, disk.obstacle().get()),
          "start the VM: virsh start " + vm.name());
    BackingChain chain = new BackingChain(libvirt, disk);
    try {
      Optional<Image> next =
          Optional.of(new Image(libvirt.diskPath(disk).orElseThrow(), disk.format()));
      while (next.isPresent()) next = chain.add(next.get());
      return chain;
    } catch (IOException e) {
      String reason = chain.withRealPaths(String.valueOf(e.getMessage()));
      chain.close();
      if (e instanceof InterruptedIOException) throw e;
      throw new CannotFreezeException(
          "QEMU cannot open %s: %s".formatted(named, reason),
          "repair the disk or its backing file, or restore an earlier state with 'backstay vm restore'");
    }
  }

  /** Returns the image's backing file. */
  private Optional<Image> add(Image image) throws IOException {
    if (layers.size() == LAYERS_MAX) throw new IOException("it has too many backing files");
    if (!FORMATS.contains(image.format()))
      throw new IOException(
          "the format %s of %s is supported only while the VM runs"
              .formatted(image.format(), image.path()));
    PathHandle file = PathHandle.openFileOrDevice(Path.of(image.path()));
    layers.add(new Layer(file, image.format()));
    if (image.format().equals("qcow2") || image.format().equals("vmdk"))
      requireSelfContained(file, image);
    JsonNode header =
        Cbor.jsonMapper()
            .readTree(
                libvirt.runProgram(
                    "qemu-img",
                    "info",
                    "--force-share",
                    "--output=json",
                    "-f",
                    image.format(),
                    file.descriptorPath().toString()));
    if (layers.size() == 1) sizeBytes = header.path("virtual-size").asLong();
    if (layers.size() <= disk.backing().size())
      return Optional.of(disk.backing().get(layers.size() - 1));
    if (disk.isChainComplete() || !header.has("backing-filename")) return Optional.empty();
    String backing = header.path("backing-filename").asText();
    if (backing.matches("[^/]*:.*"))
      throw new IOException("the backing file of %s is not a local file".formatted(image.path()));
    if (!header.has("backing-filename-format"))
      throw new IOException(
          "%s does not name the format of its backing file, and guessing it is unsafe; set it with: qemu-img rebase -u -F FORMAT -b BACKING_FILE %1$s"
              .formatted(image.path()));
    return Optional.of(
        new Image(
            Path.of(image.path()).resolveSibling(backing).toString(),
            header.path("backing-filename-format").asText()));
  }

  /**
   * Refuses a qcow2 image with an external data file, and a VMDK descriptor. Even {@code qemu-img
   * info} would open the files that they name.
   */
  private static void requireSelfContained(PathHandle file, Image image) throws IOException {
    ByteBuffer header = ByteBuffer.allocate(80);
    try (FileChannel in = FileChannel.open(file.descriptorPath())) {
      in.read(header, 0);
    }
    // qcow2: the version is at byte 4, and from version 3 on, bit 2 of byte 79 marks a data file.
    // VMDK: a sparse extent starts with "KDMV", and is only a descriptor if its capacity is 0.
    boolean isSelfContained =
        image.format().equals("qcow2")
            ? header.getInt(4) < 3 || (header.get(79) & 4) == 0
            : header.getInt(0) == 0x4b444d56 && header.getLong(12) != 0;
    if (!isSelfContained)
      throw new IOException(
          image.path()
              + " keeps its data in other files, which is supported only while the VM runs");
  }

  /**
   * A pseudo file name that describes the whole chain to QEMU. An encrypted disk needs a secret
   * with the id "key".
   */
  String qemuFilename() throws IOException {
    ObjectNode top = Cbor.jsonMapper().createObjectNode().put("force-share", true);
    ObjectNode node = top;
    for (Layer layer : layers) {
      node.put("driver", layer.format());
      node.putObject("file")
          .put("driver", layer.file().isBlockDevice() ? "host_device" : "file")
          .put("filename", layer.file().descriptorPath().toString());
      if (!layer.equals(layers.getLast())) node = node.putObject("backing");
      else if (WITH_BACKING.contains(layer.format())) node.putNull("backing");
    }
    if (disk.secret().isPresent()) {
      if (layers.getFirst().format().equals("raw"))
        top.put("driver", "luks").put("key-secret", "key");
      else top.put("encrypt.key-secret", "key");
    }
    return "json:" + top;
  }

  /** The path of the image itself. */
  String imagePath() {
    return layers.getFirst().file().toString();
  }

  /** The size that the image's header states. */
  long sizeBytes() {
    return sizeBytes;
  }

  private String withRealPaths(String text) {
    String result = text;
    for (Layer layer : layers)
      result =
          result.replaceAll(
              layer.file().descriptorPath() + "\\b",
              Matcher.quoteReplacement(layer.file().toString()));
    return result;
  }

  @Override
  public void close() throws IOException {
    for (Layer layer : layers) layer.file().close();
  }
}
