package io.backstay.vm;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.nbd.DirtyBitmap;
import io.backstay.nbd.NbdConnector;
import io.backstay.platform.FrozenDisk;
import io.backstay.vm.Libvirt.DescriptionAndQmpReplies;
import io.backstay.vm.Libvirt.QemuCommand;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks what the guest has written since earlier backup moments. QEMU records this in dirty
 * bitmaps, so that a backup reads only the changed blocks.
 *
 * <p>A bitmap is created shortly before a backup moment and named after the moment's id. It keeps
 * recording until a later backup of the disk has become a point. That backup reads a copy of the
 * bitmap taken after its own backup moment, so a bitmap may mark too many blocks, but never too
 * few.
 *
 * <p><b>In case of doubt, everything is compared.</b> Bitmaps exist only in QEMU's memory, so none
 * survives a restart of QEMU: a bitmap would miss data written while QEMU was off, or lost when
 * QEMU was killed. Each bitmap has a seal: the disk's last block is marked dirty without being
 * written. The seal is lost if the bitmap was cleared or the disk was resized.
 */
final class DirtyBitmapTracker {
  private static final Logger LOG = LoggerFactory.getLogger(DirtyBitmapTracker.class);

  /** Bitmap granularity; QEMU's default for most disks. */
  private static final int BLOCK_BYTES = 1 << 16;

  /** This limit is exceeded only if failed backups could not remove their bitmaps. */
  private static final int RETAINED_MAX = 8;

  private static final String SEAL = "backstay-seal";

  private final Libvirt libvirt;
  private final VirtualMachine vm;
  private final String prefix;
  private final Map<String, BlockNode> nodes = new TreeMap<>();
  private final Queue<QemuCommand> unneeded = new ConcurrentLinkedQueue<>();

  /**
   * @param vm the VM in its current state
   * @param owner identifies this server; only its own bitmaps are used or removed
   */
  DirtyBitmapTracker(Libvirt libvirt, VirtualMachine vm, String owner) {
    this.libvirt = libvirt;
    this.vm = vm;
    this.prefix = prefix(owner);
  }

  /** The beginning of the names of this server's bitmaps. */
  static String prefix(String owner) {
    return "backstay-%s-".formatted(owner);
  }

  private List<JsonNode> qemu(QemuCommand... commands) throws IOException {
    return libvirt.sendQmp(vm.uuid(), commands);
  }

  /** Starts tracking writes just before the backup moment. A failure only slows the next backup. */
  void startTracking(String id, List<String> targets) {
    try {
      find(targets);
      List<QemuCommand> commands = new ArrayList<>();
      for (BlockNode node : nodes.values()) {
        if (node.bitmaps().size() > RETAINED_MAX)
          node.bitmaps().keySet().forEach(name -> commands.add(remove(node.name(), name)));
        commands.add(add(node.name(), prefix + id, true));
        commands.addAll(seal(node, prefix + id, SEAL));
      }
      qemu(commands.toArray(QemuCommand[]::new));
    } catch (IOException e) {
      LOG.warn("the next backup of VM {} will compare all data: {}", vm.name(), e.toString());
    }
  }

  private void find(List<String> targets) throws IOException {
    nodes.putAll(BlockNode.ofDisks(vm, qemu(QemuCommand.DEVICES).getFirst(), prefix));
    nodes.keySet().retainAll(targets);
  }

  static QemuCommand add(String node, String name, boolean records) {
    return new QemuCommand(
        "block-dirty-bitmap-add",
        Map.of(
            "node",
            node,
            "name",
            name,
            "granularity",
            BLOCK_BYTES,
            "persistent",
            false,
            "disabled",
            !records));
  }

  static QemuCommand merge(String node, String target, Object source) {
    return new QemuCommand(
        "block-dirty-bitmap-merge",
        Map.of("node", node, "target", target, "bitmaps", List.of(source)));
  }

  static QemuCommand remove(String node, String name) {
    return new QemuCommand("block-dirty-bitmap-remove", Map.of("node", node, "name", name));
  }

  /**
   * Sets the seal: writes the last block of an empty disk of the same size, then merges that disk's
   * bitmap into this bitmap.
   */
  static List<QemuCommand> seal(BlockNode node, String name, String emptyNode) {
    long last = (node.sizeBytes() - 1) / BLOCK_BYTES * BLOCK_BYTES;
    String write = "qemu-io %s \"write %d %d\"".formatted(emptyNode, last, node.sizeBytes() - last);
    return List.of(
        new QemuCommand(
            "blockdev-add",
            Map.of("driver", "null-co", "node-name", emptyNode, "size", node.sizeBytes())),
        add(emptyNode, emptyNode, true),
        new QemuCommand("human-monitor-command", Map.of("command-line", write)),
        merge(node.name(), name, Map.of("node", emptyNode, "name", emptyNode)),
        new QemuCommand("blockdev-del", Map.of("node-name", emptyNode)));
  }

  /**
   * The ranges of the disk that may have changed between an earlier backup moment and this one.
   * Call it only after this moment was captured.
   *
   * @param nbd the server through which QEMU exports the disks
   */
  Optional<FrozenDisk.ChangedExtents> changesSince(String id, String target, NbdConnector nbd) {
    BlockNode node = nodes.get(target);
    if (node == null || !node.bitmaps().containsKey(prefix + id)) return Optional.empty();
    try {
      Optional<DirtyBitmap> changes = read(node, prefix + id, prefix + target, nbd);
      if (changes.isEmpty() || changes.get().isLastBlockDirty())
        return changes.map(FrozenDisk.ChangedExtents.class::cast);
      LOG.warn(
          "{} of VM {} will be compared in full: the disk's change bitmap is no longer sealed",
          target,
          vm.name());
    } catch (IOException e) {
      LOG.warn("{} of VM {} will be compared in full: {}", target, vm.name(), e.toString());
    }
    return Optional.empty();
  }

  /**
   * Checked after the backup moment, because a snapshot may have been taken just before it.
   *
   * @param qmpReplies includes the response to {@link QemuCommand#NODES}
   */
  private boolean isTrusted(DescriptionAndQmpReplies qmpReplies, BlockNode node, String name) {
    if (!qmpReplies.vm().equals(vm)) return false;
    for (JsonNode now : qmpReplies.responses().getFirst())
      if (now.path("node-name").asText().equals(node.name()))
        return BlockNode.parse(now, prefix).isRecording(name);
    return false;
  }

  /**
   * Reads a copy of the bitmap, because an active bitmap cannot be read. Empty if the bitmap is not
   * trusted.
   *
   * @param copy name for the copy; must not be in use on another disk of the VM
   */
  private Optional<DirtyBitmap> read(BlockNode node, String name, String copy, NbdConnector nbd)
      throws IOException {
    try {
      DescriptionAndQmpReplies qmpReplies =
          libvirt.describeAndSendQmp(
              vm.uuid(),
              QemuCommand.NODES,
              add(node.name(), copy, false),
              merge(node.name(), copy, name),
              new QemuCommand(
                  "block-export-add",
                  Map.of(
                      "type",
                      "nbd",
                      "id",
                      copy,
                      "node-name",
                      node.name(),
                      "name",
                      copy,
                      "bitmaps",
                      List.of(copy))));
      return isTrusted(qmpReplies, node, name)
          ? Optional.of(DirtyBitmap.read(nbd, copy, copy, BLOCK_BYTES))
          : Optional.empty();
    } finally {
      qemu(
          new QemuCommand("block-export-del", Map.of("id", copy, "mode", "hard")),
          remove(node.name(), copy));
    }
  }

  /** Called when this backup has become a point. Earlier bitmaps are no longer needed. */
  void onCommitted(String target) {
    BlockNode node = nodes.get(target);
    if (node != null)
      node.bitmaps().keySet().forEach(name -> unneeded.add(remove(node.name(), name)));
  }

  /** Called when this backup will not become a point. */
  void onAbandoned(String id, String target) {
    BlockNode node = nodes.get(target);
    if (node != null) unneeded.add(remove(node.name(), prefix + id));
  }

  void release() {
    List<QemuCommand> commands = new ArrayList<>();
    for (QemuCommand command; (command = unneeded.poll()) != null; ) commands.add(command);
    try {
      qemu(commands.toArray(QemuCommand[]::new));
    } catch (IOException e) {
      LOG.debug("a bitmap of VM {} stays: {}", vm.name(), e.toString());
    }
  }
}
