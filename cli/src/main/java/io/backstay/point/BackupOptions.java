package io.backstay.point;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.command.AtOnce;
import io.backstay.command.RunStarter;
import io.backstay.command.Shell;
import io.backstay.terminal.ResultText;
import io.backstay.workflow.ForEachVolume;
import io.backstay.workflow.Run;
import io.backstay.workflow.RunInput;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import picocli.CommandLine.Option;

/** Options of all commands that back up a volume. */
final class BackupOptions {
  @Option(names = "--detach", description = "Start the run and return at once.")
  private boolean detach;

  @Option(
      names = "--rate-limit",
      paramLabel = "RATE",
      description = "Maximum rate: 100MiB/s, 20MB/s, or a number of bytes per second.")
  String rateLimit;

  @Option(
      names = "--archive",
      paramLabel = "SERVER",
      description = "Use this archive instead of the primary one.")
  String archive;

  /**
   * @param names of volumes; {@code *} stands for any characters
   * @param type of the workflow that is run for each volume
   * @param one creates the input for a single volume
   */
  int run(
      Shell shell,
      List<String> names,
      AtOnce atOnce,
      Class<? extends Run> type,
      Function<String, RunInput> one,
      Function<ObjectNode, String> text)
      throws Exception {
    String volumes = String.join(",", names);
    boolean isOne = names.size() == 1 && !volumes.contains("*") && !volumes.contains(",");
    return isOne
        ? run(shell, one.apply(volumes), text)
        : run(shell, ofAll(volumes, type, atOnce), BackupOptions::ofAll);
  }

  int run(Shell shell, RunInput input, Function<ObjectNode, String> text) throws Exception {
    return RunStarter.start(shell, input, RunStarter.Stay.of(detach), text);
  }

  private RunInput ofAll(String volumes, Class<? extends Run> type, AtOnce atOnce) {
    Map<String, Object> with = new TreeMap<>();
    if (rateLimit != null) with.put("rateLimit", rateLimit);
    if (archive != null) with.put("archive", archive);
    return new ForEachVolume.Input(
        volumes, type.getSimpleName(), with, atOnce.number().orElse(null));
  }

  private static String ofAll(ObjectNode result) {
    return ResultText.of(
        result,
        result.path("nothingToDo").isEmpty()
            ? "backed up: {done:names}"
            : "backed up: {done:names}; nothing to do for {nothingToDo:names}");
  }
}
