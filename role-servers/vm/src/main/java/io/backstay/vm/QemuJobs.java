package io.backstay.vm;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.backstay.vm.Libvirt.QemuCommand;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/** QEMU's response to {@code query-jobs}, by job id. */
record QemuJobs(Map<String, JsonNode> byId) {

  static QemuJobs parse(JsonNode response) {
    Map<String, JsonNode> jobs = new TreeMap<>();
    for (JsonNode job : response) jobs.put(job.path("id").asText(), job);
    return new QemuJobs(jobs);
  }

  List<String> withPrefix(String prefix) {
    return byId.keySet().stream().filter(id -> id.startsWith(prefix)).toList();
  }

  /**
   * Whether the job has not begun to end. QEMU pauses jobs briefly, for example to drain a disk.
   */
  boolean isActive(String id) {
    return Set.of("created", "running", "paused").contains(field(id, "status").asText());
  }

  /** Also true if somebody else has dismissed the job. */
  boolean hasEnded(String id) {
    return !byId.containsKey(id) || field(id, "status").asText().equals("concluded");
  }

  Optional<String> error(String id) {
    return Optional.ofNullable(field(id, "error").textValue());
  }

  long copiedBytes(String id) {
    return field(id, "current-progress").asLong();
  }

  private JsonNode field(String id, String name) {
    return byId.getOrDefault(id, MissingNode.getInstance()).path(name);
  }

  static QemuCommand cancel(String id) {
    return new QemuCommand("job-cancel", Map.of("id", id));
  }

  static QemuCommand dismiss(String id) {
    return new QemuCommand("job-dismiss", Map.of("id", id));
  }

  static QemuCommand deleteNode(String name) {
    return new QemuCommand("blockdev-del", Map.of("node-name", name));
  }
}
