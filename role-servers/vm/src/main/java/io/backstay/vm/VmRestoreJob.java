package io.backstay.vm;

import io.backstay.model.ErrorInfo;
import io.backstay.model.SignedContent;
import io.backstay.model.VmInfo;
import io.backstay.model.VmRestorePreview;
import io.backstay.model.VmRestoreRequest;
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
record VmRestoreJob(
    VmRestoreRequest request,
    SignedContent access,
    VmRestorePreview preview,
    VmRestorePaths files,
    Map<String, Long> sizes,
    Map<String, VmDefinition.DiskFormat> kinds,
    Phase phase,
    Instant since,
    Optional<ErrorInfo> failure,
    Optional<VmInfo.BootRehearsalResult> rehearsal) {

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

    boolean isTerminal() {
      return this == DONE || this == FAILED;
    }
  }

  VmRestoreJob withPhase(Phase next, Instant now) {
    return new VmRestoreJob(
        request, access, preview, files, sizes, kinds, next, now, failure, rehearsal);
  }

  VmRestoreJob withFailure(ErrorInfo reason, Instant now) {
    return new VmRestoreJob(
        request,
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

  VmRestoreJob withRehearsalResult(VmInfo.BootRehearsalResult outcome) {
    return new VmRestoreJob(
        request, access, preview, files, sizes, kinds, phase, since, failure, Optional.of(outcome));
  }

  String uuid() {
    return preview.uuid();
  }

  boolean isRehearsal() {
    return request.purpose() == VmRestoreRequest.Purpose.REHEARSAL;
  }

  VmDefinition.DiskFormat diskFormat(VmRestorePreview.Disk disk) {
    return kinds.get(disk.target());
  }

  VmDefinition.RestoredDisk restoredDisk(VmRestorePreview.Disk disk) {
    return new VmDefinition.RestoredDisk(
        Path.of(disk.path()),
        diskFormat(disk),
        Optional.of(files.socket(disk.target())).filter(_ -> request.start()));
  }

  /** Whether the archive's raw image must be converted. */
  boolean needsConversion(VmRestorePreview.Disk disk) {
    return diskFormat(disk) == VmDefinition.DiskFormat.QCOW2 && !request.start();
  }

  /** The files other than disks that the VM gets, with their content. */
  Map<Path, byte[]> stateFiles(VmConfigBundle bundle) {
    Map<Path, byte[]> all = new TreeMap<>();
    if (bundle.files().containsKey(VmConfigBundle.NVRAM))
      all.put(files.nvram(), bundle.files().get(VmConfigBundle.NVRAM));
    bundle
        .filesUnder(VmConfigBundle.MEDIA)
        .forEach((target, image) -> all.put(files.medium(target), image));
    return all;
  }

  /** All files with visible names that the restore creates. */
  List<Path> visibleFiles(VmConfigBundle bundle) {
    List<Path> all = new ArrayList<>(stateFiles(bundle).keySet());
    for (VmRestorePreview.Disk disk : preview.disks())
      if (diskFormat(disk) != VmDefinition.DiskFormat.BLOCK_DEVICE) all.add(Path.of(disk.path()));
    preview.former().map(Path::of).ifPresent(all::add);
    return all;
  }

  /**
   * The definition of the restored VM.
   *
   * @param present the VM's definition on this host, if it is restored in place
   * @param warnings receives what had to be left out
   */
  VmDefinition definition(
      VmConfigBundle bundle, Optional<VmDefinition> present, Consumer<String> warnings)
      throws IOException {
    Map<String, VmDefinition.RestoredDisk> disks = new TreeMap<>();
    for (VmRestorePreview.Disk disk : preview.disks()) disks.put(disk.target(), restoredDisk(disk));
    VmDefinition then = bundle.definition();
    VmDefinition next =
        switch (request.purpose()) {
          case ORIGINAL -> then.withDisks(preview.vm(), disks, present);
          case COPY -> then.asClone(preview.vm(), disks);
          case REHEARSAL -> then.asClone(preview.vm(), disks).asIsolated();
        };
    if (bundle.files().containsKey(VmConfigBundle.NVRAM)) next = next.withNvram(files.nvram());
    Set<String> bundled = bundle.filesUnder(VmConfigBundle.MEDIA).keySet();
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
