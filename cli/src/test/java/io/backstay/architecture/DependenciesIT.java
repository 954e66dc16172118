package io.backstay.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/**
 * {@code docs/reference/dependencies.md} lists what Backstay ships, with licences (rule U12). When
 * this fails, build Backstay and run {@code scripts/dependencies.py}.
 */
class DependenciesIT {
  /** These artifacts are only on the test class path. */
  private static final Pattern FOR_TESTS =
      Pattern.compile(
          "accessors-smart|apiguardian-api|archunit|asm|assertj-core|byte-buddy|classmate|commons-.*"
              + "|json-path|json-smart|jsonschema-.*|junit-.*|opentest4j|surefire-.*|temporal-testing"
              + "|auto-service-annotations|opentelemetry-.*|record-builder-core|selenium.*");

  private static final Pattern JAR =
      Pattern.compile("/([^/]+)/([^/]+)/\\1-\\2(?:-[a-z0-9_-]+)?\\.jar$");

  private static final Pattern MODULE = Pattern.compile("(?m)^\\t(\\S+) (v\\S+)(?! // indirect)$");

  /** The rows of the tables: name to version and licence. */
  static Map<String, String[]> listed() throws IOException {
    Map<String, String[]> rows = new TreeMap<>();
    for (String line :
        Files.readAllLines(Codebase.root().resolve("docs/reference/dependencies.md"))) {
      String[] cells = line.split(" ?\\| ?");
      if (cells.length == 4 && !cells[2].equals("version") && !cells[1].startsWith("--"))
        rows.put(cells[1], new String[] {cells[2], cells[3]});
    }
    return rows;
  }

  @Test
  void everyLibraryOnTheClassPathIsListedWithItsVersion() throws IOException {
    // Artifacts of different groups may have the same name, so the version is part of the key.
    Set<String> documented = new TreeSet<>();
    listed()
        .forEach(
            (name, row) -> documented.add(name.substring(name.indexOf(':') + 1) + " " + row[0]));
    Set<String> shipped = new TreeSet<>();
    String classPath =
        System.getProperty("surefire.test.class.path", System.getProperty("java.class.path"));
    for (String entry : classPath.split(File.pathSeparator)) {
      Matcher jar = JAR.matcher(Path.of(entry).toString());
      boolean isForeign = jar.find() && !jar.group(1).startsWith("backstay");
      // Selenium's "annotations" has the same name as a library that is shipped.
      if (entry.contains("/org/jetbrains/")) continue;
      if (isForeign && !FOR_TESTS.matcher(jar.group(1)).matches())
        shipped.add(jar.group(1) + " " + jar.group(2));
    }
    assertThat(shipped).isNotEmpty();
    shipped.removeIf(
        library -> library.startsWith("jspecify ")); // some test class paths contain two versions
    assertThat(documented).containsAll(shipped);
  }

  @Test
  void theModulesOfTheTemporalServerAreListedWithTheirVersions() throws IOException {
    Map<String, String[]> listed = listed();
    String required = Files.readString(Codebase.root().resolve("deployment/temporal/go.mod"));
    MODULE
        .matcher(required)
        .results()
        .forEach(module ->
            assertThat(listed.getOrDefault(module.group(1), new String[] {"none"})[0])
                .as(module.group(1))
                .isEqualTo(module.group(2)));
  }

  @Test
  void everyLicenceIsKnownAndCompatible() throws IOException {
    Pattern allowed =
        Pattern.compile(
            ".*\\b(Apache-2\\.0|MIT|0BSD|BSD-[23]-Clause|ISC|EPL-2\\.0|MPL-2\\.0|CC0-1\\.0)\\b.*");
    assertThat(listed()).allSatisfy((name, row) -> assertThat(row[1]).as(name).matches(allowed));
  }
}
