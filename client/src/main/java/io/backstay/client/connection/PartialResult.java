package io.backstay.client.connection;

import io.backstay.model.ErrorCode;
import java.util.Map;

/**
 * A result that may be incomplete because some servers failed or were unreachable.
 *
 * @param missing the reason for each such server, by name; empty if the result is complete
 * @param code why the first such server is missing: {@code unreachable}, or the code of its refusal
 */
public record PartialResult<T>(T value, Map<String, String> missing, ErrorCode code) {
  public PartialResult(T value, Map<String, String> unreachable) {
    this(value, unreachable, ErrorCode.UNREACHABLE);
  }
}
