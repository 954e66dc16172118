package io.backstay.pool;

import io.backstay.model.ErasureScheme;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import io.backstay.platform.NoSpaceException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The disks of an open pool: which are present, and the label that says so.
 *
 * <p>A disk that fails a write or hangs is left out. Nothing is acknowledged after that until a new
 * label on the other disks says that it is no longer current. If too many are left out, the pool
 * halts without writing anything more, so that everything is still there when they return.
 */
final class DiskSet {
  private static final Logger LOG = LoggerFactory.getLogger(DiskSet.class);

  /** Work on one disk; see {@link DiskFanOut.Task}. */
  interface DiskTask {
    void run(DiskHandle diskHandle, ByteBuffer scratch) throws IOException;
  }

  private final Env env;
  private final Runnable onHalt;
  private final Map<Integer, PoolDisk> members = new ConcurrentSkipListMap<>();
  private final CloseableLock membershipLock = new CloseableLock();
  private final CloseableLock labelLock = new CloseableLock();
  private volatile DiskLabel label;
  private volatile boolean labelIsOutdated = true;

  /**
   * The newest epoch that has reached all present disks. No disk gets more than one epoch ahead of
   * it, so two new epochs outrank any label that an absent disk may hold.
   */
  private long completeEpoch;

  private volatile Optional<String> haltReason = Optional.empty();

  DiskSet(DiskLabel newest, Env env, Runnable onHalt) {
    this.label = newest;
    this.completeEpoch = newest.epoch() - 1;
    this.env = env;
    this.onHalt = onHalt;
    for (DiskLabel.Member member : newest.members())
      members.put(member.id(), new PoolDisk(member, env));
  }

  DiskLabel label() {
    return label;
  }

  /** The label with the members as they are now, which may not have been written yet. */
  DiskLabel currentLabel() {
    DiskLabel last = label;
    return nextLabel(last.epoch(), last.tables(), last.journal());
  }

  boolean isErrorCountSaved(PoolDisk disk) {
    return label.member(disk.id).filter(member -> member.errors() == disk.errors()).isPresent();
  }

  ErasureScheme scheme() {
    return label.scheme();
  }

  Env env() {
    return env;
  }

  List<PoolDisk> all() {
    return List.copyOf(members.values());
  }

  List<PoolDisk> present() {
    return members.values().stream().filter(PoolDisk::isPresent).toList();
  }

  List<PoolDisk> missing() {
    return members.values().stream().filter(PoolDisk::isMissing).toList();
  }

  /** The disk with this id. One that has left the pool counts as failed. */
  PoolDisk get(int id) {
    PoolDisk disk = members.get(id);
    return disk != null ? disk : PoolDisk.unlisted(id, "", DiskLabel.MemberStatus.FAILED, env);
  }

  /** Makes a disk that has received the names a present member. */
  void markPresent(PoolDisk disk) {
    try (var _ = membershipLock.acquire()) {
      members.put(disk.id, disk);
      disk.markPresent();
      labelIsOutdated = true;
    }
  }

  /** Gives a disk up. Durable after the next {@link #publishLabel}. */
  void markFailed(PoolDisk disk, String reason) {
    try (var _ = membershipLock.acquire()) {
      disk.status = DiskLabel.MemberStatus.FAILED;
      disk.disconnect(reason);
      labelIsOutdated = true;
    }
  }

  /** Removes a failed disk that no file refers to. */
  void remove(PoolDisk disk) {
    members.remove(disk.id);
    labelIsOutdated = true;
  }

  private void exclude(PoolDisk disk, DiskHandle diskHandle, String reason) {
    try (var _ = membershipLock.acquire()) {
      if (!disk.handle().equals(Optional.of(diskHandle))) return;
      LOG.error("the pool no longer uses {}: {}", disk.path, reason);
      disk.disconnect(reason);
      labelIsOutdated = true;
    }
    haltIfTooFew();
  }

  private void haltIfTooFew() {
    if (missing().size() > scheme().parity() || present().size() < scheme().data())
      halt("too many disks are missing: " + formatPaths(missing()));
  }

  void requireEnoughDisks() throws IOException {
    haltIfTooFew();
    requireRunning();
  }

  static String formatPaths(List<PoolDisk> disks) {
    return disks.stream().map(disk -> disk.path).sorted().collect(Collectors.joining(", "));
  }

  /** From now on, every operation fails. */
  void halt(String reason) {
    if (!haltQuietly(reason)) return;
    LOG.error("the pool has stopped, because {}", reason);
    onHalt.run();
  }

  /** Like {@link #halt}, but quietly. Returns false if the pool had already stopped. */
  boolean haltQuietly(String reason) {
    try (var _ = membershipLock.acquire()) {
      if (haltReason.isPresent()) return false;
      haltReason = Optional.of(reason);
      return true;
    }
  }

  Optional<String> haltReason() {
    return haltReason;
  }

  void requireRunning() throws IOException {
    if (haltReason.isPresent())
      throw new IOException("the archive's pool has stopped, because " + haltReason.get());
  }

  /** Sets the files of the {@link MirroredMetadataStore} that the next label names. */
  void setNameStoreFiles(List<SortedTable.Ref> tables, long journal) {
    try (var _ = labelLock.acquire()) {
      label = nextLabel(label.epoch(), tables, journal);
      labelIsOutdated = true;
    }
  }

  private DiskLabel nextLabel(long epoch, List<SortedTable.Ref> tables, long journal) {
    List<DiskLabel.Member> now = all().stream().map(PoolDisk::member).toList();
    return new DiskLabel(
        label.owner(), label.pool(), scheme(), PoolDisk.NONE, epoch, now, tables, journal);
  }

  /** Writes a label with a new epoch to all present disks. */
  void publishLabel() throws IOException {
    labelIsOutdated = true;
    publishLabelIfChanged();
  }

  /** Returns when the label on every present disk is up to date. */
  void publishLabelIfChanged() throws IOException {
    try (var _ = labelLock.acquire()) {
      while (labelIsOutdated) {
        labelIsOutdated = false;
        DiskLabel next = nextLabel(completeEpoch + 1, label.tables(), label.journal());
        label = next;
        IoBatch io = newIoBatch();
        for (PoolDisk disk : present())
          io.write(
              disk,
              (diskHandle, scratch) -> {
                next.forDisk(disk.id).write(diskHandle.directory());
                disk.labelEpoch = next.epoch();
              });
        try {
          io.await();
          completeEpoch = next.epoch();
        } catch (IOException e) {
          labelIsOutdated = true;
          throw e;
        }
      }
    }
  }

  /** Runs a write on every present disk; see {@link IoBatch#await}. */
  void writeAll(DiskTask diskTask) throws IOException {
    IoBatch io = newIoBatch();
    for (PoolDisk disk : present()) io.write(disk, diskTask);
    io.await();
  }

  /** Measures the present disks, and leaves out those that are no longer mounted. */
  void probe() throws IOException {
    IoBatch io = newIoBatch();
    for (PoolDisk disk : present())
      io.add(
          disk,
          IoKind.PROBE,
          (diskHandle, scratch) -> {
            requireMounted(disk, diskHandle);
            disk.space = PoolDisk.Space.of(diskHandle.directory());
          });
    io.await();
  }

  private static void requireMounted(PoolDisk disk, DiskHandle diskHandle) throws IOException {
    if (DiskLabel.read(diskHandle.directory()).filter(found -> found.disk() == disk.id).isEmpty())
      throw new IOException("it is no longer mounted");
  }

  IoBatch newIoBatch() {
    return new IoBatch();
  }

  private enum IoKind {
    READ,
    WRITE,
    PROBE
  }

  /** One piece of work in an {@link IoBatch}. A disk that is not connected has no job. */
  record IoCall(Optional<DiskFanOut.Job> job) {
    static final IoCall SKIPPED = new IoCall(Optional.empty());

    boolean succeeded() {
      return job.isPresent() && job.get().failure().isEmpty();
    }

    boolean isDiskFull() {
      return job.flatMap(DiskFanOut.Job::failure)
          .filter(NoSpaceException.class::isInstance)
          .isPresent();
    }

    boolean isAbandoned() {
      return job.isPresent() && job.get().isAbandoned();
    }
  }

  private record SubmittedJob(PoolDisk disk, DiskHandle handle, IoKind kind, DiskFanOut.Job job) {}

  /** A {@link DiskFanOut} whose failures are charged to the disks. */
  final class IoBatch {
    private final DiskFanOut fanOut = new DiskFanOut(env);
    private final List<SubmittedJob> submitted = new ArrayList<>();

    /** If the work fails, the disk is suspect. */
    IoCall read(PoolDisk disk, DiskTask diskTask) {
      return add(disk, IoKind.READ, diskTask);
    }

    /** If the work fails, the disk is left out, unless it is merely full. */
    IoCall write(PoolDisk disk, DiskTask diskTask) {
      return add(disk, IoKind.WRITE, diskTask);
    }

    private IoCall add(PoolDisk disk, IoKind kind, DiskTask diskTask) {
      Optional<DiskHandle> link = disk.handle();
      if (link.isEmpty() || haltReason.isPresent()) return IoCall.SKIPPED;
      DiskFanOut.Job job =
          fanOut.submit(link.get().executor(), scratch -> diskTask.run(link.get(), scratch));
      submitted.add(new SubmittedJob(disk, link.get(), kind, job));
      return new IoCall(Optional.of(job));
    }

    /**
     * Waits for all work. Failures of single disks are not thrown.
     *
     * @throws NoSpaceException if a write met a full disk
     * @throws IOException if the pool has halted
     */
    void await() throws IOException {
      fanOut.await();
      Optional<IOException> full = Optional.empty();
      for (SubmittedJob job : submitted) {
        Optional<IOException> failure = job.job().failure();
        if (failure.isEmpty()) continue;
        if (!(failure.get() instanceof NoSpaceException))
          recordFailure(job, failure.get().getMessage());
        else if (job.kind() == IoKind.WRITE) full = failure;
      }
      requireRunning();
      if (full.isPresent()) throw new NoSpaceException(full.get().getMessage(), full.get());
    }

    private void recordFailure(SubmittedJob job, String failure) {
      if (!job.disk().handle().equals(Optional.of(job.handle()))) return;
      if (job.kind() == IoKind.PROBE || job.job().isAbandoned()) {
        exclude(job.disk(), job.handle(), failure);
        return;
      }
      try {
        DiskFanOut.run(
            job.handle().executor(), env, scratch -> requireMounted(job.disk(), job.handle()));
        job.disk().recordError(failure);
        if (job.kind() == IoKind.WRITE) exclude(job.disk(), job.handle(), failure);
      } catch (IOException e) {
        exclude(job.disk(), job.handle(), e.getMessage());
      }
    }
  }
}
