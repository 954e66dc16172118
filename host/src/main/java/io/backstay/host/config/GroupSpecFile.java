package io.backstay.host.config;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A file that has been read. Each key is identified by its path, such as "volumes.db.size".
 *
 * @param spec without the values that have errors
 * @param lines the line of each key, counted from 1
 */
public record GroupSpecFile(
    String name, GroupSpec spec, Map<String, Integer> lines, List<SpecError> errors) {
  private static final int ERRORS_MAX = 50;

  public record SpecError(int line, String path, String message) {}

  /** An error at this key or, if the file lacks it, at the nearest key above it. */
  SpecError errorAt(String path, String message) {
    String key = path;
    while (!lines.containsKey(key) && key.contains("."))
      key = key.substring(0, key.lastIndexOf('.'));
    return new SpecError(lines.getOrDefault(key, 1), path, message);
  }

  /**
   * @throws BackstayException {@code bad-input}, listing the file's own errors and these
   */
  void requireNoErrors(List<SpecError> more) throws BackstayException {
    List<String> all =
        Stream.concat(
                errors.stream(),
                // An entry that lost an invalid value would also be reported as incomplete.
                more.stream()
                    .filter(later ->
                        errors.stream()
                            .noneMatch(error -> (error.path + ".").startsWith(later.path + "."))))
            .sorted(Comparator.comparingInt(SpecError::line))
            .map(error ->
                "line %d: %s%s"
                    .formatted(
                        error.line, error.path.isEmpty() ? "" : error.path + ": ", error.message))
            .distinct()
            .toList();
    if (all.isEmpty()) return;
    throw ErrorCode.BAD_INPUT
        .exception(
            "%s has %s".formatted(name, all.size() == 1 ? "an error" : all.size() + " errors"))
        .found(
            all.stream()
                .limit(ERRORS_MAX)
                .collect(Collectors.joining("\n", "", all.size() > ERRORS_MAX ? "\n..." : "")))
        .next("correct the file; 'backstay config export' shows the group's current settings");
  }
}
