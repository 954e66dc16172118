package io.backstay.vm;

import io.backstay.nbd.NbdSource;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.ChangeStamp;
import io.backstay.seam.Devices;
import io.backstay.seam.FrozenDisk;
import io.backstay.seam.Time;
import io.backstay.vm.Libvirt.Described;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One moment of a virtual machine: its disks (rule V1) and its definition (rule V8), which are read
 * one after the other.
 */
final class Cut {
  private static final Logger LOG = LoggerFactory.getLogger(Cut.class);

  /** How the stamp of a moment begins, before its id. */
  private static final String STAMP = "VM ";

  private final FrozenDisk.Moment moment;
  private final Set<String> disks;
  private final FrozenDisks frozen;
  private final Optional<Definition> definition;
  private final Set<String> begun = new HashSet<>();
  private final Set<String> read = new HashSet<>();
  private final List<NbdSource> readers = new ArrayList<>();
  private boolean isReleased;

  private Cut(
      FrozenDisk.Moment moment,
      Set<String> disks,
      FrozenDisks frozen,
      Optional<Definition> definition) {
    this.moment = moment;
    this.disks = disks;
    this.frozen = frozen;
    this.definition = definition;
  }

  /**
   * Takes the moment.
   *
   * @param owner the same for each process of this server, and for no other
   * @param targets of disks; also {@link Definition#TARGET}
   */
  static Cut begin(
      Libvirt libvirt,
      Devices files,
      Time time,
      String owner,
      Described described,
      List<String> targets)
      throws IOException {
    VirtualMachine machine = described.machine();
    String id = "%016x".formatted(time.random().nextLong());
    List<String> disks =
        targets.stream().filter(target -> machine.disk(target).isPresent()).toList();
    Optional<Definition> definition =
        targets.contains(Definition.TARGET)
            ? Optional.of(described.definition())
            : Optional.empty();
    FrozenDisks frozen =
        machine.isRunning()
            ? RunningDisks.freeze(libvirt, owner, machine, disks, id)
            : StoppedDisks.show(libvirt, files, machine, disks);
    // The time after it: what was written later than the time of a point is never in it.
    Instant now = time.now().truncatedTo(ChronoUnit.MILLIS);
    return new Cut(
        new FrozenDisk.Moment(new ChangeStamp(STAMP + id), now),
        Set.copyOf(disks),
        frozen,
        definition);
  }

  /** Whether this disk is in it, and was not read to its end yet. */
  boolean has(String target) {
    boolean isPart =
        target.equals(Definition.TARGET) ? definition.isPresent() : disks.contains(target);
    return isPart && !read.contains(target);
  }

  boolean isRead() {
    readers.removeIf(reader -> !reader.isOpen());
    return !readers.isEmpty();
  }

  /** Whether a disk was begun, and neither read to its end nor given up. */
  boolean isInterrupted() {
    return !read.containsAll(begun);
  }

  boolean isOver() {
    return read.containsAll(disks) && !has(Definition.TARGET);
  }

  Instant time() {
    return moment.time();
  }

  /**
   * The disk at that moment.
   *
   * @param over runs when it is not read again
   * @throws IOException where it cannot be had any more
   */
  FrozenDisk open(String target, Runnable over) throws IOException {
    begun.add(target);
    if (target.equals(Definition.TARGET))
      return new OpenDisk(target, definition.orElseThrow().disk(), over);
    frozen.check();
    NbdSource reader = NbdSource.connect(frozen.address(target), target);
    readers.add(reader);
    return new OpenDisk(target, reader, over);
  }

  private final class OpenDisk implements FrozenDisk {
    private final String target;
    private final BlockDevice device;
    private final Runnable over;

    OpenDisk(String target, BlockDevice device, Runnable over) {
      this.target = target;
      this.device = device;
      this.over = over;
    }

    @Override
    public BlockDevice device() {
      return device;
    }

    @Override
    public Optional<Moment> moment() {
      return Optional.of(moment);
    }

    @Override
    public Consistency consistency() throws IOException {
      if (!disks.contains(target)) return Consistency.COMPLETE;
      frozen.check();
      return frozen.consistency();
    }

    @Override
    public Optional<Changes> since(ChangeStamp earlier) {
      return disks.contains(target) && earlier.evidence().startsWith(STAMP)
          ? frozen.since(earlier.evidence().substring(STAMP.length()), target)
          : Optional.empty();
    }

    @Override
    public void committed() {
      if (disks.contains(target)) frozen.committed(target);
      over.run();
    }

    @Override
    public void abandoned() {
      if (disks.contains(target)) frozen.abandoned(target);
      over.run();
    }
  }

  /** When the last disk was read, the guest is released. The definition may be read later. */
  void wasRead(String target) {
    read.add(target);
    if (read.containsAll(disks)) end();
  }

  /** The guest goes on as if nothing had been. */
  void end() {
    if (isReleased) return;
    isReleased = true;
    for (NbdSource reader : readers) {
      try {
        reader.close();
      } catch (IOException e) {
        LOG.debug("{} does not close: {}", reader, e.toString());
      }
    }
    frozen.end();
  }
}
