package io.backstay.host.supervisor;

import io.backstay.host.group.GroupLayout;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** What a process printed last before it exited; this usually explains the exit. */
public final class LastOutputReader {
  private static final int TAIL_BYTES = 8192;

  /** If printed output and a log entry are this close in time, their order is unknown. */
  private static final Duration TIME_TOLERANCE = Duration.ofSeconds(1);

  // Errors are printed in the format of io.backstay.client.connection.CommandError.
  private static final String ERROR = "backstay: ";
  private static final String FOUND = "  found:";
  private static final String NEXT = "  next:";

  private final GroupLayout layout;

  public LastOutputReader(GroupLayout layout) {
    this.layout = layout;
  }

  /** What the process printed last; empty if nothing, or if it has written to its log since. */
  public Optional<String> read(String process) {
    Path printed = layout.processOutputFile(process);
    try {
      if (isOlder(printed, layout.logFile(process))) return Optional.empty();
      return extractReason(tail(printed));
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  /** Like {@link #read}, but only if the output is not older than {@code startedAt}. */
  Optional<String> readSince(Instant startedAt, String process) {
    try {
      FileTime output = Files.getLastModifiedTime(layout.processOutputFile(process));
      return output.toInstant().isBefore(startedAt) ? Optional.empty() : read(process);
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  private static boolean isOlder(Path printed, Path log) throws IOException {
    if (!Files.exists(log)) return false;
    FileTime logged = Files.getLastModifiedTime(log);
    FileTime output = Files.getLastModifiedTime(printed);
    return output.toInstant().plus(TIME_TOLERANCE).isBefore(logged.toInstant());
  }

  private static String tail(Path file) throws IOException {
    try (RandomAccessFile all = new RandomAccessFile(file.toFile(), "r")) {
      byte[] end = new byte[(int) Math.min(TAIL_BYTES, all.length())];
      all.seek(all.length() - end.length);
      all.readFully(end);
      return new String(end, StandardCharsets.UTF_8);
    }
  }

  /** For a Backstay error, its "found" and "next" lines; otherwise the last line. */
  static Optional<String> extractReason(String printed) {
    List<String> lines = printed.lines().filter(line -> !line.isBlank()).toList();
    if (lines.isEmpty()) return Optional.empty();
    int from = lines.size() - 1;
    while (from > 0 && lines.get(from).startsWith("  ")) from--;
    String first = lines.get(from);
    if (!first.startsWith(ERROR)) return Optional.of(lines.getLast().strip());
    String message = first.substring(ERROR.length()).replaceFirst(" \\[[^\\]]*\\]$", "");
    String words = message;
    for (String line : lines.subList(from, lines.size())) {
      if (line.startsWith(FOUND)) words += ": " + line.substring(FOUND.length()).strip();
      if (line.startsWith(NEXT)) words += "; " + line.substring(NEXT.length()).strip();
    }
    return Optional.of(words.replaceFirst("^it failed: ", ""));
  }
}
