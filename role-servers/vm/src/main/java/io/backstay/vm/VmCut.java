package io.backstay.vm;

import io.backstay.model.VmDisk;
import io.backstay.nbd.NbdBlockDevice;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.ChangeStamp;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.Env;
import io.backstay.platform.FrozenDisk;
import io.backstay.vm.Libvirt.VmDescription;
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
 * A point-in-time view of a virtual machine's disks and definition. The disks are read one at a
 * time.
 */
final class VmCut {
  private static final Logger LOG = LoggerFactory.getLogger(VmCut.class);

  /** Prefix of a cut's change stamp, followed by the cut's id. */
  private static final String STAMP = "VM ";

  private final FrozenDisk.FreezeInfo freezeInfo;
  private final Set<String> disks;
  private final FrozenDiskSet frozen;
  private final Optional<VmConfigBundle> definition;
  private final Set<String> begun = new HashSet<>();
  private final Set<String> read = new HashSet<>();
  private final List<NbdBlockDevice> readers = new ArrayList<>();
  private boolean isReleased;

  private VmCut(
      FrozenDisk.FreezeInfo freezeInfo,
      Set<String> disks,
      FrozenDiskSet frozen,
      Optional<VmConfigBundle> definition) {
    this.freezeInfo = freezeInfo;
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
  static VmCut capture(
      Libvirt libvirt,
      VmSettingsStore settings,
      DeviceProvider files,
      Env env,
      String owner,
      VmDescription described,
      List<String> targets,
      Set<String> expected)
      throws IOException {
    VirtualMachine vm = described.vm();
    Set<String> excluded = settings.get().excludedParts(vm.uuid());
    String id = "%016x".formatted(env.random().nextLong());
    if (!vm.isRunning())
      id += StoppedVmFingerprint.read(libvirt, files, described, excluded).hash();
    List<String> disks = targets.stream().filter(target -> vm.disk(target).isPresent()).toList();
    // Read just before the disks are captured, so that a failure leaves nothing to undo.
    Optional<VmConfigBundle> definition = Optional.empty();
    if (targets.contains(VmDisk.DEFINITION))
      definition =
          Optional.of(
              new VmConfigSource(described, libvirt.stateDirectories(), excluded, expected).read());
    FrozenDiskSet frozen =
        vm.isRunning() && !disks.isEmpty()
            ? RunningVmDisks.freeze(libvirt, settings, owner, vm, disks, id, env)
            : StoppedVmDisks.open(libvirt, files, vm, disks);
    // Read the clock after the capture, so that no data in a point is newer than the point's time.
    Instant now = env.now().truncatedTo(ChronoUnit.MILLIS);
    return new VmCut(
        new FrozenDisk.FreezeInfo(stampOf(id), now), Set.copyOf(disks), frozen, definition);
  }

  static ChangeStamp stampOf(String id) {
    return new ChangeStamp(STAMP + id);
  }

  static Optional<String> idOf(ChangeStamp stamp) {
    return Optional.of(stamp.evidence())
        .filter(text -> text.startsWith(STAMP))
        .map(text -> text.substring(STAMP.length()));
  }

  /** Whether the cut was taken while the VM was off and had this fingerprint. */
  static boolean matches(ChangeStamp stamp, StoppedVmFingerprint fingerprint) {
    return idOf(stamp).filter(id -> id.endsWith(fingerprint.hash())).isPresent();
  }

  boolean hasDisk(String target) {
    boolean isPart =
        target.equals(VmDisk.DEFINITION) ? definition.isPresent() : disks.contains(target);
    return isPart && !read.contains(target);
  }

  boolean hasOpenReaders() {
    readers.removeIf(reader -> !reader.isOpen());
    return !readers.isEmpty();
  }

  /** Whether a disk read has started but has been neither finished nor abandoned. */
  boolean hasUnfinishedRead() {
    return !read.containsAll(begun);
  }

  /** Whether an earlier attempt has begun to read the disk. */
  boolean hasReadStarted(String target) {
    return begun.contains(target);
  }

  boolean isFinished() {
    return read.containsAll(disks) && !hasDisk(VmDisk.DEFINITION);
  }

  Instant time() {
    return freezeInfo.time();
  }

  /**
   * The disk as of this cut.
   *
   * @param onDone called when the disk is no longer needed
   * @throws IOException if the cut is no longer available
   */
  FrozenDisk openDisk(String target, Runnable onDone) throws IOException {
    begun.add(target);
    if (target.equals(VmDisk.DEFINITION))
      return new OpenDisk(target, definition.orElseThrow().asBlockDevice(), onDone);
    frozen.requireValid();
    NbdBlockDevice reader = NbdBlockDevice.connect(frozen.nbdEndpoint(target), target);
    readers.add(reader);
    return new OpenDisk(target, reader, onDone);
  }

  private final class OpenDisk implements FrozenDisk {
    private final String target;
    private final BlockDevice device;
    private final Runnable onDone;

    OpenDisk(String target, BlockDevice device, Runnable onDone) {
      this.target = target;
      this.device = device;
      this.onDone = onDone;
    }

    @Override
    public BlockDevice device() {
      return device;
    }

    @Override
    public Optional<FreezeInfo> freezeInfo() {
      return Optional.of(freezeInfo);
    }

    @Override
    public Consistency consistencyAfterRead() throws IOException {
      if (!disks.contains(target)) return Consistency.COMPLETE;
      frozen.requireValid();
      return frozen.consistency();
    }

    @Override
    public Optional<ChangedExtents> changesSince(ChangeStamp earlier) {
      return idOf(earlier)
          .filter(_ -> disks.contains(target))
          .flatMap(id -> frozen.changesSince(id, target));
    }

    @Override
    public void onPointCommitted() {
      if (disks.contains(target)) frozen.onCommitted(target);
      onDone.run();
    }

    @Override
    public void onAbandoned() {
      if (disks.contains(target)) frozen.onAbandoned(target);
      onDone.run();
    }
  }

  /** Releases the guest once the last disk has been read. The definition stays readable. */
  void markRead(String target) {
    read.add(target);
    if (read.containsAll(disks)) release();
  }

  /** Releases the cut; the guest continues unaffected. */
  void release() {
    if (isReleased) return;
    isReleased = true;
    for (NbdBlockDevice reader : readers) {
      try {
        reader.close();
      } catch (IOException e) {
        LOG.debug("{} does not close: {}", reader, e.toString());
      }
    }
    frozen.release();
  }
}
