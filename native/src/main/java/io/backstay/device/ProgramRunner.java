package io.backstay.device;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Runs system programs on behalf of commands. */
public final class ProgramRunner {
  /** Directories that are not in an ordinary user's PATH on Debian. */
  private static final List<String> SBIN_DIRECTORIES = List.of("/usr/sbin", "/sbin");

  /**
   * The working directory of the programs. Our own working directory may be accessible only to
   * root, and some programs run as another user.
   */
  private static final File WORKING_DIRECTORY = new File("/");

  private final List<Path> directories;

  public ProgramRunner(String path) {
    this.directories =
        Stream.concat(Arrays.stream(path.split(":")), SBIN_DIRECTORIES.stream())
            .filter(entry -> !entry.isBlank())
            .map(Path::of)
            .toList();
  }

  public boolean isInstalled(String name) {
    return find(name).isPresent();
  }

  /** The full path of a program, if it is installed. */
  public String resolveExecutable(String name) {
    return find(name).orElse(Path.of(name)).toString();
  }

  /** The missing programs, separated by commas; empty if all are installed. */
  public Optional<String> missingPrograms(Collection<String> names) {
    List<String> missing = names.stream().filter(name -> !isInstalled(name)).toList();
    return missing.isEmpty() ? Optional.empty() : Optional.of(String.join(", ", missing));
  }

  private Optional<Path> find(String name) {
    return directories.stream()
        .map(directory -> directory.resolve(name))
        .filter(Files::isExecutable)
        .findFirst();
  }

  /**
   * @throws BackstayException if any programs are missing; the message lists them
   */
  public void requireInstalled(String debianPackage, String... names) throws BackstayException {
    Optional<String> missing = missingPrograms(List.of(names));
    if (missing.isEmpty()) return;
    throw ErrorCode.OTHER
        .exception("a required program is missing")
        .attempted("find " + String.join(", ", names))
        .found("not there: " + missing.get())
        .next("install the program; on Debian and Ubuntu: apt install " + debianPackage);
  }

  /** Starts a program that runs until it is stopped. Its error output is discarded. */
  public Process start(String name, String... arguments) throws IOException {
    return new ProcessBuilder(commandLine(name, arguments))
        .directory(WORKING_DIRECTORY)
        .redirectError(ProcessBuilder.Redirect.DISCARD)
        .start();
  }

  /**
   * Like {@link #start}, with more environment variables. The caller must read the error output.
   */
  public Process startWithEnvironment(Map<String, String> variables, String name)
      throws IOException {
    ProcessBuilder builder = new ProcessBuilder(commandLine(name)).directory(WORKING_DIRECTORY);
    builder.environment().putAll(variables);
    return builder.start();
  }

  /** Runs a program to completion, and returns whether its exit code was 0. */
  public boolean succeeds(String name, String... arguments)
      throws IOException, InterruptedException {
    try {
      run(name, arguments);
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  private List<String> commandLine(String name, String... arguments) {
    List<String> line = new ArrayList<>(List.of(resolveExecutable(name)));
    line.addAll(List.of(arguments));
    return line;
  }

  /**
   * Runs a program to completion.
   *
   * @return its output on stdout
   * @throws IOException if its exit code is not 0; the message contains its error output
   */
  public String run(String name, String... arguments) throws IOException, InterruptedException {
    return run(commandLine(name, arguments), false);
  }

  /** Like {@link #run}, for a program that exits silently with 1 if it finds nothing. */
  public String runAllowingNoMatch(String name, String... arguments)
      throws IOException, InterruptedException {
    return run(commandLine(name, arguments), true);
  }

  private static String run(List<String> command, boolean mayFindNothing)
      throws IOException, InterruptedException {
    Path errors = Files.createTempFile("backstay-", ".stderr");
    try {
      Process process =
          new ProcessBuilder(command)
              .directory(WORKING_DIRECTORY)
              .redirectError(errors.toFile())
              .start();
      process.getOutputStream().close();
      String printed =
          new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip();
      int code = process.waitFor();
      if (code == 0) return printed;
      String output = (printed + System.lineSeparator() + Files.readString(errors)).strip();
      if (code == 1 && output.isEmpty() && mayFindNothing) return "";
      throw new IOException(
          "%s ended with %d: %s"
              .formatted(
                  command.stream()
                      .map(word -> word.contains("\n") ? "SCRIPT" : word)
                      .collect(Collectors.joining(" ")),
                  code,
                  output));
    } finally {
      Files.delete(errors);
    }
  }
}
