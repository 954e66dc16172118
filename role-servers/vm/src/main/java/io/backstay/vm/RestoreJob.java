package io.backstay.vm;

import io.backstay.model.MachineFacts;
import io.backstay.model.MachineOrder;
import io.backstay.model.MachinePreview;
import io.backstay.model.Refusal;
import io.backstay.model.Signed;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * The durable state of one restore or rehearsal on this host.
 *
 * @param access lets this server read the points
 * @param sizes the size of each new disk in bytes, by target; at least that of its point
 * @param kinds how each new disk is stored, by target
 * @param since when the phase began
 * @param failure present in the phase FAILED
 */
record RestoreJob(
    MachineOrder order,
    Signed access,
    MachinePreview preview,
    NewFiles files,
    Map<String, Long> sizes,
    Map<String, Definition.Kind> kinds,
    Phase phase,
    Instant since,
    Optional<Refusal> failure,
    Optional<MachineFacts.Rehearsal> rehearsal) {

  /** Each phase is durable before its first effect. */
  enum Phase {
    /** Only hidden files exist. Archives may write the staging files. */
    PREPARED,
    /** The visible names were free and are now ours. The VM may be defined, and even running. */
    DEFINING,
    /** The guest may have written to its new disks, so they are never deleted. */
    STARTED,
    DONE,
    FAILED;

    boolean isOver() {
      return this == DONE || this == FAILED;
    }
  }

  RestoreJob in(Phase next, Instant now) {
    return new RestoreJob(
        order, access, preview, files, sizes, kinds, next, now, failure, rehearsal);
  }

  RestoreJob failed(Refusal reason, Instant now) {
    return new RestoreJob(
        order,
        access,
        preview,
        files,
        sizes,
        kinds,
        Phase.FAILED,
        now,
        Optional.of(reason),
        rehearsal);
  }

  RestoreJob with(MachineFacts.Rehearsal outcome) {
    return new RestoreJob(
        order, access, preview, files, sizes, kinds, phase, since, failure, Optional.of(outcome));
  }

  String uuid() {
    return preview.uuid();
  }

  boolean isRehearsal() {
    return order.purpose() == MachineOrder.Purpose.REHEARSAL;
  }

  Definition.Kind kind(MachinePreview.Disk disk) {
    return kinds.get(disk.target());
  }

  Definition.NewDisk newDisk(MachinePreview.Disk disk) {
    return new Definition.NewDisk(
        Path.of(disk.path()),
        kind(disk),
        Optional.of(files.socket(disk.target())).filter(_ -> order.start()));
  }

  /** Whether the archive's raw image must be converted. */
  boolean isConverted(MachinePreview.Disk disk) {
    return kind(disk) == Definition.Kind.QCOW2 && !order.start();
  }

  /** The files other than disks that the VM gets, with their content. */
  Map<Path, byte[]> accessories(Bundle bundle) {
    Map<Path, byte[]> all = new TreeMap<>();
    if (bundle.files().containsKey(Bundle.NVRAM))
      all.put(files.nvram(), bundle.files().get(Bundle.NVRAM));
    bundle.below(Bundle.MEDIA).forEach((target, image) -> all.put(files.medium(target), image));
    return all;
  }

  /** All files with visible names that the restore creates. */
  List<Path> visible(Bundle bundle) {
    List<Path> all = new ArrayList<>(accessories(bundle).keySet());
    for (MachinePreview.Disk disk : preview.disks())
      if (kind(disk) != Definition.Kind.BLOCK_DEVICE) all.add(Path.of(disk.path()));
    preview.former().map(Path::of).ifPresent(all::add);
    return all;
  }

  /**
   * The definition of the restored VM.
   *
   * @param present the VM's definition on this host, if it is restored in place
   * @param warnings receives what had to be left out
   */
  Definition definition(Bundle bundle, Optional<Definition> present, Consumer<String> warnings)
      throws IOException {
    Map<String, Definition.NewDisk> disks = new TreeMap<>();
    for (MachinePreview.Disk disk : preview.disks()) disks.put(disk.target(), newDisk(disk));
    Definition then = bundle.definition();
    Definition next =
        switch (order.purpose()) {
          case ORIGINAL -> then.withDisks(preview.vm(), disks, present);
          case COPY -> then.copy(preview.vm(), disks);
          case REHEARSAL -> then.copy(preview.vm(), disks).isolated();
        };
    if (bundle.files().containsKey(Bundle.NVRAM)) next = next.withNvram(files.nvram());
    Set<String> bundled = bundle.below(Bundle.MEDIA).keySet();
    for (Map.Entry<String, String> medium : next.media().entrySet()) {
      if (bundled.contains(medium.getKey()) || Files.exists(Path.of(medium.getValue()))) continue;
      warnings.accept(
          "%s is not backed up and does not exist on this host, so it was removed from %s"
              .formatted(medium.getValue(), medium.getKey()));
      next = next.withoutMedium(medium.getKey());
    }
    for (String target : bundled) next = next.withMedium(target, files.medium(target));
    return next.withUuid(uuid());
  }
}
