package io.backstay.cli.demo;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.harness.ScratchGroup;
import io.backstay.cli.terminal.Quantity;
import io.backstay.client.GroupClient;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Time;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;

/** The running group of the demo. All parts of the demo send their commands through it. */
record DemoGroup(ScratchGroup group, DemoDirectory place, Narration narration, GroupClient client) {
  static final String PRIMARY = "a0";
  static final String REPLICA = "a1";

  Time time() {
    return group.time();
  }

  void show(String... arguments) {
    narration.step("$ backstay " + String.join(" ", arguments));
  }

  /**
   * Prints a command, runs it in this process, and returns its JSON output.
   *
   * @throws RefusedException if its exit code is not 0
   */
  JsonNode command(String... arguments) throws RefusedException {
    show(arguments);
    return group.succeed(arguments);
  }

  /** The image that the latest {@link #restoreAndCompare} wrote. */
  DiskImage restored() {
    return new DiskImage(place.resolve("restored.img"));
  }

  /**
   * Runs {@code restore} with these arguments, and returns the gid of the restored point.
   *
   * @throws RefusedException if any byte differs from {@code expected}
   */
  long restoreAndCompare(DiskImage expected, String... arguments)
      throws IOException, RefusedException {
    Files.deleteIfExists(restored().path());
    List<String> line = new ArrayList<>(List.of("restore"));
    line.addAll(List.of(arguments));
    line.addAll(List.of("--to", restored().path().toString()));
    long gid = command(line.toArray(String[]::new)).path("gid").asLong();
    OptionalLong mismatch = expected.mismatch(restored());
    if (mismatch.isPresent())
      throw failed(
          "the restored volume does not match the original",
          "a difference at byte " + mismatch.getAsLong());
    narration.detail(
        "every byte of the %s matches".formatted(Quantity.bytes(expected.sizeBytes())));
    return gid;
  }

  static RefusedException failed(String message, String found) {
    return new RefusedException(
        Refusal.of(RefusalCode.VERIFICATION_FAILED, message)
            .attempted("run the demo")
            .found(found)
            .next("run it again with --no-cleanup, and report this as a bug"));
  }
}
