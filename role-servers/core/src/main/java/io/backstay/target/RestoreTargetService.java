package io.backstay.target;

import io.backstay.metadata.MetadataFile;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Grant;
import io.backstay.model.PathPermission;
import io.backstay.model.Work;
import io.backstay.model.Work.OverwriteMode;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.DeviceInUseException;
import io.backstay.platform.DeviceInfo;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.DeviceProvider.CacheMode;
import io.backstay.server.PathAuthoriser;
import io.backstay.server.PathClaim;
import io.backstay.server.PathErrors;
import io.backstay.server.ServerContext;
import io.backstay.target.RestoreTargetRecord.IncompleteTargetGuard;
import io.backstay.target.RestoreTargetRecord.Phase;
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
 * The restore targets on one host.
 *
 * <p><b>Before the first write</b>, the server verifies that the path is unused ({@link
 * io.backstay.server.PathClaimRegistry}), then durably records the operation, path and identity. An
 * interrupted restore resumes only on the same file or device.
 *
 * <p><b>Until the restore finishes</b>, the target does not look complete: see {@link
 * RestoreTargetRecord.IncompleteTargetGuard}.
 *
 * <p><b>A cancelled restore</b> leaves its data and its record behind. If the same restore is
 * started again, it resumes where it stopped. A different restore to that path starts over.
 */
public final class RestoreTargetService {
  /**
   * Percentage of a disk that restores from the console leave free, because backups may need it.
   */
  private static final int FREE_PERCENT = 10;

  private static final Duration TEMPORARY_TTL = Duration.ofDays(7);

  private final ServerContext context;
  private final DeviceProvider devices;
  private final List<String> roots;
  private final RestoreRecordStore records;

  /** Maps the path of each open target to the operation that opened it. */
  private final Map<String, String> open = new ConcurrentHashMap<>();

  public RestoreTargetService(ServerContext context) throws IOException {
    this.context = context;
    this.devices = context.devices();
    this.roots = context.config().restoreRoots();
    this.records =
        new RestoreRecordStore(
            context.directory().child("targets").withReserveAccess(), context.env());
    context.directory().sync();
  }

  /** See {@link RestoreRecordStore#pruneOld}. */
  public void pruneOldRecords() throws IOException {
    records.pruneOld();
  }

  /**
   * Deletes the files that were restored through the console a week ago, because its users cannot
   * delete them. A file stays if it was modified or replaced, or is in use.
   */
  public void deleteExpiredConsoleFiles() throws IOException {
    for (RestoreTargetRecord record : records.all()) {
      boolean isExpired =
          record.progress() == Phase.COMPLETE
              && record.mode() == IncompleteTargetGuard.NEW_FILE
              && record.path().endsWith(Work.Restore.TEMPORARY_SUFFIX)
              && PathAuthoriser.isBelow(roots, record.path())
              && record.changed().plus(TEMPORARY_TTL).isBefore(context.env().now());
      if (isExpired && devices.examine(record.path()).identity().equals(record.identity()))
        deleteUnchanged(record);
    }
  }

  private void deleteUnchanged(RestoreTargetRecord record) throws IOException {
    try (BlockDevice _ =
        devices.openExclusive(record.path(), record.identity(), CacheMode.CACHED)) {
      context
          .pathClaims()
          .requireClaimable(
              new PathClaim(PathClaim.PathUsage.TARGET, record.volume(), record.path()));
      if (devices
          .lastModified(record.path())
          .filter(time -> !time.isAfter(record.changed()))
          .isPresent()) devices.delete(record.path());
    } catch (DeviceInUseException | BackstayException e) {
      // The file is in use. It is deleted by a later check, once it has been released.
    }
  }

  /** Opens the target at the start, or where the last attempt stopped. The caller must close it. */
  public RestoreTargetWriter openTargetWriter(RestoreTargetRequest request)
      throws BackstayException, IOException, InterruptedException {
    MetadataFile<RestoreTargetRecord> file = records.fileOf(request.operation());
    Optional<RestoreTargetRecord> known = records.find(request.operation());
    if (known.isPresent() && known.get().progress() == Phase.COMPLETE)
      return new RestoreTargetWriter(
          file, known.get(), context.env(), Optional.empty(), new TargetFinisher(request));
    acquirePath(request);
    TargetFinisher finisher = new TargetFinisher(request);
    try {
      context.pathClaims().claim(finisher.use);
      RestoreTargetRecord record = known.isPresent() ? known.get() : admit(request, file);
      if (record.mode() == IncompleteTargetGuard.IN_PLACE && !records.hasHeader(record.operation()))
        record = record.durable(0, context.env().now()); // the first MiB is missing, so start over
      if (record.progress() == Phase.CREATING) record = create(request, file, record);
      return new RestoreTargetWriter(
          file, record, context.env(), openDevice(request, record), finisher);
    } catch (IOException e) {
      finisher.onClosed();
      throw PathErrors.throwIfPermanent(e, request.description());
    } catch (BackstayException | InterruptedException | RuntimeException e) {
      finisher.onClosed();
      throw e;
    }
  }

  /** After a lost connection, two attempts of an operation may overlap. The older one ends soon. */
  private void acquirePath(RestoreTargetRequest request) throws BackstayException, IOException {
    String other = open.putIfAbsent(request.path(), request.operation());
    if (other == null) return;
    if (other.equals(request.operation()))
      throw new IOException("an earlier attempt is still writing to " + request.path());
    throw rejectionError(
        request,
        ErrorCode.IN_USE,
        "another restore is writing to this path",
        "operation " + other,
        "wait for that restore or cancel it; to find it: backstay run list");
  }

  private final class TargetFinisher implements RestoreTargetWriter.Finisher {
    private final String operation;
    private final PathClaim use;

    TargetFinisher(RestoreTargetRequest request) {
      this.operation = request.operation();
      this.use = new PathClaim(PathClaim.PathUsage.TARGET, request.volume(), request.path());
    }

    @Override
    public void complete(RestoreTargetRecord record, Optional<BlockDevice> device)
        throws BackstayException, IOException {
      // If there is no device, the target was already renamed, and only the record needs updating.
      if (device.isPresent()) RestoreTargetService.this.complete(record, device.get());
    }

    @Override
    public void cleanUp() throws IOException {
      records.deleteHeader(operation);
    }

    @Override
    public void onClosed() throws IOException {
      if (!open.remove(use.path(), operation)) return;
      context.pathClaims().release(use);
    }
  }

  // ---- checking whether the target may be written

  /**
   * The state of the path as {@link #open} would find it; see {@link Command.ExamineRestoreTarget}.
   */
  public Reply.DeviceFound examineTarget(Command.ExamineRestoreTarget wanted)
      throws BackstayException, IOException {
    RestoreTargetRequest request = RestoreTargetRequest.forDryRun(wanted);
    try {
      context
          .pathClaims()
          .requireClaimable(
              new PathClaim(PathClaim.PathUsage.TARGET, request.volume(), request.path()));
      DeviceInfo info = devices.examine(request.path());
      if (info.kind() == DeviceInfo.Kind.ABSENT) devices.fileSystemBytes(request.path());
      else if (!open.containsKey(request.path()))
        devices.openExclusive(request.path(), CacheMode.DIRECT).close();
      boolean empty = isEmpty(info, records.findUnfinished(request.path()));
      requireSpace(request, info, empty);
      return new Reply.DeviceFound(info.withEmpty(empty), null, Optional.empty());
    } catch (IOException e) {
      throw PathErrors.throwIfPermanent(e, request.description());
    }
  }

  /** See {@link Command.FindRestoreRoot}. */
  public Reply.RestoreRoot findRestoreRoot(long sizeBytes) throws BackstayException, IOException {
    // The files of running restores are sparse, and will still grow.
    long promised =
        records.all().stream()
            .filter(record -> record.operation().equals(open.get(record.path())))
            .filter(record -> PathAuthoriser.isBelow(roots, record.path()))
            .mapToLong(record -> record.sizeBytes() - record.durable())
            .sum();
    List<String> found = new ArrayList<>();
    for (String root : roots) {
      String file = Path.of(root, "image").toString();
      try {
        long space =
            devices.freeBytes(file) - devices.fileSystemBytes(file) / 100 * FREE_PERCENT - promised;
        if (space >= sizeBytes) return new Reply.RestoreRoot(root);
        found.add("%s has room for %d bytes".formatted(root, Math.max(0, space)));
      } catch (NoSuchFileException e) {
        found.add(root + " does not exist");
      }
    }
    throw ErrorCode.TOO_SMALL
        .exception("no restore directory has room for the image")
        .attempted(
            "find room for %d bytes on %s, leaving %d%% of the disk free"
                .formatted(sizeBytes, context.config().host(), FREE_PERCENT))
        .found(roots.isEmpty() ? "'restoreRoots' is empty" : String.join("; ", found))
        .next("delete earlier restores, or choose another path with 'backstay restore'");
  }

  private RestoreTargetRecord admit(
      RestoreTargetRequest request, MetadataFile<RestoreTargetRecord> file)
      throws BackstayException, IOException, InterruptedException {
    Optional<RestoreTargetRecord> earlier = records.findUnfinished(request.path());
    DeviceInfo info = devices.examine(request.path());
    boolean empty = isEmpty(info, earlier);
    requireSpace(request, info, empty);
    Optional<String> nonce = authorise(request, info, empty);
    boolean isNew = info.kind() == DeviceInfo.Kind.ABSENT;
    boolean zeroes = info.kind() != DeviceInfo.Kind.BLOCK_DEVICE && info.sizeBytes() == 0;
    RestoreTargetRecord wanted =
        new RestoreTargetRecord(
            request.operation(),
            request.volume(),
            request.gid(),
            request.path(),
            isNew
                ? IncompleteTargetGuard.NEW_FILE
                : DeferredHeaderDevice.isApplicable(request.sizeBytes())
                    ? IncompleteTargetGuard.IN_PLACE
                    : IncompleteTargetGuard.DIRECT,
            zeroes ? "" : info.identity(),
            request.sizeBytes(),
            zeroes ? DeviceSink.InitialContent.ZEROES : DeviceSink.InitialContent.ANYTHING,
            empty,
            0,
            zeroes ? Phase.CREATING : Phase.WRITING,
            nonce,
            context.env().now());
    RestoreTargetRecord record =
        earlier.isEmpty() ? wanted : takeOver(request, wanted, earlier.get());
    if (isNew && record.progress() == Phase.CREATING) requireNoForeignFile(request, record);
    file.writeDurably(record);
    if (earlier.isPresent()) records.delete(earlier.get().operation());
    records.pruneCompleted();
    return record;
  }

  /** A target that contains only data from an unfinished restore also counts as empty. */
  private static boolean isEmpty(DeviceInfo info, Optional<RestoreTargetRecord> earlier) {
    return info.empty()
        || earlier
            .filter(record -> record.mode() != IncompleteTargetGuard.NEW_FILE && record.wasEmpty())
            .filter(record -> record.identity().equals(info.identity()))
            .isPresent();
  }

  /** Resumes the earlier restore if it matches this request; otherwise deletes its partial file. */
  private RestoreTargetRecord takeOver(
      RestoreTargetRequest request, RestoreTargetRecord wanted, RestoreTargetRecord earlier)
      throws IOException {
    DeviceInfo left = devices.examine(earlier.writtenPath());
    boolean exists =
        earlier.progress() == Phase.WRITING && left.identity().equals(earlier.identity());
    if (exists && earlier.isSameRestoreAs(wanted)) {
      records.reassignHeader(earlier.operation(), request.operation());
      return wanted.resumedFrom(earlier);
    }
    boolean madeOnly = earlier.progress() == Phase.CREATING && isNewlyCreated(left, earlier);
    if (earlier.mode() == IncompleteTargetGuard.NEW_FILE && (exists || madeOnly))
      devices.delete(earlier.writtenPath()); // only a partial copy; the archive still has the point
    return wanted;
  }

  /** Whether a crash left the target created but not yet written. */
  private static boolean isNewlyCreated(DeviceInfo info, RestoreTargetRecord record) {
    return info.kind() == DeviceInfo.Kind.FILE
        && (info.sizeBytes() == 0 || info.sizeBytes() == record.sizeBytes());
  }

  /**
   * Refuses a file that another user created under our temporary name, because that user could read
   * the restored data.
   */
  private void requireNoForeignFile(RestoreTargetRequest request, RestoreTargetRecord record)
      throws BackstayException, IOException {
    DeviceInfo info = devices.examine(record.writtenPath());
    if (info.kind() == DeviceInfo.Kind.ABSENT) return;
    throw rejectionError(
        request,
        ErrorCode.NOT_EMPTY,
        "the temporary file name for this restore is already in use",
        "%s at %s".formatted(info.description(), info.path()),
        "move that file elsewhere, or restore to another path");
  }

  private static void requireSpace(RestoreTargetRequest request, DeviceInfo info, boolean empty)
      throws BackstayException {
    if (!empty && request.overwrite() == OverwriteMode.ONLY_EMPTY) {
      throw rejectionError(
          request,
          ErrorCode.NOT_EMPTY,
          "the target is not empty",
          info.description(),
          "choose a path that does not exist, or add --overwrite");
    }
    boolean device = info.kind() == DeviceInfo.Kind.BLOCK_DEVICE;
    boolean wrongSize =
        device ? info.sizeBytes() < request.sizeBytes() : info.sizeBytes() != request.sizeBytes();
    if (!wrongSize || !device && info.sizeBytes() == 0) return;
    throw rejectionError(
        request,
        ErrorCode.TOO_SMALL,
        "the image does not fit on the target",
        "%s, but the image has %d bytes".formatted(info.description(), request.sizeBytes()),
        device
            ? "specify a device at least as large as the image"
            : "specify a new file, or a file of the same size as the image");
  }

  /** The nonce of the grant that allows overwriting; empty if no such grant is used. */
  private Optional<String> authorise(RestoreTargetRequest request, DeviceInfo info, boolean empty)
      throws BackstayException, IOException, InterruptedException {
    if (request.grant().isPresent() && request.overwrite() == OverwriteMode.ONLY_EMPTY) {
      context
          .grantVerifier()
          .verifyPathApproval(request.grant().get(), request.volume(), request.path());
      return Optional.empty();
    }
    if (request.grant().isPresent()) {
      String target = PathPermission.formatHostPath(context.config().host(), request.path());
      Grant grant =
          context
              .grantVerifier()
              .verify(
                  request.grant().get(), "restore", request.volume(), target, request.operation());
      rejectUsed(request, grant);
      return Optional.of(grant.nonce());
    }
    if (!empty)
      throw rejectionError(
          request,
          ErrorCode.GRANT_REQUIRED,
          "overwriting data requires an operator's grant",
          info.description() + " without grant",
          "use 'backstay restore', which signs a grant");
    boolean isNewFile = info.kind() != DeviceInfo.Kind.BLOCK_DEVICE;
    if (!isNewFile || !PathAuthoriser.isBelow(roots, request.path()))
      new PathAuthoriser(context)
          .requireOperatorApproval(
              new PathClaim(PathClaim.PathUsage.TARGET, request.volume(), request.path()));
    return Optional.empty();
  }

  private void rejectUsed(RestoreTargetRequest request, Grant grant)
      throws BackstayException, IOException {
    for (RestoreTargetRecord other : records.all()) {
      if (!other.nonce().equals(Optional.of(grant.nonce()))) continue;
      throw rejectionError(
          request,
          ErrorCode.NOT_AUTHORISED,
          "this grant has already been used",
          "operation " + other.operation(),
          "rerun the command to sign a new grant");
    }
  }

  // ---- opening the target

  /** Creates the file. An empty file may already exist if an earlier attempt crashed here. */
  private RestoreTargetRecord create(
      RestoreTargetRequest request,
      MetadataFile<RestoreTargetRecord> file,
      RestoreTargetRecord record)
      throws BackstayException, IOException {
    String path = record.writtenPath();
    DeviceInfo info = devices.examine(path);
    if (!info.empty()) {
      if (!isNewlyCreated(info, record) || !hasNoData(path))
        throw changedError(request, record, info);
      devices.delete(path); // created by another process; replace it with our own
    }
    try {
      devices.create(path, request.sizeBytes()).close();
    } catch (NoSuchFileException e) {
      throw rejectionError(
          request,
          ErrorCode.NOT_FOUND,
          "the target directory does not exist",
          "no such directory: " + Path.of(path).getParent(),
          "create the directory, or choose another path");
    } catch (AccessDeniedException e) {
      String user = System.getProperty("user.name");
      throw rejectionError(
          request,
          ErrorCode.UNUSABLE_PATH,
          "the server runs as user %s, which cannot write to that path".formatted(user),
          "permission denied: " + path,
          "on the target host, run as root: install -o %s -m 600 /dev/null %s; then run this command again%s"
              .formatted(
                  user,
                  request.path(),
                  roots.isEmpty() ? "" : "; or restore to a file in " + roots.getFirst()));
    } catch (FileAlreadyExistsException e) {
      throw rejectionError(
          request,
          ErrorCode.NOT_EMPTY,
          "the target is owned by another user, who would be able to read the restored data",
          "%s at %s".formatted(info.description(), path),
          "delete that file, or choose another path");
    }
    RestoreTargetRecord writing =
        record.asWriting(devices.examine(path).identity(), context.env().now());
    file.writeDurably(writing);
    return writing;
  }

  private boolean hasNoData(String path) throws IOException {
    try (BlockDevice device = devices.openReadOnly(path)) {
      return device.nextDataOffset(0) >= device.sizeBytes();
    }
  }

  /** Opens the device, ready to resume writing; empty if the target already has its final name. */
  private Optional<BlockDevice> openDevice(RestoreTargetRequest request, RestoreTargetRecord record)
      throws BackstayException, IOException {
    DeviceInfo info = devices.examine(record.writtenPath());
    if (!info.identity().equals(record.identity())) {
      DeviceInfo last = devices.examine(record.path());
      if (last.identity().equals(record.identity())) return Optional.empty();
      throw changedError(request, record, info);
    }
    BlockDevice device =
        devices.openExclusive(record.writtenPath(), record.identity(), CacheMode.DIRECT);
    try {
      BlockDevice written =
          record.mode() == IncompleteTargetGuard.IN_PLACE ? deferHeader(record, device) : device;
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
  private static BlockDevice cleared(RestoreTargetRecord record, BlockDevice device)
      throws IOException {
    long behind = record.sizeBytes() - record.durable();
    if (record.before() == DeviceSink.InitialContent.ZEROES && behind > 0)
      device.zero(record.durable(), behind);
    return device;
  }

  private DeferredHeaderDevice deferHeader(RestoreTargetRecord record, BlockDevice device)
      throws IOException {
    if (records.hasHeader(record.operation()))
      return new DeferredHeaderDevice(device, records.openHeader(record.operation()));
    device.zero(0, DeferredHeaderDevice.HEADER_BYTES);
    device.flush();
    return new DeferredHeaderDevice(
        device, records.createHeader(record.operation(), DeferredHeaderDevice.HEADER_BYTES));
  }

  private void complete(RestoreTargetRecord record, BlockDevice device)
      throws BackstayException, IOException {
    if (device instanceof DeferredHeaderDevice deferred) deferred.commitHeader();
    if (record.mode() != IncompleteTargetGuard.NEW_FILE) return;
    try {
      devices.rename(record.writtenPath(), record.path());
    } catch (FileAlreadyExistsException e) {
      throw ErrorCode.NOT_EMPTY
          .exception("a file with that name was created during the restore")
          .attempted("restore %s to %s".formatted(record.volume(), record.path()))
          .found("the fully restored volume is at " + record.writtenPath())
          .next("rename it");
    }
  }

  private static BackstayException changedError(
      RestoreTargetRequest request, RestoreTargetRecord record, DeviceInfo info) {
    return rejectionError(
        request,
        ErrorCode.TARGET_CHANGED,
        "the target file or device was replaced during the restore",
        "%s %s, expected %s".formatted(info.kind(), info.identity(), record.identity()),
        "put the original target back, or cancel this restore and start a new one");
  }

  private static BackstayException rejectionError(
      RestoreTargetRequest request, ErrorCode code, String message, String found, String next) {
    return code.exception(message).attempted(request.description()).found(found).next(next);
  }
}
