package io.backstay.host.group;

import io.backstay.device.AtomicFiles;
import io.backstay.wire.Cbor;
import io.backstay.wire.CrashSeries;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * Records recent crashes on this host, in one small file per process. The supervisor writes the
 * files. All servers can read them, whichever user they run as, and report the crashes to other
 * hosts.
 */
public final class CrashLog {
  private final GroupLayout layout;

  public CrashLog(GroupLayout layout) {
    this.layout = layout;
  }

  public void add(CrashSeries crash) throws IOException {
    Files.createDirectories(layout.crashesDirectory());
    Files.setPosixFilePermissions(
        layout.crashesDirectory(), PosixFilePermissions.fromString("rwxr-xr-x"));
    Path file = file(crash.server());
    CrashSeries series = read(file).map(before -> before.append(crash)).orElse(crash);
    AtomicFiles.replace(file, Cbor.jsonMapper().writeValueAsBytes(series));
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r--r--"));
  }

  /** The crash series that are still active, by process name. Unreadable files are skipped. */
  public List<CrashSeries> activeAt(Instant now) {
    List<CrashSeries> all = new ArrayList<>();
    try (DirectoryStream<Path> files =
        Files.newDirectoryStream(layout.crashesDirectory(), "*.json")) {
      for (Path file : files) read(file).filter(value -> !value.hasEnded(now)).ifPresent(all::add);
    } catch (IOException e) {
      return List.of(); // The directory does not exist until the first crash.
    }
    all.sort(Comparator.comparing(CrashSeries::server));
    return all;
  }

  public void clear(String process) {
    try {
      Files.deleteIfExists(file(process));
    } catch (IOException e) {
      // The crash series will expire anyway, a day after its last crash.
    }
  }

  private Path file(String process) {
    return layout.crashesDirectory().resolve(process + ".json");
  }

  private static Optional<CrashSeries> read(Path file) {
    try {
      return Optional.ofNullable(
          Cbor.jsonMapper().readValue(AtomicFiles.readUntrusted(file), CrashSeries.class));
    } catch (IOException e) {
      return Optional.empty();
    }
  }
}
