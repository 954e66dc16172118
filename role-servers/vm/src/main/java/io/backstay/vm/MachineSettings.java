package io.backstay.vm;

import io.backstay.device.SmallFile;
import io.backstay.model.MachineFacts;
import io.backstay.model.VmDisk;
import io.backstay.seam.Guard;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What operators have decided about the virtual machines on this host, and the outcomes that {@code
 * doctor} reports. If the file is lost, existing volumes are still backed up; new disks and VMs
 * then become findings until an operator adds them.
 */
final class MachineSettings {
  private static final Logger LOG = LoggerFactory.getLogger(MachineSettings.class);

  /**
   * @param name the VM's last known name, by which it is recognised if it is defined again
   * @param excluded disks and other parts that are left out
   */
  record Choice(
      String name,
      boolean included,
      Set<String> excluded,
      List<String> archives,
      Optional<String> scratch,
      Optional<Long> scratchBytesMax) {
    static final Choice INCLUDED =
        new Choice("", true, Set.of(), List.of(), Optional.empty(), Optional.empty());

    Choice named(String newName) {
      return new Choice(newName, included, excluded, archives, scratch, scratchBytesMax);
    }

    Choice including(boolean isIncluded) {
      return new Choice(name, isIncluded, excluded, archives, scratch, scratchBytesMax);
    }
  }

  /**
   * @param choices by UUID, and under {@link #ALL} for VMs without a choice of their own
   * @param shortages by UUID
   * @param rehearsals by the prefix of the VM's volumes
   * @param failures why the last attempt to capture a disk failed, by {@link VmDisk#path}
   */
  record Content(
      Map<String, Choice> choices,
      Map<String, MachineFacts.ScratchShortage> shortages,
      Map<String, MachineFacts.Rehearsal> rehearsals,
      Map<String, String> failures) {
    Content copy() {
      return new Content(
          new TreeMap<>(choices),
          new TreeMap<>(shortages),
          new TreeMap<>(rehearsals),
          new TreeMap<>(failures));
    }

    Optional<Choice> choice(String uuid) {
      return Optional.ofNullable(choices.get(uuid));
    }

    Set<String> excluded(String uuid) {
      return choice(uuid).map(Choice::excluded).orElse(Set.of());
    }

    /** The VM's own setting, or else that of the host. */
    <T> Optional<T> setting(String uuid, Function<Choice, Optional<T>> which) {
      return choice(uuid).flatMap(which).or(() -> choice(ALL).flatMap(which));
    }
  }

  static final String ALL = "all";

  private final Path file;
  private final Guard lock = new Guard();
  private volatile Content content = new Content(Map.of(), Map.of(), Map.of(), Map.of());

  MachineSettings(Path directory) {
    this.file = directory.resolve("settings.json");
    try {
      if (Files.exists(file)) content = Cbor.json().readValue(file.toFile(), Content.class).copy();
    } catch (IOException | RuntimeException e) {
      LOG.error("{} is unreadable; add the VMs again with 'backstay vm add'", file, e);
    }
  }

  Content get() {
    return content;
  }

  /** The change is durable when this returns. */
  void update(Consumer<Content> change) throws IOException {
    try (var _ = lock.hold()) {
      Content next = content.copy();
      change.accept(next);
      if (next.equals(content)) return;
      Files.createDirectories(file.getParent());
      SmallFile.replace(file, Cbor.json().writerWithDefaultPrettyPrinter().writeValueAsBytes(next));
      content = next;
    }
  }
}
