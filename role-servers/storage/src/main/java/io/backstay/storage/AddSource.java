package io.backstay.storage;

import io.backstay.metadata.TwinFile;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.VolumeKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.DeviceFacts;
import io.backstay.seam.Devices.Caching;
import io.backstay.seam.Directory;
import io.backstay.server.PathRefusal;
import io.backstay.server.RoleParts;
import io.backstay.storage.log.AppliedLog;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.volume.LedgerEntry;
import io.backstay.volume.OperationRole.Conclusion;
import io.backstay.volume.RunningOperation;
import io.backstay.volume.Task;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.Optional;

/**
 * Adds a volume to this storage server. For a logged volume, creates the data file and the log if
 * they do not exist. If the volume was cleared earlier, its preserved data file is reused (rule
 * U13).
 */
record AddSource(RoleParts parts, VolumeStore<StorageVolume> store, LoggedVolumes logged)
    implements Task<StorageVolume, Work.AddVolume> {
  static boolean isSame(StorageVolume before, Work.AddVolume add) {
    return before.signed().isPresent()
        && before.signed().get().content().equals(add.record().content());
  }

  @Override
  public StorageVolume admit(StorageVolume before, Command.Start start, Work.AddVolume add)
      throws RefusedException, IOException {
    ProtectionRecord record = parts.records().check(add.record());
    record.requireActive();
    String volume = start.volume();
    if (!record.volume().equals(volume)) {
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.BAD_INPUT, "the record is for a different volume or storage server")
              .attempted("add %s on %s".formatted(volume, parts.config().name()))
              .found("a record of " + record.volume()));
    }
    try {
      logged.paths().requireFree(record);
      checkPaths(volume, record, start.epoch());
    } catch (IOException e) {
      throw PathRefusal.unlessPassing(e, "add " + volume);
    }
    return before;
  }

  private void checkPaths(String volume, ProtectionRecord record, long epoch)
      throws RefusedException, IOException {
    if (record.log().isPresent() && !wasServed(record, epoch)) {
      String log = record.log().get().path();
      if (log.equals(logged.ownPlace(volume).log()))
        requireRoom("the log of " + volume, volume, record.log().get().sizeBytes());
      else checkLog(volume, parts.devices().examine(log));
      if (logged.isOwnData(record)) {
        if (own(volume).kept(record).isEmpty()) requireRoom(volume, volume, record.sizeBytes());
        return;
      }
    }
    DeviceFacts facts = parts.devices().examine(record.device());
    if (facts.kind() == DeviceFacts.Kind.ABSENT || facts.sizeBytes() < record.sizeBytes()) {
      throw new RefusedException(
          Refusal.of(
                  facts.kind() == DeviceFacts.Kind.ABSENT
                      ? RefusalCode.NOT_FOUND
                      : RefusalCode.SOURCE_TOO_SMALL,
                  "the source does not match the volume record")
              .attempted(
                  "add %s from %s (%d bytes)"
                      .formatted(volume, record.device(), record.sizeBytes()))
              .found(facts.words())
              .next("specify the path of an existing file or block device"));
    }
  }

  private OwnFiles own(String volume) throws IOException {
    return new OwnFiles(store.directory(volume));
  }

  private void requireRoom(String what, String volume, long sizeBytes)
      throws RefusedException, IOException {
    OwnRoom.require(what, sizeBytes, store.directory(volume).usableBytes());
  }

  /** Refuses a log device that is not empty, because its data would be lost (rule K6). */
  private static void checkLog(String volume, DeviceFacts facts) throws RefusedException {
    if (facts.empty()) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.NOT_EMPTY, "the log device is not empty")
            .attempted("create the log of %s at %s".formatted(volume, facts.path()))
            .found(facts.words())
            .next(
                "run 'backstay tool inspect %s' to check whether the device holds a volume's log, which may contain that volume's newest writes. If it does not, specify a path that does not exist yet, or an empty block device (blkdiscard -z)"
                    .formatted(facts.path())));
  }

  @Override
  public Conclusion<StorageVolume> attempt(RunningOperation operation, Work.AddVolume add)
      throws RefusedException, IOException, InterruptedException {
    ProtectionRecord record = parts.records().check(add.record());
    boolean hasLog = record.kind() == VolumeKind.LOGGED;
    // Never reinitialise a volume that was already added: client writes would be lost.
    boolean isNew = store.get(operation.volume()).record().isEmpty();
    logged.paths().requirePermitted(record);
    if (hasLog && isNew && isNew(record, operation.entry().epoch()) && !logged.isOwnData(record))
      requireNoOtherUser(record);
    logged.paths().take(record);
    if (isNew && logged.isOwnData(record)) own(record.volume()).useKept(record);
    boolean wasServed = hasLog && isNew && wasServed(record, operation.entry().epoch());
    if (hasLog && isNew && !wasServed) make(operation, record);
    boolean isFollowed = wasServed && AppliedLog.isFollowed(logged.files().of(record));
    return new Conclusion<>(
        new WorkResult.VolumeAdded(record.sizeBytes()),
        before -> {
          StorageVolume ready = before.ready(add.record(), record);
          return isFollowed ? ready.followed(parts.config().name()) : ready;
        },
        () -> {
          if (hasLog && isNew) logged.serve(record);
        });
  }

  /**
   * After a power loss, replaying the log would corrupt what such a user has written (rule AT8).
   */
  private void requireNoOtherUser(ProtectionRecord record)
      throws RefusedException, IOException, InterruptedException {
    String attempted = "convert %s to a logged volume".formatted(record.device());
    Optional<String> user;
    try {
      user = parts.devices().configuredUser(record.device());
    } catch (IOException e) {
      throw new RefusedException(
          Refusal.of(RefusalCode.IN_USE, "cannot tell whether this host uses the disk directly")
              .attempted(attempted)
              .found(e.getMessage())
              .next(
                  "make sure that 'findmnt --fstab' and 'virsh list --all' work, then try again"));
    }
    if (user.isEmpty()) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.IN_USE, "this host is configured to use the disk directly")
            .attempted(attempted)
            .found(user.get())
            .next(
                "remove that entry. After adding the volume with --attach, use /dev/backstay/%s in its place"
                    .formatted(record.volume())));
  }

  /**
   * Whether this storage server has served the volume before and has lost only its metadata. If so,
   * the data and log are used as they are: a new log would destroy client writes.
   */
  private boolean wasServed(ProtectionRecord record, long epoch) throws IOException {
    Directory own = store.directory(record.volume());
    return own.has(LoggedVolume.STATE_FILE)
        || own.has(LoggedVolume.STATE_FILE + TwinFile.COPY)
        || !isNew(record, epoch) && AppliedLog.isOfVolume(logged.files().of(record));
  }

  private boolean isBlank(ProtectionRecord record) throws IOException {
    if (parts.devices().examine(record.device()).empty()) return true;
    try (BlockDevice data = parts.devices().openReadOnly(record.device())) {
      return data.nextData(0) == data.sizeBytes();
    }
  }

  /**
   * Creates the log, and the data file if there is none. Existing data is kept. If an archive has
   * newer data, an operator must decide.
   */
  private void make(RunningOperation operation, ProtectionRecord record)
      throws RefusedException, IOException, InterruptedException {
    boolean isNew = isNew(record, operation.entry().epoch());
    boolean isBlank = isBlank(record);
    BackupsElsewhere elsewhere = new BackupsElsewhere(parts, record);
    Optional<String> lacking = Optional.empty();
    // A standby's copy is overwritten with the target's data, so an outdated copy is harmless.
    if (record.sendsLog(parts.config().name())) {
      if (isBlank) elsewhere.requireNone(operation, isNew);
      else if (!isNew) lacking = elsewhere.lacking(operation);
    }
    // If the server has lost its files, it does not know which writes it had acknowledged.
    boolean hasLostFiles = !isNew && record.sendsLog(parts.config().name());
    if (hasLostFiles || logged.hadClients(record.volume()))
      logged.replaceContent(record.volume(), "adding the volume again");
    try {
      if (!isBlank) hide(record);
      if (isBlank || isNew) logged.files().make(record);
      else logged.files().makeLog(record, lacking);
    } catch (IOException e) {
      if (isNew) parts.devices().forget(record.volume());
      throw PathRefusal.unlessPassing(e, "create the data and log of " + record.volume());
    }
  }

  /**
   * Must precede other writable opens: when such a disk is closed, udev examines it again, and
   * would activate its contents. The exclusive open proves that the host is not using the disk.
   */
  private void hide(ProtectionRecord record) throws IOException, InterruptedException {
    if (logged.isOwnData(record)) return;
    try (var _ = parts.devices().openAlone(record.device(), Caching.CACHED)) {
      parts.devices().hide(record.volume(), record.device());
    }
  }

  /** Whether the volume's name was added to the catalog under this reservation (rule R0). */
  private static boolean isNew(ProtectionRecord record, long epoch) {
    return record.born().filter(born -> born == epoch).isPresent();
  }

  @Override
  public StorageVolume givenUp(StorageVolume before, LedgerEntry entry, Work.AddVolume add) {
    logged.paths().giveUp(add.record(), before.record());
    return before;
  }
}
