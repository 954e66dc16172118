package io.backstay.vm;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The node in QEMU to which a guest's disk is attached.
 *
 * @param bitmaps its dirty bitmaps by name, as QEMU describes them
 */
record BlockNode(String name, long sizeBytes, Map<String, JsonNode> bitmaps) {

  /**
   * The nodes of the VM's disks, by target.
   *
   * @param devices QEMU's response to {@code query-block}
   * @param prefix selects the bitmaps
   */
  static Map<String, BlockNode> ofDisks(VirtualMachine vm, JsonNode devices, String prefix) {
    Map<String, BlockNode> nodes = new TreeMap<>();
    for (JsonNode device : devices) {
      List<String> path = Arrays.asList(device.path("qdev").asText().split("/"));
      for (VirtualMachine.Disk disk : vm.disks())
        if (disk.alias().filter(path::contains).isPresent()
            && device.path("inserted").has("node-name"))
          nodes.put(disk.target(), parse(device.path("inserted"), prefix));
    }
    return nodes;
  }

  static BlockNode parse(JsonNode node, String prefix) {
    Map<String, JsonNode> bitmaps = new TreeMap<>();
    for (JsonNode bitmap : node.path("dirty-bitmaps"))
      if (bitmap.path("name").asText().startsWith(prefix))
        bitmaps.put(bitmap.path("name").asText(), bitmap);
    return new BlockNode(
        node.path("node-name").asText(), node.at("/image/virtual-size").asLong(), bitmaps);
  }

  /** Whether the bitmap exists, records the guest's writes and can be read. */
  boolean isRecording(String bitmap) {
    JsonNode found = bitmaps.get(bitmap);
    return found != null
        && found.path("recording").asBoolean()
        && !found.path("busy").asBoolean()
        && !found.path("inconsistent").asBoolean();
  }

  long dirtyBytes(String bitmap) {
    return bitmaps.get(bitmap).path("count").asLong();
  }
}
