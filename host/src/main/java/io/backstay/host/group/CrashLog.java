package io.backstay.host.group;

import io.backstay.device.SmallFile;
import io.backstay.wire.Cbor;
import io.backstay.wire.Crashes;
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
 * Records recent crashes on this host, in one small file per process (rule G6). The supervisor
 * writes the files. All servers can read them, whichever user they run as, and report the crashes
 * to other hosts.
 */
public record CrashLog(Layout layout) {
  public void add(Crashes crash) throws IOException {
    Files.createDirectories(layout.crashes());
    Files.setPosixFilePermissions(layout.crashes(), PosixFilePermissions.fromString("rwxr-xr-x"));
    Path file = file(crash.server());
    Crashes series = read(file).map(before -> before.then(crash)).orElse(crash);
    SmallFile.replace(file, Cbor.json().writeValueAsBytes(series));
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r--r--"));
  }

  /** The crash series that are still active, by process name. Unreadable files are skipped. */
  public List<Crashes> all(Instant now) {
    List<Crashes> all = new ArrayList<>();
    try (DirectoryStream<Path> files = Files.newDirectoryStream(layout.crashes(), "*.json")) {
      for (Path file : files) read(file).filter(value -> !value.isOver(now)).ifPresent(all::add);
    } catch (IOException e) {
      return List.of(); // The directory does not exist until the first crash.
    }
    all.sort(Comparator.comparing(Crashes::server));
    return all;
  }

  public void forget(String process) {
    try {
      Files.deleteIfExists(file(process));
    } catch (IOException e) {
      // The crash series will expire anyway, a day after its last crash.
    }
  }

  private Path file(String process) {
    return layout.crashes().resolve(process + ".json");
  }

  private static Optional<Crashes> read(Path file) {
    try {
      return Optional.ofNullable(Cbor.json().readValue(SmallFile.read(file), Crashes.class));
    } catch (IOException e) {
      return Optional.empty();
    }
  }
}
