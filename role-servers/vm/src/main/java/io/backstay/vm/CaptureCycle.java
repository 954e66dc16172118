package io.backstay.vm;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.device.PathHandle;
import io.backstay.platform.Env;
import io.backstay.platform.ExponentialBackoff;
import io.backstay.storage.continuous.ChangeCapture;
import io.backstay.vm.Libvirt.QemuCommand;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * Captures the changes of a running VM's disks at one instant.
 *
 * <p><b>QEMU never waits for us.</b> It writes local files of a fixed size, which we read after it
 * has closed them. So a frozen or dead server cannot hold up the guest.
 *
 * <p><b>A moment is a copy plus an undo file.</b> One transaction starts new bitmaps and an undo
 * job on every disk. That job saves each cluster before the guest overwrites it. Meanwhile, a
 * second job copies the changed clusters from the live disk. Where both files have a cluster, the
 * undo file wins.
 *
 * <p><b>Errors are hidden from the guest,</b> and therefore also from the undo job. So the files
 * are checked against what the jobs report.
 */
final class CaptureCycle implements Closeable {
  private static final Duration POLL_INTERVAL_MIN = Duration.ofMillis(2);
  private static final Duration POLL_INTERVAL_MAX = Duration.ofMillis(100);
  private static final Duration COPY_TIMEOUT = Duration.ofMinutes(1);
  private static final int CLEANUP_POLLS_MAX = 100;

  /** What all cycles of a VM share. */
  record Context(
      Libvirt libvirt,
      CycleGuard guard,
      String owner,
      String uuid,
      BooleanSupplier isPaused,
      Env env) {
    /** Short, because QEMU limits the names of nodes to 31 characters. */
    String nodePrefix() {
      return "bs" + owner;
    }

    String bitmapPrefix() {
      return DirtyBitmapTracker.prefix(owner);
    }

    String sealBitmap() {
      return bitmapPrefix() + "seal";
    }
  }

  /** The cycle was cancelled to let an administrator's operation proceed. */
  static final class PreemptedException extends IOException {
    PreemptedException() {
      super("another operation is using the VM's disks");
    }
  }

  private final Context context;
  private final VirtualMachine vm;
  private final String id;
  private final String name;
  private final List<DiskCycle> disks = new ArrayList<>();

  CaptureCycle(Context context, VirtualMachine vm, List<ScratchPlan> plans) {
    this.context = context;
    this.vm = vm;
    this.id = "%016x".formatted(context.env().random().nextLong());
    this.name = context.nodePrefix() + id.substring(0, 8);
    for (ScratchPlan plan : plans) disks.add(new DiskCycle(plan, name, disks.size()));
  }

  /**
   * After a failure, the caller must call {@link #removeLeftovers}.
   *
   * @param directory the VM's private directory
   * @param buffer memory for one cluster
   * @return a moment that can be read until the cycle is closed
   */
  ChangeCapture.Moment run(Path directory, ByteBuffer buffer)
      throws IOException, InterruptedException {
    openFiles(directory);
    if (context.libvirt().hasJob(vm.uuid())) throw new PreemptedException();
    send(forAll(DiskCycle::openSource));

    long began = context.env().nanoTime();
    cut();
    // Read the clock after the cut, so that no data in a point is newer than the point's time.
    Instant time = context.env().now().truncatedTo(ChronoUnit.MILLIS);
    Duration guestDelay = Duration.ofNanos(context.env().nanoTime() - began);

    QemuJobs copied = awaitJobs(forAll(DiskCycle::startCopy), DiskCycle::copyJob);
    if (!disks.stream().map(DiskCycle::undoJob).allMatch(copied::isActive))
      throw new IOException("an undo job ended before the copy was complete");
    QemuJobs ended = awaitJobs(forAll(DiskCycle::cancelUndo), DiskCycle::undoJob);
    send(forAll(DiskCycle::closeSource));
    closeFiles();

    Map<String, BlockNode> nodes = queryNodes();
    Map<String, ChangeCapture.DiskChanges> changes = new TreeMap<>();
    for (DiskCycle disk : disks) {
      disk.validate(ended, nodes);
      changes.put(
          disk.target(),
          new ChangeCapture.DiskChanges(
              VmCut.stampOf(id), sink -> disk.writeChanges(sink, buffer)));
    }
    return new ChangeCapture.Moment(time, guestDelay, changes);
  }

  /**
   * The files lose their names once QEMU has opened them, so that a crash leaves nothing behind.
   */
  void openFiles(Path directory) throws IOException {
    context.guard().ensureRunning();
    try (PathHandle handle = PathHandle.openDirectory(directory)) {
      try {
        List<QemuCommand> commands = new ArrayList<>();
        for (DiskCycle disk : disks) commands.addAll(disk.createFiles(handle));
        send(commands);
      } finally {
        handle.forEachChildName(file -> {
          if (file.startsWith(context.nodePrefix())) handle.deleteChild(file);
        });
      }
    }
  }

  private void cut() throws IOException {
    send(forAll(disk -> disk.ensureSeal(context.sealBitmap())));
    List<QemuCommand> actions =
        forAll(disk -> disk.startBitmaps(context.bitmapPrefix() + id, context.sealBitmap()));
    actions.addAll(forAll(DiskCycle::startUndo));
    send(
        List.of(
            new QemuCommand(
                "transaction",
                Map.of("actions", actions.stream().map(QemuCommand::asAction).toList()))));
  }

  /** Sends the commands, and waits until this job of each disk has ended. */
  private QemuJobs awaitJobs(List<QemuCommand> commands, Function<DiskCycle, String> job)
      throws IOException, InterruptedException {
    long deadline = context.env().nanoTime() + COPY_TIMEOUT.toNanos();
    send(commands);
    for (Duration delay = POLL_INTERVAL_MIN;
        ;
        delay = ExponentialBackoff.nextDelay(delay, POLL_INTERVAL_MAX)) {
      QemuJobs jobs = QemuJobs.parse(send(List.of(QemuCommand.JOBS)).getFirst());
      if (disks.stream().map(job).allMatch(jobs::hasEnded)) return jobs;
      if (mustGiveWay(jobs)) throw new PreemptedException();
      if (context.env().nanoTime() - deadline > 0)
        throw new IOException(
            "QEMU did not copy the changes within %d s".formatted(COPY_TIMEOUT.toSeconds()));
      context.env().sleep(delay);
    }
  }

  private boolean mustGiveWay(QemuJobs jobs) throws IOException {
    return context.isPaused().getAsBoolean()
        || jobs.withPrefix(name).size() < jobs.byId().size()
        || context.libvirt().hasJob(vm.uuid())
        || !disks.stream().map(DiskCycle::target).allMatch(queryNodes()::containsKey);
  }

  void closeFiles() throws IOException {
    send(forAll(DiskCycle::closeFiles));
    context.guard().disarm();
  }

  private Map<String, BlockNode> queryNodes() throws IOException {
    return BlockNode.ofDisks(
        vm,
        context.libvirt().sendQmp(vm.uuid(), QemuCommand.DEVICES).getFirst(),
        context.bitmapPrefix());
  }

  private List<QemuCommand> forAll(Function<DiskCycle, List<QemuCommand>> step) {
    return disks.stream()
        .map(step)
        .flatMap(List::stream)
        .collect(Collectors.toCollection(ArrayList::new));
  }

  private List<JsonNode> send(List<QemuCommand> commands) throws IOException {
    context.guard().arm(name, disks.size());
    return context.libvirt().sendQmp(vm.uuid(), commands);
  }

  /** Removes the jobs and nodes of all earlier cycles from a running VM. */
  static void removeLeftovers(Context context) throws IOException, InterruptedException {
    IOException failure = new IOException("QEMU has not yet ended the jobs of an earlier cycle");
    for (int poll = 0; poll < CLEANUP_POLLS_MAX; poll++) {
      List<JsonNode> found =
          context.libvirt().sendQmp(context.uuid(), QemuCommand.JOBS, QemuCommand.NODES);
      QemuJobs jobs = QemuJobs.parse(found.getFirst());
      List<QemuCommand> commands = new ArrayList<>();
      for (String job : jobs.withPrefix(context.nodePrefix()))
        commands.add(jobs.hasEnded(job) ? QemuJobs.dismiss(job) : QemuJobs.cancel(job));
      if (commands.isEmpty())
        for (String node : found.getLast().findValuesAsText("node-name"))
          if (node.startsWith(context.nodePrefix())) commands.add(QemuJobs.deleteNode(node));
      if (commands.isEmpty()) return;
      try {
        context.libvirt().sendQmp(context.uuid(), commands);
      } catch (IOException e) {
        failure = e; // A job may be ending, or a guard may be cleaning up too.
        context.env().sleep(POLL_INTERVAL_MAX);
      }
    }
    throw failure;
  }

  @Override
  public void close() throws IOException {
    for (DiskCycle disk : disks) disk.close();
  }
}
