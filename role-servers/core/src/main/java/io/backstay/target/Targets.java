package io.backstay.target;

import io.backstay.metadata.MetadataFile;
import io.backstay.model.Grant;
import io.backstay.model.PathPermission;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Work;
import io.backstay.model.Work.Overwrite;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.DeviceFacts;
import io.backstay.seam.Devices;
import io.backstay.seam.Devices.Caching;
import io.backstay.seam.InUseException;
import io.backstay.server.PathRefusal;
import io.backstay.server.PathUse;
import io.backstay.server.PermittedPaths;
import io.backstay.server.RoleParts;
import io.backstay.target.TargetRecord.Progress;
import io.backstay.target.TargetRecord.Way;
import io.backstay.transfer.DeviceSink;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The restore targets on one host (rule K6).
 *
 * <p><b>Before the first write</b>, the server verifies that the path is unused ({@link
 * io.backstay.server.PathUses}), then durably records the operation, path and identity. An
 * interrupted restore resumes only on the same file or device.
 *
 * <p><b>Until the restore finishes</b>, the target does not look complete: see {@link
 * TargetRecord.Way}.
 *
 * <p><b>A cancelled restore</b> leaves its data and its record behind. If the same restore is
 * started again, it resumes where it stopped. A different restore to that path starts over.
 */
public final class Targets {
  /**
   * Percentage of a disk that restores from the console leave free, because backups may need it.
   */
  private static final int FREE_PERCENT = 10;

  private static final Duration TEMPORARY_FOR = Duration.ofDays(7);

  private final RoleParts parts;
  private final Devices devices;
  private final List<String> roots;
  private final TargetRecords records;

  /** Maps the path of each open target to the operation that opened it. */
  private final Map<String, String> open = new ConcurrentHashMap<>();

  public Targets(RoleParts parts) throws IOException {
    this.parts = parts;
    this.devices = parts.devices();
    this.roots = parts.config().restoreRoots();
    this.records = new TargetRecords(parts.directory().child("targets").relief(), parts.time());
    parts.directory().sync();
  }

  /** See {@link TargetRecords#forgetOld}. */
  public void forgetOld() throws IOException {
    records.forgetOld();
  }

  /**
   * Deletes the files that were restored through the console a week ago, because its users cannot
   * delete them. A file stays if it was modified or replaced, or is in use.
   */
  public void deleteExpired() throws IOException {
    for (TargetRecord record : records.all()) {
      boolean isExpired =
          record.progress() == Progress.COMPLETE
              && record.way() == Way.NEW_FILE
              && record.path().endsWith(Work.Restore.TEMPORARY_SUFFIX)
              && PermittedPaths.isBelow(roots, record.path())
              && record.changed().plus(TEMPORARY_FOR).isBefore(parts.time().now());
      if (isExpired && devices.examine(record.path()).identity().equals(record.identity()))
        deleteUnchanged(record);
    }
  }

  private void deleteUnchanged(TargetRecord record) throws IOException {
    try (BlockDevice _ = devices.openAlone(record.path(), record.identity(), Caching.CACHED)) {
      parts.uses().requireFree(new PathUse(PathUse.Kind.TARGET, record.volume(), record.path()));
      if (devices
          .modified(record.path())
          .filter(time -> !time.isAfter(record.changed()))
          .isPresent()) devices.delete(record.path());
    } catch (InUseException | RefusedException e) {
      // The file is in use. It is deleted by a later check, once it has been released.
    }
  }

  /** Opens the target at the start, or where the last attempt stopped. The caller must close it. */
  public Target open(TargetOrder order) throws RefusedException, IOException, InterruptedException {
    MetadataFile<TargetRecord> file = records.of(order.operation());
    Optional<TargetRecord> known = records.find(order.operation());
    if (known.isPresent() && known.get().progress() == Progress.COMPLETE)
      return new Target(file, known.get(), parts.time(), Optional.empty(), new Closing(order));
    requireAlone(order);
    Closing closing = new Closing(order);
    try {
      parts.uses().take(closing.use);
      TargetRecord record = known.isPresent() ? known.get() : admit(order, file);
      if (record.way() == Way.IN_PLACE && !records.hasHead(record.operation()))
        record = record.durable(0, parts.time().now()); // the first MiB is missing, so start over
      if (record.progress() == Progress.CREATING) record = create(order, file, record);
      return new Target(file, record, parts.time(), opened(order, record), closing);
    } catch (IOException e) {
      closing.closed();
      throw PathRefusal.unlessPassing(e, order.words());
    } catch (RefusedException | InterruptedException | RuntimeException e) {
      closing.closed();
      throw e;
    }
  }

  /** After a lost connection, two attempts of an operation may overlap. The older one ends soon. */
  private void requireAlone(TargetOrder order) throws RefusedException, IOException {
    String other = open.putIfAbsent(order.path(), order.operation());
    if (other == null) return;
    if (other.equals(order.operation()))
      throw new IOException("an earlier attempt is still writing to " + order.path());
    throw refused(
        order,
        RefusalCode.IN_USE,
        "another restore is writing to this path",
        "operation " + other,
        "wait for that restore or cancel it; to find it: backstay run list");
  }

  private final class Closing implements Target.Ending {
    private final String operation;
    private final PathUse use;

    Closing(TargetOrder order) {
      this.operation = order.operation();
      this.use = new PathUse(PathUse.Kind.TARGET, order.volume(), order.path());
    }

    @Override
    public void complete(TargetRecord record, Optional<BlockDevice> device)
        throws RefusedException, IOException {
      // If there is no device, the target was already renamed, and only the record needs updating.
      if (device.isPresent()) Targets.this.complete(record, device.get());
    }

    @Override
    public void tidy() throws IOException {
      records.deleteHead(operation);
    }

    @Override
    public void closed() throws IOException {
      if (!open.remove(use.path(), operation)) return;
      parts.uses().end(use);
    }
  }

  // ---- checking whether the target may be written

  /** The state of the path as {@link #open} would find it; see {@link Command.ExamineTarget}. */
  public Reply.DeviceFound examine(Command.ExamineTarget wanted)
      throws RefusedException, IOException {
    TargetOrder order = TargetOrder.toExamine(wanted);
    try {
      parts.uses().requireFree(new PathUse(PathUse.Kind.TARGET, order.volume(), order.path()));
      DeviceFacts facts = devices.examine(order.path());
      if (facts.kind() == DeviceFacts.Kind.ABSENT) devices.fileSystemBytes(order.path());
      else if (!open.containsKey(order.path()))
        devices.openAlone(order.path(), Caching.DIRECT).close();
      boolean empty = isEmpty(facts, records.unfinishedAt(order.path()));
      requireRoom(order, facts, empty);
      return new Reply.DeviceFound(facts.empty(empty), null, Optional.empty());
    } catch (IOException e) {
      throw PathRefusal.unlessPassing(e, order.words());
    }
  }

  /** See {@link Command.FindRestoreRoot}. */
  public Reply.RestoreRoot findRoot(long sizeBytes) throws RefusedException, IOException {
    // The files of running restores are sparse, and will still grow.
    long promised =
        records.all().stream()
            .filter(record -> record.operation().equals(open.get(record.path())))
            .filter(record -> PermittedPaths.isBelow(roots, record.path()))
            .mapToLong(record -> record.sizeBytes() - record.durable())
            .sum();
    List<String> found = new ArrayList<>();
    for (String root : roots) {
      String file = Path.of(root, "image").toString();
      try {
        long room =
            devices.freeBytes(file) - devices.fileSystemBytes(file) / 100 * FREE_PERCENT - promised;
        if (room >= sizeBytes) return new Reply.RestoreRoot(root);
        found.add("%s has room for %d bytes".formatted(root, Math.max(0, room)));
      } catch (NoSuchFileException e) {
        found.add(root + " does not exist");
      }
    }
    throw new RefusedException(
        Refusal.of(RefusalCode.TOO_SMALL, "no restore directory has room for the image")
            .attempted(
                "find room for %d bytes on %s, leaving %d%% of the disk free"
                    .formatted(sizeBytes, parts.config().node(), FREE_PERCENT))
            .found(roots.isEmpty() ? "'restoreRoots' is empty" : String.join("; ", found))
            .next("delete earlier restores, or choose another path with 'backstay restore'"));
  }

  private TargetRecord admit(TargetOrder order, MetadataFile<TargetRecord> file)
      throws RefusedException, IOException, InterruptedException {
    Optional<TargetRecord> earlier = records.unfinishedAt(order.path());
    DeviceFacts facts = devices.examine(order.path());
    boolean empty = isEmpty(facts, earlier);
    requireRoom(order, facts, empty);
    Optional<String> nonce = authorise(order, facts, empty);
    boolean isNew = facts.kind() == DeviceFacts.Kind.ABSENT;
    boolean zeroes = facts.kind() != DeviceFacts.Kind.BLOCK_DEVICE && facts.sizeBytes() == 0;
    TargetRecord wanted =
        new TargetRecord(
            order.operation(),
            order.volume(),
            order.gid(),
            order.path(),
            isNew ? Way.NEW_FILE : LateHead.fits(order.sizeBytes()) ? Way.IN_PLACE : Way.PLAINLY,
            zeroes ? "" : facts.identity(),
            order.sizeBytes(),
            zeroes ? DeviceSink.Before.ZEROES : DeviceSink.Before.ANYTHING,
            empty,
            0,
            zeroes ? Progress.CREATING : Progress.WRITING,
            nonce,
            parts.time().now());
    TargetRecord record = earlier.isEmpty() ? wanted : after(order, wanted, earlier.get());
    if (isNew && record.progress() == Progress.CREATING) requireNoForeignFile(order, record);
    file.publish(record);
    if (earlier.isPresent()) records.forget(earlier.get().operation());
    records.forgetOldComplete();
    return record;
  }

  /** A target that contains only data from an unfinished restore also counts as empty. */
  private static boolean isEmpty(DeviceFacts facts, Optional<TargetRecord> earlier) {
    return facts.empty()
        || earlier
            .filter(record -> record.way() != Way.NEW_FILE && record.wasEmpty())
            .filter(record -> record.identity().equals(facts.identity()))
            .isPresent();
  }

  /** Resumes the earlier restore if it matches this request; otherwise deletes its partial file. */
  private TargetRecord after(TargetOrder order, TargetRecord wanted, TargetRecord earlier)
      throws IOException {
    DeviceFacts left = devices.examine(earlier.writtenPath());
    boolean there =
        earlier.progress() == Progress.WRITING && left.identity().equals(earlier.identity());
    if (there && earlier.isSameRestoreAs(wanted)) {
      records.passHead(earlier.operation(), order.operation());
      return wanted.resumedFrom(earlier);
    }
    boolean madeOnly = earlier.progress() == Progress.CREATING && isJustMade(left, earlier);
    if (earlier.way() == Way.NEW_FILE && (there || madeOnly))
      devices.delete(earlier.writtenPath()); // only a partial copy; the archive still has the point
    return wanted;
  }

  /** Whether a crash left the target created but not yet written. */
  private static boolean isJustMade(DeviceFacts facts, TargetRecord record) {
    return facts.kind() == DeviceFacts.Kind.FILE
        && (facts.sizeBytes() == 0 || facts.sizeBytes() == record.sizeBytes());
  }

  /**
   * Refuses a file that another user created under our temporary name, because that user could read
   * the restored data (rule U5).
   */
  private void requireNoForeignFile(TargetOrder order, TargetRecord record)
      throws RefusedException, IOException {
    DeviceFacts facts = devices.examine(record.writtenPath());
    if (facts.kind() == DeviceFacts.Kind.ABSENT) return;
    throw refused(
        order,
        RefusalCode.NOT_EMPTY,
        "the temporary file name for this restore is already in use",
        "%s at %s".formatted(facts.words(), facts.path()),
        "move that file elsewhere, or restore to another path");
  }

  private static void requireRoom(TargetOrder order, DeviceFacts facts, boolean empty)
      throws RefusedException {
    if (!empty && order.overwrite() == Overwrite.ONLY_EMPTY) {
      throw refused(
          order,
          RefusalCode.NOT_EMPTY,
          "the target is not empty",
          facts.words(),
          "choose a path that does not exist, or add --overwrite");
    }
    boolean device = facts.kind() == DeviceFacts.Kind.BLOCK_DEVICE;
    boolean wrongSize =
        device ? facts.sizeBytes() < order.sizeBytes() : facts.sizeBytes() != order.sizeBytes();
    if (!wrongSize || !device && facts.sizeBytes() == 0) return;
    throw refused(
        order,
        RefusalCode.TOO_SMALL,
        "the image does not fit on the target",
        "%s, but the image has %d bytes".formatted(facts.words(), order.sizeBytes()),
        device
            ? "specify a device at least as large as the image"
            : "specify a new file, or a file of the same size as the image");
  }

  /** The nonce of the grant that allows overwriting; empty if no such grant is used. */
  private Optional<String> authorise(TargetOrder order, DeviceFacts facts, boolean empty)
      throws RefusedException, IOException, InterruptedException {
    if (order.grant().isPresent() && order.overwrite() == Overwrite.ONLY_EMPTY) {
      parts.grants().checkPath(order.grant().get(), order.volume(), order.path());
      return Optional.empty();
    }
    if (order.grant().isPresent()) {
      String target = PathPermission.place(parts.config().node(), order.path());
      Grant grant =
          parts
              .grants()
              .check(order.grant().get(), "restore", order.volume(), target, order.operation());
      refuseUsed(order, grant);
      return Optional.of(grant.nonce());
    }
    if (!empty)
      throw refused(
          order,
          RefusalCode.GRANT_REQUIRED,
          "overwriting data requires an operator's grant",
          facts.words() + " without grant",
          "use 'backstay restore', which signs a grant");
    boolean isNewFile = facts.kind() != DeviceFacts.Kind.BLOCK_DEVICE;
    if (!isNewFile || !PermittedPaths.isBelow(roots, order.path()))
      new PermittedPaths(parts)
          .requireApproved(new PathUse(PathUse.Kind.TARGET, order.volume(), order.path()));
    return Optional.empty();
  }

  private void refuseUsed(TargetOrder order, Grant grant) throws RefusedException, IOException {
    for (TargetRecord other : records.all()) {
      if (!other.nonce().equals(Optional.of(grant.nonce()))) continue;
      throw refused(
          order,
          RefusalCode.NOT_AUTHORISED,
          "this grant has already been used",
          "operation " + other.operation(),
          "rerun the command to sign a new grant");
    }
  }

  // ---- opening the target

  /** Creates the file. An empty file may already exist if an earlier attempt crashed here. */
  private TargetRecord create(
      TargetOrder order, MetadataFile<TargetRecord> file, TargetRecord record)
      throws RefusedException, IOException {
    String path = record.writtenPath();
    DeviceFacts facts = devices.examine(path);
    if (!facts.empty()) {
      if (!isJustMade(facts, record) || !hasNoData(path)) throw changed(order, record, facts);
      devices.delete(path); // created by another process; replace it with our own
    }
    try {
      devices.create(path, order.sizeBytes()).close();
    } catch (NoSuchFileException e) {
      throw refused(
          order,
          RefusalCode.NOT_FOUND,
          "the target directory does not exist",
          "no such directory: " + Path.of(path).getParent(),
          "create the directory, or choose another path");
    } catch (AccessDeniedException e) {
      String user = System.getProperty("user.name");
      throw refused(
          order,
          RefusalCode.UNUSABLE_PATH,
          "the server runs as user %s, which cannot write to that path".formatted(user),
          "permission denied: " + path,
          "on the target host, run as root: install -o %s -m 600 /dev/null %s; then run this command again%s"
              .formatted(
                  user,
                  order.path(),
                  roots.isEmpty() ? "" : "; or restore to a file in " + roots.getFirst()));
    } catch (FileAlreadyExistsException e) {
      throw refused(
          order,
          RefusalCode.NOT_EMPTY,
          "the target is owned by another user, who would be able to read the restored data",
          "%s at %s".formatted(facts.words(), path),
          "delete that file, or choose another path");
    }
    TargetRecord writing = record.writing(devices.examine(path).identity(), parts.time().now());
    file.publish(writing);
    return writing;
  }

  private boolean hasNoData(String path) throws IOException {
    try (BlockDevice device = devices.openReadOnly(path)) {
      return device.nextData(0) >= device.sizeBytes();
    }
  }

  /** Opens the device, ready to resume writing; empty if the target already has its final name. */
  private Optional<BlockDevice> opened(TargetOrder order, TargetRecord record)
      throws RefusedException, IOException {
    DeviceFacts facts = devices.examine(record.writtenPath());
    if (!facts.identity().equals(record.identity())) {
      DeviceFacts last = devices.examine(record.path());
      if (last.identity().equals(record.identity())) return Optional.empty();
      throw changed(order, record, facts);
    }
    BlockDevice device = devices.openAlone(record.writtenPath(), record.identity(), Caching.DIRECT);
    try {
      BlockDevice written = record.way() == Way.IN_PLACE ? late(record, device) : device;
      return Optional.of(cleared(record, written));
    } catch (IOException | RuntimeException e) {
      device.close();
      throw e;
    }
  }

  /**
   * The last attempt may have left partial writes beyond the durable position. If the target was
   * initially all zeroes, everything beyond that position is zeroed again.
   */
  private static BlockDevice cleared(TargetRecord record, BlockDevice device) throws IOException {
    long behind = record.sizeBytes() - record.durable();
    if (record.before() == DeviceSink.Before.ZEROES && behind > 0)
      device.zero(record.durable(), behind);
    return device;
  }

  private LateHead late(TargetRecord record, BlockDevice device) throws IOException {
    if (records.hasHead(record.operation()))
      return new LateHead(device, records.openHead(record.operation()));
    device.zero(0, LateHead.HEAD_BYTES);
    device.flush();
    return new LateHead(device, records.newHead(record.operation(), LateHead.HEAD_BYTES));
  }

  private void complete(TargetRecord record, BlockDevice device)
      throws RefusedException, IOException {
    if (device instanceof LateHead late) late.complete();
    if (record.way() != Way.NEW_FILE) return;
    try {
      devices.rename(record.writtenPath(), record.path());
    } catch (FileAlreadyExistsException e) {
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_EMPTY, "a file with that name was created during the restore")
              .attempted("restore %s to %s".formatted(record.volume(), record.path()))
              .found("the fully restored volume is at " + record.writtenPath())
              .next("rename it"));
    }
  }

  private static RefusedException changed(
      TargetOrder order, TargetRecord record, DeviceFacts facts) {
    return refused(
        order,
        RefusalCode.TARGET_CHANGED,
        "the target file or device was replaced during the restore",
        "%s %s, expected %s".formatted(facts.kind(), facts.identity(), record.identity()),
        "put the original target back, or cancel this restore and start a new one");
  }

  private static RefusedException refused(
      TargetOrder order, RefusalCode code, String message, String found, String next) {
    return new RefusedException(
        Refusal.of(code, message).attempted(order.words()).found(found).next(next));
  }
}
