package io.backstay.host.file;

import io.backstay.device.Tools;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Runs the programs that read guest file systems. A malicious guest can craft a file system that
 * exploits these programs, so they run under a user id that owns nothing on this host. Only root
 * can switch users; for anyone else, the programs run as the calling user.
 */
final class UnprivilegedUser {
  /** Start of the id range that systemd also uses for dynamic users. */
  private static final int FIRST_ID = 61184;

  private static final int IDS = 4336;

  private final Tools tools;
  private final Optional<Integer> id;

  private UnprivilegedUser(Tools tools, Optional<Integer> id) {
    this.tools = tools;
    this.id = id;
  }

  static UnprivilegedUser of(Tools tools) {
    boolean isRoot = System.getProperty("user.name").equals("root");
    int id = FIRST_ID + (int) (ProcessHandle.current().pid() % IDS);
    return new UnprivilegedUser(tools, isRoot ? Optional.of(id) : Optional.empty());
  }

  boolean isAnotherUser() {
    return id.isPresent();
  }

  /** Gives the sandboxed programs access to this owner-only directory. */
  void give(Path directory) throws IOException {
    if (id.isPresent()) own(directory, id.get());
  }

  /** Transfers ownership of everything in the directory to the user who ran this command. */
  void takeBack(Path tree) throws IOException {
    if (id.isEmpty()) return;
    try (Stream<Path> all = Files.walk(tree)) {
      for (Path path : (Iterable<Path>) all::iterator) own(path, 0);
    }
  }

  private static void own(Path path, int user) throws IOException {
    Files.setAttribute(path, "unix:uid", user, LinkOption.NOFOLLOW_LINKS);
    Files.setAttribute(path, "unix:gid", user, LinkOption.NOFOLLOW_LINKS);
  }

  record Ended(int exit, String errors) {

    String reason() {
      List<String> lines = errors.lines().map(String::strip).filter(l -> !l.isEmpty()).toList();
      return lines.isEmpty() ? "exit code " + exit : String.join("; ", lines);
    }
  }

  /**
   * Runs a program to completion.
   *
   * @param directory its working directory, where it may write
   * @param lines receives each line that it prints to stdout
   */
  Ended run(Path directory, Consumer<String> lines, String program, String... arguments)
      throws IOException, InterruptedException {
    List<String> command = new ArrayList<>();
    id.ifPresent(user ->
        command.addAll(
            List.of(
                tools.path("setpriv"),
                "--reuid=" + user,
                "--regid=" + user,
                "--clear-groups",
                "--no-new-privs",
                "--inh-caps=-all",
                "--bounding-set=-all")));
    command.add(tools.path(program));
    command.addAll(List.of(arguments));
    Path errors = Files.createTempFile("backstay-", ".stderr");
    try {
      ProcessBuilder builder =
          new ProcessBuilder(command).directory(directory.toFile()).redirectError(errors.toFile());
      builder.environment().put("TZ", "UTC");
      builder.environment().put("LC_ALL", "C.UTF-8");
      Process process = builder.start();
      process.getOutputStream().close();
      try (var reader = process.inputReader(StandardCharsets.UTF_8)) {
        for (String line = reader.readLine(); line != null; line = reader.readLine())
          lines.accept(line);
      } finally {
        process.destroy(); // The process has already exited, unless reading failed.
      }
      return new Ended(process.waitFor(), Files.readString(errors, StandardCharsets.ISO_8859_1));
    } finally {
      Files.delete(errors);
    }
  }
}
