package io.backstay.vm;

import io.backstay.hook.HookRegistry;
import io.backstay.hook.HookRegistry.Hook;
import io.backstay.model.VmDisk;
import io.backstay.platform.CannotFreezeException;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.Env;
import io.backstay.platform.FrozenDisk;
import io.backstay.platform.KeyedLock;
import io.backstay.platform.PeriodicTask;
import io.backstay.platform.UnusablePathException;
import io.backstay.vm.Libvirt.VmDescription;
import java.io.IOException;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The open cuts (point-in-time views) of virtual machines, at most one per VM. The backups of a
 * VM's disks share a cut if they start close together, and a backup that lost its connection
 * resumes with the same cut.
 */
final class VmCutRegistry {
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(5);

  /** After one disk has been read, the cut stays open this long for the remaining disks. */
  private static final Duration IDLE_TIMEOUT = Duration.ofMinutes(1);

  /** How long a cut stays open for an interrupted backup; starting over could take hours. */
  private static final Duration RESUME_TIMEOUT = Duration.ofHours(1);

  private final Libvirt libvirt;
  private final DeviceProvider files;
  private final HookRegistry hooks;
  private final Env env;
  private final String owner;
  private final VmSettingsStore settings;

  /** One for each VM, so that a VM that hangs does not hold up the others. */
  private final KeyedLock locks = new KeyedLock();

  private final Map<String, VmCut> open = new ConcurrentHashMap<>();

  VmCutRegistry(
      Libvirt libvirt,
      VmSettingsStore settings,
      DeviceProvider files,
      HookRegistry hooks,
      Env env,
      String owner) {
    this.libvirt = libvirt;
    this.files = files;
    this.hooks = hooks;
    this.env = env;
    this.owner = owner;
    this.settings = settings;
  }

  /** Also held during a {@link CaptureCycle}, which must not overlap with a cut. */
  CloseableLock.Handle lock(String uuid) {
    return locks.acquire(uuid);
  }

  StoppedVmFingerprint fingerprint(VmDescription described) {
    return StoppedVmFingerprint.read(
        libvirt, files, described, settings.get().excludedParts(described.vm().uuid()));
  }

  boolean hasOpenCut(String uuid) {
    return open.containsKey(uuid);
  }

  /** Present while an operator has paused the VM's backups. */
  Optional<String> pauseReason(String uuid) {
    return Optional.ofNullable(settings.get().pauses().get(uuid))
        .filter(env.now()::isBefore)
        .map(until -> "the VM's backups are paused until " + until.truncatedTo(ChronoUnit.SECONDS));
  }

  /** Backups that were reading the cut start over. The caller must hold the VM's lock. */
  void abortOpenCut(String uuid) {
    Optional.ofNullable(open.get(uuid)).ifPresent(cut -> release(uuid, cut));
  }

  /**
   * @param together targets of all disks being backed up, including this one
   */
  FrozenDisk freeze(VmDisk disk, List<String> together) throws IOException {
    try {
      FrozenDisk frozen = capture(disk, together);
      settings.update(all -> all.failures().remove(disk.pseudoPath()));
      return frozen;
    } catch (CannotFreezeException e) {
      // Without a schedule, no late backup would reveal the failure. Shortages have their own
      // finding.
      if (!settings.get().shortages().containsKey(disk.uuid()))
        settings.update(all -> all.failures().put(disk.pseudoPath(), e.getMessage()));
      throw e;
    }
  }

  private FrozenDisk capture(VmDisk disk, List<String> together) throws IOException {
    try (var _ = lock(disk.uuid())) {
      Optional<String> pause = pauseReason(disk.uuid());
      if (pause.isPresent()) throw new IOException(pause.get());
      Optional<FrozenDisk> again = reuseOpenCut(disk);
      if (again.isPresent()) return again.get();
      VmDescription described =
          libvirt
              .describe(disk.uuid())
              .orElseThrow(() ->
                  new CannotFreezeException(
                      "this host has no VM " + disk.uuid(), "see: backstay vm list"));
      VirtualMachine vm = described.vm();
      if (!disk.isVmDefinition() && vm.disk(disk.target()).isEmpty())
        throw new CannotFreezeException(
            "%s no longer has disk %s".formatted(vm.name(), disk.target()),
            "see: backstay vm list");
      Set<String> expected = new TreeSet<>(together);
      expected.removeAll(settings.get().excludedParts(disk.uuid()));
      expected.add(disk.target());
      List<String> targets = new ArrayList<>();
      for (String target : expected)
        if (target.equals(disk.target()) || isReadable(vm, target)) targets.add(target);
      expected.removeIf(target -> vm.disk(target).isEmpty());
      VmCut cut = begin(described, targets, expected);
      open.put(disk.uuid(), cut);
      new ExpiryTask(vm, cut).task.start();
      return openDisk(cut, disk);
    }
  }

  /** If a disk cannot be opened, only its own backup fails; it must not hold up the other disks. */
  private boolean isReadable(VirtualMachine vm, String target) throws IOException {
    if (vm.isRunning() || vm.disk(target).isEmpty()) return true;
    try {
      StoppedVmDisks.requireReadable(libvirt, vm, vm.disk(target).get());
      libvirt.diskSize(new VmDisk(vm.uuid(), target));
      return true;
    } catch (CannotFreezeException | UnusablePathException e) {
      return false;
    }
  }

  private VmCut begin(VmDescription described, List<String> together, Set<String> expected)
      throws IOException {
    VirtualMachine vm = described.vm();
    try (var _ = hooks.runBeforeCutHooks(hook -> vm.isRunning() && belongsTo(vm, hook))) {
      return VmCut.capture(libvirt, settings, files, env, owner, described, together, expected);
    }
  }

  private static boolean belongsTo(VirtualMachine vm, Hook hook) {
    return VmDisk.parsePseudoPath(hook.device())
        .filter(disk -> disk.uuid().equals(vm.uuid()))
        .isPresent();
  }

  private FrozenDisk openDisk(VmCut cut, VmDisk disk) throws IOException {
    return cut.openDisk(disk.target(), () -> markRead(cut, disk));
  }

  /** The disk from the cut that is already open; empty if a new cut must be taken. */
  private Optional<FrozenDisk> reuseOpenCut(VmDisk disk) throws IOException {
    VmCut cut = open.get(disk.uuid());
    if (cut == null) return Optional.empty();
    if (cut.hasDisk(disk.target())) {
      boolean wasBegun = cut.hasReadStarted(disk.target());
      try {
        return Optional.of(openDisk(cut, disk));
      } catch (CannotFreezeException e) {
        // The scratch space ran out. Each backup that was reading fails instead of starting over.
        cut.markRead(disk.target());
        if (wasBegun) throw e;
        release(disk.uuid(), cut);
        return Optional.empty();
      } catch (IOException e) {
        // The VM was started or stopped, or somebody aborted the job.
        release(disk.uuid(), cut);
        return Optional.empty();
      }
    }
    if (cut.hasOpenReaders())
      throw new IOException(
          "another disk of the VM is still being read (frozen at %s); this disk will be read next"
              .formatted(cut.time()));
    release(disk.uuid(), cut);
    return Optional.empty();
  }

  private void markRead(VmCut cut, VmDisk disk) {
    try (var _ = lock(disk.uuid())) {
      cut.markRead(disk.target());
      if (cut.isFinished()) release(disk.uuid(), cut);
    }
  }

  /**
   * Closes the cuts that are no longer used: an open cut slows the guest and takes up disk space.
   */
  private final class ExpiryTask {
    private final String uuid;
    private final VmCut cut;
    private final PeriodicTask task;
    private long usedNanos = env.nanoTime();

    ExpiryTask(VirtualMachine vm, VmCut cut) {
      this.uuid = vm.uuid();
      this.cut = cut;
      this.task =
          new PeriodicTask(env, "release the backup of " + vm.name(), POLL_INTERVAL, this::check);
    }

    private void check() {
      try (var _ = lock(uuid)) {
        if (cut.hasOpenReaders()) usedNanos = env.nanoTime();
        Duration wait = cut.hasUnfinishedRead() ? RESUME_TIMEOUT : IDLE_TIMEOUT;
        if (env.nanoTime() - usedNanos > wait.toNanos()) release(uuid, cut);
        if (open.get(uuid) != cut) task.stop();
      }
    }
  }

  private void release(String uuid, VmCut cut) {
    if (open.remove(uuid, cut)) cut.release();
  }
}
