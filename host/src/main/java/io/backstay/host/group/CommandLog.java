package io.backstay.host.group;

import com.fasterxml.jackson.core.JsonProcessingException;
import io.backstay.model.GivenCommand;
import io.backstay.server.GivenCommands;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;

/**
 * Records who ran which command on this host (rule N7), as one JSON line per command. Any server on
 * this host can serve the log to other hosts.
 */
public record CommandLog(Layout layout) implements GivenCommands {
  /** Maximum number of commands in one reply. */
  public static final int SHOWN_MAX = 1000;

  /** The log is rotated at this size. One older file is kept. */
  static final long BYTES_MAX = 4L << 20;

  private Path file() {
    return layout.log("commands");
  }

  private Path older() {
    return layout.log("commands.1");
  }

  @Override
  public void add(GivenCommand command) throws IOException {
    if (Files.exists(file()) && Files.size(file()) > BYTES_MAX)
      Files.move(file(), older(), StandardCopyOption.REPLACE_EXISTING);
    Files.writeString(
        file(),
        Cbor.json().writeValueAsString(command) + "\n",
        StandardOpenOption.CREATE,
        StandardOpenOption.APPEND);
  }

  /**
   * @param count at most {@link #SHOWN_MAX}
   */
  @Override
  public List<GivenCommand> newest(int count) throws IOException {
    List<String> lines = new ArrayList<>();
    for (Path file : List.of(older(), file()))
      if (Files.exists(file)) lines.addAll(Files.readAllLines(file, StandardCharsets.UTF_8));
    List<GivenCommand> all = new ArrayList<>();
    int shown = Math.min(count, SHOWN_MAX);
    for (String line : lines.subList(Math.max(0, lines.size() - shown), lines.size())) {
      try {
        all.add(Cbor.json().readValue(line, GivenCommand.class));
      } catch (JsonProcessingException e) {
        // Power was lost while this line was being written.
      }
    }
    return all;
  }
}
