package io.backstay.launcher;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Runs a shell script of the tree with only those environment variables that the test sets. */
final class ScriptRunner {
  private final Path file;
  private final Map<String, String> environment = new TreeMap<>();

  ScriptRunner(Path file, Path path) {
    this.file = file;
    environment.put("PATH", path + ":/usr/bin:/bin");
  }

  /** The result of a run. */
  record Outcome(int code, String out, String err) {}

  ScriptRunner with(String name, Object value) {
    environment.put(name, value.toString());
    return this;
  }

  Outcome run(String... arguments) {
    return finish(start(arguments));
  }

  /** Starts the script. Its output goes to files, so that it never blocks. */
  RunningScript start(String... arguments) {
    String[] command =
        Stream.concat(Stream.of(file.toString()), Arrays.stream(arguments)).toArray(String[]::new);
    try {
      Path out = Files.createTempFile("out", ".txt");
      Path err = Files.createTempFile("err", ".txt");
      ProcessBuilder builder =
          new ProcessBuilder(command).redirectOutput(out.toFile()).redirectError(err.toFile());
      builder.environment().clear();
      builder.environment().putAll(environment);
      return new RunningScript(builder.start(), out, err);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** A running script. */
  record RunningScript(Process process, Path out, Path err) {}

  static Outcome finish(RunningScript runningScript) {
    try {
      int code = runningScript.process().waitFor();
      Outcome outcome =
          new Outcome(
              code, Files.readString(runningScript.out()), Files.readString(runningScript.err()));
      Files.delete(runningScript.out());
      Files.delete(runningScript.err());
      return outcome;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("interrupted while a script ran", e);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Writes an executable file. */
  static Path executable(Path file, String... lines) throws IOException {
    Files.createDirectories(file.getParent());
    Files.write(file, Arrays.asList(lines), StandardCharsets.UTF_8);
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
    return file;
  }
}
