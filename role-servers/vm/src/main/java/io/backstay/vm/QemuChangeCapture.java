package io.backstay.vm;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.device.ProgramRunner;
import io.backstay.model.CaptureStatus.State;
import io.backstay.model.VmDisk;
import io.backstay.platform.CannotFreezeException;
import io.backstay.platform.Env;
import io.backstay.storage.continuous.ChangeCapture;
import io.backstay.vm.Libvirt.QemuCommand;
import io.backstay.vm.Libvirt.VmDescription;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Decides whether a libvirt VM can get a continuous point now, and runs its {@link CaptureCycle}s.
 */
final class QemuChangeCapture implements ChangeCapture {
  /** Two cycles may run at once, so a host needs twice this. */
  private static final long SCRATCH_BYTES_MAX = 1L << 30;

  /** After this many discarded cycles in a row, a backup takes over. */
  private static final int FAILURES_MAX = 3;

  private final String uuid;
  private final VmSettingsStore settings;
  private final VmCutRegistry cuts;
  private final VirshSession session;
  private final Libvirt libvirt;
  private final CaptureCycle.Context context;
  private final ByteBuffer buffer = ByteBuffer.allocateDirect(ScratchImage.CLUSTER_BYTES);
  private boolean mayHaveLeftovers = true;

  private Map<String, Baseline> baselines = Map.of();

  /** The error of each failed capture since the last restore point. */
  private final List<String> failures = new ArrayList<>();

  /**
   * The restore points that may lack writes, because the VM has run since, or was not being
   * monitored. Needed only for disks whose changes a {@link StoppedVmFingerprint} cannot detect.
   */
  private Optional<Map<String, Baseline>> outdated = Optional.empty();

  QemuChangeCapture(
      String uuid,
      ProgramRunner tools,
      VmSettingsStore settings,
      VmCutRegistry cuts,
      String owner,
      Env env) {
    this.uuid = uuid;
    this.settings = settings;
    this.cuts = cuts;
    this.session = new VirshSession(tools, env);
    this.libvirt = new Libvirt(tools, session);
    this.context =
        new CaptureCycle.Context(
            libvirt,
            new CycleGuard(tools, uuid),
            owner,
            uuid,
            () -> cuts.pauseReason(uuid).isPresent(),
            env);
  }

  @Override
  public Probe probe(Map<String, Baseline> current) throws IOException, InterruptedException {
    if (!current.equals(baselines)) {
      baselines = current;
      failures.clear();
    }
    if (outdated.isEmpty()) outdated = Optional.of(current);
    if (settings.get().selectionFor(uuid).filter(selection -> !selection.included()).isPresent()) {
      close();
      outdated = Optional.of(current);
      return new Blocked(State.EXCLUDED, "an operator has excluded the VM");
    }
    try (var _ = cuts.lock(uuid)) {
      Optional<String> pause = cuts.pauseReason(uuid);
      if (pause.isPresent()) {
        outdated = Optional.of(current);
        return new Blocked(State.DELAYED, pause.get());
      }
      if (cuts.hasOpenCut(uuid)) return new Blocked(State.BACKING_UP, "a backup is running");
      Optional<VmDescription> described = libvirt.describe(uuid);
      // A backup finds the VM if it has migrated or was defined again.
      if (described.isEmpty())
        return new Blocked(State.NEEDS_COMPARISON, "libvirt no longer has the VM");
      VirtualMachine vm = described.get().vm();
      Set<String> targets =
          new TreeSet<>(vm.disks().stream().map(VirtualMachine.Disk::target).toList());
      targets.removeAll(settings.get().excludedParts(uuid));
      return vm.isRunning()
          ? probeRunning(described.get(), targets)
          : probeStopped(cuts.fingerprint(described.get()), targets);
    }
  }

  private Probe probeStopped(StoppedVmFingerprint fingerprint, Set<String> targets) {
    boolean isBackedUp =
        (fingerprint.isComplete() || !outdated.equals(Optional.of(baselines)))
            && targets.stream()
                .allMatch(target ->
                    baselines.containsKey(target)
                        && VmCut.matches(baselines.get(target).stamp(), fingerprint));
    return isBackedUp
        ? new Blocked(State.INACTIVE, "the VM is off")
        : new Blocked(
            State.NEEDS_COMPARISON, "the VM is off, and its last writes are not backed up yet");
  }

  private Probe probeRunning(VmDescription described, Set<String> targets)
      throws IOException, InterruptedException {
    outdated = Optional.of(baselines);
    if (mayHaveLeftovers) removeLeftovers();
    requireSupported(described, targets);
    if (libvirt.hasJob(uuid))
      return new Blocked(State.DELAYED, "libvirt is running a job for the VM");
    List<JsonNode> replies = libvirt.sendQmp(uuid, QemuCommand.JOBS, QemuCommand.DEVICES);
    mayHaveLeftovers =
        !QemuJobs.parse(replies.getFirst()).withPrefix(context.nodePrefix()).isEmpty();
    if (!replies.getFirst().isEmpty())
      return new Blocked(State.DELAYED, "a block job is running in the VM");

    Map<String, BlockNode> nodes =
        BlockNode.ofDisks(described.vm(), replies.getLast(), context.bitmapPrefix());
    List<TrackedDisk> disks = new ArrayList<>();
    for (String target : targets) {
      if (!baselines.containsKey(target))
        return new Blocked(
            State.NEEDS_COMPARISON, target + " has no restore point to continue from");
      Optional<TrackedDisk> disk =
          Optional.ofNullable(nodes.get(target)).flatMap(node -> track(target, node));
      if (disk.isEmpty())
        return new Blocked(
            State.NEEDS_COMPARISON,
            "change tracking of %s was reset, for example by a restart, snapshot or resize"
                .formatted(target));
      disks.add(disk.get());
    }
    if (!baselines.containsKey(VmDisk.DEFINITION))
      return new Blocked(
          State.NEEDS_BACKUP, "the definition has no restore point to continue from");
    removeUnusedBitmaps(disks);
    return plan(
        new VmConfigSource(
            described, libvirt.stateDirectories(), settings.get().excludedParts(uuid), targets),
        disks);
  }

  private Optional<TrackedDisk> track(String target, BlockNode node) {
    Baseline baseline = baselines.get(target);
    return VmCut.idOf(baseline.stamp())
        .map(id -> new TrackedDisk(target, node, context.bitmapPrefix() + id))
        .filter(disk -> disk.isTrusted() && node.sizeBytes() == baseline.sizeBytes());
  }

  /** The baselines are durable, so nothing needs the bitmaps of earlier or discarded cycles. */
  private void removeUnusedBitmaps(List<TrackedDisk> disks) throws IOException {
    List<QemuCommand> commands = new ArrayList<>();
    for (TrackedDisk disk : disks)
      for (String bitmap : disk.node().bitmaps().keySet())
        if (!List.of(disk.fine(), disk.coarse(), context.sealBitmap()).contains(bitmap))
          commands.add(DirtyBitmapTracker.remove(disk.node().name(), bitmap));
    libvirt.sendQmp(uuid, commands);
  }

  private Probe plan(VmConfigSource config, List<TrackedDisk> disks) throws IOException {
    Set<String> targets =
        Stream.concat(disks.stream().map(TrackedDisk::target), Stream.of(VmDisk.DEFINITION))
            .collect(Collectors.toSet());
    long bytes = disks.stream().mapToLong(TrackedDisk::changedBytes).sum();
    if (bytes == 0 && config.stamp().equals(baselines.get(VmDisk.DEFINITION).stamp()))
      return new Unchanged(targets);
    if (failures.size() >= FAILURES_MAX)
      return new Blocked(
          State.NEEDS_BACKUP,
          "%d cycles in a row were discarded: %s".formatted(failures.size(), failures.getLast()));
    Path directory = libvirt.vmDirectory(uuid);
    long limit = scratchLimit(directory);
    Optional<List<ScratchPlan>> plans = ScratchPlan.forDisks(disks, limit, failures.size());
    if (plans.isEmpty())
      return new Blocked(
          State.NEEDS_BACKUP,
          "%d MiB of changes do not fit into the %d MiB of scratch space in %s"
              .formatted(bytes >> 20, limit >> 20, directory));
    return new Changed(
        targets, bytes, consumer -> capture(config, plans.get(), directory, consumer));
  }

  /** Two concurrent cycles leave at least half of the free space to the guests. */
  private long scratchLimit(Path directory) throws IOException {
    return Math.min(
        directory.toFile().getUsableSpace() / 4,
        settings
            .get()
            .effectiveSetting(uuid, VmSettingsStore.BackupSelection::scratchBytesMax)
            .orElse(SCRATCH_BYTES_MAX));
  }

  private void capture(
      VmConfigSource config, List<ScratchPlan> plans, Path directory, MomentConsumer consumer)
      throws IOException, InterruptedException {
    try (var _ = cuts.lock(uuid);
        CaptureCycle cycle = new CaptureCycle(context, config.vm(), plans)) {
      if (context.isPaused().getAsBoolean() || cuts.hasOpenCut(uuid))
        throw new CaptureCycle.PreemptedException();
      Map<String, DiskChanges> all =
          new TreeMap<>(
              Map.of(
                  VmDisk.DEFINITION,
                  config.changesSince(baselines.get(VmDisk.DEFINITION).stamp(), buffer)));
      mayHaveLeftovers = true;
      try {
        Moment moment = cycle.run(directory, buffer);
        mayHaveLeftovers = false;
        all.putAll(moment.disks());
        consumer.accept(new Moment(moment.time(), moment.guestDelay(), all));
      } catch (IOException e) {
        // If this fails too, libvirt is unavailable, and a backup would not help.
        removeLeftovers();
        if (!(e instanceof CaptureCycle.PreemptedException))
          failures.add(String.valueOf(e.getMessage()));
        throw e;
      }
    }
  }

  /** The VM must be running. */
  void removeLeftovers() throws IOException, InterruptedException {
    CaptureCycle.removeLeftovers(context);
    mayHaveLeftovers = false;
  }

  private void requireSupported(VmDescription described, Collection<String> targets)
      throws IOException {
    if (targets.isEmpty())
      throw new CannotFreezeException(
          "the VM has no disk to back up", "back it up with --schedule instead");
    RunningVmDisks.requireSafe(libvirt, described.vm(), targets);
    for (VirtualMachine.Disk disk : described.vm().disks())
      if (disk.isShared() && targets.contains(disk.target()))
        throw new CannotFreezeException(
            "%s is shared, and the writes of other VMs cannot be tracked".formatted(disk.target()),
            "leave it out with --exclude " + disk.target());
  }

  /**
   * Checks that cycles can work, by letting QEMU open scratch files. Does not touch the disks.
   *
   * @return warnings, for people
   * @throws CannotFreezeException if they cannot
   */
  List<String> check(VmDescription described, List<String> targets)
      throws IOException, InterruptedException {
    requireSupported(described, targets);
    VirtualMachine vm = described.vm();
    if (!vm.isRunning())
      return List.of(
          "%s is off, so continuous backup could not be tested; check 'backstay doctor' once it runs"
              .formatted(vm.name()));
    long bytes = 16L * ScratchImage.CLUSTER_BYTES;
    var trial =
        new ScratchPlan(new TrackedDisk("", new BlockNode("", bytes, Map.of()), ""), bytes, bytes);
    Path directory = libvirt.vmDirectory(uuid);
    try (var _ = cuts.lock(uuid);
        CaptureCycle cycle = new CaptureCycle(context, vm, List.of(trial))) {
      try {
        cycle.openFiles(directory);
        cycle.closeFiles();
        return List.of();
      } catch (IOException e) {
        removeLeftovers();
        throw new CannotFreezeException(
            "QEMU cannot use scratch files in %s: %s".formatted(directory, e.getMessage()),
            "check that QEMU has the 'quorum' block driver, that the directory has free space, and that AppArmor or SELinux lets QEMU write there");
      }
    }
  }

  @Override
  public void close() {
    session.close();
    context.guard().close();
  }
}
