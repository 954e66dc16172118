package io.backstay.launcher;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A benchmark reports a time only for a contender that did the work. */
class BenchIT {
  private static final Path BENCH =
      Path.of(System.getProperty("backstay.root", ".."), "system-tests/bench/bench.sh")
          .toAbsolutePath();

  private static final String RACE =
      """
      source "$1"
      say() { :; }
      die() { echo "$2"; exit "$1"; }
      settle() { :; }
      work=. rounds=2
      contender honest "cp source honest" "cmp source honest"
      contender other "$2" "cmp source other"
      race copies "echo changed >>source"
      """;

  @TempDir private Path work;

  private String race(String other, int expectedExit) throws Exception {
    Process bash =
        new ProcessBuilder("bash", "-euc", RACE, "bench", BENCH.toString(), other)
            .directory(work.toFile())
            .redirectErrorStream(true)
            .start();
    String output = new String(bash.getInputStream().readAllBytes(), UTF_8);
    assertThat(bash.waitFor()).as(output).isEqualTo(expectedExit);
    return output;
  }

  @Test
  void contendersWithTheRightResultAreListed() throws Exception {
    assertThat(race("cp source other", 0)).contains("median", "honest", "other");
  }

  @Test
  void aContenderThatSkipsItsWorkInALaterRoundEndsTheBenchmark() throws Exception {
    assertThat(race("[[ -e other ]] || cp source other", 1))
        .contains("the result of other differs from its source")
        .doesNotContain("median");
  }
}
