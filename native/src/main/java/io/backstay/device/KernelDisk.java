package io.backstay.device;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * A whole block device, as /sys/block shows it. No method opens the device, so none of them blocks
 * while the device hangs.
 *
 * @param name such as "nbd0"
 */
public record KernelDisk(String name) {
  /** The {@link #attachmentId} of every attached volume begins with this. */
  public static final String BACKEND_PREFIX = "backstay:";

  private static final Path DISKS = Path.of("/sys/block");
  private static final String BACKING_FILE = "loop/backing_file";
  private static final int READ_ATTEMPTS = 3;
  private static final int SECTOR_BYTES = 512;

  /** The columns of the stat file that count completed reads, writes, discards and flushes. */
  private static final List<Integer> COMPLETED_COLUMNS = List.of(0, 4, 11, 15);

  public static List<KernelDisk> listAll() throws IOException {
    return DeviceStackResolver.listDirectory(DISKS).stream()
        .map(directory -> new KernelDisk(directory.getFileName().toString()))
        .toList();
  }

  public Path path() {
    return Path.of("/dev", name);
  }

  public boolean isLoop() {
    return name.startsWith("loop");
  }

  /**
   * An NBD device's backend identifier, or the name of a loop device's file, if it marks the device
   * as an attached volume.
   */
  public Optional<String> attachmentId() {
    try {
      return parseAttachmentId(read(isLoop() ? BACKING_FILE : "backend"));
    } catch (IOException e) {
      return Optional.empty(); // The attribute exists only while the device is configured.
    }
  }

  private static Optional<String> parseAttachmentId(String value) {
    return Optional.of(value.substring(value.lastIndexOf('/') + 1))
        .filter(backend -> backend.startsWith(BACKEND_PREFIX));
  }

  /**
   * The real path of a loop device's backing file. Empty if this is not a configured loop device,
   * if the file has no name, or if it belongs to an attached volume, where even a stat could block.
   */
  Optional<Path> backingFile() throws IOException {
    for (int attempt = 1; ; attempt++) {
      try {
        String file = read(BACKING_FILE);
        if (file.isEmpty() || parseAttachmentId(file).isPresent() || !Files.exists(Path.of(file)))
          return Optional.empty();
        return Optional.of(Path.of(file).toRealPath());
      } catch (NoSuchFileException e) {
        return Optional.empty();
      } catch (IOException e) {
        // Detaching during the read causes ENODEV, which Java cannot tell from a lasting error.
        if (attempt == READ_ATTEMPTS) throw e;
      }
    }
  }

  public long sizeBytes() throws IOException {
    return Long.parseLong(read("size")) * SECTOR_BYTES;
  }

  /** Grows with each request that completes. */
  public long completedRequests() throws IOException {
    List<Long> columns = numbers("stat");
    return COMPLETED_COLUMNS.stream()
        .filter(at -> at < columns.size())
        .mapToLong(columns::get)
        .sum();
  }

  /** Does not count requests that wait for an NBD device to be reconnected. */
  public boolean hasRequestsInFlight() throws IOException {
    return numbers("inflight").stream().anyMatch(count -> count > 0);
  }

  /** Writes an attribute, such as "queue/io_timeout". */
  public void writeSysfsAttribute(String attribute, String value) throws IOException {
    Files.writeString(DISKS.resolve(name).resolve(attribute), value);
  }

  /** The directories in /sys of the disk and of its partitions. */
  List<Path> sysfsDirectories() throws IOException {
    List<Path> parts = new ArrayList<>(List.of(DISKS.resolve(name)));
    for (Path entry : DeviceStackResolver.listDirectory(DISKS.resolve(name)))
      if (Files.exists(entry.resolve("partition"))) parts.add(entry);
    return parts;
  }

  private List<Long> numbers(String attribute) throws IOException {
    return Pattern.compile("\\s+").splitAsStream(read(attribute)).map(Long::valueOf).toList();
  }

  private String read(String attribute) throws IOException {
    return DeviceStackResolver.readText(DISKS.resolve(name).resolve(attribute));
  }
}
