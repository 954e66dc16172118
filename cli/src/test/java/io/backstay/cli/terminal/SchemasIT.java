package io.backstay.cli.terminal;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.core.util.DefaultPrettyPrinter;
import com.fasterxml.jackson.core.util.Separators;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.client.run.CompletedRun;
import io.backstay.fake.SchemaValidator;
import io.backstay.gateway.api.ApiRoutes;
import io.backstay.gateway.http.Route;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * {@code docs/reference/schemas} and the gateway's {@code openapi.json} are generated from the
 * records that {@code schemas.txt} names. To update them, run this test with {@code
 * -Dbackstay.write=true}.
 */
class SchemasIT {
  private static final Path TABLE =
      SchemaValidator.root().resolve("cli/src/test/resources/schemas.txt");
  private static final Path OPEN_API =
      SchemaValidator.root().resolve("gateway/src/main/resources/console/openapi.json");

  /** Schemas that other schemas refer to instead of repeating them. */
  private static final List<String> SHARED_SCHEMAS =
      List.of(
          "gid-and-time",
          "log-pack",
          "obstacle",
          "point",
          "recoverable",
          "removal",
          "retention",
          "volume",
          "volume-copy");

  /** The types that the table names without a package. */
  private static final Map<String, Class<?>> WRAPPERS =
      Map.of(
          "List", List.class,
          "Completed", CompletedRun.class,
          "Either", RecordSchemaGenerator.Either.class,
          "WithPacks", WithPacks.class,
          "WithRecords", WithRecords.class);

  /**
   * What {@code InspectPrinter} streams for a log.
   *
   * @param packs only with {@code --records}
   */
  record WithPacks<P, R>(
      @JsonInclude(JsonInclude.Include.NON_NULL) List<P> packs, @JsonUnwrapped R report) {}

  /**
   * What {@code InspectPrinter} streams for a wdiff.
   *
   * @param records only with {@code --records}
   */
  record WithRecords<P, R>(
      @JsonInclude(JsonInclude.Include.NON_NULL) List<P> records, @JsonUnwrapped R report) {}

  private record Row(String name, JavaType type, String title) {
    static Row of(String line) {
      String[] cells = line.split(" +", 3);
      String title = cells.length == 3 ? cells[2] : "backstay " + cells[0].replace('-', ' ');
      return new Row(cells[0], parse(cells[1]), title);
    }

    String file() {
      return name + ".json";
    }
  }

  @Test
  void everySchemaMatchesItsRecord() throws IOException {
    List<Row> rows = rows();
    RecordSchemaGenerator schemas =
        new RecordSchemaGenerator(
            rows.stream()
                .filter(row -> SHARED_SCHEMAS.contains(row.name()))
                .collect(Collectors.toMap(row -> row.type().getRawClass(), Row::file)));
    Map<String, ObjectNode> made = new TreeMap<>();
    for (Row row : rows) made.put(row.name(), schemas.generate(row.type(), row.title()));
    describeAsInput(made.get("config"));

    for (Row row : rows)
      assertCurrent(SchemaValidator.directory().resolve(row.file()), made.get(row.name()));
    assertCurrent(OPEN_API, OpenApiGenerator.generate(ApiRoutes.ROUTES, made));
  }

  /** In a file that people write, every key is optional, but unknown keys and null are errors. */
  private static void describeAsInput(JsonNode node) {
    node.forEach(SchemasIT::describeAsInput);
    if (!(node instanceof ObjectNode schema)) return;
    if (schema.has("properties")) schema.put("additionalProperties", false).remove("required");
    if (schema.path("type").isArray()) schema.set("type", schema.get("type").get(0));
  }

  private static void assertCurrent(Path file, JsonNode made) throws IOException {
    if (Boolean.getBoolean("backstay.write")) Files.writeString(file, text(made));
    assertThat(file).as("run SchemasIT with -Dbackstay.write=true").hasContent(text(made));
  }

  /** Rule W7. {@code ServingCommandsIT} checks that the real answers fit these schemas. */
  @Test
  void aRouteThatMirrorsACommandHasItsSchema() {
    Pattern sameAs = Pattern.compile("The same as 'backstay ([a-z ]+)'.*");
    for (Route route : ApiRoutes.ROUTES) {
      Matcher command = sameAs.matcher(route.summary());
      if (command.matches())
        assertThat(route.result()).as(route.path()).isEqualTo(command.group(1).replace(' ', '-'));
    }
  }

  @Test
  void everySchemaHasARecord() throws IOException {
    try (Stream<Path> files = Files.list(SchemaValidator.directory())) {
      assertThat(files.map(file -> file.getFileName().toString()))
          .as("delete the file, or name its record in %s", TABLE)
          .isSubsetOf(rows().stream().map(Row::file).toList());
    }
  }

  private static List<Row> rows() throws IOException {
    return Files.readAllLines(TABLE).stream()
        .filter(line -> !line.startsWith("#"))
        .map(Row::of)
        .toList();
  }

  /** Loads types by name, because many of them are not public. */
  private static JavaType parse(String type) {
    String canonical =
        Pattern.compile("[\\w.]+")
            .matcher(type)
            .replaceAll(name -> Matcher.quoteReplacement(binaryName(name.group())));
    return Cbor.jsonMapper().getTypeFactory().constructFromCanonical(canonical);
  }

  private static String binaryName(String name) {
    if (WRAPPERS.containsKey(name)) return WRAPPERS.get(name).getName();
    return "io.backstay." + name.replaceAll("([A-Z]\\w*)\\.", "$1\\$");
  }

  private static String text(JsonNode schema) throws IOException {
    Separators separators =
        Separators.createDefaultInstance()
            .withObjectFieldValueSpacing(Separators.Spacing.AFTER)
            .withObjectEmptySeparator("");
    DefaultPrettyPrinter printer = new DefaultPrettyPrinter(separators);
    return Cbor.jsonMapper().writer(printer).writeValueAsString(schema) + "\n";
  }
}
