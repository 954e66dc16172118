package io.backstay.architecture;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.lang.module.ModuleDescriptor.Version;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Compares what Backstay ships with a database of known vulnerabilities (rule U12), without a
 * network: {@code -Dbackstay.vulnerabilities=Maven.zip,Go.zip} names exports of osv.dev. See
 * SECURITY.md.
 */
class VulnerabilitiesIT {
  private static final String DATA = "backstay.vulnerabilities";

  private static final String RECORD =
      """
      {"id": "X-1", "affected": [{
        "package": {"ecosystem": "Maven", "name": "org.example:lib"},
        "ranges": [{"type": "ECOSYSTEM", "events": [
          {"introduced": "1.2"}, {"fixed": "1.10.3"}, {"introduced": "2.0"}, {"last_affected": "2.4"}]}],
        "versions": ["0.9.Final"]}]}\
      """;

  @Test
  @Tag("soak")
  void nothingThatIsShippedHasAKnownVulnerability() throws IOException {
    String data = System.getProperty(DATA, "");
    assumeTrue(!data.isBlank(), "no -D" + DATA);
    Map<String, String> shipped = new TreeMap<>();
    DependenciesIT.listed().forEach((name, row) -> shipped.put(name, row[0]));
    List<String> found = new ArrayList<>();
    for (String file : data.split(",")) {
      try (ZipFile records = new ZipFile(Path.of(file).toFile())) {
        for (ZipEntry entry : Collections.list(records.entries()))
          found.addAll(of(Cbor.jsonMapper().readTree(records.getInputStream(entry)), shipped));
      }
    }
    assertThat(found).isEmpty();
  }

  @Test
  void aRecordAppliesOnlyToItsVersions() throws IOException {
    JsonNode record = Cbor.jsonMapper().readTree(RECORD);
    for (String version : List.of("0.9.Final", "1.2", "1.9", "1.10.2", "2.0", "2.4"))
      assertThat(of(record, Map.of("org.example:lib", version))).as(version).hasSize(1);
    for (String version : List.of("1.1", "1.10.3", "1.11", "2.4.1", "3"))
      assertThat(of(record, Map.of("org.example:lib", version))).as(version).isEmpty();
    assertThat(of(record, Map.of("org.example:other", "1.2"))).isEmpty();
  }

  private static List<String> of(JsonNode record, Map<String, String> shipped) {
    List<String> found = new ArrayList<>();
    if (record.has("withdrawn")) return found;
    for (JsonNode affected : record.path("affected")) {
      String name = affected.path("package").path("name").asText();
      String version = shipped.get(name);
      if (version != null && isAffected(affected, version.replaceFirst("^v", "")))
        found.add("%s %s: %s".formatted(name, version, record.path("id").asText()));
    }
    return found;
  }

  private static boolean isAffected(JsonNode affected, String version) {
    for (JsonNode listed : affected.path("versions"))
      if (listed.asText().equals(version)) return true;
    for (JsonNode range : affected.path("ranges")) {
      if (range.path("type").asText().equals("GIT")) continue;
      boolean inside = false;
      for (JsonNode event : range.path("events")) {
        if (event.has("introduced") && compare(version, event.get("introduced")) >= 0)
          inside = true;
        if (event.has("fixed") && compare(version, event.get("fixed")) >= 0) inside = false;
        if (event.has("last_affected") && compare(version, event.get("last_affected")) > 0)
          inside = false;
      }
      if (inside) return true;
    }
    return false;
  }

  private static int compare(String version, JsonNode other) {
    return Version.parse(version).compareTo(Version.parse(other.asText()));
  }
}
