package io.backstay.client.status;

import io.backstay.model.Role;
import io.backstay.platform.InodeCounts;
import io.backstay.policy.DurationFormatter;
import io.backstay.policy.Plan;
import io.backstay.wire.DiskSpaceInfo;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * The free space on the disk that holds a server's data.
 *
 * @param inodes empty if the file system has no fixed number of inodes
 * @param secondsToFull time until bytes or inodes run out, at the rate of the last few hours
 * @param error a warning with a remedy; present if the disk is nearly full or soon will be
 */
public record ServerDiskUsage(
    String server,
    long freeBytes,
    long totalBytes,
    Optional<InodeCounts> inodes,
    Optional<Long> secondsToFull,
    Optional<String> error) {
  /** A disk counts as nearly full when less than a tenth of it is free. */
  static final int FREE_PART_MIN = 10;

  /** How long before a disk fills up the warning is issued. */
  static final Duration FULL_SOON = Duration.ofDays(1);

  static ServerDiskUsage of(String server, Role role, DiskSpaceInfo info) {
    return of(server, info, "the disk", advice(role));
  }

  static ServerDiskUsage ofIndexDisk(String archive, DiskSpaceInfo info) {
    return of(
        archive,
        info,
        "the disk with the archive's indexes and exports",
        "remove exports, delete other files on that disk, or enlarge the disk");
  }

  private static ServerDiskUsage of(String server, DiskSpaceInfo info, String disk, String advice) {
    return new ServerDiskUsage(
        server,
        info.freeBytes(),
        info.totalBytes(),
        info.inodes(),
        info.secondsUntilExhausted(),
        state(info).map(state -> "%s %s; %s".formatted(disk, state, advice)));
  }

  /** The disks of the servers that store the volume's data. */
  public static List<ServerDiskUsage> of(StatusReport.Volume volume, StatusReport report) {
    return report.servers().stream()
        .filter(server ->
            server.name().equals(volume.storage())
                || volume.proxies().contains(server.name())
                || volume.archives().contains(server.name()))
        .flatMap(server -> server.disk().stream())
        .toList();
  }

  /** For example, "a0 has 3.0 GiB of 20.0 GiB free". */
  public String text() {
    return "%s has %s free%s"
        .formatted(server, describeFreeSpace(), error.map(error -> "; " + error).orElse(""));
  }

  /** For example, "3.0 GiB of 20.0 GiB". */
  public String describeFreeSpace() {
    return "%s of %s".formatted(Plan.formatBytes(freeBytes), Plan.formatBytes(totalBytes));
  }

  /** Whether the server has stopped storing new data. */
  boolean isFull() {
    return isFull(freeBytes, totalBytes) || inodes.filter(ServerDiskUsage::isFull).isPresent();
  }

  private static boolean isFull(InodeCounts inodes) {
    return inodes.usable() == 0;
  }

  private static boolean isFull(long freeBytes, long totalBytes) {
    return freeBytes <= DiskSpaceInfo.headroomBytes(totalBytes);
  }

  private static Optional<String> state(DiskSpaceInfo info) {
    long free = info.freeBytes();
    String bytes =
        "%s of %s free".formatted(Plan.formatBytes(free), Plan.formatBytes(info.totalBytes()));
    String full = "is full: %s, so the server cannot store new data";
    Optional<InodeCounts> inodes = info.inodes();
    if (isFull(free, info.totalBytes())) return Optional.of(full.formatted(bytes));
    if (inodes.filter(ServerDiskUsage::isFull).isPresent())
      return Optional.of(full.formatted(text(inodes.get())));
    if (free < info.totalBytes() / FREE_PART_MIN) return Optional.of("is nearly full: " + bytes);
    if (inodes.filter(counts -> counts.free() < counts.total() / FREE_PART_MIN).isPresent())
      return Optional.of("is nearly full: " + text(inodes.get()));
    boolean bytesFirst = info.secondsUntilExhausted().equals(info.secondsToFull());
    return info.secondsUntilExhausted()
        .filter(seconds -> seconds < FULL_SOON.toSeconds())
        .map(seconds ->
            "will be full in %s at the current rate: %s"
                .formatted(
                    DurationFormatter.format(seconds),
                    bytesFirst ? bytes : text(inodes.orElseThrow())));
  }

  private static String text(InodeCounts inodes) {
    return String.format(Locale.ROOT, "%,d of %,d inodes free", inodes.free(), inodes.total());
  }

  private static String advice(Role role) {
    return switch (role) {
      case ARCHIVE ->
          "delete points ('backstay point delete', 'backstay apply') or enlarge the disk";
      case PROXY ->
          "find out why the archives are not accepting this proxy's diffs, or enlarge the disk";
      case CATALOG, STORAGE, WORKER, GATEWAY, OPERATOR, CLIENT ->
          "delete other files on that disk, or enlarge the disk";
    };
  }
}
