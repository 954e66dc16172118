package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.fake.CaseSampler;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Invariant 9: killing any process at any step of an operation costs only time. Each process gets
 * SIGKILL at certain percentages of a full backup and of a restore, and the supervisor restarts it.
 * Each share of the suite runs some of these cases. The table is printed at the end.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Execution(ExecutionMode.CONCURRENT) // with other classes; the kills themselves run sequentially
@Tag("kill")
class KillMatrixIT {
  private static final int MEBIBYTES = 64;
  private static final long SIZE = (long) MEBIBYTES * SeededVolumes.MIB;
  private static final String RATE = "12MiB/s";
  private static final List<String> PARTIES = List.of("s0", "a0", "c0", "w0", "temporal");

  /**
   * In percent. Progress is reported twice a second, so there must be enough time after the last
   * value.
   */
  private static final List<Integer> FRACTIONS = List.of(5, 25, 50, 70, 85);

  private Path directory;
  private LiveGroup group;
  private Path source;
  private int runs;
  private final List<String> table = new ArrayList<>();

  @BeforeAll
  void start(@TempDir Path made) throws IOException, InterruptedException {
    directory = made;
    group = LiveGroup.create(directory.resolve("group"));
    source = SeededVolumes.create(directory.resolve("vol0.img"), MEBIBYTES, 42);
    group.runChecked("volume", "add", "vol0", "--kind", "plain", "--device", source.toString());
    group.runChecked("backup", "full", "vol0");
  }

  @AfterAll
  void stop() throws IOException, InterruptedException {
    if (group == null) return;
    System.out.println("operation    party      killed at  seconds  sent twice");
    table.forEach(System.out::println);
    group.close();
  }

  static Stream<Arguments> kills() {
    List<Arguments> kills = new ArrayList<>();
    for (String operation : List.of("backup", "restore"))
      for (String party : PARTIES)
        for (int percent : FRACTIONS) kills.add(Arguments.of(operation, party, percent));
    return CaseSampler.of(kills, 1).stream();
  }

  @Execution(ExecutionMode.SAME_THREAD)
  @ParameterizedTest(name = "{0}: {1} is killed at {2} percent")
  @MethodSource("kills")
  void everyByteIsRestoredAndNoWorkRestartsFromScratch(String operation, String party, int percent)
      throws IOException, InterruptedException {
    Path target = directory.resolve("restored-" + runs++);
    LiveGroup.RunningCommand command =
        operation.equals("backup")
            ? group.start("backup", "full", "vol0", "--rate-limit", RATE)
            : group.start("restore", "vol0", "--to", target.toString(), "--rate-limit", RATE);
    long killedAt =
        operation.equals("backup")
            ? TransferProbe.awaitBackedUp(group, "vol0", SIZE * percent / 100)
            : TransferProbe.awaitRestored(group, target, SIZE * percent / 100);
    group.kill(party);
    LiveGroup.CommandResult answer = command.await();

    assertThat(answer.exitCode()).as(answer.toString()).isZero();
    JsonNode result = answer.json();
    if (operation.equals("backup")) {
      group.runChecked(
          "restore", "vol0", "--gid", result.path("gid").asText(), "--to", target.toString());
    }
    SeededVolumes.assertSameBytes(source, target);
    Files.delete(target);
    long again = result.path("bytesResent").asLong(0);
    assertThat(again)
        .as("bytes moved twice after a kill at %d bytes", killedAt)
        .isLessThan(SIZE / 2);
    assertSteady();
    table.add(
        "%-12s %-10s %6d %%  %7.1f  %10d"
            .formatted(operation, party, percent, result.path("seconds").asDouble(), again));
  }

  /** Invariant 6: no volume is left in a transient state. */
  private void assertSteady() throws IOException {
    assertThat(TransferProbe.states(group, "vol0")).containsExactly("s0 READY", "a0 ARCHIVED");
  }
}
