package io.backstay.storage;

import io.backstay.metadata.MirroredFile;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.operation.LedgerEntry;
import io.backstay.operation.OperationHandler.Completion;
import io.backstay.operation.OperationTask;
import io.backstay.operation.RunningOperation;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.DeviceInfo;
import io.backstay.platform.DeviceProvider.CacheMode;
import io.backstay.platform.Directory;
import io.backstay.server.PathErrors;
import io.backstay.server.ServerContext;
import io.backstay.storage.log.LogDecommissioner;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.Optional;

/**
 * Adds a volume to this storage server. For a logged volume, creates the data file and the log if
 * they do not exist. If the volume was deleted earlier, its preserved data file is reused.
 */
final class AddVolumeTask implements OperationTask<StorageVolumeMetadata, Work.AddVolume> {
  private final ServerContext context;
  private final VolumeMetadataStore<StorageVolumeMetadata> store;
  private final LoggedVolumeService logged;

  AddVolumeTask(
      ServerContext context,
      VolumeMetadataStore<StorageVolumeMetadata> store,
      LoggedVolumeService logged) {
    this.context = context;
    this.store = store;
    this.logged = logged;
  }

  static boolean hasSameRecord(StorageVolumeMetadata before, Work.AddVolume add) {
    return before.signed().isPresent()
        && before.signed().get().content().equals(add.record().content());
  }

  @Override
  public StorageVolumeMetadata admit(
      StorageVolumeMetadata before, Command.StartOperation start, Work.AddVolume add)
      throws BackstayException, IOException {
    VolumeRecord record = context.recordVerifier().verify(add.record());
    record.requireNotRetired();
    String volume = start.volume();
    if (!record.volume().equals(volume)) {
      throw ErrorCode.BAD_INPUT
          .exception("the record is for a different volume or storage server")
          .attempted("add %s on %s".formatted(volume, context.config().name()))
          .found("a record of " + record.volume());
    }
    try {
      logged.paths().requireFree(record);
      checkPaths(volume, record, start.epoch());
    } catch (IOException e) {
      throw PathErrors.throwIfPermanent(e, "add " + volume);
    }
    return before;
  }

  private void checkPaths(String volume, VolumeRecord record, long epoch)
      throws BackstayException, IOException {
    if (record.log().isPresent() && !wasServed(record, epoch)) {
      String log = record.log().get().path();
      if (log.equals(logged.managedLocation(volume).log()))
        requireSpace("the log of " + volume, volume, record.log().get().sizeBytes());
      else checkLog(volume, context.devices().examine(log));
      if (logged.hasManagedDataFile(record)) {
        if (managedFiles(volume).preservedData(record).isEmpty())
          requireSpace(volume, volume, record.sizeBytes());
        return;
      }
    }
    DeviceInfo info = context.devices().examine(record.device());
    if (info.kind() == DeviceInfo.Kind.ABSENT || info.sizeBytes() < record.sizeBytes()) {
      throw new BackstayException(
          ErrorInfo.of(
                  info.kind() == DeviceInfo.Kind.ABSENT
                      ? ErrorCode.NOT_FOUND
                      : ErrorCode.SOURCE_TOO_SMALL,
                  "the source does not match the volume record")
              .attempted(
                  "add %s from %s (%d bytes)"
                      .formatted(volume, record.device(), record.sizeBytes()))
              .found(info.description())
              .next("specify the path of an existing file or block device"));
    }
  }

  private ManagedVolumeFiles managedFiles(String volume) throws IOException {
    return new ManagedVolumeFiles(store.ensureVolumeDirectory(volume));
  }

  private void requireSpace(String what, String volume, long sizeBytes)
      throws BackstayException, IOException {
    VolumeOvercommitCheck.requirePlausibleSize(
        what, sizeBytes, store.ensureVolumeDirectory(volume).usableBytes());
  }

  /** Refuses a log device that is not empty, because its data would be lost. */
  private static void checkLog(String volume, DeviceInfo info) throws BackstayException {
    if (info.empty()) return;
    throw ErrorCode.NOT_EMPTY
        .exception("the log device is not empty")
        .attempted("create the log of %s at %s".formatted(volume, info.path()))
        .found(info.description())
        .next(
            "run 'backstay tool inspect %s' to check whether the device holds a volume's log, which may contain that volume's newest writes. If it does not, specify a path that does not exist yet, or an empty block device (blkdiscard -z)"
                .formatted(info.path()));
  }

  @Override
  public Completion<StorageVolumeMetadata> attempt(RunningOperation operation, Work.AddVolume add)
      throws BackstayException, IOException, InterruptedException {
    VolumeRecord record = context.recordVerifier().verify(add.record());
    boolean hasLog = record.kind() == VolumeKind.LOGGED;
    // Never reinitialise a volume that was already added: client writes would be lost.
    boolean isNew = store.get(operation.volume()).record().isEmpty();
    logged.paths().requirePermitted(record);
    if (hasLog
        && isNew
        && isNew(record, operation.ledgerEntry().epoch())
        && !logged.hasManagedDataFile(record)) requireNoOtherUser(record);
    logged.paths().claim(record);
    if (isNew && logged.hasManagedDataFile(record))
      managedFiles(record.volume()).reinstateData(record);
    boolean wasServed = hasLog && isNew && wasServed(record, operation.ledgerEntry().epoch());
    if (hasLog && isNew && !wasServed) createFiles(operation, record);
    boolean isFollowed =
        wasServed && LogDecommissioner.wasShipping(logged.files().logContext(record));
    return new Completion<>(
        new WorkResult.VolumeAdded(record.sizeBytes()),
        before -> {
          StorageVolumeMetadata ready = before.asReady(add.record(), record);
          return isFollowed ? ready.asShipping(context.config().name()) : ready;
        },
        () -> {
          if (hasLog && isNew) logged.serve(record);
        });
  }

  /** After a power loss, replaying the log would corrupt what such a user has written. */
  private void requireNoOtherUser(VolumeRecord record)
      throws BackstayException, IOException, InterruptedException {
    String attempted = "convert %s to a logged volume".formatted(record.device());
    Optional<String> user;
    try {
      user = context.devices().findConfiguredUse(record.device());
    } catch (IOException e) {
      throw ErrorCode.IN_USE
          .exception("cannot tell whether this host uses the disk directly")
          .attempted(attempted)
          .found(e.getMessage())
          .next("make sure that 'findmnt --fstab' and 'virsh list --all' work, then try again");
    }
    if (user.isEmpty()) return;
    throw ErrorCode.IN_USE
        .exception("this host is configured to use the disk directly")
        .attempted(attempted)
        .found(user.get())
        .next(
            "remove that entry. After adding the volume with --attach, use /dev/backstay/%s in its place"
                .formatted(record.volume()));
  }

  /**
   * Whether this storage server has served the volume before and has lost only its metadata. If so,
   * the data and log are used as they are: a new log would destroy client writes.
   */
  private boolean wasServed(VolumeRecord record, long epoch) throws IOException {
    Directory own = store.ensureVolumeDirectory(record.volume());
    return own.exists(LoggedVolume.STATE_FILE)
        || own.exists(LoggedVolume.STATE_FILE + MirroredFile.COPY)
        || !isNew(record, epoch)
            && LogDecommissioner.isLogOfThisVolume(logged.files().logContext(record));
  }

  private boolean isBlank(VolumeRecord record) throws IOException {
    if (context.devices().examine(record.device()).empty()) return true;
    try (BlockDevice data = context.devices().openReadOnly(record.device())) {
      return data.nextDataOffset(0) == data.sizeBytes();
    }
  }

  /**
   * Creates the log, and the data file if there is none. Existing data is kept. If an archive has
   * newer data, an operator must decide.
   */
  private void createFiles(RunningOperation operation, VolumeRecord record)
      throws BackstayException, IOException, InterruptedException {
    boolean isNew = isNew(record, operation.ledgerEntry().epoch());
    boolean isBlank = isBlank(record);
    EmptyOrStaleSourceGuard elsewhere = new EmptyOrStaleSourceGuard(context, record);
    Optional<String> lacking = Optional.empty();
    // A standby's copy is overwritten with the target's data, so an outdated copy is harmless.
    if (record.isLogSentBy(context.config().name())) {
      if (isBlank) elsewhere.requireNoPoints(operation, isNew);
      else if (!isNew) lacking = elsewhere.findMissingWrites(operation);
    }
    // If the server has lost its files, it does not know which writes it had acknowledged.
    boolean hasLostFiles = !isNew && record.isLogSentBy(context.config().name());
    if (hasLostFiles || logged.wasEverServed(record.volume()))
      logged.renewContentId(record.volume(), "adding the volume again");
    try {
      if (!isBlank) hideDevice(record);
      if (isBlank || isNew) logged.files().create(record);
      else logged.files().createLog(record, lacking);
    } catch (IOException e) {
      if (isNew) context.devices().removeHostConfig(record.volume());
      throw PathErrors.throwIfPermanent(e, "create the data and log of " + record.volume());
    }
  }

  /**
   * Must precede other writable opens: when such a disk is closed, udev examines it again, and
   * would activate its contents. The exclusive open proves that the host is not using the disk.
   */
  private void hideDevice(VolumeRecord record) throws IOException, InterruptedException {
    if (logged.hasManagedDataFile(record)) return;
    try (var _ = context.devices().openExclusive(record.device(), CacheMode.CACHED)) {
      context.devices().hideFromHost(record.volume(), record.device());
    }
  }

  /** Whether the volume's name was added to the catalog under this reservation. */
  private static boolean isNew(VolumeRecord record, long epoch) {
    return record.createdVersion().filter(createdVersion -> createdVersion == epoch).isPresent();
  }

  @Override
  public StorageVolumeMetadata metadataAfterAbort(
      StorageVolumeMetadata before, LedgerEntry entry, Work.AddVolume add) {
    logged.paths().rollBackClaims(add.record(), before.record());
    return before;
  }
}
