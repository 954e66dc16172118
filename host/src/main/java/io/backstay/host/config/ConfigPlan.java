package io.backstay.host.config;

import com.fasterxml.jackson.annotation.JsonIgnore;
import java.util.List;

/**
 * The differences between a file and the group.
 *
 * @param changes what {@code config apply} would do on this host, in order
 * @param pending differences that need another host or an operator
 * @param unchecked settings that only another host can compare
 * @param kept what the group has and the file omits
 */
public record ConfigPlan(
    List<Change> changes, List<Note> pending, List<Note> unchecked, List<String> kept) {
  /**
   * @param subject the entry of the file, such as volumes.db
   * @param needsConfirmation whether it sets retention or a lock
   */
  public record Change(
      String subject,
      String description,
      boolean needsConfirmation,
      @JsonIgnore ConfigOperation.Stage stage,
      @JsonIgnore ConfigOperation operation) {}

  /**
   * @param next what to do, and where
   */
  public record Note(String subject, String description, String next) {}

  public <T extends ConfigOperation> List<T> operations(Class<T> type) {
    return changes.stream()
        .map(Change::operation)
        .filter(type::isInstance)
        .map(type::cast)
        .toList();
  }
}
