package io.backstay.notify;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.doctor.Finding;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * A notification, as it is sent (docs/schemas/notification.json).
 *
 * @param event "found", "over" or "test"
 * @param text for people; chat programs show this field of a webhook
 * @param finding the same as in {@code doctor}; absent for a test
 * @param related ids of further findings with the same cause
 */
record Notification(
    String event,
    String group,
    Instant time,
    String text,
    @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<Finding> finding,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> related) {

  static Notification found(String group, Instant now, List<Finding> alike) {
    Finding finding = alike.getFirst();
    return new Notification(
        "found",
        group,
        now,
        "Backstay %s: %s. %s"
            .formatted(
                about(alike),
                String.join("; ", finding.evidence()),
                finding
                    .next()
                    .filter(_ -> !finding.needsApproval() && finding.loses().isEmpty())
                    .map("Next: "::concat)
                    .orElse("See: backstay doctor")),
        Optional.of(finding),
        related(alike));
  }

  static Notification over(String group, Instant now, List<Finding> alike) {
    return new Notification(
        "over",
        group,
        now,
        "Backstay %s: this is over".formatted(about(alike)),
        Optional.of(alike.getFirst()),
        related(alike));
  }

  static Notification test(String group, Instant now) {
    return new Notification(
        "test",
        group,
        now,
        "Backstay: this is a test of notifications",
        Optional.empty(),
        List.of());
  }

  private static List<String> related(List<Finding> alike) {
    return alike.stream().skip(1).map(Finding::id).toList();
  }

  private static String about(List<Finding> alike) {
    Finding first = alike.getFirst();
    String more = alike.size() == 1 ? "" : " (and %d related)".formatted(alike.size() - 1);
    return "%s %s%s"
        .formatted(first.volume().or(first::server).orElse("group"), first.kind(), more);
  }
}
