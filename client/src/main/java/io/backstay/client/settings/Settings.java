package io.backstay.client.settings;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.policy.Plan;
import io.backstay.wire.Cbor;
import io.backstay.workflow.core.DurationParser;
import io.backstay.workflow.core.RateParser;
import io.backstay.workflow.core.SizeParser;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

/**
 * Merges and compares records of settings. In such a record, null means "not specified", and the
 * constructor normalises each value, so that "60m" equals "1h". The same type can thus describe
 * both the current settings and a change to them.
 */
public final class Settings {
  /** The value that removes a setting. */
  public static final String NONE = "none";

  private Settings() {}

  /** The base with each setting replaced that the change specifies. */
  public static <T extends Record> T merge(T base, T change) {
    return toRecord(toTree(base).setAll(toTree(change)), base);
  }

  /** Those of the wanted settings that differ from the current ones. */
  public static <T extends Record> T difference(T current, T wanted) {
    ObjectNode before = toTree(current);
    ObjectNode changed = toTree(wanted);
    changed
        .properties()
        .removeIf(setting -> setting.getValue().equals(before.get(setting.getKey())));
    return toRecord(changed, current);
  }

  /** The names of the specified settings, in the record's order. */
  public static List<String> names(Record settings) {
    return toTree(settings).propertyStream().map(Map.Entry::getKey).toList();
  }

  public static boolean isEmpty(Record settings) {
    return names(settings).isEmpty();
  }

  /** Such as "every 1h, copies [a1]". */
  public static String describe(Record settings) {
    return describe(toTree(settings), _ -> "");
  }

  /** Such as "every 1d -> 1h"; empty if nothing changes. */
  public static <T extends Record> String describeChange(T current, T wanted) {
    ObjectNode before = toTree(current);
    return describe(
        toTree(difference(current, wanted)),
        name -> before.has(name) ? text(before.get(name)) + " -> " : "");
  }

  private static String describe(ObjectNode settings, UnaryOperator<String> prefix) {
    return settings
        .propertyStream()
        .map(setting ->
            setting.getKey() + " " + prefix.apply(setting.getKey()) + text(setting.getValue()))
        .collect(Collectors.joining(", "));
  }

  private static String text(JsonNode value) {
    if (value instanceof ObjectNode object) return "{" + describe(object, _ -> "") + "}";
    return value.isArray()
        ? value.valueStream().map(Settings::text).toList().toString()
        : value.asText();
  }

  /** Empty for null and {@link #NONE}. */
  public static Optional<String> optional(String value) {
    return Optional.ofNullable(value).filter(text -> !text.equals(NONE));
  }

  /** Normalises a value, unless it is null or {@link #NONE}. */
  public static String normaliseOptional(String value, UnaryOperator<String> normaliser) {
    return optional(value).map(normaliser).orElse(value);
  }

  /** Normalises a duration, such as "60m" to "1h". Null stays null. */
  public static String duration(String text) {
    return text == null ? null : Plan.formatDuration(DurationParser.parse(text));
  }

  /** Normalises a size, such as "1024M" to "1G". Null stays null. */
  public static String size(String text) {
    return text == null ? null : SizeParser.format(SizeParser.parse(text));
  }

  /** Normalises a rate in bytes per second, unless it is null or {@link #NONE}. */
  public static String rate(String text) {
    return normaliseOptional(text, rate -> formatRate(RateParser.parse(rate)));
  }

  /** Normalises a path, which must be absolute. Null stays null. */
  public static String absolutePath(String text) {
    if (text == null) return null;
    // The text is not quoted, because it may be a secret in place of its file.
    if (!text.startsWith("/")) throw new IllegalArgumentException("this is not an absolute path");
    return Path.of(text).normalize().toString();
  }

  /** Normalises a list whose order has no meaning. Null stays null. */
  public static List<String> sorted(List<String> values) {
    return values == null ? null : values.stream().distinct().sorted().toList();
  }

  /**
   * @param bytesPerSecond 0 for no limit
   */
  public static String formatRate(long bytesPerSecond) {
    if (bytesPerSecond == 0) return NONE;
    if (bytesPerSecond % 1_000_000 == 0) return bytesPerSecond / 1_000_000 + "MB/s";
    return SizeParser.format(bytesPerSecond) + (bytesPerSecond % 1024 == 0 ? "iB/s" : "B/s");
  }

  private static ObjectNode toTree(Record settings) {
    return Cbor.jsonMapper().<ObjectNode>valueToTree(settings).removeNulls();
  }

  @SuppressWarnings("unchecked") // A record has no subclasses.
  private static <T extends Record> T toRecord(ObjectNode tree, T example) {
    return (T) Cbor.jsonMapper().convertValue(tree, example.getClass());
  }
}
