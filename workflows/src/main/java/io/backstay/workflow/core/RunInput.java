package io.backstay.workflow.core;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.core.type.TypeReference;
import io.backstay.model.OperationKind;
import io.backstay.wire.Cbor;
import java.lang.reflect.ParameterizedType;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/**
 * The JSON object that a run takes as input. Each record checks its values when it is created, and
 * throws an {@link IllegalArgumentException} that explains the valid values. Unknown fields are
 * refused, so a typo is never ignored.
 *
 * @param <R> the result of the run
 */
@JsonInclude(JsonInclude.Include.NON_NULL)
public interface RunInput<R> extends StrictlyParsed {
  String volume();

  OperationKind operationKind();

  /** The workflow type, as in {@code temporal workflow start --type}. */
  default String workflowType() {
    return workflowType(getClass());
  }

  /** The name of the workflow interface that declares this input, without its suffix. */
  static String workflowType(Class<?> input) {
    return input.getEnclosingClass().getSimpleName().replaceFirst("Workflow$", "");
  }

  /** The workflow id that the command line uses for such a run: {@code full-backup/vol0}. */
  default String workflowId() {
    return operationKind().externalName() + "/" + volume();
  }

  /** A one-line summary. */
  String summary();

  /** Whether the run destroys data, so that an operator must permit it. */
  default boolean needsGrant() {
    return operationKind().isDestructive();
  }

  /**
   * Hex SHA-256 of the input without signatures. Used to recognise a repeated start of the same
   * run. Field order and null fields are ignored, so an unset field added by a newer release does
   * not change the hash.
   */
  default String inputHash() {
    Map<String, Object> fields =
        new TreeMap<>(
            Cbor.jsonMapper().convertValue(this, new TypeReference<Map<String, Object>>() {}));
    fields.remove("grant");
    fields.values().removeIf(Objects::isNull);
    return Cbor.hash(new TreeMap<>(Map.of("input", fields, "type", workflowType())));
  }

  /** The record that the completed run returns. */
  @SuppressWarnings("unchecked")
  default Class<R> resultType() {
    return (Class<R>) resultType(getClass());
  }

  /** The type argument with which this input implements {@code RunInput}. */
  static Class<?> resultType(Class<?> input) {
    var implemented = (ParameterizedType) input.getGenericInterfaces()[0];
    return (Class<?>) implemented.getActualTypeArguments()[0];
  }
}
