package io.backstay.vm;

import io.backstay.device.AtomicFiles;
import io.backstay.model.VmDisk;
import io.backstay.model.VmInfo;
import io.backstay.platform.CloseableLock;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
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
final class VmSettingsStore {
  private static final Logger LOG = LoggerFactory.getLogger(VmSettingsStore.class);

  /**
   * @param name the VM's last known name, by which it is recognised if it is defined again
   * @param excluded disks and other parts that are left out
   */
  record BackupSelection(
      String name,
      boolean included,
      Set<String> excluded,
      List<String> archives,
      Optional<String> scratch,
      Optional<Long> scratchBytesMax) {
    static final BackupSelection INCLUDED =
        new BackupSelection("", true, Set.of(), List.of(), Optional.empty(), Optional.empty());

    BackupSelection withName(String newName) {
      return new BackupSelection(newName, included, excluded, archives, scratch, scratchBytesMax);
    }

    BackupSelection withIncluded(boolean isIncluded) {
      return new BackupSelection(name, isIncluded, excluded, archives, scratch, scratchBytesMax);
    }
  }

  /**
   * @param choices by UUID, and under {@link #ALL} for VMs without a choice of their own
   * @param shortages by UUID
   * @param rehearsals by the prefix of the VM's volumes
   * @param failures why the last attempt to capture a disk failed, by {@link VmDisk#pseudoPath}
   * @param pauses when the backups of a VM resume, by UUID
   * @param standbyChecks by the prefix of the VM's volumes
   */
  record SelectionsAndOutcomes(
      Map<String, BackupSelection> choices,
      Map<String, VmInfo.ScratchShortage> shortages,
      Map<String, VmInfo.BootRehearsalResult> rehearsals,
      Map<String, String> failures,
      Map<String, Instant> pauses,
      Map<String, VmInfo.StandbyCheck> standbyChecks) {
    SelectionsAndOutcomes {
      pauses = Objects.requireNonNullElse(pauses, Map.of());
      standbyChecks = Objects.requireNonNullElse(standbyChecks, Map.of());
    }

    SelectionsAndOutcomes copy() {
      return new SelectionsAndOutcomes(
          new TreeMap<>(choices),
          new TreeMap<>(shortages),
          new TreeMap<>(rehearsals),
          new TreeMap<>(failures),
          new TreeMap<>(pauses),
          new TreeMap<>(standbyChecks));
    }

    Optional<BackupSelection> selectionFor(String uuid) {
      return Optional.ofNullable(choices.get(uuid));
    }

    Set<String> excludedParts(String uuid) {
      return selectionFor(uuid).map(BackupSelection::excluded).orElse(Set.of());
    }

    /** The VM's own setting, or else that of the host. */
    <T> Optional<T> effectiveSetting(String uuid, Function<BackupSelection, Optional<T>> which) {
      return selectionFor(uuid).flatMap(which).or(() -> selectionFor(ALL).flatMap(which));
    }
  }

  static final String ALL = "all";

  private final Path file;
  private final CloseableLock lock = new CloseableLock();
  private volatile SelectionsAndOutcomes andOutcomes =
      new SelectionsAndOutcomes(Map.of(), Map.of(), Map.of(), Map.of(), Map.of(), Map.of());

  VmSettingsStore(Path directory) {
    this.file = directory.resolve("settings.json");
    try {
      if (Files.exists(file))
        andOutcomes =
            Cbor.jsonMapper().readValue(file.toFile(), SelectionsAndOutcomes.class).copy();
    } catch (IOException | RuntimeException e) {
      LOG.error("{} is unreadable; add the VMs again with 'backstay vm add'", file, e);
    }
  }

  SelectionsAndOutcomes get() {
    return andOutcomes;
  }

  /** The change is durable when this returns. */
  void update(Consumer<SelectionsAndOutcomes> change) throws IOException {
    try (var _ = lock.acquire()) {
      SelectionsAndOutcomes next = andOutcomes.copy();
      change.accept(next);
      if (next.equals(andOutcomes)) return;
      Files.createDirectories(file.getParent());
      AtomicFiles.replace(
          file, Cbor.jsonMapper().writerWithDefaultPrettyPrinter().writeValueAsBytes(next));
      andOutcomes = next;
    }
  }
}
