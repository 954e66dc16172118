package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.InProcessCli;
import io.backstay.cli.harness.CliResult;
import io.backstay.fake.CaseSampler;
import io.backstay.fake.Prerequisites;
import io.backstay.wire.Cbor;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** A rehearsed failure is detected and repaired, and nothing is lost (rules P9, P10 and P17). */
@Timeout(value = 8, unit = TimeUnit.MINUTES)
@Tag("kill")
class DrillIT {
  static Stream<String> kinds() {
    return CaseSampler.of(
        List.of(
            "archive-lost",
            "proxy-lost",
            "catalog-lost",
            "temporal-lost",
            "metadata-lost",
            "volume-lost",
            "disks-lost"),
        1)
        .stream();
  }

  @ParameterizedTest
  @MethodSource("kinds")
  void everyByteSurvivesTheDrill(String kind, @TempDir Path directory) throws Exception {
    Prerequisites.requireTemporal();
    CliResult ran = InProcessCli.run(directory, "-o", "json", "drill", "run", kind);
    assertThat(ran.exitCode()).as(ran.err()).isZero();
    JsonNode result = Cbor.jsonMapper().readTree(ran.out()).path(0);
    assertThat(result.path("kind").asText()).isEqualTo(kind);
    assertThat(result.path("bytesCompared").asLong()).isPositive();
    // The report is kept for auditors.
    assertThat(InProcessCli.run(directory, "drill", "report").out()).contains(kind);
  }
}
