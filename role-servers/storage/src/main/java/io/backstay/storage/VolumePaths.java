package io.backstay.storage;

import io.backstay.model.LogPlan;
import io.backstay.model.MachineVolumes;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.model.SizeChange;
import io.backstay.model.VolumeKind;
import io.backstay.seam.DeviceFacts;
import io.backstay.seam.SourceIdentity;
import io.backstay.server.PathUse;
import io.backstay.server.PermittedPaths;
import io.backstay.server.RoleParts;
import io.backstay.storage.log.AppliedLog;
import io.backstay.wire.ReportedProblem;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Registers the volumes' files and block devices, so that nothing else uses them. Also checks that
 * each path still refers to the volume's original device.
 */
record VolumePaths(RoleParts parts, LoggedVolumes logged) {
  private static final Logger LOG = LoggerFactory.getLogger(VolumePaths.class);

  /** The volume's paths, except those in the server's own (already registered) directory. */
  List<PathUse> uses(ProtectionRecord record) throws IOException {
    String volume = record.volume();
    if (record.kind() == VolumeKind.PLAIN)
      return List.of(new PathUse(PathUse.Kind.SOURCE, volume, record.device()));
    List<PathUse> uses = new ArrayList<>();
    if (!logged.isOwnData(record))
      uses.add(new PathUse(PathUse.Kind.DATA, volume, record.device()));
    String log = record.log().map(LogPlan::path).orElseThrow();
    if (!log.equals(logged.ownPlace(volume).log()))
      uses.add(new PathUse(PathUse.Kind.LOG, volume, log));
    return uses;
  }

  /**
   * @throws RefusedException {@code in-use}
   */
  void requireFree(ProtectionRecord record) throws RefusedException, IOException {
    List<PathUse> uses = uses(record);
    for (PathUse use : uses) parts.uses().requireFree(use);
    if (uses.size() == 2 && uses.get(0).path().equals(uses.get(1).path()))
      throw new RefusedException(
          Refusal.of(RefusalCode.BAD_INPUT, "a volume's data and log must be on different devices")
              .attempted(
                  "store both the data and the log of %s at %s"
                      .formatted(record.volume(), record.device()))
              .next("specify a different path for the log, or omit the log path"));
  }

  /**
   * Call before the paths are {@link #take taken}.
   *
   * @throws RefusedException {@code path-not-approved}
   */
  void requirePermitted(ProtectionRecord record)
      throws RefusedException, IOException, InterruptedException {
    for (PathUse use : uses(record)) new PermittedPaths(parts).require(use);
  }

  /**
   * Registers the paths durably until {@link #end}. Call before writing to them.
   *
   * @throws RefusedException {@code in-use}
   */
  void take(ProtectionRecord record) throws RefusedException, IOException {
    for (PathUse use : uses(record)) parts.uses().take(use);
  }

  void end(ProtectionRecord record) throws IOException {
    for (PathUse use : uses(record)) parts.uses().end(use);
  }

  /** Releases paths not in the volume's new record. A failure is retried at the next startup. */
  void endFormer(ProtectionRecord before, ProtectionRecord now) {
    end(before, Optional.of(now));
  }

  /** Releases the paths that a failed operation registered for its new record. */
  void giveUp(Signed wanted, Optional<ProtectionRecord> kept) {
    try {
      end(parts.records().check(wanted), kept);
    } catch (RefusedException e) {
      LOG.debug("no path was registered for the record: {}", e.toString());
    }
  }

  private void end(ProtectionRecord former, Optional<ProtectionRecord> now) {
    try {
      List<PathUse> kept = now.isPresent() ? uses(now.get()) : List.of();
      for (PathUse use : uses(former)) if (!kept.contains(use)) parts.uses().end(use);
    } catch (IOException e) {
      LOG.warn(
          "{} is still registered as used by {}: {}",
          former.device(),
          former.volume(),
          e.toString());
    }
  }

  /**
   * Checks the source before a backup reads it.
   *
   * @throws RefusedException {@code source-replaced}, {@code source-too-large}, {@code source-grew}
   *     or {@code source-too-small}
   */
  void requireSource(ProtectionRecord record) throws RefusedException, IOException {
    Optional<Refusal> refusal = whatIsWrong(record);
    if (refusal.isPresent())
      throw new RefusedException(
          refusal.get().attempted("use %2$s for %1$s".formatted(record.volume(), record.device())));
  }

  /** Explains why the path does not refer to the volume's source. Empty if it does. */
  Optional<Refusal> whatIsWrong(ProtectionRecord record) throws IOException {
    String volume = record.volume();
    String device = record.device();
    DeviceFacts facts = parts.devices().examine(device);
    // The device file of a detached disk may still exist, with size 0.
    boolean isDetached = facts.kind() == DeviceFacts.Kind.BLOCK_DEVICE && facts.sizeBytes() == 0;
    if (facts.kind() == DeviceFacts.Kind.ABSENT || isDetached)
      return Optional.of(
          gone(record)
              .found(
                  isDetached
                      ? "the device at that path has no disk attached"
                      : "nothing exists at that path"));
    if (!isSource(record))
      return Optional.of(
          Refusal.of(
                  RefusalCode.SOURCE_REPLACED,
                  "%s is not this volume's file or device".formatted(device))
              .found(
                  "%s, expected %s"
                      .formatted(SourceIdentity.at(parts.devices(), device), record.source()))
              .next(
                  "attach the correct device; if this device is correct, run: backstay volume set %s --device %s"
                      .formatted(volume, device)));
    if (record.kind() == VolumeKind.LOGGED || facts.sizeBytes() == record.sizeBytes())
      return Optional.empty();
    return Optional.of(
        otherSize(record, facts)
            .found(
                "%d bytes, but the volume needs %d"
                    .formatted(facts.sizeBytes(), record.sizeBytes())));
  }

  private Refusal gone(ProtectionRecord record) throws IOException {
    String volume = record.volume();
    if (logged.isOwnData(record))
      return Refusal.of(
              RefusalCode.NOT_FOUND,
              "the volume's data file %s is missing".formatted(record.device()))
          .next("run: backstay restore %s --in-place".formatted(volume));
    if (record.source().machine().isPresent())
      return Refusal.of(
              RefusalCode.NOT_FOUND,
              "the disk was detached, or its VM was removed or defined again")
          .next(
              "back up the VM as it is now: backstay backup hash vm:"
                  + MachineVolumes.prefixOf(volume));
    String what = record.source().isFile() ? "file" : "disk";
    return Refusal.of(RefusalCode.NOT_FOUND, "the %s %s is gone".formatted(what, record.device()))
        .next(
            "reattach it; if its path has changed, run: backstay volume set %s --device PATH"
                .formatted(volume));
  }

  private static Refusal otherSize(ProtectionRecord record, DeviceFacts facts) {
    String volume = record.volume();
    if (facts.sizeBytes() < record.sizeBytes())
      return Refusal.of(RefusalCode.SOURCE_TOO_SMALL, "the source is smaller than the volume")
          .next(
              "restore the source to its full size; if you shrank it on purpose, add it under a new name (the restore points of %s are kept)"
                  .formatted(volume));
    if (facts.kind() != DeviceFacts.Kind.FILE)
      return Refusal.of(RefusalCode.SOURCE_TOO_LARGE, "the source is larger than the volume")
          .next("backstay volume resize %s --size %d".formatted(volume, facts.sizeBytes()));
    return facts.sizeBytes() % SizeChange.SECTOR_BYTES == 0
        ? Refusal.of(RefusalCode.SOURCE_GREW, "the source has grown")
            .next("the next backup picks up the new size: backstay backup hash " + volume)
        : Refusal.of(RefusalCode.SOURCE_TOO_LARGE, "the source does not end on a sector boundary")
            .next(
                "pad the file with zeroes: truncate -s %%%d %s"
                    .formatted(SizeChange.SECTOR_BYTES, record.device()));
  }

  /** Like {@link #whatIsWrong}, for diagnostics. */
  Optional<ReportedProblem> trouble(ProtectionRecord record) {
    try {
      return whatIsWrong(record)
          .filter(wrong -> wrong.code() != RefusalCode.SOURCE_GREW)
          .map(wrong ->
              new ReportedProblem(
                  kind(wrong.code()), "%s: %s".formatted(wrong.message(), wrong.found())));
    } catch (IOException e) {
      return Optional.of(
          new ReportedProblem(
              ReportedProblem.Kind.DEVICE_FAILS,
              "%s cannot be examined: %s".formatted(record.device(), e.getMessage())));
    }
  }

  private static ReportedProblem.Kind kind(RefusalCode code) {
    return switch (code) {
      case NOT_FOUND -> ReportedProblem.Kind.DEVICE_GONE;
      case SOURCE_TOO_LARGE -> ReportedProblem.Kind.DEVICE_LONGER;
      case SOURCE_TOO_SMALL -> ReportedProblem.Kind.DEVICE_SHORTER;
      default -> ReportedProblem.Kind.OTHER_DEVICE;
    };
  }

  /** Whether the file or device at the path is the one in the volume's record. */
  boolean isSource(ProtectionRecord record) throws IOException {
    if (record.kind() == VolumeKind.PLAIN)
      return record.source().isAt(parts.devices(), record.device());
    return logged.isOwnData(record)
        || record.source().isDeviceAt(parts.devices(), record.device())
        || logged.deleted().isCopy(record);
  }

  /**
   * Checks a logged volume's devices before the volume is opened, because opening the volume writes
   * to them.
   *
   * @throws IOException if another program uses them, or if a path no longer refers to the recorded
   *     file or device
   */
  void requireForServing(ProtectionRecord record) throws IOException {
    for (PathUse use : uses(record)) {
      Optional<String> other = parts.uses().otherUser(use);
      if (other.isPresent()) throw new IOException("%s is %s".formatted(use.path(), other.get()));
    }
    Optional<Refusal> wrong = whatIsWrong(record);
    if (wrong.isPresent())
      throw new IOException(
          "%s; %s; %s".formatted(wrong.get().message(), wrong.get().found(), wrong.get().next()));
    if (record.log().isEmpty()) return;
    String log = record.log().get().path();
    DeviceFacts facts = parts.devices().examine(log);
    if (facts.kind() == DeviceFacts.Kind.ABSENT)
      throw new LogGoneException("the volume's log %s does not exist".formatted(log));
    // A device that contains other data may be the wrong disk, so never create a log on it.
    boolean isForThis = facts.empty() || log.equals(logged.ownPlace(record.volume()).log());
    if (isForThis && !AppliedLog.isThere(logged.files().of(record)))
      throw new LogGoneException(
          "%s is damaged: it does not contain a complete log".formatted(log));
  }
}
