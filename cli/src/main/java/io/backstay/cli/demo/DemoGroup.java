package io.backstay.cli.demo;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.harness.ScratchGroup;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.GroupClient;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;

/** The running group of the demo. All parts of the demo send their commands through it. */
final class DemoGroup {
  static final String PRIMARY = "a0";
  static final String REPLICA = "a1";

  private final ScratchGroup group;
  private final DemoDirectory directory;
  private final DemoPrinter demoPrinter;
  private final GroupClient client;

  DemoGroup(
      ScratchGroup group, DemoDirectory directory, DemoPrinter demoPrinter, GroupClient client) {
    this.group = group;
    this.directory = directory;
    this.demoPrinter = demoPrinter;
    this.client = client;
  }

  ScratchGroup group() {
    return group;
  }

  DemoPrinter demoPrinter() {
    return demoPrinter;
  }

  GroupClient client() {
    return client;
  }

  Env env() {
    return group.env();
  }

  void printCommand(String... arguments) {
    demoPrinter.printStep("$ backstay " + String.join(" ", arguments));
  }

  /**
   * Prints a command, runs it in this process, and returns its JSON output.
   *
   * @throws BackstayException if its exit code is not 0
   */
  JsonNode runCommand(String... arguments) throws BackstayException {
    printCommand(arguments);
    return group.runChecked(arguments);
  }

  /** The image that the latest {@link #restoreAndCompare} wrote. */
  SparseImageReader restoredImage() {
    return new SparseImageReader(directory.resolve("restored.img"));
  }

  /**
   * Runs {@code restore} with these arguments, and returns the gid of the restored point.
   *
   * @throws BackstayException if any byte differs from {@code expected}
   */
  long restoreAndCompare(SparseImageReader expected, String... arguments)
      throws IOException, BackstayException {
    Files.deleteIfExists(restoredImage().path());
    List<String> line = new ArrayList<>(List.of("restore"));
    line.addAll(List.of(arguments));
    line.addAll(List.of("--to", restoredImage().path().toString()));
    long gid = runCommand(line.toArray(String[]::new)).path("gid").asLong();
    OptionalLong mismatch = expected.mismatch(restoredImage());
    if (mismatch.isPresent())
      throw failureError(
          "the restored volume does not match the original",
          "a difference at byte " + mismatch.getAsLong());
    demoPrinter.printDetail(
        "every byte of the %s matches".formatted(UnitFormat.bytes(expected.sizeBytes())));
    return gid;
  }

  static BackstayException failureError(String message, String found) {
    return ErrorCode.VERIFICATION_FAILED
        .exception(message)
        .attempted("run the demo")
        .found(found)
        .next("run it again with --no-cleanup, and report this as a bug");
  }
}
