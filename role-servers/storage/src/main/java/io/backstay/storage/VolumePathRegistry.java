package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.SignedContent;
import io.backstay.model.VmVolumes;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.VolumeResizeCheck;
import io.backstay.model.WriteLogConfig;
import io.backstay.platform.DeviceInfo;
import io.backstay.platform.SourceIdentity;
import io.backstay.server.PathAuthoriser;
import io.backstay.server.PathClaim;
import io.backstay.server.PathClaimRegistry;
import io.backstay.server.ServerContext;
import io.backstay.storage.log.LogDecommissioner;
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
final class VolumePathRegistry {
  private static final Logger LOG = LoggerFactory.getLogger(VolumePathRegistry.class);

  private final ServerContext context;
  private final LoggedVolumeService logged;

  VolumePathRegistry(ServerContext context, LoggedVolumeService logged) {
    this.context = context;
    this.logged = logged;
  }

  /** The volume's paths, except those in the server's own (already registered) directory. */
  List<PathClaim> claims(VolumeRecord record) throws IOException {
    String volume = record.volume();
    if (record.kind() == VolumeKind.PLAIN)
      return List.of(new PathClaim(PathClaim.PathUsage.SOURCE, volume, record.device()));
    List<PathClaim> claims = new ArrayList<>();
    if (!logged.hasManagedDataFile(record))
      claims.add(new PathClaim(PathClaim.PathUsage.DATA, volume, record.device()));
    String log = record.log().map(WriteLogConfig::path).orElseThrow();
    if (!log.equals(logged.managedLocation(volume).log()))
      claims.add(new PathClaim(PathClaim.PathUsage.LOG, volume, log));
    return claims;
  }

  /**
   * @throws BackstayException {@code in-use}
   */
  void requireFree(VolumeRecord record) throws BackstayException, IOException {
    List<PathClaim> claims = claims(record);
    for (PathClaim claim : claims) context.pathClaims().requireClaimable(claim);
    if (claims.size() == 2 && claims.get(0).path().equals(claims.get(1).path()))
      throw ErrorCode.BAD_INPUT
          .exception("a volume's data and log must be on different devices")
          .attempted(
              "store both the data and the log of %s at %s"
                  .formatted(record.volume(), record.device()))
          .next("specify a different path for the log, or omit the log path");
  }

  /**
   * Call before the paths are {@link #claim taken}.
   *
   * @throws BackstayException {@code path-not-approved}
   */
  void requirePermitted(VolumeRecord record)
      throws BackstayException, IOException, InterruptedException {
    for (PathClaim claim : claims(record)) new PathAuthoriser(context).requirePermitted(claim);
  }

  /**
   * Registers the paths durably until {@link #release}. Call before writing to them.
   *
   * @throws BackstayException {@code in-use}
   */
  void claim(VolumeRecord record) throws BackstayException, IOException {
    for (PathClaim claim : claims(record)) context.pathClaims().claim(claim);
  }

  void release(VolumeRecord record) throws IOException {
    for (PathClaim claim : claims(record)) context.pathClaims().release(claim);
  }

  /** Releases paths not in the volume's new record. A failure is retried at the next startup. */
  void releaseFormer(VolumeRecord before, VolumeRecord now) {
    release(before, Optional.of(now));
  }

  /** Releases the paths that a failed operation registered for its new record. */
  void rollBackClaims(SignedContent wanted, Optional<VolumeRecord> kept) {
    try {
      release(context.recordVerifier().verify(wanted), kept);
    } catch (BackstayException e) {
      LOG.debug("no path was registered for the record: {}", e.toString());
    }
  }

  private void release(VolumeRecord former, Optional<VolumeRecord> now) {
    try {
      List<PathClaim> kept = now.isPresent() ? claims(now.get()) : List.of();
      for (PathClaim claim : claims(former))
        if (!kept.contains(claim)) context.pathClaims().release(claim);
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
   * @throws BackstayException {@code source-replaced}, {@code source-too-large}, {@code
   *     source-grew} or {@code source-too-small}
   */
  void requireSource(VolumeRecord record) throws BackstayException, IOException {
    Optional<ErrorInfo> error = findSourceMismatch(record);
    if (error.isPresent())
      throw new BackstayException(
          error.get().attempted("use %2$s for %1$s".formatted(record.volume(), record.device())));
  }

  /** Explains why the path does not refer to the volume's source. Empty if it does. */
  Optional<ErrorInfo> findSourceMismatch(VolumeRecord record) throws IOException {
    String volume = record.volume();
    String device = record.device();
    DeviceInfo info = context.devices().examine(device);
    // The device file of a detached disk may still exist, with size 0.
    boolean isDetached = info.kind() == DeviceInfo.Kind.BLOCK_DEVICE && info.sizeBytes() == 0;
    if (info.kind() == DeviceInfo.Kind.ABSENT || isDetached)
      return Optional.of(
          missingError(record)
              .found(
                  isDetached
                      ? "the device at that path has no disk attached"
                      : "nothing exists at that path"));
    if (!matchesRecordedSource(record))
      return Optional.of(
          ErrorInfo.of(
                  ErrorCode.SOURCE_REPLACED,
                  "%s is not this volume's file or device".formatted(device))
              .found(
                  "%s, expected %s"
                      .formatted(SourceIdentity.read(context.devices(), device), record.source()))
              .next(
                  "attach the correct device; if this device is correct, run: backstay volume set %s --device %s"
                      .formatted(volume, device)));
    if (record.kind() == VolumeKind.LOGGED || info.sizeBytes() == record.sizeBytes())
      return Optional.empty();
    return Optional.of(
        sizeMismatchError(record, info)
            .found(
                "%d bytes, but the volume needs %d"
                    .formatted(info.sizeBytes(), record.sizeBytes())));
  }

  private ErrorInfo missingError(VolumeRecord record) throws IOException {
    String volume = record.volume();
    if (logged.hasManagedDataFile(record))
      return ErrorInfo.of(
              ErrorCode.NOT_FOUND,
              "the volume's data file %s is missing".formatted(record.device()))
          .next("run: backstay restore %s --in-place".formatted(volume));
    if (record.source().vmId().isPresent())
      return ErrorInfo.of(
              ErrorCode.NOT_FOUND, "the disk was detached, or its VM was removed or defined again")
          .next(
              "back up the VM as it is now: backstay backup hash vm:" + VmVolumes.prefixOf(volume));
    String what = record.source().isFile() ? "file" : "disk";
    return ErrorInfo.of(ErrorCode.NOT_FOUND, "the %s %s is gone".formatted(what, record.device()))
        .next(
            "reattach it; if its path has changed, run: backstay volume set %s --device PATH"
                .formatted(volume));
  }

  private static ErrorInfo sizeMismatchError(VolumeRecord record, DeviceInfo info) {
    String volume = record.volume();
    if (info.sizeBytes() < record.sizeBytes())
      return ErrorInfo.of(ErrorCode.SOURCE_TOO_SMALL, "the source is smaller than the volume")
          .next(
              "restore the source to its full size; if you shrank it on purpose, add it under a new name (the restore points of %s are kept)"
                  .formatted(volume));
    if (info.kind() != DeviceInfo.Kind.FILE)
      return ErrorInfo.of(ErrorCode.SOURCE_TOO_LARGE, "the source is larger than the volume")
          .next("backstay volume resize %s --size %d".formatted(volume, info.sizeBytes()));
    return info.sizeBytes() % VolumeResizeCheck.SECTOR_BYTES == 0
        ? ErrorInfo.of(ErrorCode.SOURCE_GREW, "the source has grown")
            .next("the next backup picks up the new size: backstay backup hash " + volume)
        : ErrorInfo.of(ErrorCode.SOURCE_TOO_LARGE, "the source does not end on a sector boundary")
            .next(
                "pad the file with zeroes: truncate -s %%%d %s"
                    .formatted(VolumeResizeCheck.SECTOR_BYTES, record.device()));
  }

  /** Like {@link #findSourceMismatch}, for diagnostics. */
  Optional<ReportedProblem> findProblem(VolumeRecord record) {
    try {
      return findSourceMismatch(record)
          .filter(wrong -> wrong.code() != ErrorCode.SOURCE_GREW)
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

  private static ReportedProblem.Kind kind(ErrorCode code) {
    return switch (code) {
      case NOT_FOUND -> ReportedProblem.Kind.DEVICE_GONE;
      case SOURCE_TOO_LARGE -> ReportedProblem.Kind.DEVICE_LONGER;
      case SOURCE_TOO_SMALL -> ReportedProblem.Kind.DEVICE_SHORTER;
      default -> ReportedProblem.Kind.OTHER_DEVICE;
    };
  }

  /** Whether the file or device at the path is the one in the volume's record. */
  boolean matchesRecordedSource(VolumeRecord record) throws IOException {
    if (record.kind() == VolumeKind.PLAIN)
      return record.source().matchesDeviceOrCopyAt(context.devices(), record.device());
    return logged.hasManagedDataFile(record)
        || record.source().matchesDeviceAt(context.devices(), record.device())
        || logged.rescuer().isReplacement(record);
  }

  /**
   * Checks a logged volume's devices before the volume is opened, because opening the volume writes
   * to them.
   *
   * @throws IOException if another program uses them, or if a path no longer refers to the recorded
   *     file or device
   */
  void requireServable(VolumeRecord record) throws IOException {
    for (PathClaim claim : claims(record)) {
      Optional<String> other =
          context.pathClaims().findConflict(claim).map(PathClaimRegistry.Conflict::user);
      if (other.isPresent()) throw new IOException("%s is %s".formatted(claim.path(), other.get()));
    }
    Optional<ErrorInfo> wrong = findSourceMismatch(record);
    if (wrong.isPresent())
      throw new IOException(
          "%s; %s; %s".formatted(wrong.get().message(), wrong.get().found(), wrong.get().next()));
    if (record.log().isEmpty()) return;
    String log = record.log().get().path();
    DeviceInfo info = context.devices().examine(log);
    if (info.kind() == DeviceInfo.Kind.ABSENT)
      throw new LogMissingException("the volume's log %s does not exist".formatted(log));
    // A device that contains other data may be the wrong disk, so never create a log on it.
    boolean isForThis = info.empty() || log.equals(logged.managedLocation(record.volume()).log());
    if (isForThis && !LogDecommissioner.hasCompleteLog(logged.files().logContext(record)))
      throw new LogMissingException(
          "%s is damaged: it does not contain a complete log".formatted(log));
  }
}
