package io.backstay.vm;

import io.backstay.model.VmDisk;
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
 * A point-in-time view of a virtual machine's disks (rule V1) and definition (rule V8). The disks
 * are read one at a time.
 */
final class Cut {
  private static final Logger LOG = LoggerFactory.getLogger(Cut.class);

  /** Prefix of a cut's change stamp, followed by the cut's id. */
  private static final String STAMP = "VM ";

  private final FrozenDisk.Moment moment;
  private final Set<String> disks;
  private final FrozenDisks frozen;
  private final Optional<Bundle> definition;
  private final Set<String> begun = new HashSet<>();
  private final Set<String> read = new HashSet<>();
  private final List<NbdSource> readers = new ArrayList<>();
  private boolean isReleased;

  private Cut(
      FrozenDisk.Moment moment,
      Set<String> disks,
      FrozenDisks frozen,
      Optional<Bundle> definition) {
    this.moment = moment;
    this.disks = disks;
    this.frozen = frozen;
    this.definition = definition;
  }

  /**
   * Captures the VM at this moment.
   *
   * @param owner identifies this server; the same for all of its processes
   * @param targets disk targets; may include {@link VmDisk#DEFINITION}
   * @param expected the disks that belong to the moment, even if they cannot be read now
   */
  static Cut begin(
      Libvirt libvirt,
      MachineSettings settings,
      Devices files,
      Time time,
      String owner,
      Described described,
      List<String> targets,
      Set<String> expected)
      throws IOException {
    VirtualMachine machine = described.machine();
    String id = "%016x".formatted(time.random().nextLong());
    List<String> disks =
        targets.stream().filter(target -> machine.disk(target).isPresent()).toList();
    // Read just before the disks are captured, so that a failure leaves nothing to undo.
    Optional<Bundle> definition = Optional.empty();
    if (targets.contains(VmDisk.DEFINITION)) {
      Set<String> excluded = settings.get().excluded(machine.uuid());
      var accessories = Accessories.of(described.current(), libvirt.home(), excluded).read();
      if (described.autostart()) accessories.put(Bundle.AUTOSTART, new byte[0]);
      definition =
          Optional.of(new Bundle(described.definition(), Optional.of(expected), accessories));
    }
    FrozenDisks frozen =
        machine.isRunning() && !disks.isEmpty()
            ? RunningDisks.freeze(libvirt, settings, owner, machine, disks, id, time)
            : StoppedDisks.show(libvirt, files, machine, disks);
    // Read the clock after the capture, so that no data in a point is newer than the point's time.
    Instant now = time.now().truncatedTo(ChronoUnit.MILLIS);
    return new Cut(
        new FrozenDisk.Moment(new ChangeStamp(STAMP + id), now),
        Set.copyOf(disks),
        frozen,
        definition);
  }

  boolean has(String target) {
    boolean isPart =
        target.equals(VmDisk.DEFINITION) ? definition.isPresent() : disks.contains(target);
    return isPart && !read.contains(target);
  }

  boolean isRead() {
    readers.removeIf(reader -> !reader.isOpen());
    return !readers.isEmpty();
  }

  /** Whether a disk read has started but has been neither finished nor abandoned. */
  boolean isInterrupted() {
    return !read.containsAll(begun);
  }

  /** Whether an earlier attempt has begun to read the disk. */
  boolean wasBegun(String target) {
    return begun.contains(target);
  }

  boolean isOver() {
    return read.containsAll(disks) && !has(VmDisk.DEFINITION);
  }

  Instant time() {
    return moment.time();
  }

  /**
   * The disk as of this cut.
   *
   * @param over called when the disk is no longer needed
   * @throws IOException if the cut is no longer available
   */
  FrozenDisk open(String target, Runnable over) throws IOException {
    begun.add(target);
    if (target.equals(VmDisk.DEFINITION))
      return new OpenDisk(target, definition.orElseThrow().disk(), over);
    frozen.check();
    NbdSource reader = NbdSource.connect(frozen.server(target), target);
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

  /** Releases the guest once the last disk has been read. The definition stays readable. */
  void wasRead(String target) {
    read.add(target);
    if (read.containsAll(disks)) end();
  }

  /** Releases the cut; the guest continues unaffected. */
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
