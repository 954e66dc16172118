package io.backstay.vm;

import io.backstay.hook.Hooks;
import io.backstay.hook.Hooks.Hook;
import io.backstay.seam.CannotFreezeException;
import io.backstay.seam.Devices;
import io.backstay.seam.FrozenDisk;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import io.backstay.seam.UnusablePathException;
import io.backstay.vm.Libvirt.Described;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The moments of virtual machines that are open now, at most one per machine. The backups of all
 * its disks share it if they begin within a short time, and a backup that lost its connection comes
 * back to it.
 */
final class Cuts {
  private static final Duration LOOK_EVERY = Duration.ofSeconds(5);

  /** How long a cut waits for the other disks, after the last one was read. */
  private static final Duration FOR_OTHERS = Duration.ofMinutes(1);

  /** How long it waits for a backup that was interrupted, since a large disk takes hours. */
  private static final Duration FOR_INTERRUPTED = Duration.ofHours(1);

  private final Libvirt libvirt;
  private final Devices files;
  private final Hooks hooks;
  private final Time time;
  private final String owner;
  private final Guard lock = new Guard();
  private final Map<String, Cut> open = new HashMap<>();

  Cuts(Libvirt libvirt, Devices files, Hooks hooks, Time time, String owner) {
    this.libvirt = libvirt;
    this.files = files;
    this.hooks = hooks;
    this.time = time;
    this.owner = owner;
  }

  /**
   * @param together targets of the disks that are backed up, this one included
   */
  FrozenDisk freeze(VmDisk disk, List<String> together) throws IOException {
    try (var _ = lock.hold()) {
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
            "%s has no disk %s any more".formatted(machine.name(), disk.target()),
            "see: backstay vm list");
      List<String> targets = new ArrayList<>();
      for (String target : together)
        if (target.equals(disk.target()) || isReadable(machine, target)) targets.add(target);
      Cut cut = begin(described, targets);
      open.put(disk.uuid(), cut);
      time.fork("moment of " + machine.name(), () -> watch(disk.uuid(), cut));
      return opened(cut, disk);
    }
  }

  /** A disk that cannot be opened fails its own backup, and must not hold up the other disks. */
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

  private Cut begin(Described described, List<String> together) throws IOException {
    VirtualMachine machine = described.machine();
    try (var _ = hooks.run(hook -> machine.isRunning() && isOf(machine, hook))) {
      return Cut.begin(libvirt, files, time, owner, described, together);
    }
  }

  private static boolean isOf(VirtualMachine machine, Hook hook) {
    return VmDisk.at(hook.device()).filter(disk -> disk.uuid().equals(machine.uuid())).isPresent();
  }

  private FrozenDisk opened(Cut cut, VmDisk disk) throws IOException {
    return cut.open(disk.target(), () -> wasRead(cut, disk));
  }

  /** The disk at the moment that is open already; empty where a new one has to be taken. */
  private Optional<FrozenDisk> again(VmDisk disk) throws IOException {
    Cut cut = open.get(disk.uuid());
    if (cut == null) return Optional.empty();
    if (cut.has(disk.target())) {
      try {
        return Optional.of(opened(cut, disk));
      } catch (IOException e) {
        // The machine was switched on or off, or somebody ended the job.
        end(disk.uuid(), cut);
        return Optional.empty();
      }
    }
    if (cut.isRead())
      throw new IOException(
          "another disk of the VM is still read as of %s; then this one follows"
              .formatted(cut.time()));
    end(disk.uuid(), cut);
    return Optional.empty();
  }

  private void wasRead(Cut cut, VmDisk disk) {
    try (var _ = lock.hold()) {
      cut.wasRead(disk.target());
      if (cut.isOver()) end(disk.uuid(), cut);
    }
  }

  /** Each open moment costs the guest time and the host room. */
  private void watch(String uuid, Cut cut) {
    try {
      long usedNanos = time.nanos();
      while (true) {
        time.sleep(LOOK_EVERY);
        try (var _ = lock.hold()) {
          if (open.get(uuid) != cut) return;
          if (cut.isRead()) usedNanos = time.nanos();
          Duration wait = cut.isInterrupted() ? FOR_INTERRUPTED : FOR_OTHERS;
          if (time.nanos() - usedNanos > wait.toNanos()) end(uuid, cut);
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void end(String uuid, Cut cut) {
    if (open.remove(uuid, cut)) cut.end();
  }
}
