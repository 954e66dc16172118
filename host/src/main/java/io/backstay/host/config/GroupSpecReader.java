package io.backstay.host.config;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.dataformat.yaml.YAMLFactory;
import com.fasterxml.jackson.dataformat.yaml.YAMLParser;
import io.backstay.model.BackstayException;
import io.backstay.model.Compression;
import io.backstay.policy.Plan;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.RecordComponent;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.yaml.snakeyaml.error.MarkedYAMLException;

/**
 * Reads a {@link GroupSpec} from YAML. Data binding would stop at the first error, so this class
 * walks the tokens along the records' types, and binds each value by itself. The expected type also
 * decides what a word means: "off" can be a lock, and 007 a name.
 */
public final class GroupSpecReader {
  /** 3 MiB, because SnakeYAML refuses documents with more characters than that. */
  private static final int BYTES_MAX = 3 << 20;

  private final YAMLParser parser;
  private final Map<String, Integer> lines = new HashMap<>();
  private final List<GroupSpecFile.SpecError> errors = new ArrayList<>();

  private GroupSpecReader(YAMLParser parser) {
    this.parser = parser;
  }

  /**
   * @throws BackstayException {@code bad-input} if the file is not YAML. Other errors are part of
   *     the result
   */
  public static GroupSpecFile read(Path file) throws IOException, BackstayException {
    return parse(file.toString(), readText(file.toString()));
  }

  /** Reads a configuration file, or a secret file that it names. */
  public static String readText(String file) throws IOException {
    try (InputStream in = Files.newInputStream(Path.of(file))) {
      byte[] content = in.readNBytes(BYTES_MAX + 1);
      if (content.length > BYTES_MAX)
        throw new IllegalArgumentException(file + " is larger than " + Plan.formatBytes(BYTES_MAX));
      return new String(content, StandardCharsets.UTF_8);
    }
  }

  static GroupSpecFile parse(String name, String yaml) throws IOException, BackstayException {
    try (YAMLParser parser = new YAMLFactory().createParser(yaml)) {
      GroupSpecReader reader = new GroupSpecReader(parser);
      Optional<Object> content = reader.readDocument();
      var file =
          new GroupSpecFile(
              name,
              Cbor.jsonMapper().convertValue(content.orElse(Map.of()), GroupSpec.class),
              reader.lines,
              reader.errors);
      if (content.isEmpty()) file.requireNoErrors(List.of());
      return file;
    }
  }

  private Optional<Object> readDocument() throws IOException {
    try {
      if (parser.nextToken() != JsonToken.START_OBJECT)
        return fail("", "the file is empty, or does not start with a key such as 'volumes:'");
      Optional<Object> content = readValue("", Cbor.jsonMapper().constructType(GroupSpec.class));
      if (lines.isEmpty()) return fail("", "the file is empty");
      return parser.nextToken() == null ? content : fail("", "the file has a second document");
    } catch (JsonProcessingException e) {
      if (!(e.getCause() instanceof MarkedYAMLException syntax))
        return fail("", "invalid YAML: " + e.getOriginalMessage());
      String context = syntax.getContext() == null ? "" : " " + syntax.getContext();
      errors.add(
          new GroupSpecFile.SpecError(
              syntax.getProblemMark().getLine() + 1,
              "",
              "invalid YAML%s: %s".formatted(context, syntax.getProblem())));
      return Optional.empty();
    }
  }

  /** Reads the value at the current token, as maps, lists and scalars. Empty if it is invalid. */
  private Optional<Object> readValue(String path, JavaType type) throws IOException {
    JsonToken token = parser.currentToken();
    if (parser.isCurrentAlias())
      return skip(path, "aliases are not supported; put a pattern that starts with * in quotes");
    if (isMapping(type))
      return token == JsonToken.START_OBJECT
          ? Optional.of(readMapping(path, type))
          : skip(path, "expected keys with values, or {} for none");
    if (type.isCollectionLikeType())
      return token == JsonToken.START_ARRAY
          ? readList(path, type.getContentType())
          : skip(path, "expected a list, such as [a, b]");
    if (!token.isScalarValue()) return skip(path, "expected a single value");
    boolean isBlank =
        parser.currentTokenLocation().getCharOffset() == parser.currentLocation().getCharOffset();
    if (token == JsonToken.VALUE_NULL || isBlank) return fail(path, "the value is missing");
    return readScalar(path, type);
  }

  private static boolean isMapping(JavaType type) {
    return type.isMapLikeType() || type.isRecordType() && !type.hasRawClass(Compression.class);
  }

  private Map<String, Object> readMapping(String parent, JavaType type) throws IOException {
    Map<String, Object> values = new HashMap<>();
    while (parser.nextToken() == JsonToken.FIELD_NAME) {
      String key = parser.currentName();
      String path = parent.isEmpty() ? key : parent + "." + key;
      int line = line();
      Integer first = lines.putIfAbsent(path, line);
      parser.nextToken();
      try {
        if (first != null)
          throw new IllegalArgumentException("this key is already on line " + first);
        JavaType valueType = type.isRecordType() ? componentType(type, key) : type.getContentType();
        Optional<Object> value = readValue(path, valueType);
        // The record's constructor validates the value.
        if (value.isPresent() && type.isRecordType())
          Cbor.jsonMapper().convertValue(Map.of(key, value.get()), type);
        value.ifPresent(valid -> values.put(key, valid));
      } catch (IllegalArgumentException e) {
        parser.skipChildren();
        Throwable reason =
            e.getCause() != null && e.getCause().getCause() != null ? e.getCause().getCause() : e;
        errors.add(new GroupSpecFile.SpecError(line, path, reason.getMessage()));
      }
    }
    return values;
  }

  private static JavaType componentType(JavaType type, String key) {
    List<RecordComponent> components = List.of(type.getRawClass().getRecordComponents());
    for (RecordComponent component : components)
      if (component.getName().equals(key))
        return Cbor.jsonMapper().constructType(component.getGenericType());
    List<String> known = components.stream().map(RecordComponent::getName).toList();
    List<String> similar =
        known.stream().filter(name -> name.regionMatches(true, 0, key, 0, 2)).toList();
    throw new IllegalArgumentException(
        similar.isEmpty()
            ? "unknown key; the keys here are " + String.join(", ", known)
            : "unknown key; did you mean %s?".formatted(String.join(" or ", similar)));
  }

  private Optional<Object> readList(String path, JavaType itemType) throws IOException {
    List<Object> items = new ArrayList<>();
    int errorsBefore = errors.size();
    while (parser.nextToken() != JsonToken.END_ARRAY)
      readValue(path, itemType).ifPresent(items::add);
    return errors.size() == errorsBefore ? Optional.of(items) : Optional.empty();
  }

  private Optional<Object> readScalar(String path, JavaType type) throws IOException {
    String text = parser.getText();
    if (type.hasRawClass(Boolean.class))
      return parser.currentToken().isBoolean()
          ? Optional.of(parser.getBooleanValue())
          : fail(path, "expected true or false");
    if (type.hasRawClass(Integer.class))
      return text.matches("\\d{1,9}")
          ? Optional.of(Integer.valueOf(text))
          : fail(path, "expected a whole number");
    if (!type.isEnumType()) return Optional.of(text);
    List<String> choices =
        List.of(
            Cbor.jsonMapper().convertValue(type.getRawClass().getEnumConstants(), String[].class));
    return choices.contains(text)
        ? Optional.of(text)
        : fail(path, "expected one of " + String.join(", ", choices));
  }

  private Optional<Object> skip(String path, String message) throws IOException {
    fail(path, message);
    parser.skipChildren();
    return Optional.empty();
  }

  private Optional<Object> fail(String path, String message) {
    errors.add(new GroupSpecFile.SpecError(line(), path, message));
    return Optional.empty();
  }

  private int line() {
    return Math.max(1, parser.currentTokenLocation().getLineNr());
  }
}
