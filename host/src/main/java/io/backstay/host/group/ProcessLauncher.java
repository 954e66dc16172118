package io.backstay.host.group;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Starts other processes of this build, which keep running after their parent exits. */
public final class ProcessLauncher {
  private static final File NOTHING = new File("/dev/null");

  private final List<String> baseCommand;
  private final Map<String, String> environment;
  private final Optional<Path> source;

  /**
   * @param baseCommand the command line without arguments
   * @param environment variables that are added to those of this process
   * @param source directory of the launcher, if there is one
   */
  public ProcessLauncher(
      List<String> baseCommand, Map<String, String> environment, Optional<Path> source) {
    baseCommand = List.copyOf(baseCommand);
    environment = Map.copyOf(environment);
    this.baseCommand = baseCommand;
    this.environment = environment;
    this.source = source;
  }

  public List<String> baseCommand() {
    return baseCommand;
  }

  public Map<String, String> environment() {
    return environment;
  }

  Optional<Path> source() {
    return source;
  }

  /** Uses the launcher that started this process or, failing that, the same JVM and class path. */
  public static ProcessLauncher fromCurrentProcess() {
    String launcher = System.getProperty("backstay.launcher");
    String home = System.getProperty("backstay.home", System.getProperty("java.home"));
    if (launcher != null) {
      return new ProcessLauncher(
          List.of(launcher),
          Map.of("BACKSTAY_JAVA_HOME", home),
          Optional.ofNullable(Path.of(launcher).getParent()));
    }
    String classPath =
        System.getProperty("surefire.test.class.path", System.getProperty("java.class.path"));
    return new ProcessLauncher(
        List.of(
            Path.of(home, "bin", "java").toString(),
            "--enable-native-access=ALL-UNNAMED",
            "--sun-misc-unsafe-memory-access=allow",
            "-XX:+UseSerialGC",
            "-XX:TieredStopAtLevel=1",
            "-Xmx128m",
            "-cp",
            classPath,
            "io.backstay.cli.Backstay"),
        Map.of(),
        Optional.empty());
  }

  /** The command line that runs this build with the given arguments. */
  public List<String> command(String... arguments) {
    List<String> command = new ArrayList<>(baseCommand);
    command.addAll(List.of(arguments));
    return command;
  }

  /**
   * Starts a process with no input, and appends its output to a file. The process runs in its own
   * session without a terminal, so Ctrl-C or closing the terminal does not stop it.
   */
  public Process startDetached(List<String> command, Path directory, Path printed)
      throws IOException {
    List<String> words = new ArrayList<>(List.of("setsid"));
    words.addAll(command);
    Files.createDirectories(printed.getParent());
    ProcessBuilder builder =
        new ProcessBuilder(words)
            .directory(directory.toFile())
            .redirectInput(NOTHING)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(printed.toFile()))
            .redirectErrorStream(true);
    builder.environment().putAll(environment);
    // These variables are for the user's own "temporal" command, not for the group's server.
    builder.environment().keySet().removeIf(name -> name.startsWith("TEMPORAL_"));
    return builder.start();
  }
}
