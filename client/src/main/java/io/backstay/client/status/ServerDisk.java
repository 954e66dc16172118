package io.backstay.client.status;

import io.backstay.model.Role;
import io.backstay.policy.DurationText;
import io.backstay.policy.Plan;
import io.backstay.seam.Inodes;
import io.backstay.wire.DiskFacts;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * The free space on the disk that holds a server's data.
 *
 * @param inodes empty if the file system has no fixed number of inodes
 * @param secondsToFull time until bytes or inodes run out, at the rate of the last few hours
 * @param trouble a warning with a remedy; present if the disk is nearly full or soon will be
 */
public record ServerDisk(
    String server,
    long freeBytes,
    long totalBytes,
    Optional<Inodes> inodes,
    Optional<Long> secondsToFull,
    Optional<String> trouble) {
  /** A disk counts as nearly full when less than a tenth of it is free. */
  static final int FREE_PART_MIN = 10;

  /** How long before a disk fills up the warning is issued. */
  static final Duration FULL_SOON = Duration.ofDays(1);

  static ServerDisk of(String server, Role role, DiskFacts facts) {
    return of(server, facts, "the disk", advice(role));
  }

  static ServerDisk besidePool(String archive, DiskFacts facts) {
    return of(
        archive,
        facts,
        "the disk with the archive's indexes and exports",
        "remove exports, delete other files on that disk, or enlarge the disk");
  }

  private static ServerDisk of(String server, DiskFacts facts, String disk, String advice) {
    return new ServerDisk(
        server,
        facts.freeBytes(),
        facts.totalBytes(),
        facts.inodes(),
        facts.secondsLeft(),
        state(facts).map(state -> "%s %s; %s".formatted(disk, state, advice)));
  }

  /** The disks of the servers that store the volume's data. */
  public static List<ServerDisk> of(StatusReport.Volume volume, StatusReport report) {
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
        .formatted(server, free(), trouble.map(what -> "; " + what).orElse(""));
  }

  /** For example, "3.0 GiB of 20.0 GiB". */
  public String free() {
    return "%s of %s".formatted(Plan.bytes(freeBytes), Plan.bytes(totalBytes));
  }

  /** Whether the server has stopped storing new data. */
  boolean isFull() {
    return isFull(freeBytes, totalBytes) || inodes.filter(ServerDisk::isFull).isPresent();
  }

  private static boolean isFull(Inodes inodes) {
    return inodes.usable() == 0;
  }

  private static boolean isFull(long freeBytes, long totalBytes) {
    return freeBytes <= DiskFacts.freeBytesMin(totalBytes);
  }

  private static Optional<String> state(DiskFacts facts) {
    long free = facts.freeBytes();
    String bytes = "%s of %s free".formatted(Plan.bytes(free), Plan.bytes(facts.totalBytes()));
    String full = "is full: %s, so the server cannot store new data";
    Optional<Inodes> inodes = facts.inodes();
    if (isFull(free, facts.totalBytes())) return Optional.of(full.formatted(bytes));
    if (inodes.filter(ServerDisk::isFull).isPresent())
      return Optional.of(full.formatted(text(inodes.get())));
    if (free < facts.totalBytes() / FREE_PART_MIN) return Optional.of("is nearly full: " + bytes);
    if (inodes.filter(counts -> counts.free() < counts.total() / FREE_PART_MIN).isPresent())
      return Optional.of("is nearly full: " + text(inodes.get()));
    boolean bytesFirst = facts.secondsLeft().equals(facts.secondsToFull());
    return facts
        .secondsLeft()
        .filter(seconds -> seconds < FULL_SOON.toSeconds())
        .map(seconds ->
            "will be full in %s at the current rate: %s"
                .formatted(
                    DurationText.text(seconds), bytesFirst ? bytes : text(inodes.orElseThrow())));
  }

  private static String text(Inodes inodes) {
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
