package io.backstay.hook;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.device.AtomicFiles;
import io.backstay.device.ProgramRunner;
import io.backstay.platform.CannotFreezeException;
import io.backstay.platform.DeviceProvider.QuiesceHandle;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;

/**
 * Commands that this host's administrator has configured to run just before and after a backup's
 * cut, for example to make a database flush its data.
 *
 * <p>Hooks are stored only in the storage server's own directory, which nobody else can write to. A
 * server therefore never executes a command received from another host.
 */
public final class HookRegistry {
  private static final String DIRECTORY = "hooks";
  private static final String SUFFIX = ".json";

  /**
   * Runs the first command, waits until stdin is closed, and runs the second. The second runs even
   * if the server was killed, because the first may have locked a database. If the first command
   * fails, the second runs immediately.
   */
  private static final String SCRIPT =
      """
      trap '' HUP INT TERM
      export BACKSTAY_VOLUME=$1
      before=$2 after=$3
      after() { timeout -s KILL 10m sh -c "$after" >/dev/null 2>&1 </dev/null; }
      said=$(timeout -s KILL 10m sh -c "$before" 2>&1 </dev/null)
      code=$?
      if [ $code != 0 ]; then
        after
        echo "exit code $code $(printf '%s' "$said" | tail -n 1)"
        exit 0
      fi
      echo ready
      timeout -s KILL 2d cat >/dev/null
      after
      """;

  private final ProgramRunner programRunner;
  private final Path directory;

  /**
   * @param directory holds one file for each volume; need not exist
   */
  public HookRegistry(ProgramRunner programRunner, Path directory) {
    this.programRunner = programRunner;
    this.directory = directory;
  }

  /**
   * @param device the volume's device
   * @param beforeCut run by {@code sh}; may be empty
   * @param afterCut run by {@code sh}; may be empty
   */
  public record Hook(
      String volume,
      String device,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) String beforeCut,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) String afterCut) {
    public Hook {
      beforeCut = beforeCut == null ? "" : beforeCut;
      afterCut = afterCut == null ? "" : afterCut;
    }

    public boolean isEmpty() {
      return beforeCut.isEmpty() && afterCut.isEmpty();
    }
  }

  /**
   * @param server the storage server's directory
   */
  public static HookRegistry of(ProgramRunner programRunner, Path server) {
    return new HookRegistry(programRunner, server.resolve(DIRECTORY));
  }

  public List<Hook> all() throws IOException {
    List<Hook> hooks = new ArrayList<>();
    if (!Files.isDirectory(directory)) return hooks;
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, "*" + SUFFIX)) {
      for (Path file : files)
        hooks.add(Cbor.jsonMapper().readValue(Files.readAllBytes(file), Hook.class));
    }
    hooks.sort(Comparator.comparing(Hook::volume));
    return hooks;
  }

  /** Replaces the volume's hook; an empty hook just removes it. */
  public void set(Hook hook) throws IOException {
    if (hook.isEmpty()) {
      remove(hook.volume());
      return;
    }
    Files.createDirectories(directory);
    AtomicFiles.replace(file(hook.volume()), Cbor.jsonMapper().writeValueAsBytes(hook));
  }

  /** Removes a volume's hook, so that a later volume with the same name does not inherit it. */
  public void remove(String volume) throws IOException {
    Files.deleteIfExists(file(volume));
  }

  private Path file(String volume) {
    return directory.resolve(volume + SUFFIX);
  }

  /**
   * Runs the before-cut commands now, and the after-cut commands when the result is closed.
   *
   * @throws CannotFreezeException if a before-cut command fails
   */
  public QuiesceHandle runBeforeCutHooks(Predicate<Hook> which) throws IOException {
    List<CleanupProcess> running = new ArrayList<>();
    QuiesceHandle quiesceHandle =
        () -> running.reversed().forEach(CleanupProcess::triggerCleanupAndWait);
    for (Hook hook : all()) {
      if (!which.test(hook)) continue;
      try {
        running.add(
            CleanupProcess.start(
                programRunner, SCRIPT, List.of(hook.volume(), hook.beforeCut(), hook.afterCut())));
      } catch (IOException e) {
        quiesceHandle.close();
        throw new CannotFreezeException(
            "the --before-cut command failed: " + e.getMessage(),
            "to view the command: backstay volume show %s --hooks".formatted(hook.volume()));
      }
    }
    return quiesceHandle;
  }
}
