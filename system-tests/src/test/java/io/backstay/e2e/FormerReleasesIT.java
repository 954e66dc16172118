package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Current servers can run a group created by any earlier release (rule N12): every point still has
 * its original bytes, {@code doctor} finds nothing, and the next backup succeeds.
 */
@Tag("age")
class FormerReleasesIT {
  private static final String PACKED = ".tar.xz";
  private static final Path ROOT =
      Path.of(System.getProperty("backstay.root", "..")).toAbsolutePath().normalize();
  private static final Path GROUPS = ROOT.resolve("system-tests/src/test/resources/releases");

  @TempDir private Path scratch;

  static List<String> releases() throws IOException {
    try (Stream<Path> files = Files.list(GROUPS)) {
      return files
          .map(file -> file.getFileName().toString())
          .filter(name -> name.endsWith(PACKED))
          .map(name -> name.substring(0, name.length() - PACKED.length()))
          .sorted()
          .toList();
    }
  }

  @ParameterizedTest
  @MethodSource("releases")
  void aGroupCreatedByAPreviousReleaseStillWorks(String release) throws Exception {
    Prerequisites.requireTemporal();
    Prerequisites.requireRoot();
    Path outputFile = scratch.resolve("said");
    Path group = Files.createDirectory(scratch.resolve("group"));
    int exit =
        new ProcessBuilder(
                GROUPS.resolve("group.sh").toString(), "prove", release, group.toString())
            .redirectErrorStream(true)
            .redirectOutput(outputFile.toFile())
            .start()
            .waitFor();
    assertThat(exit).as(Files.readString(outputFile)).isZero();
  }
}
