package io.backstay.host.group;

import com.fasterxml.jackson.core.JsonProcessingException;
import io.backstay.model.AuditEntry;
import io.backstay.server.AuditLog;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * Records who ran which command on this host, as one JSON line per command. Any server on this host
 * can serve the log to other hosts.
 */
public final class FileAuditLog implements AuditLog {
  /** Maximum number of commands in one reply. */
  public static final int SHOWN_MAX = 1000;

  /** The log is rotated at this size. One older file is kept. */
  static final long BYTES_MAX = 4L << 20;

  private static final String SERVER_LOG = ".commands";

  private final GroupLayout layout;
  private final Path file;

  /**
   * @param file receives new commands; {@link #newest} also reads the host's other command logs
   */
  public FileAuditLog(GroupLayout layout, Path file) {
    this.layout = layout;
    this.file = file;
  }

  Path file() {
    return file;
  }

  public FileAuditLog(GroupLayout layout) {
    this(layout, layout.logFile("commands"));
  }

  /** For a server that may run as {@link ServerSystemUser}, who cannot write to the host's log. */
  public static FileAuditLog ofServer(GroupLayout layout, String server) {
    return new FileAuditLog(
        layout, layout.logFile(server).resolveSibling(server + SERVER_LOG + ".log"));
  }

  private static Path rotatedFile(Path file) {
    return file.resolveSibling(file.getFileName().toString().replaceFirst("log$", "1.log"));
  }

  @Override
  public void add(AuditEntry command) throws IOException {
    if (Files.exists(file) && Files.size(file) > BYTES_MAX)
      Files.move(file, rotatedFile(file), StandardCopyOption.REPLACE_EXISTING);
    Files.writeString(
        file,
        Cbor.jsonMapper().writeValueAsString(command) + "\n",
        StandardOpenOption.CREATE,
        StandardOpenOption.APPEND);
  }

  /**
   * @param count at most {@link #SHOWN_MAX}
   */
  @Override
  public List<AuditEntry> newest(int count) throws IOException {
    int shown = Math.min(count, SHOWN_MAX);
    List<AuditEntry> all = new ArrayList<>();
    for (Path log : logs()) {
      List<String> lines = new ArrayList<>(lines(rotatedFile(log)));
      lines.addAll(lines(log));
      for (String line : last(lines, shown)) parse(line).ifPresent(all::add);
    }
    all.sort(Comparator.comparing(AuditEntry::at));
    return last(all, shown);
  }

  private Set<Path> logs() throws IOException {
    Path own = new FileAuditLog(layout).file();
    Set<Path> logs = new TreeSet<>(List.of(own, file));
    // Only root can list the directory if servers run as another user.
    if (!Files.isReadable(own.getParent())) return logs;
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(own.getParent())) {
      for (Path entry : entries) {
        String name = entry.getFileName().toString();
        // A link leads to the directory of a gateway, which could forge entries.
        if (Files.isDirectory(entry, LinkOption.NOFOLLOW_LINKS))
          logs.add(ofServer(layout, name).file());
        else if (name.endsWith(SERVER_LOG + ".log")) logs.add(entry);
      }
    }
    return logs;
  }

  /** The file may belong to another user, so links are not followed and the size is limited. */
  private static List<String> lines(Path file) throws IOException {
    if (!Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) return List.of();
    try (InputStream in = Files.newInputStream(file, LinkOption.NOFOLLOW_LINKS)) {
      return new String(in.readNBytes(2 * (int) BYTES_MAX), StandardCharsets.UTF_8)
          .lines()
          .toList();
    }
  }

  private static Optional<AuditEntry> parse(String line) {
    try {
      return Optional.ofNullable(Cbor.jsonMapper().readValue(line, AuditEntry.class))
          .filter(command -> command.at() != null);
    } catch (JsonProcessingException e) {
      return Optional.empty(); // Power was lost while this line was being written.
    }
  }

  private static <T> List<T> last(List<T> all, int count) {
    return all.subList(Math.max(0, all.size() - count), all.size());
  }
}
