package io.backstay.vm;

import io.backstay.hook.Hooks;
import io.backstay.hook.Hooks.Hook;
import io.backstay.model.VmDisk;
import io.backstay.seam.CannotFreezeException;
import io.backstay.seam.Devices;
import io.backstay.seam.FrozenDisk;
import io.backstay.seam.Guard;
import io.backstay.seam.PeriodicTask;
import io.backstay.seam.Time;
import io.backstay.seam.UnusablePathException;
import io.backstay.vm.Libvirt.Described;
import java.io.IOException;
import java.time.Duration;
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
final class Cuts {
  private static final Duration LOOK_EVERY = Duration.ofSeconds(5);

  /** After one disk has been read, the cut stays open this long for the remaining disks. */
  private static final Duration FOR_OTHERS = Duration.ofMinutes(1);

  /** How long a cut stays open for an interrupted backup; starting over could take hours. */
  private static final Duration FOR_INTERRUPTED = Duration.ofHours(1);

  private final Libvirt libvirt;
  private final Devices files;
  private final Hooks hooks;
  private final Time time;
  private final String owner;
  private final MachineSettings settings;

  /** One for each VM, so that a VM that hangs does not hold up the others. */
  private final Map<String, Guard> locks = new ConcurrentHashMap<>();

  private final Map<String, Cut> open = new ConcurrentHashMap<>();

  Cuts(
      Libvirt libvirt,
      MachineSettings settings,
      Devices files,
      Hooks hooks,
      Time time,
      String owner) {
    this.libvirt = libvirt;
    this.files = files;
    this.hooks = hooks;
    this.time = time;
    this.owner = owner;
    this.settings = settings;
  }

  private Guard.Hold lock(String uuid) {
    return locks.computeIfAbsent(uuid, _ -> new Guard()).hold();
  }

  /**
   * @param together targets of all disks being backed up, including this one
   */
  FrozenDisk freeze(VmDisk disk, List<String> together) throws IOException {
    try {
      FrozenDisk frozen = capture(disk, together);
      settings.update(all -> all.failures().remove(disk.path()));
      return frozen;
    } catch (CannotFreezeException e) {
      // Without a schedule, no late backup would reveal the failure. Shortages have their own
      // finding.
      if (!settings.get().shortages().containsKey(disk.uuid()))
        settings.update(all -> all.failures().put(disk.path(), e.getMessage()));
      throw e;
    }
  }

  private FrozenDisk capture(VmDisk disk, List<String> together) throws IOException {
    try (var _ = lock(disk.uuid())) {
      Optional<FrozenDisk> again = again(disk);
      if (again.isPresent()) return again.get();
      Described described =
          libvirt
              .describe(disk.uuid())
              .orElseThrow(() ->
                  new CannotFreezeException(
                      "this host has no VM " + disk.uuid(), "see: backstay vm list"));
      VirtualMachine machine = described.machine();
      if (!disk.isDefinition() && machine.disk(disk.target()).isEmpty())
        throw new CannotFreezeException(
            "%s no longer has disk %s".formatted(machine.name(), disk.target()),
            "see: backstay vm list");
      Set<String> expected = new TreeSet<>(together);
      expected.removeAll(settings.get().excluded(disk.uuid()));
      expected.add(disk.target());
      List<String> targets = new ArrayList<>();
      for (String target : expected)
        if (target.equals(disk.target()) || isReadable(machine, target)) targets.add(target);
      expected.removeIf(target -> machine.disk(target).isEmpty());
      Cut cut = begin(described, targets, expected);
      open.put(disk.uuid(), cut);
      new Expiry(machine, cut).task.start();
      return opened(cut, disk);
    }
  }

  /** If a disk cannot be opened, only its own backup fails; it must not hold up the other disks. */
  private boolean isReadable(VirtualMachine machine, String target) throws IOException {
    if (machine.isRunning() || machine.disk(target).isEmpty()) return true;
    try {
      StoppedDisks.examine(libvirt, machine, machine.disk(target).get());
      libvirt.size(new VmDisk(machine.uuid(), target));
      return true;
    } catch (CannotFreezeException | UnusablePathException e) {
      return false;
    }
  }

  private Cut begin(Described described, List<String> together, Set<String> expected)
      throws IOException {
    VirtualMachine machine = described.machine();
    try (var _ = hooks.run(hook -> machine.isRunning() && isOf(machine, hook))) {
      return Cut.begin(libvirt, settings, files, time, owner, described, together, expected);
    }
  }

  private static boolean isOf(VirtualMachine machine, Hook hook) {
    return VmDisk.at(hook.device()).filter(disk -> disk.uuid().equals(machine.uuid())).isPresent();
  }

  private FrozenDisk opened(Cut cut, VmDisk disk) throws IOException {
    return cut.open(disk.target(), () -> wasRead(cut, disk));
  }

  /** The disk from the cut that is already open; empty if a new cut must be taken. */
  private Optional<FrozenDisk> again(VmDisk disk) throws IOException {
    Cut cut = open.get(disk.uuid());
    if (cut == null) return Optional.empty();
    if (cut.has(disk.target())) {
      boolean wasBegun = cut.wasBegun(disk.target());
      try {
        return Optional.of(opened(cut, disk));
      } catch (CannotFreezeException e) {
        // The scratch space ran out. Each backup that was reading fails instead of starting over.
        cut.wasRead(disk.target());
        if (wasBegun) throw e;
        end(disk.uuid(), cut);
        return Optional.empty();
      } catch (IOException e) {
        // The VM was started or stopped, or somebody aborted the job.
        end(disk.uuid(), cut);
        return Optional.empty();
      }
    }
    if (cut.isRead())
      throw new IOException(
          "another disk of the VM is still being read (frozen at %s); this disk will be read next"
              .formatted(cut.time()));
    end(disk.uuid(), cut);
    return Optional.empty();
  }

  private void wasRead(Cut cut, VmDisk disk) {
    try (var _ = lock(disk.uuid())) {
      cut.wasRead(disk.target());
      if (cut.isOver()) end(disk.uuid(), cut);
    }
  }

  /**
   * Closes the cuts that are no longer used: an open cut slows the guest and takes up disk space.
   */
  private final class Expiry {
    private final String uuid;
    private final Cut cut;
    private final PeriodicTask task;
    private long usedNanos = time.nanos();

    Expiry(VirtualMachine machine, Cut cut) {
      this.uuid = machine.uuid();
      this.cut = cut;
      this.task =
          new PeriodicTask(
              time, "release the backup of " + machine.name(), LOOK_EVERY, this::check);
    }

    private void check() {
      try (var _ = lock(uuid)) {
        if (cut.isRead()) usedNanos = time.nanos();
        Duration wait = cut.isInterrupted() ? FOR_INTERRUPTED : FOR_OTHERS;
        if (time.nanos() - usedNanos > wait.toNanos()) end(uuid, cut);
        if (open.get(uuid) != cut) task.stop();
      }
    }
  }

  private void end(String uuid, Cut cut) {
    if (open.remove(uuid, cut)) cut.end();
  }
}
