package io.backstay.workflow.core;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.io.JsonEOFException;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.cfg.CoercionAction;
import com.fasterxml.jackson.databind.cfg.CoercionInputShape;
import com.fasterxml.jackson.databind.deser.std.StdDeserializer;
import com.fasterxml.jackson.databind.exc.InvalidTypeIdException;
import com.fasterxml.jackson.databind.exc.MismatchedInputException;
import com.fasterxml.jackson.databind.exc.UnrecognizedPropertyException;
import com.fasterxml.jackson.databind.exc.ValueInstantiationException;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.type.LogicalType;
import com.fasterxml.jackson.datatype.jsr310.deser.InstantDeserializer;
import io.backstay.activity.ApplicationFailures;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.wire.Cbor;
import io.temporal.api.common.v1.Payload;
import io.temporal.api.failure.v1.Failure;
import io.temporal.common.converter.DataConverter;
import io.temporal.common.converter.DataConverterException;
import io.temporal.common.converter.DefaultDataConverter;
import io.temporal.common.converter.FailureConverter;
import io.temporal.common.converter.JacksonJsonPayloadConverter;
import io.temporal.failure.ApplicationFailure;
import io.temporal.failure.DefaultFailureConverter;
import java.io.IOException;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.time.Instant;
import java.util.Arrays;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * Converts run inputs, run results and activity values to and from JSON. Inputs from users are
 * checked strictly: an unknown field or a wrong type is refused as {@code bad-input}. In all other
 * values, unknown fields are ignored, so that a worker can read values from a newer worker.
 */
public final class RunPayloads {
  private static final ObjectMapper STRICT = strictMapper();

  /** Limits the length, because the text may contain the user's whole input. */
  private static final int REASON_BYTES_MAX = 1000;

  private RunPayloads() {}

  /** The single converter shared by workers, clients and replays. */
  public static DataConverter converter() {
    return DefaultDataConverter.newDefaultInstance()
        .withPayloadConverterOverrides(new JsonConverter())
        .withFailureConverter(new BadInputFailureConverter());
  }

  /**
   * Reads JSON written by a user.
   *
   * @throws IOException if the JSON is not valid for this type; {@link #describeError} explains why
   */
  public static <T extends StrictlyParsed> T read(byte[] json, Class<T> type) throws IOException {
    requireKnownFields(json, type);
    return STRICT.readValue(json, type);
  }

  /** Checks for unknown fields first, so that a typo is not reported as a missing field. */
  private static void requireKnownFields(byte[] json, Class<?> type) throws IOException {
    List<Object> known =
        Arrays.stream(type.getRecordComponents()).<Object>map(RecordComponent::getName).toList();
    JsonNode given = STRICT.readTree(json);
    for (Iterator<String> names = given.fieldNames(); names.hasNext(); ) {
      String name = names.next();
      if (known.contains(name)) continue;
      throw UnrecognizedPropertyException.from(given.traverse(), type, name, List.copyOf(known));
    }
  }

  private static ObjectMapper strictMapper() {
    ObjectMapper mapper = Cbor.jsonMapper().copy();
    mapper.enable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES);
    mapper.enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS);
    mapper.disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT);
    mapper.disable(DeserializationFeature.READ_UNKNOWN_ENUM_VALUES_USING_DEFAULT_VALUE);
    for (LogicalType type : new LogicalType[] {LogicalType.Textual, LogicalType.DateTime}) {
      for (CoercionInputShape shape :
          new CoercionInputShape[] {
            CoercionInputShape.Integer, CoercionInputShape.Float, CoercionInputShape.Boolean
          }) {
        mapper.coercionConfigFor(type).setCoercion(shape, CoercionAction.Fail);
      }
    }
    for (LogicalType type : new LogicalType[] {LogicalType.Integer, LogicalType.Boolean}) {
      mapper
          .coercionConfigFor(type)
          .setCoercion(CoercionInputShape.String, CoercionAction.Fail)
          .setCoercion(CoercionInputShape.EmptyString, CoercionAction.Fail);
    }
    mapper
        .coercionConfigFor(LogicalType.Boolean)
        .setCoercion(CoercionInputShape.Integer, CoercionAction.Fail);
    return mapper.registerModule(
        new SimpleModule().addDeserializer(Instant.class, new StrictInstantDeserializer()));
  }

  /** A time must be a string, because a number could mean seconds or milliseconds. */
  private static final class StrictInstantDeserializer extends StdDeserializer<Instant> {
    private static final long serialVersionUID = 1L;

    StrictInstantDeserializer() {
      super(Instant.class);
    }

    @Override
    public Instant deserialize(JsonParser parser, DeserializationContext context)
        throws IOException {
      if (parser.currentToken() != JsonToken.VALUE_STRING) {
        return (Instant) context.handleUnexpectedToken(Instant.class, parser);
      }
      return InstantDeserializer.INSTANT.deserialize(parser, context);
    }
  }

  /** Describes the error in a JSON input in one sentence. */
  public static String describeError(Throwable e) {
    return SummaryTruncator.truncate(
        switch (e) {
          case UnrecognizedPropertyException unknown ->
              "unknown field '%s'; the valid fields are %s"
                  .formatted(
                      unknown.getPropertyName(),
                      unknown.getKnownPropertyIds().stream()
                          .map(String::valueOf)
                          .sorted()
                          .collect(Collectors.joining(", ")));
          case ValueInstantiationException invalid when invalid.getCause() != null ->
              String.valueOf(invalid.getCause().getMessage());
          case InvalidTypeIdException _ -> "it is not the result of this step";
          case MismatchedInputException other when other.getPath().isEmpty() ->
              "expected a single JSON object, such as {\"volume\":\"vol0\"}";
          case MismatchedInputException other ->
              "field '%s' must be %s"
                  .formatted(
                      other.getPath().getFirst().getFieldName(), expected(other.getTargetType()));
          case JsonMappingException other when !other.getPath().isEmpty() ->
              "field '%s' has an invalid value"
                  .formatted(other.getPath().getFirst().getFieldName());
          case JsonEOFException _ -> "the JSON ends unexpectedly";
          case JsonProcessingException other when other.getLocation() != null ->
              "invalid JSON at line %d, column %d"
                  .formatted(other.getLocation().getLineNr(), other.getLocation().getColumnNr());
          default -> String.valueOf(e.getMessage());
        },
        REASON_BYTES_MAX);
  }

  private static String expected(Class<?> type) {
    if (type == null) return "another value";
    if (type.isEnum())
      return Arrays.stream(type.getEnumConstants())
          .map(constant -> Cbor.jsonMapper().convertValue(constant, String.class))
          .collect(Collectors.joining(" or "));
    if (type == Boolean.class || type == boolean.class) return "true or false";
    if (type == Instant.class) return "a time such as \"2026-12-18T02:00:00Z\"";
    if (Number.class.isAssignableFrom(type) || type.isPrimitive()) return "a whole number";
    if (Collection.class.isAssignableFrom(type)) return "a list";
    return type == String.class ? "text in quotes" : "a JSON object";
  }

  /** Strict for {@link StrictlyParsed}, lenient for all other types. */
  private static final class JsonConverter extends JacksonJsonPayloadConverter {
    JsonConverter() {
      super(Cbor.jsonMapper());
    }

    @Override
    public Optional<Payload> toData(Object value) {
      Optional<Payload> payload = super.toData(value);
      try {
        return payload.isEmpty()
            ? payload
            : Optional.of(GrantMetadataCodec.moveToMetadata(payload.get()));
      } catch (IOException e) {
        throw new DataConverterException(e);
      }
    }

    @Override
    public <T> T fromData(Payload content, Class<T> valueClass, Type valueType) {
      try {
        Payload whole = GrantMetadataCodec.reinsertGrants(content);
        if (!StrictlyParsed.class.isAssignableFrom(valueClass)) {
          return super.fromData(whole, valueClass, valueType);
        }
        byte[] json = whole.getData().toByteArray();
        return valueClass.cast(read(json, valueClass.asSubclass(StrictlyParsed.class)));
      } catch (IOException e) {
        throw new UnreadableInputException(e);
      }
    }
  }

  private static final class UnreadableInputException extends DataConverterException {
    private static final long serialVersionUID = 1L;

    UnreadableInputException(IOException cause) {
      super("the input is not valid: " + describeError(cause), cause);
    }
  }

  /** Input that could not be read fails the run with type {@code bad-input}. */
  private static final class BadInputFailureConverter implements FailureConverter {
    private final FailureConverter plain = new DefaultFailureConverter();

    @Override
    public RuntimeException failureToException(Failure failure, DataConverter converter) {
      return plain.failureToException(failure, converter);
    }

    @Override
    public Failure exceptionToFailure(Throwable thrown, DataConverter converter) {
      return plain.exceptionToFailure(
          thrown instanceof DataConverterException unreadable ? error(unreadable) : thrown,
          converter);
    }

    private static ApplicationFailure error(DataConverterException unreadable) {
      return ApplicationFailures.of(
          unreadable instanceof UnreadableInputException
              ? ErrorInfo.of(ErrorCode.BAD_INPUT, unreadable.getMessage())
                  .next("docs/reference/workflows.md describes the input of each workflow")
              : ErrorInfo.of(ErrorCode.BAD_INPUT, "Temporal has a value that Backstay cannot read")
                  .found(
                      describeError(
                          unreadable.getCause() == null ? unreadable : unreadable.getCause()))
                  .next(
                      "pass a single JSON object with the encoding json/plain. If you"
                          + " completed one of the run's steps manually, start the run again"));
    }
  }
}
