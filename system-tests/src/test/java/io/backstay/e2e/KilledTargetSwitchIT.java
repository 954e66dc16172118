package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.cli.LiveGroup;
import io.backstay.platform.Env;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * A client writes to two storages while the target changes, and each process gets SIGKILL in the
 * middle (rule R8). Both storages and the restored volume have every byte.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("kill")
class KilledTargetSwitchIT {
  @AutoClose private LiveGroup group;
  @AutoClose private ContinuousVolume volume;

  @BeforeAll
  void start(@TempDir Path directory) throws Exception {
    group = LiveGroup.create(directory.resolve("group"), "--storages", "2");
    volume = ContinuousVolume.add(group, "vol0", List.of("a0"), 3, "--server", "s0");
    group.runChecked("volume", "standby", "add", "vol0", "--server", "s1");
    volume.startWritingToStorage("s1");
    volume.backUp();
  }

  static Stream<String> parties() {
    return Stream.of("s0", "s1", "a0", "p0", "w0", "temporal");
  }

  @ParameterizedTest(name = "{0} is killed while the target changes")
  @MethodSource("parties")
  void everyByteIsCorrect(String party) throws Exception {
    String next = volume.fetchStatus().path("storage").asText().equals("s0") ? "s1" : "s0";
    LiveGroup.RunningCommand command = group.start("volume", "standby", "promote", "vol0", next);
    TransferProbe.awaitSent(group, next + "/storage", "vol0", 0, command);
    group.kill(party);
    LiveGroup.CommandResult answer = command.await();
    assertThat(answer.exitCode()).as("%s%n%s", answer, group.logs()).isZero();
    assertThat(volume.fetchStatus().path("storage").asText()).isEqualTo(next);
    volume.assertStoragesAreEqual();
    volume.restoreAndCompareArchives(System.out::println);
    volume.writes().start();
    while (!volume.fetchStatus().at("/standbys/0/state").asText().equals("SYNC_READY"))
      Env.system().sleep(LiveGroup.QUERY_INTERVAL);
  }
}
