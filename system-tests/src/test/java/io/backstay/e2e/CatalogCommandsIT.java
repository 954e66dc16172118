package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.cli.LiveGroup;
import io.backstay.cli.harness.CliResult;
import io.backstay.cli.harness.ThreeHostGroup;
import io.backstay.fake.Prerequisites;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * An operator adds, inspects, recovers and removes the nodes of a catalog (rules C7, C15 and C17).
 */
@Tag("system")
class CatalogCommandsIT {
  @TempDir private Path directory;

  private static String code(CliResult cliResult) {
    return cliResult.error().path("code").asText();
  }

  @Test
  void changesSurviveALockoutNewNodesAndTheReturnToOneNode() throws Exception {
    Prerequisites.requireTemporal();
    try (LiveGroup first = new LiveGroup(directory.resolve("group"));
        ThreeHostGroup hosts = ThreeHostGroup.start(first, System.out::println)) {
      hosts.awaitHealthyLeader();
      assertThat(first.backstay("catalog", "status").successJson("catalog-status").path("nodes"))
          .hasSize(3);
      Path disk = SeededVolumes.create(directory.resolve("vol0.img"), 4, 10);
      first.runChecked(
          "volume",
          "add",
          "vol0",
          "--kind",
          "plain",
          "--device",
          disk.toString(),
          "--archive",
          "a0");

      String export = directory.resolve("export").toString();
      assertThat(
              first
                  .backstay("catalog", "export", export)
                  .successJson("catalog-export")
                  .path("volumes")
                  .asInt())
          .isOne();
      String node = first.layout().serverDirectory("c0").toString();
      assertThat(
              first
                  .backstay("catalog", "inspect", node)
                  .successJson("catalog-inspect")
                  .at("/0/files/voters"))
          .hasSize(3);
      assertThat(code(first.runJson("catalog", "recover", "--yes"))).isEqualTo("wrong-state");
      assertThat(code(first.runJson("catalog", "remove", "drill2"))).isEqualTo("wrong-state");

      first
          .backstay("catalog", "recover", "--without", "drill2", "--from", export, "--yes")
          .successJson("catalog-recover");
      assertThat(first.runChecked("catalog", "status").path("nodes")).hasSize(1);
      first.runChecked("backup", "full", "vol0");

      assertThat(first.runChecked("catalog", "add", "drill2", "drill3").path("nodes")).hasSize(3);
      first.runChecked(
          "schedule",
          "add",
          "nightly",
          "--run",
          "backup-hash",
          "--volumes",
          "vol0",
          "--every",
          "7d");
      assertThat(first.runChecked("catalog", "remove", "drill2", "drill3").path("nodes"))
          .hasSize(1);
      assertThat(first.runChecked("schedule", "list").findValuesAsText("schedule"))
          .contains("nightly");
      first.runChecked("backup", "hash", "vol0");
    }
  }
}
