package io.backstay.fake;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/**
 * Checks JSON against a schema of docs/reference/schemas. Supports only the keywords that are used
 * there (type, required, properties, additionalProperties, items, enum, anyOf, $ref). Unlike a
 * standard validator, it refuses fields that are not in the schema.
 */
public record SchemaValidator(JsonNode rules) {
  public static Path root() {
    return Path.of(System.getProperty("backstay.root", ".."));
  }

  public static Path directory() {
    return root().resolve("docs/reference/schemas");
  }

  public static SchemaValidator of(String name) {
    return new SchemaValidator(read(name + ".json"));
  }

  private static JsonNode read(String file) {
    try {
      return Cbor.jsonMapper().readTree(Files.readAllBytes(directory().resolve(file)));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** The errors by path; empty if the JSON is valid. */
  public List<String> violations(JsonNode value) {
    List<String> found = new ArrayList<>();
    check(rules, value, "$", found);
    return found;
  }

  private static void check(JsonNode node, JsonNode value, String at, List<String> found) {
    JsonNode rules = node.has("$ref") ? read(node.get("$ref").asText()) : node;
    if (rules.has("anyOf")) {
      checkCases(rules.get("anyOf"), value, at, found);
      return;
    }
    if (rules.has("type") && types(rules).noneMatch(type -> isOf(type, value))) {
      found.add("%s is not %s: %s".formatted(at, rules.path("type"), value));
      return;
    }
    if (value.isTextual()
        && rules.has("enum")
        && elements(rules.get("enum")).noneMatch(value::equals)) {
      found.add("%s is not one of %s: %s".formatted(at, rules.get("enum"), value));
    }
    if (value.isArray()) {
      for (int i = 0; i < value.size(); i++) {
        check(rules.path("items"), value.get(i), at + "[" + i + "]", found);
      }
    }
    if (value.isObject() && (rules.has("properties") || rules.has("additionalProperties")))
      checkObject(rules, value, at, found);
  }

  private static void checkCases(JsonNode cases, JsonNode value, String at, List<String> found) {
    List<String> ofAll = new ArrayList<>();
    for (JsonNode rules : cases) {
      int before = ofAll.size();
      check(rules, value, at, ofAll);
      if (ofAll.size() == before) return;
    }
    found.add("%s fits none of its cases: %s".formatted(at, ofAll));
  }

  private static void checkObject(JsonNode rules, JsonNode value, String at, List<String> found) {
    elements(rules.path("required"))
        .filter(name -> !value.has(name.asText()))
        .forEach(name -> found.add("%s.%s is missing".formatted(at, name.asText())));
    for (Map.Entry<String, JsonNode> field : value.properties()) {
      JsonNode node = rules.path("properties").get(field.getKey());
      if (node == null) node = rules.get("additionalProperties");
      String place = at + "." + field.getKey();
      if (node == null) found.add(place + " is not in the schema");
      else check(node, field.getValue(), place, found);
    }
  }

  private static Stream<String> types(JsonNode rules) {
    JsonNode type = rules.path("type");
    return type.isArray() ? elements(type).map(JsonNode::asText) : Stream.of(type.asText());
  }

  private static boolean isOf(String type, JsonNode value) {
    return switch (type) {
      case "string" -> value.isTextual();
      case "integer" -> value.isIntegralNumber();
      case "number" -> value.isNumber();
      case "boolean" -> value.isBoolean();
      case "object" -> value.isObject();
      case "array" -> value.isArray();
      case "null" -> value.isNull();
      default -> throw new IllegalArgumentException("no such type: " + type);
    };
  }

  private static Stream<JsonNode> elements(JsonNode array) {
    return StreamSupport.stream(array.spliterator(), false);
  }
}
