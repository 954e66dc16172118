package io.backstay.pool;

import io.backstay.model.PoolScheme;
import io.backstay.seam.Guard;
import io.backstay.seam.NoSpaceException;
import io.backstay.seam.Time;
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
final class Disks {
  private static final Logger LOG = LoggerFactory.getLogger(Disks.class);

  /** Work on one disk; see {@link Round.Task}. */
  interface Work {
    void run(Link link, ByteBuffer scratch) throws IOException;
  }

  private final Time time;
  private final Runnable onHalt;
  private final Map<Integer, Disk> members = new ConcurrentSkipListMap<>();
  private final Guard membership = new Guard();
  private final Guard labelling = new Guard();
  private volatile Label label;
  private volatile boolean labelIsOutdated = true;

  /**
   * The newest epoch that has reached all present disks. No disk gets more than one epoch ahead of
   * it, so two new epochs outrank any label that an absent disk may hold.
   */
  private long completeEpoch;

  private volatile Optional<String> halted = Optional.empty();

  Disks(Label newest, Time time, Runnable onHalt) {
    this.label = newest;
    this.completeEpoch = newest.epoch() - 1;
    this.time = time;
    this.onHalt = onHalt;
    for (Label.Member member : newest.members()) members.put(member.id(), new Disk(member, time));
  }

  Label label() {
    return label;
  }

  /** The label with the members as they are now, which may not have been written yet. */
  Label currentLabel() {
    Label last = label;
    return next(last.epoch(), last.tables(), last.journal());
  }

  boolean isLabelledWithItsErrors(Disk disk) {
    return label.member(disk.id).filter(member -> member.errors() == disk.errors()).isPresent();
  }

  PoolScheme scheme() {
    return label.scheme();
  }

  Time time() {
    return time;
  }

  List<Disk> all() {
    return List.copyOf(members.values());
  }

  List<Disk> present() {
    return members.values().stream().filter(Disk::isPresent).toList();
  }

  List<Disk> missing() {
    return members.values().stream().filter(Disk::isMissing).toList();
  }

  /** The disk with this id. One that has left the pool counts as failed. */
  Disk get(int id) {
    Disk disk = members.get(id);
    return disk != null ? disk : Disk.unlisted(id, "", Label.Status.FAILED, time);
  }

  /** Makes a disk that has received the names a present member. */
  void enter(Disk disk) {
    try (var _ = membership.hold()) {
      members.put(disk.id, disk);
      disk.enter();
      labelIsOutdated = true;
    }
  }

  /** Gives a disk up. Durable after the next {@link #publish}. */
  void giveUp(Disk disk, String reason) {
    try (var _ = membership.hold()) {
      disk.status = Label.Status.FAILED;
      disk.disconnect(reason);
      labelIsOutdated = true;
    }
  }

  /** Removes a failed disk that no file refers to. */
  void forget(Disk disk) {
    members.remove(disk.id);
    labelIsOutdated = true;
  }

  private void leaveOut(Disk disk, Link link, String reason) {
    try (var _ = membership.hold()) {
      if (!disk.link().equals(Optional.of(link))) return;
      LOG.error("the pool no longer uses {}: {}", disk.path, reason);
      disk.disconnect(reason);
      labelIsOutdated = true;
    }
    haltIfTooFew();
  }

  private void haltIfTooFew() {
    if (missing().size() > scheme().parity() || present().size() < scheme().data())
      halt("too many disks are missing: " + paths(missing()));
  }

  void requireEnough() throws IOException {
    haltIfTooFew();
    requireRunning();
  }

  static String paths(List<Disk> disks) {
    return disks.stream().map(disk -> disk.path).sorted().collect(Collectors.joining(", "));
  }

  /** From now on, every operation fails. */
  void halt(String reason) {
    if (!stop(reason)) return;
    LOG.error("the pool has stopped, because {}", reason);
    onHalt.run();
  }

  /** Like {@link #halt}, but quietly. Returns false if the pool had already stopped. */
  boolean stop(String reason) {
    try (var _ = membership.hold()) {
      if (halted.isPresent()) return false;
      halted = Optional.of(reason);
      return true;
    }
  }

  Optional<String> halted() {
    return halted;
  }

  void requireRunning() throws IOException {
    if (halted.isPresent())
      throw new IOException("the archive's pool has stopped, because " + halted.get());
  }

  /** Sets the files of the {@link NameStore} that the next label names. */
  void nameFiles(List<Table.Ref> tables, long journal) {
    try (var _ = labelling.hold()) {
      label = next(label.epoch(), tables, journal);
      labelIsOutdated = true;
    }
  }

  private Label next(long epoch, List<Table.Ref> tables, long journal) {
    List<Label.Member> now = all().stream().map(Disk::member).toList();
    return new Label(label.owner(), label.pool(), scheme(), Disk.NONE, epoch, now, tables, journal);
  }

  /** Writes a label with a new epoch to all present disks. */
  void publish() throws IOException {
    labelIsOutdated = true;
    publishChanges();
  }

  /** Returns when the label on every present disk is up to date. */
  void publishChanges() throws IOException {
    try (var _ = labelling.hold()) {
      while (labelIsOutdated) {
        labelIsOutdated = false;
        Label next = next(completeEpoch + 1, label.tables(), label.journal());
        label = next;
        Io io = io();
        for (Disk disk : present())
          io.write(
              disk,
              (link, scratch) -> {
                next.forDisk(disk.id).write(link.directory());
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

  /** Runs a write on every present disk; see {@link Io#await}. */
  void writeAll(Work work) throws IOException {
    Io io = io();
    for (Disk disk : present()) io.write(disk, work);
    io.await();
  }

  /** Measures the present disks, and leaves out those that are no longer mounted. */
  void probe() throws IOException {
    Io io = io();
    for (Disk disk : present())
      io.add(
          disk,
          Kind.PROBE,
          (link, scratch) -> {
            requireMounted(disk, link);
            disk.space = Disk.Space.of(link.directory());
          });
    io.await();
  }

  private static void requireMounted(Disk disk, Link link) throws IOException {
    if (Label.read(link.directory()).filter(found -> found.disk() == disk.id).isEmpty())
      throw new IOException("it is no longer mounted");
  }

  Io io() {
    return new Io();
  }

  private enum Kind {
    READ,
    WRITE,
    PROBE
  }

  /** One piece of work in an {@link Io}. A disk that is not connected has no job. */
  record Call(Optional<Round.Job> job) {
    static final Call SKIPPED = new Call(Optional.empty());

    boolean succeeded() {
      return job.isPresent() && job.get().failure().isEmpty();
    }

    boolean metFullDisk() {
      return job.flatMap(Round.Job::failure).filter(NoSpaceException.class::isInstance).isPresent();
    }

    boolean isAbandoned() {
      return job.isPresent() && job.get().isAbandoned();
    }
  }

  private record Submitted(Disk disk, Link link, Kind kind, Round.Job job) {}

  /** A {@link Round} whose failures are charged to the disks. */
  final class Io {
    private final Round round = new Round(time);
    private final List<Submitted> submitted = new ArrayList<>();

    /** If the work fails, the disk is suspect. */
    Call read(Disk disk, Work work) {
      return add(disk, Kind.READ, work);
    }

    /** If the work fails, the disk is left out, unless it is merely full. */
    Call write(Disk disk, Work work) {
      return add(disk, Kind.WRITE, work);
    }

    private Call add(Disk disk, Kind kind, Work work) {
      Optional<Link> link = disk.link();
      if (link.isEmpty() || halted.isPresent()) return Call.SKIPPED;
      Round.Job job = round.submit(link.get().lane(), scratch -> work.run(link.get(), scratch));
      submitted.add(new Submitted(disk, link.get(), kind, job));
      return new Call(Optional.of(job));
    }

    /**
     * Waits for all work. Failures of single disks are not thrown.
     *
     * @throws NoSpaceException if a write met a full disk
     * @throws IOException if the pool has halted
     */
    void await() throws IOException {
      round.await();
      Optional<IOException> full = Optional.empty();
      for (Submitted one : submitted) {
        Optional<IOException> failure = one.job().failure();
        if (failure.isEmpty()) continue;
        if (!(failure.get() instanceof NoSpaceException)) charge(one, failure.get().getMessage());
        else if (one.kind() == Kind.WRITE) full = failure;
      }
      requireRunning();
      if (full.isPresent()) throw new NoSpaceException(full.get().getMessage(), full.get());
    }

    private void charge(Submitted one, String failure) {
      if (!one.disk().link().equals(Optional.of(one.link()))) return;
      if (one.kind() == Kind.PROBE || one.job().isAbandoned()) {
        leaveOut(one.disk(), one.link(), failure);
        return;
      }
      try {
        Round.run(one.link().lane(), time, scratch -> requireMounted(one.disk(), one.link()));
        one.disk().countError(failure);
        if (one.kind() == Kind.WRITE) leaveOut(one.disk(), one.link(), failure);
      } catch (IOException e) {
        leaveOut(one.disk(), one.link(), e.getMessage());
      }
    }
  }
}
